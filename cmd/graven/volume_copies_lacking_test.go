package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

// idleSite has three agents, and the disks of d1 and d2 have the copies of its volumes, which no gateway serves.
type idleSite struct{ *copiesLoad }

func newIdleSite(t *testing.T) idleSite {
	t.Helper()
	h := idleSite{&copiesLoad{&torture{site: newSite(t, 0)}}}
	for i := range 3 {
		h.addAgent(i < 2)
	}
	h.up()
	h.until("the disks are known", func() bool { return len(h.disks()) == 2 })
	return h
}

// written creates a volume of 32 MiB, and returns what it has written at its beginning.
func (h idleSite) written(volume string, n int) []byte {
	h.t.Helper()
	h.graven("volume", "create", volume, "--size", "32MiB", "--capacity", "64MiB", "--store", "cluster://")
	return h.overwrite(volume, n)
}

func (h idleSite) overwrite(volume string, n int) []byte {
	h.t.Helper()
	content, image := randomBytes(uint64(n), n), filepath.Join(h.t.TempDir(), "image")
	h.ok(os.WriteFile(image, content, 0o600))
	h.ok(os.Truncate(image, 32<<20))
	h.graven("volume", "import", volume, image, "--yes")
	return content
}

func (h idleSite) has(volume string, want []byte) {
	h.t.Helper()
	out := filepath.Join(h.t.TempDir(), "out")
	h.graven("volume", "snapshot", "create", volume+"@now")
	h.graven("volume", "export", volume+"@now", "--format", "raw", "--out", out)
	got, err := os.ReadFile(out)
	h.ok(err)
	compare(h.t, got[:len(want)], want)
}

// segments returns the files of the large segments in a daemon's copy of a volume.
func (h idleSite) segments(volume, daemon string) []string {
	h.t.Helper()
	all := h.copies(volume)
	c := all[slices.IndexFunc(all, func(c openapi.VolumeCopy) bool { return c.DaemonID == daemon })]
	files, err := filepath.Glob(filepath.Join(copies.Folder(h.disk(daemon), c.CopyID), c.VolumeID, "s", "*"))
	h.ok(err)
	files = slices.DeleteFunc(files, func(file string) bool { info, err := os.Stat(file); return err != nil || info.Size() < 1<<20 })
	if len(files) == 0 {
		h.t.Fatalf("the copy of %s on %s has no segment", volume, daemon)
	}
	return files
}

// fails runs a command that has to fail with a text.
func (h idleSite) fails(text string, args ...string) string {
	h.t.Helper()
	out, errs, status := graven(h.t, nil, append(args, "--api", h.api)...)
	if status == exitOK || !strings.Contains(errs, text) {
		h.t.Fatalf("graven %s: exit status %d, want a failure with %q\n%s%s", strings.Join(args, " "), status, text, out, errs)
	}
	return out
}

func (h idleSite) tended(what string, cond func() bool) {
	h.t.Helper()
	await.Within(h.t, tendPatience, func() string { return fmt.Sprint(what, ": ", h.alarmTexts()) }, cond)
}

// One copy has lost a segment, and the host of the other copy is drained. That holds for a volume that is served, and for a volume that was deleted before its clone.
func TestDrainKeepsTheOnlyInstance(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	content := h.written("v1", 20<<20)
	gateway := start(t, nil, "volume", "serve", "v1", "--socket", filepath.Join(t.TempDir(), "s"), "--api", h.api)
	gateway.await(t, "is ready at")
	h.graven("volume", "snapshot", "create", "v1@s") // after a head, the gateway has compared its copies
	h.written("origin", 20<<20)
	h.graven("volume", "snapshot", "create", "origin@s")
	h.graven("volume", "create", "clone", "--from", "origin@s", "--capacity", "64MiB")
	both := h.copies("v1")
	slices.SortFunc(both, func(a, b openapi.VolumeCopy) int { return strings.Compare(a.CopyID, b.CopyID) })
	lacking, drained := both[0].DaemonID, both[1].DaemonID
	lost := []string{h.segments("v1", lacking)[0], h.segments("origin", lacking)[0]}
	h.graven("volume", "rm", "origin", "--snapshots", "--yes")
	for _, file := range lost {
		h.ok(os.Remove(file))
	}
	h.addAgent(true)
	h.until("the new disk is known", func() bool { return len(h.disks()) == 3 })
	h.graven("daemon", "drain", drained)
	h.tended("the drained disk is empty", func() bool { return h.show().daemon(drained).Store.VolumeCount == 0 })
	gateway.signal(t, syscall.SIGTERM)
	gateway.exit(t)
	h.ok(h.agentOf(drained).Kill())
	h.hide(drained)
	h.has("v1", content)
	h.has("clone", content)
	for _, file := range lost {
		if _, err := os.Stat(file); err != nil {
			t.Errorf("the copy that stays is not repaired: %v", err)
		}
	}
}

