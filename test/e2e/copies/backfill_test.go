package copies

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// newCrowdedSite has the idle volume "big" with 176 MiB on d1 and d2, and serves the volume "healthy" from d2 and d4.
// The disk of d4 has this size.
func newCrowdedSite(t *testing.T, size string) (e2e.IdleSite, servedDisk) {
	t.Helper()
	h := e2e.NewIdleSite(t, e2e.ShortLease)
	h.Graven("operator", "limits", "--max-imbalance", "100")
	h.Graven("volume", "create", "big", "--size", "176MiB", "--capacity", "64MiB")
	big := useVolume(h, "big")
	big.do("write -P 7 0 176M")
	big.stop(syscall.SIGTERM)
	h.OK(h.Agent("d1").Kill())
	h.StartAgent(true, "--store-size", size)
	h.Until("d4 has replaced d1", func() bool { return strings.Join(h.Disks(), " ") == "d2 d4" })
	h.Graven("volume", "create", "healthy", "--size", "256MiB", "--capacity", "64MiB")
	return h, useVolume(h, "healthy")
}

// bytesOn returns how many bytes of a volume's objects a daemon's disk has.
func bytesOn(h e2e.IdleSite, daemon, volume string) (sum int64) {
	files, err := filepath.Glob(filepath.Join(h.Disk(daemon), "copies", "*", h.Show().Volume(volume).VolumeID, "*", "*"))
	h.OK(err)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

// The rebuild would fit beside the reserve, but leave nothing to the guest. An operator then allows it.
func TestRebuildLeavesRoomToGuests(t *testing.T) {
	e2e.Long(t)
	h, guest := newCrowdedSite(t, "240MiB")
	h.Graven("daemon", "rm", "d1", "--lost")
	big := useVolume(h, "big")
	tended(h, "the lost copy is removed", func() bool { return h.Holders("big") == "d2" })
	guest.do("write 0 96M")
	if n := bytesOn(h, "d4", "big"); n > 0 || h.Holders("healthy") != "d2 d4" {
		t.Fatalf("the rebuild has %d bytes: %s", n, big.gateway.Stderr())
	}
	guest.stop(syscall.SIGTERM)
	big.stop(syscall.SIGTERM)
	h.Graven("volume", "rm", "healthy", "--yes")
	h.Graven("operator", "limits", "--max-fill", "100")
	tended(h, "the copy is rebuilt", func() bool { return h.Holders("big") == "d2 d4" })
}

// The rebuild fits when it is placed, and then the guest needs the room.
func TestRebuildYieldsToGuests(t *testing.T) {
	e2e.Long(t)
	h, guest := newCrowdedSite(t, "280MiB")
	big := e2e.Start(t, nil, "volume", "serve", "big", "--socket", filepath.Join(t.TempDir(), "s"), "--api", h.API,
		"--copy-rate", "6MiB")
	big.Await(t, "is ready at")
	h.Graven("daemon", "rm", "d1", "--lost")
	tended(h, "the rebuild has begun", func() bool { return bytesOn(h, "d4", "big") > 0 })
	guest.do("write 0 64M")
	tended(h, "the rebuild is given up", func() bool { return strings.Contains(big.Stderr(), "a rebuild is given up") })
	tended(h, "its room is free", func() bool { return h.Holders("big") == "d2" && bytesOn(h, "d4", "big") == 0 })
	guest.do("write 64M 128M")
	if n := strings.Count(big.Stderr(), "a rebuild is given up"); n != 1 || h.Holders("healthy") != "d2 d4" {
		t.Errorf("%d rebuilds were given up: %s", n, big.Stderr())
	}
}

// Each job would fit beside the reserve of the small disk, which has 100 MiB.
func TestJobsLeaveRoomToGuests(t *testing.T) {
	e2e.Long(t)
	h := newSmallSite(t)
	h.Written("origin", 24<<20)
	h.Graven("volume", "snapshot", "create", "origin@s")
	h.Graven("operator", "limits", "--max-fill", "70")
	before := h.Show().Daemon("d1").Incarnation
	h.OK(h.Agent("d1").Kill()) // it gets the limit with its first report
	h.OK(h.Agent("d1").Start())
	h.Until("d1 has reported", func() bool { return h.Show().Daemon("d1").Incarnation > before && len(h.Disks()) == 2 })

	h.Graven("volume", "create", "clone", "--from", "origin@s", "--capacity", "64MiB")
	h.Fails("--max-fill", "volume", "flatten", "clone")

	image := filepath.Join(t.TempDir(), "image")
	h.OK(os.WriteFile(image, e2e.RandomBytes(1, 96<<20), 0o600)) // its log takes 64 MiB
	h.Fails("log and store are full: daemon d1: the store is full: the rest of the disk is kept for guests",
		"volume", "create", "imported", "--from", image, "--capacity", "64MiB", "--no-space-check")
	h.OK(os.Truncate(image, 32<<20))
	h.Graven("volume", "rm", "clone", "--yes")

	folder := t.TempDir()
	h.Until("the pools have room for another log", func() bool {
		_, _, status := e2e.Run(t, nil, "volume", "create", "moved", "--size", "32MiB", "--capacity", "64MiB",
			"--store", folder, "--api", h.API)
		return status == e2e.ExitOK
	})
	h.Graven("volume", "import", "moved", image, "--yes")
	h.Fails("has no room for volume moved", "volume", "move", "moved", "--store", "cluster://")

	if used := usedOn(h, "d1"); used > 38<<20 {
		t.Errorf("the jobs have filled the disk with %d bytes", used)
	}
}
