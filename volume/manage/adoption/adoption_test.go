package adoption

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// shelf is a store in a folder that a test fills. A volume's ID begins with its number.
type shelf struct {
	t     *testing.T
	store objects.Store
	known openapi.VolumeList
}

func newShelf(t *testing.T) *shelf {
	t.Helper()
	at := objects.Location{Dir: t.TempDir()}
	if _, err := objects.Create(t.Context(), at); err != nil {
		t.Fatal(err)
	}
	store, _, err := objects.Find(t.Context(), at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return &shelf{t: t, store: store}
}

func idOf(volume byte) format.ID { return format.ID{volume} }

func nameOf(volume byte, kind format.Kind, number, epoch uint64) format.Name {
	return format.Name{Volume: idOf(volume), Kind: kind, Number: format.Number{Number: number, Term: format.Term{Epoch: epoch}}}
}

func (s *shelf) put(name string, b []byte) {
	s.t.Helper()
	if err := s.store.Put(s.t.Context(), name, b); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shelf) describe(volume byte, name string, deleted bool) {
	d := description.Description{VolumeID: idOf(volume).String(), Name: name, SizeBytes: 4096, Deleted: deleted}
	s.put(description.Object(d.VolumeID), d.Encode())
}

// segment stores one with a block at the place of its number.
func (s *shelf) segment(volume byte, number, epoch uint64) {
	s.t.Helper()
	n := nameOf(volume, format.KindSegment, number, epoch)
	b := format.NewBuilder(format.Trailer{Name: n, Version: format.Version2}, nil)
	if _, err := b.Add(number, func([]byte) error { return nil }); err != nil {
		s.t.Fatal(err)
	}
	object, _ := b.Finish()
	s.put(n.String(), object)
}

// checkpoint stores one of a disk with as many MiB as its number, under these kinds. It needs segment 1 of an author, and keeps a snapshot for the clones.
func (s *shelf) checkpoint(volume byte, number, epoch uint64, kinds string, author byte, clones ...byte) {
	n := nameOf(volume, format.KindCheckpoint, number, epoch)
	top := format.Checkpoint{
		Size: number << 20, Pages: make([]format.Ref, format.PagesOf(number<<20)), LastSegment: 1,
		Shares:  author != volume,
		Authors: []format.Author{{Volume: idOf(author), Term: format.Term{Epoch: 1}}},
		Objects: []format.Object{{First: format.SegmentRef(1, 0), Number: 1, Blocks: 1, Version: format.Version2}},
	}
	if len(clones) > 0 {
		top.Snapshots = []format.Snapshot{{ID: idOf(volume), Name: "s", At: 1, Size: top.Size, Checkpoint: n.Number, LastSegment: 1}}
	}
	for _, c := range clones {
		top.Snapshots[0].Holders = append(top.Snapshots[0].Holders, idOf(c))
	}
	object := top.Encode(format.Trailer{Name: n})
	for _, kind := range kinds {
		s.put(nameOf(volume, format.Kind(kind), number, epoch).String(), object)
	}
}

func (s *shelf) catalog() *Catalog {
	s.t.Helper()
	c := NewCatalog(&s.known)
	if err := c.ReadStore(s.t.Context(), s.store); err != nil {
		s.t.Fatal(err)
	}
	return c
}

func TestNewestCheckpoint(t *testing.T) {
	t.Parallel()
	for what, one := range map[string]struct {
		more            func(*shelf)
		mib             int64
		missing, beyond int
	}{
		"a gateway has ended before the copy":        {func(s *shelf) { s.checkpoint(1, 3, 2, "c", 1) }, 3, 0, 0},
		"a later gateway has not taken it":           {func(s *shelf) { s.checkpoint(1, 3, 2, "c", 1); s.segment(1, 2, 3) }, 2, 0, 0},
		"a fenced gateway has stored one":            {func(s *shelf) { s.checkpoint(1, 4, 1, "c", 1) }, 2, 0, 0},
		"only the second copy is left":               {func(s *shelf) { s.checkpoint(1, 3, 2, "d", 1) }, 3, 0, 0},
		"the newest is damaged":                      {func(s *shelf) { s.put(nameOf(1, format.KindCopy, 3, 2).String(), []byte("x")) }, 2, 1, 0},
		"a gateway has ended after a snapshot's map": {func(s *shelf) { s.snapshotMap(format.KindCheckpoint) }, 2, 0, 0},
		"the checkpoint after a map is lost":         {func(s *shelf) { s.snapshotMap(format.KindCopy) }, 2, 1, 0},
		"the checkpoint after a map has no copy":     {func(s *shelf) { s.snapshotMap(format.KindCopy); s.checkpoint(1, 4, 2, "c", 1); s.segment(1, 2, 3) }, 4, 0, 0},
		"a segment is missing":                       {func(s *shelf) { s.segment(1, 3, 2) }, 2, 0, 1},
		"an earlier gateway has left a segment":      {func(s *shelf) { s.segment(1, 3, 1) }, 2, 0, 0},
		"the description has an earlier size":        {func(s *shelf) { s.describe(1, "db", false) }, 2, 0, 0},
		"the description is damaged":                 {func(s *shelf) { s.put(description.Object(idOf(1).String()), []byte("{")) }, 2, 0, 0},
		"an object of the checkpoint is missing":     {func(s *shelf) { _ = s.store.Delete(t.Context(), nameOf(1, format.KindSegment, 1, 1).String()) }, 2, 1, 0},
	} {
		s := newShelf(t)
		s.segment(1, 1, 1)
		s.checkpoint(1, 2, 2, "cd", 1)
		one.more(s)
		if v := s.catalog().Volumes()[0]; v.Err != nil || v.Size != one.mib<<20 || v.Missing != one.missing || v.Beyond != one.beyond || len(v.doubts()) != one.missing+one.beyond {
			t.Errorf("%s: %+v", what, v)
		}
	}
}

func TestPlan(t *testing.T) {
	t.Parallel()
	s := newShelf(t)
	s.segment(1, 1, 1)
	s.checkpoint(1, 1, 7, "cd", 1, 2, 4, 9)
	s.describe(1, "base", false)
	s.checkpoint(2, 1, 1, "cd", 1, 3)
	s.describe(2, "gone", true)
	s.checkpoint(3, 1, 1, "c", 1)
	s.describe(3, "leaf", false)
	s.checkpoint(4, 1, 1, "c", 1) // a clone without a name
	s.checkpoint(5, 1, 1, "c", 8)
	s.describe(5, "orphan", false)
	s.segment(6, 1, 1) // without a name and a size
	s.describe(7, "empty", false)
	plan := func(all bool, picks ...Pick) string {
		p, err := s.catalog().Plan(picks, all)
		if err != nil {
			return err.Error()
		}
		var parts []string
		for i := range p.Steps {
			r := &p.Steps[i].Request
			text := fmt.Sprintf("%s/%d", r.Name, r.Adopt.Epoch)
			for _, o := range r.Adopt.Origins {
				text += "<" + o.Volume + strings.Repeat("†", min(1, len(o.Checkpoint)))
			}
			parts = append(parts, text)
		}
		return fmt.Sprintf("%s; %d done, %d left, %d notes", strings.Join(parts, " "), len(p.Done), len(p.Left), len(p.Notes))
	}
	check := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	check(plan(false, Pick{Volume: "leaf"}), "base/7 leaf/1<gone†<base volume-04000000/1<base; 0 done, 0 left, 1 notes")
	check(plan(true), "base/7 empty/0 leaf/1<gone†<base volume-04000000/1<base; 0 done, 2 left")
	check(plan(false, Pick{Volume: "gone"}), "was deleted")
	check(plan(false, Pick{Volume: "orphan"}), "needs the objects of volume 08000000")
	check(plan(false, Pick{Volume: "nothing"}), "has no volume nothing")
	check(plan(false, Pick{Volume: "06000000"}), "06000000=NAME")
	check(plan(false, Pick{Volume: "06000000", Name: "db"}), "give --size, at least 8192 bytes")
	check(plan(false, Pick{Volume: "06000000", Name: "db", Size: 4096}), "has data up to byte 8192")
	check(plan(false, Pick{Volume: "06000000", Name: "db", Size: 8192}), "db/1; 0 done")
	check(plan(false, Pick{Volume: "empty", Name: "x"}, Pick{Volume: "leaf", Name: "x"}), "has the name x")

	s.known.Items = []openapi.Volume{{VolumeID: idOf(1).String(), Name: "template"}, {VolumeID: idOf(4).String(), Name: "twin", Adopting: true}}
	check(plan(false, Pick{Volume: "template", Name: "other"}), "twin/1<template leaf/1<gone†<template; 1 done")
	s.known.Retired = []string{idOf(2).String()}
	check(plan(false, Pick{Volume: "leaf"}), "leaf/1<gone twin/1<template;")
}

// snapshotMap stores one copy of a map-only checkpoint with the number 3.
func (s *shelf) snapshotMap(kind format.Kind) {
	top := format.Checkpoint{Size: 1 << 20, Pages: make([]format.Ref, 1)}
	s.put(nameOf(1, kind, 3, 2).String(), top.Map().Encode(format.Trailer{Name: nameOf(1, format.KindCheckpoint, 3, 2)}))
}

// failingStore fails the reads of a checkpoint's two objects.
type failingStore struct {
	objects.Store
	at  format.Number
	err error
}

func (s failingStore) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	if n, _ := format.ParseName(name); s.err != nil && n.Number == s.at && n.Kind != format.KindSegment {
		return nil, s.err
	}
	return s.Store.Tail(ctx, name, most)
}

