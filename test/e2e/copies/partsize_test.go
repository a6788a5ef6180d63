package copies

import (
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// setPartSize restarts the servers.
func (h *spreadSite) setPartSize(size string) {
	h.T.Helper()
	for _, srv := range h.Servers() {
		h.OK(srv.Stop())
		srv.AddArgs("--part-size", size)
		h.OK(srv.Start())
		h.OK(srv.Ready(h.Ctx()))
	}
	h.Until("the disks are back", func() bool { return len(h.Disks()) == len(h.Agents()) })
}

func TestVolumeReturnsToOnePart(t *testing.T) {
	h := newSpreadSite(t, e2e.LongLease, 2, 0.1)
	h.write()
	h.awaitHealthy()
	h.EndGateway()
	h.setPartSize("16TiB")
	for _, store := range []string{t.TempDir(), "cluster://"} {
		h.Graven("volume", "move", "v1", "--store", store)
	}
	if parts := h.volume().Parts; len(parts) > 1 {
		t.Errorf("the volume has %d parts", len(parts))
	}
	h.Serve()
	h.verify()
}
