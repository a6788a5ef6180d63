package scope

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/objects"
)

// Packages volume and volume/copies test the guard with the objects of real gateways, and with damaged ones.

// memory is a copy that counts the requests to it.
type memory struct {
	objects  map[string][]byte
	requests int
}

func (m *memory) Tail(_ context.Context, name string, most int64) ([]byte, error) {
	m.requests++
	b, ok := m.objects[name]
	if !ok {
		return nil, objects.ErrNotExist
	}
	return b[max(0, int64(len(b))-most):], nil
}

func (m *memory) Get(ctx context.Context, name string, off int64, p []byte) error {
	b, err := m.Tail(ctx, name, maxCheckpoint)
	if err == nil && copy(p, b[min(off, int64(len(b))):]) < len(p) {
		err = objects.ErrShort
	}
	return err
}

func (m *memory) List(_ context.Context, prefix string, visit func(string, int64) error) (err error) {
	m.requests++
	for name, b := range m.objects {
		if strings.HasPrefix(name, prefix) {
			err = errors.Join(err, visit(name, int64(len(b))))
		}
	}
	return err
}

func nameOf(kind format.Kind, number uint64) format.Name {
	return format.Name{Kind: kind, Number: format.Number{Number: number}}
}

// snapshotAt returns a copy with a snapshot of one block, whose segment, page and checkpoint have this number.
func snapshotAt(number uint64) *memory {
	m := &memory{objects: map[string][]byte{}}
	top := format.Checkpoint{
		Size: format.BlockSize, Pages: []format.Ref{format.PageRef(number, 0)}, Authors: []format.Author{{}},
		Snapshots: []format.Snapshot{{Name: "s", At: 1, Size: format.BlockSize, Checkpoint: format.Number{Number: number}, LastSegment: number, LastObject: number}},
	}
	for _, kind := range []format.Kind{format.KindSegment, format.KindPages} {
		b := format.NewBuilder(format.Trailer{Name: nameOf(kind, number), Version: format.Version2}, nil)
		ref, _ := b.Add(0, func(p []byte) error { (&format.Page{format.SegmentRef(number, 0)}).Encode(p); return nil })
		m.objects[nameOf(kind, number).String()], _ = b.Finish()
		top.Objects = append(top.Objects, format.Object{First: ref, Number: number, Blocks: 1, Version: format.Version2})
	}
	name := nameOf(format.KindCheckpoint, number)
	m.objects[name.String()] = top.Encode(format.Trailer{Name: name})
	return m
}

// Only the first read of an object costs requests.
func TestObjectIsExaminedOnce(t *testing.T) {
	t.Parallel()
	g, m := New(), snapshotAt(1)
	for range 2 {
		m.requests = 0
		if _, err := g.Allows(t.Context(), m, Snapshot{}, nameOf(format.KindSegment, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if m.requests > 0 {
		t.Errorf("the second read has cost %d requests", m.requests)
	}
}

// A refusal does not last: a copy that is being filled gets the checkpoint later, and a snapshot can get another checkpoint.
func TestGuardFollowsTheCopy(t *testing.T) {
	t.Parallel()
	g := New()
	_, err := g.Allows(t.Context(), &memory{}, Snapshot{}, nameOf(format.KindSegment, 1))
	if !errors.Is(err, ErrOutside) {
		t.Errorf("without a checkpoint: %v", err)
	}
	for _, number := range []uint64{1, 2} {
		_, err := g.Allows(t.Context(), snapshotAt(number), Snapshot{}, nameOf(format.KindSegment, number))
		if err != nil {
			t.Errorf("with checkpoint %d: %v", number, err)
		}
	}
}

// sealed returns a checkpoint's object with this content, and with the right checksums.
func sealed(content, trailer []byte) []byte {
	le, table := binary.LittleEndian, crc32.MakeTable(crc32.Castagnoli)
	trailer = slices.Clone(trailer)
	le.PutUint64(trailer[104:], uint64(len(content)))
	le.PutUint32(trailer[184:], crc32.Checksum(content, table))
	le.PutUint32(trailer[188:], crc32.Checksum(trailer[:188], table))
	return slices.Concat(content, trailer)
}

// Clients write the checkpoints that an agent reads here.
func FuzzCheckpoint(f *testing.F) {
	name := nameOf(format.KindCheckpoint, 1)
	object := snapshotAt(1).objects[name.String()]
	content, trailer := object[:len(object)-format.TrailerSize], object[len(object)-format.TrailerSize:]
	f.Add(content)
	top, err := format.DecodeCheckpoint(object, name)
	if err != nil {
		f.Fatal(err)
	}
	top.Pages[0]++ // the table says that the object of pages begins with its second block
	top.Objects[1].First++
	f.Add(top.Encode(format.Trailer{Name: name})[:len(content)])
	f.Fuzz(func(t *testing.T, content []byte) {
		g, m := New(), snapshotAt(1)
		m.objects[name.String()] = sealed(content, trailer)
		m.objects[nameOf(format.KindPages, 1).String()] = append(m.objects[nameOf(format.KindPages, 1).String()], make([]byte, format.BlockSize)...)
		for _, kind := range "spmc" {
			_, _ = g.Allows(t.Context(), m, Snapshot{}, nameOf(format.Kind(kind), 1))
		}
		if b, err := g.Excerpt(t.Context(), m, Snapshot{}, name); err == nil {
			if _, err := format.DecodeCheckpoint(b, name); err != nil {
				t.Errorf("the excerpt can't be read: %v", err)
			}
		}
	})
}

// outdated is a copy whose first listings name a checkpoint that has gone since.
type outdated struct {
	*memory
	stale int
}

func (o *outdated) List(ctx context.Context, prefix string, visit func(string, int64) error) error {
	if o.stale--; o.stale >= 0 {
		return visit(nameOf(format.KindCheckpoint, 1).String(), 1)
	}
	return o.memory.List(ctx, prefix, visit)
}

func TestCheckpointGoesAfterTheListing(t *testing.T) {
	t.Parallel()
	store := &outdated{snapshotAt(2), len(lookup.Kinds)}
	if _, err := New().Allows(t.Context(), store, Snapshot{}, nameOf(format.KindSegment, 2)); err != nil {
		t.Error(err)
	}
}

// A clone on another host must learn which of its data keys each segment of its origin has.
func TestExcerptOfAnEncryptedVolume(t *testing.T) {
	t.Parallel()
	m, name := snapshotAt(1), nameOf(format.KindCheckpoint, 1)
	top, err := format.DecodeCheckpoint(m.objects[name.String()], name)
	if err != nil {
		t.Fatal(err)
	}
	top.Keys = &format.Keys{WrappedKeys: format.WrappedKeys{Sealed: "wrapped"}, Firsts: []uint64{1, 5}}
	m.objects[name.String()] = top.Encode(format.Trailer{Name: name})
	b, err := New().Excerpt(t.Context(), m, Snapshot{}, name)
	got, undecoded := format.DecodeCheckpoint(b, name)
	if err := errors.Join(err, undecoded); err != nil {
		t.Fatal(err)
	}
	if got.Keys == nil || !slices.Equal(got.Keys.Firsts, top.Keys.Firsts) || got.Keys.Sealed != "" {
		t.Errorf("the excerpt has the keys %+v", got.Keys)
	}
}
