package copies

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// Two hosts have three disks each, so a copy can only move within its host.
func TestSeveralDisksInAnAgent(t *testing.T) {
	h := newEmptySpreadSite(t, e2e.ShortLease, 200)
	for _, id := range []string{"d1", "d2"} {
		h.StartAgent(true, "--store-size", "256MiB", "--store-dir", h.Disk(id)+"b, "+h.Disk(id)+"c")
	}
	disks := func() []openapi.DaemonStore { return h.Show().Daemon("d1").Disks }
	inFolder := func(dir string) openapi.DaemonStore {
		all := disks()
		return all[slices.IndexFunc(all, func(d openapi.DaemonStore) bool { return d.Dir == dir })]
	}
	h.StartAgent(false)
	h.Up()
	h.Until("all disks are known", func() bool { return strings.Count(h.Graven("df"), " up ") == 6 })
	h.Graven("volume", "create", "v1", "--size", "200MiB", "--capacity", "64MiB")
	h.Serve()
	h.write()
	check := func(empty string) {
		t.Helper()
		await.Within(t, e2e.TendPatience, func() string { return h.Graven("df") + h.Gateway.Stderr() }, func() bool { return inFolder(empty).VolumeCount == 0 })
		h.awaitHealthy()
		for _, p := range h.volume().Parts {
			if p.Copies[0].DaemonID == p.Copies[1].DaemonID {
				t.Fatalf("one host has both copies: %+v", p)
			}
		}
		h.verify()
	}
	t.Log(h.Graven("df"), h.Graven("daemon", "show", "d1"), h.Graven("volume", "show", "v1", "--parts"))

	first, second := h.Disk("d1"), h.Disk("d1")+"b"
	h.Graven("store", "drain", "d1:"+second+"/", "--wait")
	check(second)
	h.Until("the drained disk is emptied", func() bool { return inFolder(second).CopyCount == 0 })
	h.Graven("store", "undrain", fmt.Sprint("d1:", inFolder(second).Number))

	failed := inFolder(first)
	h.Hide("d1")
	check(first)
	if !slices.Contains(h.Alarms(), openapi.AlarmStoreDisk) || inFolder(second).Error != "" {
		t.Errorf("alarms %v, disks %+v", h.Alarms(), disks())
	}

	h.OK(os.Mkdir(first, 0o700))
	e2e.Must(t, "store", "format", first)
	h.Graven("operator", "limits", "--grace", "3s")
	await.Within(t, e2e.TendPatience, func() string { return h.Graven("df") + h.Graven("operator", "ls") }, func() bool {
		return len(e2e.Shown[openapi.OperatorList](h.Site, "operator", "ls", "--kind", "move-copy", "--state", "done").Items) > 0 && inFolder(first).UsedBytes > 0
	})
	if now := inFolder(first); now.Number != failed.Number || now.DiskID == failed.DiskID || len(disks()) != 3 {
		t.Errorf("the new disk must replace the failed disk: %+v", disks())
	}
	h.Graven("operator", "limits", "--max-imbalance", "100")
	h.awaitHealthy()
	h.verifyWithout("d2")
	h.Up() // the check fails while a replica of the log is unavailable
	h.Graven("volume", "check", "v1")
}

// No gateway serves the volume, and the agent of the missing disk keeps running.
func TestIdleVolumeLeavesAnUnmountedDisk(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.LongLease)
	content := h.Written("v1", 8<<20)
	h.StartAgent(true)
	h.Graven("operator", "limits", "--grace", "3s")
	h.Hide("d1")
	tended(h, "the copy is rebuilt", func() bool { return h.Holders("v1") == "d2 d4" })
	h.Has("v1", content)
}

// The volume is larger than a disk, and only one host takes its objects.
func TestVolumeGrowsWhileTheOtherHostIsDown(t *testing.T) {
	h := newEmptySpreadSite(t, e2e.ShortLease, 300)
	for _, id := range []string{"d1", "d2"} {
		h.StartAgent(true, "--store-size", "256MiB", "--store-dir", h.Disk(id)+"b, "+h.Disk(id)+"c")
	}
	h.StartAgent(false)
	h.Up()
	h.Until("all disks are known", func() bool { return strings.Count(h.Graven("df"), " up ") == 6 })
	h.Graven("volume", "create", "v1", "--size", "300MiB", "--capacity", "64MiB")
	h.Serve()
	h.fio("--do_verify=0", "--size=4M")
	h.OK(h.Agent("d2").Kill())
	h.write()
	if n := len(h.volume().Parts); n < 2 || n > 3 {
		t.Errorf("the volume has %d parts on three disks", n)
	}
	h.OK(h.Agent("d2").Start())
	h.awaitHealthy()
	h.verifyWithout("d1")
}

func TestRemovedFolderOfAnIdleVolumeIsRebuilt(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.LongLease)
	content := h.Written("v1", 8<<20)
	all := h.Copies("v1")
	i := slices.IndexFunc(all, func(c openapi.VolumeCopy) bool { return c.DaemonID == "d1" })
	h.RemoveAll(filepath.Join(h.Disk("d1"), "copies", all[i].CopyID))
	id := h.Show().Volume("v1").VolumeID
	tended(h, "the copy is back", func() bool { return len(h.Objects("d1", id)) > 0 && h.Holders("v1") == "d1 d2" })
	h.OK(h.Agent("d2").Kill())
	h.Hide("d2")
	h.Has("v1", content)
}
