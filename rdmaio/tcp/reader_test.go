package tcp

import (
	"bytes"
	"io"
	"sync"
	"testing"
)

// Two connections share the long buffers, and neither keeps one while it waits for its next frame.
func TestLongBuffersAreShared(t *testing.T) {
	t.Parallel()
	sizes := []int{maxWrite, 100, burstBuffer, maxWrite - 1, maxWrite, 8 << 10}
	body := func(connection, i int) []byte { return bytes.Repeat([]byte{byte(10*connection + i)}, sizes[i]) }
	var readers [2]*reader
	shared := new(sync.Pool)
	for connection := range readers {
		var frames []io.Reader
		for i := range sizes {
			frame := appendFrame(nil, header{version: newest, kind: kindWrite, id: 1}, body(connection, i))
			frames = append(frames, bytes.NewReader(frame))
		}
		readers[connection] = newReader(io.MultiReader(frames...), client)
		readers[connection].long = shared
	}
	for i := range sizes {
		var got [len(readers)][]byte
		for connection, rd := range readers {
			_, got[connection], _ = rd.next()
		}
		for connection, rd := range readers {
			if !bytes.Equal(got[connection], body(connection, i)) {
				t.Fatalf("connection %d, frame %d: the body differs", connection, i)
			}
			if sizes[i] < burstBuffer && len(rd.buf) > burstBuffer {
				t.Errorf("connection %d has %d bytes for a frame of %d", connection, len(rd.buf), sizes[i])
			}
		}
	}
}
