package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/openapi"
)

// An agent's disk is lost and formatted anew, and the agent with the other copy is lost later. Then agents are drained, for a volume that is served
// and for one that is not.
func TestVolumeCopiesMove(t *testing.T) {
	skipUnasked(t)
	h := newCopiesLoad(t, 4, 4)
	image := filepath.Join(t.TempDir(), "image")
	h.ok(os.WriteFile(image, randomBytes(1, 20<<20), 0o600))
	h.graven("volume", "create", "idle", "--size", "20MiB", "--capacity", "64MiB", "--store", "cluster://")
	h.graven("volume", "import", "idle", image)
	h.putObjects()
	first := h.copies("v1")
	wiped, stays := first[0].DaemonID, first[1].DaemonID
	h.awaitCopies("v1", wiped, stays)

	h.ok(h.agentOf(wiped).Kill())
	h.removeAll(h.disk(wiped))
	h.ok(os.Mkdir(h.disk(wiped), 0o700))
	h.graven("store", "format", h.disk(wiped))
	h.ok(h.agentOf(stays).Kill())
	h.until("the only complete copy is not given up", func() bool {
		_, errs, status := graven(t, nil, "daemon", "rm", stays, "--lost", "--api", h.api)
		if status == 0 {
			t.Fatalf("%s was given up, with the only complete copy", stays)
		}
		return strings.Contains(errs, "last-copies")
	})
	h.ok(h.agentOf(stays).Start())
	h.ok(h.agentOf(wiped).Start())
	for _, volume := range []string{"v1", "idle"} {
		h.twoComplete(volume, first[0].DiskID)
	}
	h.compareStored()

	lost := h.copies("v1")[0].DaemonID
	h.ok(h.agentOf(lost).Kill())
	h.removeAll(h.disk(lost))
	h.until(lost+" can be given up", func() bool {
		_, _, status := graven(t, nil, "daemon", "rm", lost, "--lost", "--api", h.api)
		return status == 0
	})
	h.twoComplete("v1", lost)
	h.compareStored()

	drained := h.copies("v1")[0].DaemonID
	h.graven("daemon", "drain", drained)
	h.twoComplete("v1", lost, drained)
	h.compareStored()
	h.twoComplete("idle", lost, drained)
	exported := filepath.Join(t.TempDir(), "exported")
	h.graven("volume", "snapshot", "create", "idle@s")
	h.graven("volume", "export", "idle@s", "--format", "raw", "--out", exported)
	got, err := os.ReadFile(exported)
	h.ok(err)
	compare(t, got, randomBytes(1, 20<<20))
}

// tendPatience is longer than patience: an agent learns of an idle volume with its next report, and pauses before it serves one again.
const tendPatience = 3 * patience

// twoComplete waits until the volume has two copies, which are complete, work, and are not on some daemons or disks.
func (h *copiesLoad) twoComplete(volume string, without ...string) {
	h.t.Helper()
	last := ""
	await.Within(h.t, tendPatience, func() string { return "volume " + volume + " has copies on " + last + ": " + h.gateway.stderr() }, func() bool {
		h.healthy()
		all := h.copies(volume)
		last = fmt.Sprintf("%+v", all)
		return len(all) == 2 && !slices.ContainsFunc(all, func(c openapi.VolumeCopy) bool {
			return !c.Complete || c.State != openapi.CopyOK || slices.Contains(without, c.DaemonID) || slices.Contains(without, c.DiskID)
		})
	})
}
