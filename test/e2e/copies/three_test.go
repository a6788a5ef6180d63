package copies

import (
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

func TestThreeCopiesSurviveTwoHosts(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 5, 5, "--copies", "3", "--replicas", "5")
	h.PutObjects()
	all := h.Copies("v1")
	lost := []string{all[0].DaemonID, all[1].DaemonID}
	h.KillGateway()
	for _, id := range lost {
		h.OK(h.Agent(id).Kill())
		h.RemoveAll(filepath.Dir(h.Disk(id)))
	}
	h.Serve("--replace-after", "5s")
	h.CompareStored()
	h.AwaitCopies("v1", h.Others(lost...)...)
	h.StopGateway()
	h.CompareStored()
}
