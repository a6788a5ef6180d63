package copies

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net/http/httptest"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
)

// secured serves a disk with TLS. It returns a client of its copy, and the key that grants for it have to name.
func secured(t testing.TB, d *Disk, p *plane) (*Client, string) {
	t.Helper()
	s := httptest.NewUnstartedServer(Guarded(d, p.trust))
	s.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	s.StartTLS()
	own, key := certificate(t)
	c := NewClient(ClientOptions{
		Disk: d.Status().Disk, Copy: copyID, Address: strings.TrimPrefix(s.URL, "https://"),
		TLS: func(string) (*tls.Config, error) {
			return &tls.Config{Certificates: []tls.Certificate{own}, InsecureSkipVerify: true}, nil //nolint:gosec // the test's own server
		},
	})
	t.Cleanup(func() { _ = c.Close(); s.Close() })
	return c, key
}

// origin is a copy of a volume with a snapshot. Its objects are named by what they are to that snapshot.
type origin struct {
	disk         *Disk
	names        map[string]string
	newest, tree *format.Checkpoint
}

const secret = "a discarded password"

var monday = format.ID{'m'} // read-only

func newOrigin(t testing.TB) *origin {
	t.Helper()
	o := &origin{disk: withCopy(t), names: map[string]string{}}
	c, term := serve(t, o.disk, Handler(o.disk)), format.Term{Epoch: 3, Nonce: 7}
	nameOf := func(kind format.Kind, number uint64) format.Name {
		return format.Name{Volume: volumeID(), Kind: kind, Number: format.Number{Number: number, Term: term}}
	}
	store := func(what string, name format.Name, b []byte) {
		o.names[what] = name.String()
		if err := c.Put(t.Context(), name.String(), b); err != nil {
			t.Fatal(err)
		}
	}
	// one stores an object with one block for a place. A segment also has a secret, which no map leads to.
	one := func(what string, name format.Name, place uint64, ref format.Ref, content []byte) format.Object {
		b := format.NewBuilder(format.Trailer{Name: name, Version: format.Version2}, nil)
		if name.Kind == format.KindMerged {
			b.Move(place, ref, content, format.Sum(content, ref))
		} else if _, err := b.Add(place, func(p []byte) error { copy(p, content); return nil }); err != nil {
			t.Fatal(err)
		}
		if name.Kind == format.KindSegment {
			if _, err := b.Add(9, func(p []byte) error { copy(p, secret); return nil }); err != nil {
				t.Fatal(err)
			}
		}
		object, _ := b.Finish()
		store(what, name, object)
		return format.Object{First: ref, Number: name.Number.Number, Blocks: 1, Alive: 1, Merged: name.Kind == format.KindMerged, Version: format.Version2}
	}
	data, page := bytes.Repeat([]byte{1}, format.BlockSize), make([]byte, format.BlockSize)
	(&format.Page{format.SegmentRef(2, 0), format.SegmentRef(3, 0)}).Encode(page)
	overwritten := one("an overwritten segment", nameOf(format.KindSegment, 1), 0, format.SegmentRef(1, 0), data)
	segment := one("its segment", nameOf(format.KindSegment, 2), 0, format.SegmentRef(2, 0), data)
	merged := one("its merged object", nameOf(format.KindMerged, 4), 1, format.SegmentRef(3, 0), data)
	later := one("a later segment", nameOf(format.KindSegment, 4), 0, format.SegmentRef(4, 0), data)
	laterMerged := one("a later merged object", nameOf(format.KindMerged, 3), 1, format.SegmentRef(5, 0), data)
	oldPages := one("older pages", nameOf(format.KindPages, 1), 0, format.PageRef(1, 0), page)
	pages := one("its pages", nameOf(format.KindPages, 2), 0, format.PageRef(2, 0), page)
	laterPages := one("later pages", nameOf(format.KindPages, 5), 0, format.PageRef(5, 0), page)
	crashed := nameOf(format.KindSegment, 2)
	crashed.Epoch--
	one("a crashed gateway's segment", crashed, 0, format.SegmentRef(2, 0), data)

	const size = 2 << 20
	snapshot := format.Snapshot{ID: monday, Name: "monday", At: 1, Size: size, Checkpoint: nameOf('c', 1).Number, LastSegment: 3, LastObject: 2}
	authors := []format.Author{{Volume: volumeID(), Term: term}}
	o.tree = &format.Checkpoint{
		Size: size, LastSegment: 3, LastObject: 2, Pages: []format.Ref{pages.First}, Authors: authors,
		Objects: []format.Object{overwritten, segment, oldPages, pages}, Snapshots: []format.Snapshot{snapshot},
	}
	snapshot.Holders = []format.ID{{'c'}}
	o.newest = &format.Checkpoint{
		Size: size, Time: 9, LastSegment: 5, LastObject: 5, LastTerm: term, Pages: []format.Ref{laterPages.First},
		Authors:   authors,
		Objects:   []format.Object{overwritten, segment, merged, later, laterMerged, oldPages, pages, laterPages},
		Snapshots: []format.Snapshot{snapshot, {ID: format.ID{'t'}, Name: "tuesday", At: 2, Size: size, Checkpoint: nameOf('c', 2).Number, LastSegment: 5, LastObject: 5}},
	}
	store("its checkpoint", nameOf('c', 1), o.tree.Encode(format.Trailer{Name: nameOf('c', 1)}))
	store("the newest checkpoint", nameOf('c', 2), o.newest.Encode(format.Trailer{Name: nameOf('c', 2)}))
	store("the newest checkpoint's twin", nameOf('d', 2), o.newest.Encode(format.Trailer{Name: nameOf('c', 2)}))
	return o
}

