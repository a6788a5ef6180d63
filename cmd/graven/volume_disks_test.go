package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/disk"
	"github.com/gravenio/graven/openapi"
)

// Two hosts have three disks each, so a copy can only move within its host.
func TestSeveralDisksInAnAgent(t *testing.T) {
	h := newEmptySpreadSite(t, 200)
	for _, id := range []string{"d1", "d2"} {
		h.addAgent(true, "--store-size", "256MiB", "--store-dir", h.disk(id)+"b, "+h.disk(id)+"c")
	}
	disks := func() []openapi.DaemonStore { return h.show().daemon("d1").Disks }
	inFolder := func(dir string) openapi.DaemonStore {
		all := disks()
		return all[slices.IndexFunc(all, func(d openapi.DaemonStore) bool { return d.Dir == dir })]
	}
	h.addAgent(false)
	h.up()
	h.until("all disks are known", func() bool { return strings.Count(h.graven("df"), " up ") == 6 })
	h.graven("volume", "create", "v1", "--size", "200MiB", "--capacity", "64MiB")
	h.serve()
	h.write()
	check := func(empty string) {
		t.Helper()
		await.Within(t, tendPatience, func() string { return h.graven("df") + h.gateway.stderr() }, func() bool { return inFolder(empty).VolumeCount == 0 })
		h.awaitHealthy()
		for _, p := range h.volume().Parts {
			if p.Copies[0].DaemonID == p.Copies[1].DaemonID {
				t.Fatalf("one host has both copies: %+v", p)
			}
		}
		h.verify()
	}
	t.Log(h.graven("df"), h.graven("daemon", "show", "d1"), h.graven("volume", "show", "v1", "--parts"))

	first, second := h.disk("d1"), h.disk("d1")+"b"
	h.graven("store", "drain", "d1:"+second+"/", "--wait")
	check(second)
	h.until("the drained disk is emptied", func() bool { return inFolder(second).CopyCount == 0 })
	h.graven("store", "undrain", fmt.Sprint("d1:", inFolder(second).Number))

	failed := inFolder(first)
	h.hide("d1")
	check(first)
	if !slices.Contains(h.alarms(), openapi.AlarmStoreDisk) || inFolder(second).Error != "" {
		t.Errorf("alarms %v, disks %+v", h.alarms(), disks())
	}

	h.ok(os.Mkdir(first, 0o700))
	must(t, "store", "format", first)
	h.graven("operator", "limits", "--grace", "3s")
	await.Within(t, tendPatience, func() string { return h.graven("df") + h.graven("operator", "ls") }, func() bool {
		return len(shown[openapi.OperatorList](h.site, "operator", "ls", "--kind", "move-copy", "--state", "done").Items) > 0 && inFolder(first).UsedBytes > 0
	})
	if now := inFolder(first); now.Number != failed.Number || now.DiskID == failed.DiskID || len(disks()) != 3 {
		t.Errorf("the new disk must replace the failed disk: %+v", disks())
	}
	h.graven("operator", "limits", "--max-imbalance", "100")
	h.awaitHealthy()
	h.verifyWithout("d2")
	h.graven("volume", "check", "v1")
}

func TestSecondDiskWaitsForTheLastServer(t *testing.T) {
	h := newEmptySpreadSite(t, 32)
	old := h.Servers()[1]
	h.serves(old, releasedProgram(t, release.Last().Version))
	h.addAgent(true, "--store-dir", h.disk("d1")+"b")
	h.addHost()
	h.addAgent(false)
	h.up()
	h.until("the first disks are known", func() bool { return len(h.disks()) == 2 })
	h.graven("volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB")
	h.serve()
	h.write()
	disks := func() int { return len(h.show().daemon("d1").Disks) }
	if disks() > 1 || !old.Running() {
		t.Fatalf("%d disks; the older server runs: %v", disks(), old.Running())
	}
	h.serves(old, disk.Tool(t, "graven"))
	await.Within(t, tendPatience, func() string { return h.graven("df") }, func() bool { return disks() == 2 })
	h.verify()
}
