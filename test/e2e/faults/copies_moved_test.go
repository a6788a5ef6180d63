package faults

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// An agent's disk is lost and formatted anew, and the agent with the other copy is lost later. Then agents are drained, for a volume that is served
// and for one that is not.
func TestVolumeCopiesMove(t *testing.T) {
	skipUnasked(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 4, 4)
	image := filepath.Join(t.TempDir(), "image")
	h.OK(os.WriteFile(image, e2e.RandomBytes(1, 20<<20), 0o600))
	h.Graven("volume", "create", "idle", "--size", "20MiB", "--capacity", "64MiB", "--store", "cluster://")
	h.Graven("volume", "import", "idle", image)
	h.PutObjects()
	first := h.Copies("v1")
	wiped, stays := first[0].DaemonID, first[1].DaemonID
	h.AwaitCopies("v1", wiped, stays)

	h.OK(h.Agent(wiped).Kill())
	h.RemoveAll(h.Disk(wiped))
	h.OK(os.Mkdir(h.Disk(wiped), 0o700))
	h.Graven("store", "format", h.Disk(wiped))
	h.OK(h.Agent(stays).Kill())
	h.Until("the only complete copy is not given up", func() bool {
		_, errs, status := e2e.Run(t, nil, "daemon", "rm", stays, "--lost", "--api", h.API)
		if status == 0 {
			t.Fatalf("%s was given up, with the only complete copy", stays)
		}
		return strings.Contains(errs, "last-copies")
	})
	h.OK(h.Agent(stays).Start())
	h.OK(h.Agent(wiped).Start())
	h.TwoComplete("v1", first[0].DiskID)
	h.WithoutLoad(func() { h.TwoComplete("idle", first[0].DiskID) })
	h.CompareStored()

	lost := h.Copies("v1")[0].DaemonID
	h.OK(h.Agent(lost).Kill())
	h.RemoveAll(h.Disk(lost))
	h.Until(lost+" can be given up", func() bool {
		_, _, status := e2e.Run(t, nil, "daemon", "rm", lost, "--lost", "--api", h.API)
		return status == 0
	})
	h.TwoComplete("v1", lost)
	h.CompareStored()

	drained := h.Copies("v1")[0].DaemonID
	h.Graven("daemon", "drain", drained)
	h.TwoComplete("v1", lost, drained)
	h.CompareStored()
	h.WithoutLoad(func() { h.TwoComplete("idle", lost, drained) })
	exported := filepath.Join(t.TempDir(), "exported")
	h.Graven("volume", "snapshot", "create", "idle@s")
	h.Graven("volume", "export", "idle@s", "--format", "raw", "--out", exported)
	got, err := os.ReadFile(exported)
	h.OK(err)
	e2e.Compare(t, got, e2e.RandomBytes(1, 20<<20))
}
