package copies

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/openapi"
)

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
	for _, name := range []string{"idle", "other"} {
		h.Graven("volume", "create", name, "--size", "256MiB", "--capacity", "64MiB")
	}

	idle := useVolume(h, "idle")
	idle.do("write -P 1 0 256M")
	for off := 0; off < data; off += 4 << 20 {
		idle.do(fmt.Sprintf("write -P 2 %d 1M", off))
	}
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
	g.Must("read -P 2 252M 1M")
	g.Must("read -P 1 253M 3M")
}
