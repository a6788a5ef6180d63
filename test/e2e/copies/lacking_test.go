package copies

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/copies"
)

// segmentsOf returns the files of the large segments in a daemon's copy of a volume.
func segmentsOf(h e2e.IdleSite, volume, daemon string) []string {
	h.T.Helper()
	all := h.Copies(volume)
	c := all[slices.IndexFunc(all, func(c openapi.VolumeCopy) bool { return c.DaemonID == daemon })]
	files, err := filepath.Glob(filepath.Join(copies.Folder(h.Disk(daemon), c.CopyID), c.VolumeID, "s", "*"))
	h.OK(err)
	files = slices.DeleteFunc(files, func(file string) bool { info, err := os.Stat(file); return err != nil || info.Size() < 1<<20 })
	if len(files) == 0 {
		h.T.Fatalf("the copy of %s on %s has no segment", volume, daemon)
	}
	return files
}

func tended(h e2e.IdleSite, what string, cond func() bool) {
	h.T.Helper()
	await.Within(h.T, e2e.TendPatience, func() string { return fmt.Sprint(what, ": ", h.AlarmTexts()) }, cond)
}

// One copy has lost a segment, and the host of the other copy is drained. That holds for a volume that is served, and for a volume that was deleted before its clone.
func TestDrainKeepsTheOnlyInstance(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.LongLease)
	content := h.Written("v1", 20<<20)
	gateway := e2e.Start(t, nil, "volume", "serve", "v1", "--socket", filepath.Join(t.TempDir(), "s"), "--api", h.API)
	gateway.Await(t, "is ready at")
	h.Graven("volume", "snapshot", "create", "v1@s") // after a head, the gateway has compared its copies
	h.Written("origin", 20<<20)
	h.Graven("volume", "snapshot", "create", "origin@s")
	h.Graven("volume", "create", "clone", "--from", "origin@s", "--capacity", "64MiB")
	both := h.Copies("v1")
	slices.SortFunc(both, func(a, b openapi.VolumeCopy) int { return strings.Compare(a.CopyID, b.CopyID) })
	lacking, drained := both[0].DaemonID, both[1].DaemonID
	lost := []string{segmentsOf(h, "v1", lacking)[0], segmentsOf(h, "origin", lacking)[0]}
	h.Graven("volume", "rm", "origin", "--snapshots", "--yes")
	for _, file := range lost {
		h.OK(os.Remove(file))
	}
	h.StartAgent(true)
	h.Until("the new disk is known", func() bool { return len(h.Disks()) == 3 })
	h.Graven("daemon", "drain", drained)
	tended(h, "the drained disk is empty", func() bool { return h.Show().Daemon(drained).Store.VolumeCount == 0 })
	gateway.Send(t, syscall.SIGTERM)
	gateway.Exit(t)
	h.OK(h.Agent(drained).Kill())
	h.Hide(drained)
	h.Has("v1", content)
	h.Has("clone", content)
	for _, file := range lost {
		if _, err := os.Stat(file); err != nil {
			t.Errorf("the copy that stays is not repaired: %v", err)
		}
	}
}

// A host returns from an older image while the volume is idle, and while the host with the good copy is down.
func TestOlderImageOfAnIdleVolume(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.ShortLease)
	h.Written("v1", 8<<20)
	image, known := filepath.Join(t.TempDir(), "store"), filepath.Join(h.Dir(), "d1", "store-disk.json")
	h.Tool("cp", "-a", h.Disk("d1"), image)
	content := h.Overwrite("v1", 32<<20)
	h.OK(h.Agent("d1").Kill())
	h.OK(h.Agent("d2").Kill())
	show := h.Hide("d2")
	h.RemoveAll(h.Disk("d1"))
	h.Tool("cp", "-a", image, h.Disk("d1"))
	h.OK(os.Remove(known))
	h.OK(h.Agent("d1").Start())
	h.Until("an alarm names the copy", func() bool {
		return strings.Contains(strings.Join(h.AlarmTexts(), "\n"), "the copy on d1 has lost objects")
	})
	if out := h.Graven("volume", "show", "v1"); !strings.Contains(out, "lacks objects") {
		t.Errorf("the copy is shown as complete:\n%s", out)
	}
	h.Until("d2 is down", func() bool { return len(h.Disks()) == 1 })
	h.Fails("the remaining copy of volume v1 has damaged or missing objects", "daemon", "rm", "d2", "--lost")
	show()
	h.OK(h.Agent("d2").Start())
	tended(h, "the copy is repaired", func() bool { return len(h.AlarmTexts()) == 0 })
	h.OK(h.Agent("d2").Kill())
	h.Hide("d2")
	h.Until("d2 is down", func() bool { return len(h.Disks()) == 1 })
	h.Graven("daemon", "rm", "d2", "--lost")
	h.Has("v1", content)
}

// Nothing has noticed that a copy lacks a segment when the operator gives the other copy up.
func TestLostAuditsTheRemainingCopy(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.ShortLease)
	h.Written("v1", 20<<20)
	h.OK(h.Agent("d2").Kill())
	h.Until("d2 is down", func() bool { return len(h.Disks()) == 1 })
	h.OK(os.Remove(segmentsOf(h, "v1", "d1")[0]))
	h.Fails("add --accept-data-loss", "daemon", "rm", "d2", "--lost")
	h.Graven("daemon", "rm", "d2", "--lost", "--accept-data-loss")
}

// Each copy has another bad segment, so that all reads succeed.
func TestCheckReadsEveryCopy(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.LongLease)
	h.Written("v1", 20<<20)
	// The check's own reads would start a repair, and it lists no repaired object. Agents don't
	// repair a volume whose log has a writer.
	log := e2e.Shown[openapi.Volume](h.Site, "volume", "show", "v1").Log.LogID
	writer, err := replog.Open(h.Ctx(), h.Control, replog.OpenRequest{Log: log, Volume: true}, replog.Options{})
	h.OK(err)
	t.Cleanup(func() { _ = writer.Close() })
	missing, rotten := segmentsOf(h, "v1", "d1")[0], segmentsOf(h, "v1", "d2")[1]
	b, err := os.ReadFile(rotten)
	h.OK(err)
	b[len(b)/2]++
	h.OK(os.WriteFile(rotten, b, 0o600))
	h.OK(os.Remove(missing))
	out := strings.Join(strings.Fields(h.Fails("has damaged or missing objects", "volume", "check", "v1")), " ")
	for _, want := range []string{"d1 s/" + filepath.Base(missing) + " missing", "d2 s/" + filepath.Base(rotten) + " damaged"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in %q", want, out)
		}
	}
	h.OK(writer.Close())
	tended(h, "both copies are repaired", func() bool {
		now, _ := os.ReadFile(rotten) // it is being replaced
		_, err := os.Stat(missing)
		return err == nil && !slices.Equal(now, b)
	})
	h.Graven("volume", "check", "v1")
}
