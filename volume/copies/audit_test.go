package copies

import (
	"errors"
	"os"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

func audited(t *testing.T, d *Disk, a Audit) Copy {
	t.Helper()
	a.Copy, a.Round = copyID, 7
	if err := d.Audit(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	return d.Copies()[0]
}

// later makes the last audit an old one.
func later(d *Disk) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.copies[copyID].audit.ended = time.Time{}
}

func removeFile(t *testing.T, d *Disk, name string) {
	t.Helper()
	if err := os.Remove(onDisk(d, name)); err != nil {
		t.Fatal(err)
	}
}

// An audit names what the copy lacks, to the control plane and to the gateway, until it is put again.
func TestAudit(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	top, _ := put(t, c, format.KindCheckpoint, 1, 9)
	name, b := put(t, c, format.KindSegment, 1, 3)
	a := Audit{Checkpoint: path.Base(top), Segment: path.Base(name)}
	whole := audited(t, d, a)
	if whole.Audited != 7 || len(whole.Damaged) > 0 {
		t.Errorf("a whole copy: %+v", whole)
	}
	removeFile(t, d, name)
	if got := audited(t, d, a); got.Missing != 1 || got.Bytes != whole.Bytes-uint64(len(b)) || d.Status().Used != got.Bytes {
		t.Errorf("without a segment: %+v", got)
	}
	if h, err := c.Health(t.Context()); err != nil || !slices.Equal(h.Damaged, []string{name}) {
		t.Errorf("a gateway is told %+v, %v", h, err)
	}
	put(t, c, format.KindSegment, 1, 3)
	if got := d.Copies()[0]; got.Missing > 0 || got.Bytes != whole.Bytes || got.Audited != 0 {
		t.Errorf("after the repair, which may lead to other objects: %+v", got)
	}
	if err := os.Truncate(onDisk(d, name), 5000); err != nil {
		t.Fatal(err)
	}
	if got := audited(t, d, a); got.Missing > 0 || !slices.Equal(got.Damaged, []string{name}) {
		t.Errorf("with a segment that is cut off: %+v", got)
	}
}

// The gateway's report is up to half a minute old. The agent knows what it has stored since, and what was deleted.
func TestAuditOfUnreportedSegments(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	first, _ := put(t, c, format.KindSegment, 1, 3)
	lost, _ := put(t, c, format.KindSegment, 2, 3)
	deleted, _ := put(t, c, format.KindSegment, 3, 3)
	removeFile(t, d, lost)
	if err := c.Delete(t.Context(), deleted); err != nil {
		t.Fatal(err)
	}
	if got := audited(t, d, Audit{Segment: path.Base(first)}); !slices.Equal(got.Damaged, []string{lost}) {
		t.Errorf("%+v", got)
	}
}

// An audit is due after a start, a scrub, and a read that finds an object missing. The gateway hears of each.
func TestAuditIsDue(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	name, _ := object(t, format.KindSegment, 1, 3)
	if d.Copies()[0].Audited == 0 {
		t.Error("a new copy has to be audited")
	}
	for what, happen := range map[string]func(){
		"a scrub": func() { scrubbed(t, d, scrubPass) },
		"a read": func() {
			if _, err := c.Tail(t.Context(), name, 1); err == nil || d.Copies()[0].Audited == 0 {
				t.Errorf("a read has undone the audit before it could be reported: %v", err)
			}
			later(d)
		},
		"a start": func() {
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
			d = opened(t, d.dir, Options{})
			c = serve(t, d, Handler(d))
		},
	} {
		audited(t, d, Audit{})
		before, err := c.Health(t.Context())
		happen()
		after, err2 := c.Health(t.Context())
		if errors.Join(err, err2) != nil || d.Copies()[0].Audited != 0 || after.Doubts == before.Doubts {
			t.Errorf("after %s: %+v, doubts %q and %q, %v", what, d.Copies()[0], before.Doubts, after.Doubts, errors.Join(err, err2))
		}
	}
}

// A client has an object repaired by asking the agent to read it.
func TestVerify(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	name, _ := put(t, c, format.KindSegment, 1, 3)
	if err := c.Verify(t.Context(), name); err != nil || len(d.Copies()[0].Damaged) > 0 {
		t.Errorf("an intact object: %v", err)
	}
	flip(t, d, name)
	if err := c.Verify(t.Context(), name); !errors.Is(err, ErrDamaged) || !slices.Equal(d.Copies()[0].Damaged, []string{name}) {
		t.Errorf("a damaged object: %v, %+v", err, d.Copies()[0])
	}
	removeFile(t, d, name)
	if err := c.Verify(t.Context(), name); !errors.Is(err, objects.ErrNotExist) {
		t.Errorf("a missing object: %v", err)
	}
}

// The deletion of a volume was cut off, or did not reach this disk. An audit removes what no clone needs, but only if it knows all that they need.
func TestAuditPrunesADeletedVolume(t *testing.T) {
	t.Parallel()
	o := newOrigin(t)
	left := func() (all []string) {
		for what, name := range o.names {
			if _, err := os.Stat(onDisk(o.disk, name)); err == nil {
				all = append(all, what)
			}
		}
		slices.Sort(all)
		return all
	}
	a, whole := Audit{Checkpoint: path.Base(o.names["the newest checkpoint"]), Clones: []string{format.ID{'c'}.String(), format.ID{'x'}.String()}, Prune: true}, left()
	if audited(t, o.disk, a); !slices.Equal(left(), whole) {
		t.Errorf("no snapshot is kept for a clone, and these are left: %q", left())
	}
	a.Clones, a.Prune = a.Clones[:1], false
	if audited(t, o.disk, a); !slices.Equal(left(), whole) {
		t.Errorf("there may be other clones, and these are left: %q", left())
	}
	a.Prune = true
	pages := onDisk(o.disk, o.names["its pages"])
	if err := os.Rename(pages, pages+"~"); err != nil {
		t.Fatal(err)
	}
	if audited(t, o.disk, a); len(left()) != len(whole)-1 {
		t.Errorf("a map can't be read, and these are left: %q", left())
	}
	if err := os.Rename(pages+"~", pages); err != nil {
		t.Fatal(err)
	}
	want := []string{"its checkpoint", "its merged object", "its pages", "its segment", "the newest checkpoint", "the newest checkpoint's twin"}
	if c := audited(t, o.disk, a); !slices.Equal(left(), want) || c.Objects != uint64(len(want)) {
		t.Errorf("left: %q; %+v", left(), c)
	}
}
