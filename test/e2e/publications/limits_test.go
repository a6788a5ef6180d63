package publications

import (
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// The gateway reads nothing while a write waits for the limit, so the TCP windows of all hops close.
func TestLimitEndsNoConnection(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.LongLease)
	disk.Tool(t, "qemu-io")
	h.Graven("volume", "set", "v1", "--bandwidth", "1MiB")
	h.Graven("volume", "publish", "v1")
	serve, socket := h.LocalProxy("h1")

	g := &e2e.Gateway{T: t, Process: serve, URI: "nbd+unix:///?socket=" + socket}
	g.Must("aio_write 0 24M", "aio_write 0 24M", "aio_flush")
}