// A host returns from an older image while the volume is idle, and while the host with the good copy is down.
func TestOlderImageOfAnIdleVolume(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	h.written("v1", 8<<20)
	image, known := filepath.Join(t.TempDir(), "store"), filepath.Join(h.Dir(), "d1", "store-disk.json")
	h.tool("cp", "-a", h.disk("d1"), image)
	content := h.overwrite("v1", 32<<20)
	h.ok(h.agentOf("d1").Kill())
	h.ok(h.agentOf("d2").Kill())
	show := h.hide("d2")
	h.removeAll(h.disk("d1"))
	h.tool("cp", "-a", image, h.disk("d1"))
	h.ok(os.Remove(known))
	h.ok(h.agentOf("d1").Start())
	h.until("an alarm names the copy", func() bool {
		return strings.Contains(strings.Join(h.alarmTexts(), "\n"), "the copy on d1 has lost objects")
	})
	if out := h.graven("volume", "show", "v1"); !strings.Contains(out, "lacks objects") {
		t.Errorf("the copy is shown as complete:\n%s", out)
	}
	h.until("d2 is down", func() bool { return len(h.disks()) == 1 })
	h.fails("the remaining copy of volume v1 has damaged or missing objects", "daemon", "rm", "d2", "--lost")
	show()
	h.ok(h.agentOf("d2").Start())
	h.tended("the copy is repaired", func() bool { return len(h.alarmTexts()) == 0 })
	h.ok(h.agentOf("d2").Kill())
	h.hide("d2")
	h.until("d2 is down", func() bool { return len(h.disks()) == 1 })
	h.graven("daemon", "rm", "d2", "--lost")
	h.has("v1", content)
}

// Nothing has noticed that a copy lacks a segment when the operator gives the other copy up.
func TestLostAuditsTheRemainingCopy(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	h.written("v1", 20<<20)
	h.ok(h.agentOf("d2").Kill())
	h.until("d2 is down", func() bool { return len(h.disks()) == 1 })
	h.ok(os.Remove(h.segments("v1", "d1")[0]))
	h.fails("add --accept-data-loss", "daemon", "rm", "d2", "--lost")
	h.graven("daemon", "rm", "d2", "--lost", "--accept-data-loss")
}

// Each copy has another bad segment, so that all reads succeed.
func TestCheckReadsEveryCopy(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	h.written("v1", 20<<20)
	missing, rotten := h.segments("v1", "d1")[0], h.segments("v1", "d2")[1]
	b, err := os.ReadFile(rotten)
	h.ok(err)
	b[len(b)/2]++
	h.ok(os.WriteFile(rotten, b, 0o600))
	h.ok(os.Remove(missing))
	out := strings.Join(strings.Fields(h.fails("has damaged or missing objects", "volume", "check", "v1")), " ")
	for _, want := range []string{"d1 s/" + filepath.Base(missing) + " missing", "d2 s/" + filepath.Base(rotten) + " damaged"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in %q", want, out)
		}
	}
	h.tended("both copies are repaired", func() bool {
		now, _ := os.ReadFile(rotten) // it is being replaced
		_, err := os.Stat(missing)
		return err == nil && !slices.Equal(now, b)
	})
	h.graven("volume", "check", "v1")
}
