package image

import (
	"bytes"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/iotest"
)

// An HTTP body and a decompressor report io.ErrUnexpectedEOF when their stream breaks.
func TestRawStreamThatBreaksIsNoWholeImage(t *testing.T) {
	t.Parallel()
	for _, size := range []int{chunk, 2*chunk + BlockSize} {
		for end, want := range map[error]error{io.EOF: nil, io.ErrUnexpectedEOF: io.ErrUnexpectedEOF} {
			from := io.MultiReader(bytes.NewReader(bytes.Repeat([]byte{0xa5}, size)), iotest.ErrReader(end))
			n, err := copyRaw(t.Context(), nowhere(4*chunk), from, new(atomic.Uint64))
			if !errors.Is(err, want) || n != uint64(size) {
				t.Errorf("a stream of %d bytes that ends with %q: got %d bytes and the error %v, want the error %v", size, end, n, err, want)
			}
		}
	}
}
