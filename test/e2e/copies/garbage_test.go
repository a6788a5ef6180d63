package copies

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// fillWithGarbage writes ones, and then twos over the first quarter of each MiB. So even a segment that was cut short
// has too little garbage for a collection on a roomy disk.
func (d servedDisk) fillWithGarbage(size int) {
	d.t.Helper()
	d.do(fmt.Sprint("write -P 1 0 ", size))
	for off := 0; off < size; off += 1 << 20 {
		d.do(fmt.Sprintf("write -P 2 %d 256K", off))
	}
}

// An idle volume keeps its garbage while the disks have room. Then another volume fills them to 84%, of which 12% are
// that garbage. An agent collects it, and no alarm comes meanwhile.
func TestGarbageOfAnIdleVolumeGivesWay(t *testing.T) {
	e2e.Long(t)
	const data = 256 << 20
	site := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.LongLease, 0)}}
	h := e2e.IdleSite{CopiesSite: site}
	h.StartAgent(true, "--store-size", "512MiB")
	h.StartAgent(true, "--store-size", "512MiB")
	h.StartAgent(false)
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	// A collection writes before it deletes. On so small a disk, that could pass the fill limit, where an alarm is due.
	h.Graven("operator", "limits", "--max-fill", "95")
	for _, name := range []string{"idle", "other"} {
		h.Graven("volume", "create", name, "--size", "256MiB", "--capacity", "64MiB")
	}

	idle := useVolume(h, "idle")
	idle.fillWithGarbage(data)
	idle.stop(syscall.SIGTERM)
	if stored := bytesOn(h, "d1", "idle"); stored < data*120/100 {
		t.Fatalf("the copy has only %d MiB while the disk has room", stored>>20)
	}

	useVolume(h, "other").do("write -P 3 0 112M")
	tended(h, "the idle volume has no garbage", func() bool {
		if slices.Contains(h.Alarms(), openapi.AlarmStoreDisk) {
			t.Fatalf("an alarm for garbage: %v", h.AlarmTexts())
		}
		v := h.Show().Volume("idle")
		return v.State == openapi.VolumeIdle && v.Report.GarbageBytes == 0 && bytesOn(h, "d1", "idle") < data*115/100
	})
	g := h.ServeAs("graven", "idle", filepath.Join(t.TempDir(), "s"))
	g.Must("read -P 2 255M 256K")
	g.Must("read -P 1 256K 768K")
}

// Two disks have room for all data, but not for its garbage. The rebuild fills them until they collect, and goes on.
func TestGarbageGivesWayToARebuild(t *testing.T) {
	e2e.Long(t)
	const volumes, data = 7, 52 << 20
	site := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.ShortLease, 0)}}
	h := e2e.IdleSite{CopiesSite: site}
	for range 3 {
		h.StartAgent(true, "--store-size", "512MiB", "--pool-size", "1GiB", "--thin")
	}
	h.StartAgent(false, "--pool-size", "1GiB", "--thin")
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 3 })
	var names []string
	var stored int64
	for i := range volumes {
		name := fmt.Sprint("v", i)
		h.Graven("volume", "create", name, "--size", "52MiB", "--capacity", "64MiB")
		v := useVolume(h, name)
		v.fillWithGarbage(data)
		v.stop(syscall.SIGTERM)
		names, stored = append(names, name), stored+bytesOn(h, "*", name)/2
	}
	if limit := 512<<20 - headroom.ForGuests(512<<20, headroom.DefaultMaxFill); stored <= limit {
		t.Fatalf("%d MiB fit without a collection", stored>>20)
	}

	h.OK(h.Agent("d1").Kill())
	h.Until("d1 is down", func() bool { return !slices.Contains(h.Disks(), "d1") })
	h.Graven("daemon", "rm", "d1", "--lost")
	tended(h, "all copies are rebuilt", func() bool {
		return !slices.ContainsFunc(names, func(name string) bool { return lacksACopy(h.Show().Volume(name), "d1") })
	})
	for _, name := range names {
		v := useVolume(h, name)
		v.do("read -P 2 51M 256K")
		v.do("read -P 1 256K 768K")
		v.stop(syscall.SIGTERM)
	}
}

// lacksACopy reports whether any part of a volume has fewer than two complete copies outside a lost daemon.
func lacksACopy(v openapi.Volume, lost string) bool {
	return slices.ContainsFunc(append(v.Parts, openapi.VolumePart{Copies: v.Copies}), func(p openapi.VolumePart) bool {
		isGone := func(c openapi.VolumeCopy) bool { return !c.Complete || c.DaemonID == lost }
		return len(slices.DeleteFunc(slices.Clone(p.Copies), isGone)) < 2
	})
}
