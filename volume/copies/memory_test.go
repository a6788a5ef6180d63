package copies

import (
	"fmt"
	"net"
	"net/http/httptest"
	"runtime"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/format"
)

// An agent needs less than 1 MiB for each object that it is getting, and not the object's size.
func TestMemoryOfPuts(t *testing.T) { // not parallel: it measures the heap
	d := withCopy(t)
	s := httptest.NewServer(Handler(d))
	defer s.Close()
	_, content := object(t, format.KindSegment, 1, 2048)
	heap := func() uint64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heap()
	for i := range maxPuts {
		name := format.Name{Volume: volumeID(), Kind: format.KindSegment, Number: format.Number{Number: uint64(i + 1), Term: format.Term{Epoch: 3, Nonce: 7}}}
		c, err := net.Dial("tcp", s.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		head := fmt.Sprintf("PUT /v1/copies/%s/%s HTTP/1.1\r\nHost: agent\r\n%s: %s\r\nContent-Length: %d\r\n\r\n", copyID, name, headerDisk, d.Status().Disk, len(content))
		if _, err := c.Write(append([]byte(head), content[:len(content)/2]...)); err != nil {
			t.Fatal(err)
		}
	}
	await.Until(t, "all objects are being stored", func() bool { return underWay(d) >= maxPuts })
	more := int64(heap() - before)
	t.Logf("%d bytes", more)
	if more > maxPuts<<20 {
		t.Errorf("%d objects that are being stored take %d bytes of memory", maxPuts, more)
	}
	runtime.KeepAlive(content)
}

func underWay(d *Disk) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.writing)
}
