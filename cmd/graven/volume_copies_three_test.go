package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
)

func TestThreeCopiesSurviveTwoHosts(t *testing.T) {
	skipShort(t)
	h := newCopiesLoad(t, 5, 5, "--copies", "3", "--replicas", "5")
	h.putObjects()
	all := h.copies("v1")
	lost := []string{all[0].DaemonID, all[1].DaemonID}
	h.killGateway()
	for _, id := range lost {
		h.ok(h.agentOf(id).Kill())
		h.removeAll(filepath.Dir(h.disk(id)))
	}
	h.serve("--replace-after", "5s")
	h.compareStored()
	h.awaitCopies("v1", h.others(lost...)...)
	h.stopGateway()
	h.compareStored()
}

func TestThreeCopiesStopTheLastRelease(t *testing.T) {
	skipShort(t)
	old := releasedProgram(t, release.Last().Version)
	h := newCopiesLoad(t, 3, 3)
	h.putObjects()
	h.graven("volume", "set", "v1", "--copies", "3")
	h.awaitCopies("v1", "d1", "d2", "d3")
	for _, args := range [][]string{{"serve", "--takeover", "--socket", filepath.Join(h.sockets, "old")}, {"join"}, {"takeover"}} {
		p := startProgram(t, nil, old, slices.Concat([]string{"volume"}, args, []string{"v1", "--hostname", "old", "--api", h.api})...)
		if status := p.exit(t); status == 0 || !strings.Contains(p.stderr(), "upgrade it to 0.9.0") {
			t.Errorf("%s: exit status %d\n%s", args[0], status, p.stderr())
		}
		h.more()
	}
	srv := h.Servers()[1]
	h.ok(srv.Stop())
	srv.Use(old)
	h.ok(srv.Start())
	h.until("the older server refuses the record", func() bool {
		text, _ := os.ReadFile(srv.Log())
		return strings.Contains(string(text), h.copies("v1")[0].VolumeID+" has schema version 2")
	})

	h.graven("volume", "set", "v1", "--copies", "2")
	h.ok(srv.Ready(h.ctx()))
	h.until("a copy is removed", func() bool { return len(h.show().volume("v1").Copies) == 2 })
	h.program = old
	h.stopGateway()
	h.compareStored()
}