// clone returns a client with the grant of a clone of a snapshot.
func (o *origin) clone(t testing.TB, snapshot string) *Client {
	t.Helper()
	p := newPlane(t, 'a')
	c, key := secured(t, o.disk, p)
	c.SetGrant(p.grant(t, func(c *grant.StoreClaims) {
		c.VolumeID, c.ClientKey, c.Write, c.Read, c.Snapshots = newID(), key, nil, []string{copyID}, []string{snapshot}
	}))
	return c
}

// readable returns the objects other than checkpoints that a client can read.
func (o *origin) readable(t *testing.T, c *Client) (all []string) {
	t.Helper()
	for what, name := range o.names {
		switch err := c.Get(t.Context(), name, 0, make([]byte, 1)); {
		case strings.Contains(what, "checkpoint"):
		case err == nil:
			all = append(all, what)
		case !errors.Is(err, ErrRights) && !errors.Is(err, objects.ErrNotExist):
			t.Errorf("%s: %v", what, err)
		}
	}
	slices.Sort(all)
	return all
}

// damage changes the byte of an object that is so far from its end.
func (o *origin) damage(t *testing.T, what string, fromEnd int) {
	t.Helper()
	b, err := os.ReadFile(onDisk(o.disk, o.names[what]))
	if err == nil {
		b[len(b)-fromEnd] ^= 1
		err = os.WriteFile(onDisk(o.disk, o.names[what]), b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A clone reads the objects of its snapshot, and learns nothing about the others.
func TestGrantOfAClone(t *testing.T) {
	t.Parallel()
	o := newOrigin(t)
	c, ctx := o.clone(t, monday.String()), t.Context()
	for range 2 { // the second time from memory
		if got, want := o.readable(t, c), []string{"its merged object", "its pages", "its segment"}; !slices.Equal(got, want) {
			t.Errorf("it reads %q, want %q", got, want)
		}
	}
	if err := c.List(ctx, "", func(string, int64) error { return nil }); !errors.Is(err, ErrRights) {
		t.Errorf("it lists the copy: %v", err)
	}
	o.disk.isDamaged(o.disk.copies[copyID], o.names["a later segment"])
	if _, _, damaged, err := c.Check(ctx); err != nil || len(damaged) > 0 {
		t.Errorf("it learns of the damaged objects %q: %v", damaged, err)
	}
	absent, _ := object(t, format.KindSegment, 9, 1)
	if _, err := c.Tail(ctx, absent, 1); !errors.Is(err, objects.ErrNotExist) {
		t.Errorf("an object that the copy lacks: %v", err)
	}
	name := o.names["its segment"]
	_, b := object(t, format.KindSegment, 9, 1)
	for what, err := range map[string]error{
		"create": c.Create(ctx, ownerID), "put": c.Put(ctx, absent, b), "build": c.PutByRecipe(ctx, absent, b), "delete": c.Delete(ctx, name),
	} {
		if !errors.Is(err, ErrRights) {
			t.Errorf("%s: %v", what, err)
		}
	}
	for _, other := range []string{newID(), "no UUID"} {
		if got := o.readable(t, o.clone(t, other)); len(got) > 0 {
			t.Errorf("for the snapshot %s it reads %q", other, got)
		}
	}
}

// Of a later checkpoint, a clone gets what it needs to begin, and nothing about the later disk.
func TestCloneGetsAnExcerptOfLaterCheckpoints(t *testing.T) {
	t.Parallel()
	o := newOrigin(t)
	c := o.clone(t, monday.String())
	read := func(what string) *format.Checkpoint {
		t.Helper()
		name, _ := format.ParseName(o.names[what])
		name.Kind = format.KindCheckpoint
		b, err := c.Tail(t.Context(), o.names[what], 1<<40)
		if err != nil {
			t.Fatal(err)
		}
		top, err := format.DecodeCheckpoint(b, name)
		if err != nil {
			t.Fatal(err)
		}
		return top
	}
	want := layout.Clone(o.newest, &o.newest.Snapshots[0], o.tree)
	for _, what := range []string{"the newest checkpoint", "the newest checkpoint's twin"} {
		got := read(what)
		if len(got.Snapshots) != 1 || len(got.Objects) != len(want.Objects) || slices.ContainsFunc(got.Pages, format.Ref.Stored) {
			t.Fatalf("%s: %+v", what, got)
		}
		if first := layout.Clone(got, &got.Snapshots[0], read("its checkpoint")); !reflect.DeepEqual(first, want) || len(got.Snapshots[0].Holders) != 1 {
			t.Errorf("%s: the clone begins as %+v, want %+v", what, first, want)
		}
	}
	o.damage(t, "the newest checkpoint", 1)
	if _, err := c.Tail(t.Context(), o.names["the newest checkpoint"], 1<<40); !errors.Is(err, objects.ErrUnreadable) {
		t.Errorf("a damaged checkpoint: %v", err)
	}
}

// Damage in the origin takes nothing from a clone that it could read otherwise, and never gives it anything from after the snapshot.
func TestGrantOfACloneWithDamage(t *testing.T) {
	t.Parallel()
	const trailer, block = 1, format.BlockSize
	own := []string{"its merged object", "its pages", "its segment"}
	for what, tc := range map[string]struct {
		damaged []string
		at      int
		more    []string
	}{
		"later checkpoints":  {[]string{"the newest checkpoint", "the newest checkpoint's twin"}, trailer, nil},
		"its checkpoint":     {[]string{"its checkpoint"}, trailer, []string{"a crashed gateway's segment", "an overwritten segment", "older pages"}},
		"a page":             {[]string{"its pages"}, block, []string{"an overwritten segment"}},
		"directories":        {[]string{"its segment", "a later segment"}, trailer, nil},
		"merged directories": {[]string{"its merged object", "a later merged object"}, trailer, nil},
	} {
		o := newOrigin(t)
		for _, name := range tc.damaged {
			o.damage(t, name, tc.at)
		}
		if got, want := o.readable(t, o.clone(t, monday.String())), slices.Sorted(slices.Values(slices.Concat(own, tc.more))); !slices.Equal(got, want) {
			t.Errorf("with damage in %s it reads %q, want %q", what, got, want)
		}
	}
}

// A grant to write is for copies of its own volume. Otherwise a client could offer forged objects of another volume, whose gateway adopts such a copy
// after a restore of etcd.
func TestGrantIsForItsVolume(t *testing.T) {
	t.Parallel()
	d := opened(t, formatted(t, t.TempDir()), Options{})
	p := newPlane(t, 'a')
	c := serve(t, d, Guarded(d, p.trust))
	c.SetGrant(p.grant(t, func(c *grant.StoreClaims) { c.VolumeID = newID() }))
	if err := c.Create(t.Context(), ownerID); !errors.Is(err, ErrRights) {
		t.Errorf("a copy of another volume is created: %v", err)
	}
	name, b := object(t, format.KindSegment, 1, 1)
	if err := errors.Join(d.Create(copyID, ownerID), c.Put(t.Context(), name, b)); !errors.Is(err, ErrRights) {
		t.Errorf("a copy of another volume is changed: %v", err)
	}
}

// BenchmarkReadWithGrant shows what the limit to a snapshot adds to a read.
func BenchmarkReadWithGrant(b *testing.B) {
	o := newOrigin(b)
	for name, snapshot := range map[string]string{"unlimited": "", "limited": monday.String()} {
		b.Run(name, func(b *testing.B) {
			c, p := o.clone(b, snapshot), make([]byte, format.BlockSize)
			for b.Loop() {
				if err := c.Get(b.Context(), o.names["its segment"], format.BlockSize, p); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// A clone can have the objects of its snapshot repaired, and learns nothing about the others.
func TestCloneVerifiesItsObjects(t *testing.T) {
	t.Parallel()
	o := newOrigin(t)
	c := o.clone(t, monday.String())
	for what, want := range map[string]error{"its segment": ErrDamaged, "a later segment": ErrRights} {
		o.damage(t, what, 1000)
		if err := c.Verify(t.Context(), o.names[what]); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", what, err, want)
		}
	}
}

// Only an object that its snapshot needs lets a clone cause an audit of the origin's copy.
func TestCloneMissesAnObject(t *testing.T) {
	t.Parallel()
	o := newOrigin(t)
	c := o.clone(t, monday.String())
	for _, what := range []string{"a later segment", "its segment"} {
		removeFile(t, o.disk, o.names[what])
		_, err := c.Tail(t.Context(), o.names[what], 1)
		if due := o.disk.Copies()[0].Audited == 0; err == nil || due != (what == "its segment") {
			t.Errorf("%s: an audit is due: %v; %v", what, due, err)
		}
	}
}

func TestCloneGetsNoDiscardedBlock(t *testing.T) {
	t.Parallel()
	o := newOrigin(t)
	c, name := o.clone(t, monday.String()), o.names["its segment"]
	parsed, _ := format.ParseName(name)
	whole, err := c.Tail(t.Context(), name, MaxObject)
	if err != nil {
		t.Fatal(err)
	}
	_, err = format.Verify(whole, parsed)
	if err != nil || !bytes.Contains(whole, bytes.Repeat([]byte{1}, format.BlockSize)) {
		t.Errorf("the object lacks the snapshot's block, or is damaged: %v", err)
	}
	byLine := make([]byte, len(whole))
	if err := c.getByLine(t.Context(), name, 0, byLine); err != nil {
		t.Fatal(err)
	}
	for how, got := range map[string][]byte{"by HTTP": whole, "by a line": byLine} {
		if bytes.Contains(got, []byte(secret)) {
			t.Errorf("%s, the clone gets the secret", how)
		}
	}
}