// Only the checkpoint of a snapshot says that the volume was once compressed.
func TestSnapshotThatMayBeCompressed(t *testing.T) {
	t.Parallel()
	outage := errors.New("connection reset")
	for what, one := range map[string]struct {
		described  bool
		read, err  error
		compressed bool
	}{
		"it is read":                   {true, nil, nil, true},
		"the description is lost":      {false, nil, nil, true},
		"the store fails for a moment": {true, outage, outage, false},
		"no program can read it":       {true, objects.ErrUnreadable, nil, false},
	} {
		s := newShelf(t)
		s.segment(1, 1, 1)
		old, now := nameOf(1, format.KindCheckpoint, 2, 2), nameOf(1, format.KindCheckpoint, 3, 2)
		top := format.Checkpoint{
			Size: 1 << 20, Pages: make([]format.Ref, 1), LastSegment: 1,
			Authors: []format.Author{{Volume: idOf(1), Term: format.Term{Epoch: 1}}},
			Objects: []format.Object{{First: format.SegmentRef(1, 0), Number: 1, Blocks: 1, Version: format.Version2}},
			Snapshots: []format.Snapshot{
				{ID: idOf(1), Name: "s", At: 1, Size: 1 << 20, Checkpoint: old.Number, LastSegment: 1},
			},
		}
		s.put(now.String(), top.Encode(format.Trailer{Name: now}))
		top.Objects[0].Examined = true
		s.put(old.String(), top.Encode(format.Trailer{Name: old}))
		if one.described {
			d := description.Description{VolumeID: idOf(1).String(), Name: "db", SizeBytes: 4096}
			d.Spec.Compress = new(false)
			s.put(description.Object(d.VolumeID), d.Encode())
		}

		s.store = failingStore{s.store, old.Number, one.read}
		if v := s.catalog().Volumes()[0]; v.compressed != one.compressed || !errors.Is(v.Err, one.err) {
			t.Errorf("%s: compressed: %v; error: %v", what, v.compressed, v.Err)
		}
	}
}
