package adoption

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/objects"
)

// Volume is what a store has of a volume.
type Volume struct {
	ID string
	// Name is the cluster's, or else that in the description; "" without either.
	Name string
	// Size is 0 if neither a checkpoint nor a description has it. The disk then has at least Least bytes.
	Size, Least int64
	Bytes       int64 // of its objects
	// Checkpoint names the newest one, and Time is when it was made; both are zero if there is none. Segments is how many follow it.
	Checkpoint string
	Time       time.Time
	Segments   int
	Snapshots  int
	// SnapshotIDs has the IDs of those snapshots.
	SnapshotIDs []string
	// Missing counts the objects that the checkpoint needs and the store lacks, and Beyond the segments that follow a missing one.
	Missing, Beyond int
	Origin          *description.Origin // nil unless it is a clone
	// Deleted says that only its clones need its objects.
	Deleted bool
	// Daemons have copies of it; nil in a folder or a bucket.
	Daemons []string
	// Known says that the cluster has the volume, and Unfinished that its adoption has begun and not ended.
	Known, Unfinished bool
	// Err says why it can't be adopted.
	Err error

	// pruned says that its objects are those of a deleted volume, and no record or user says so.
	pruned bool

	objects    map[format.Name]*object
	pulse      description.Pulse       // zero without one
	about      description.Description // zero without one
	epoch      uint64                  // the highest in the names of its objects
	version    uint32
	holds      []hold
	keys       *openapi.WrappedKeys // nil unless it is encrypted
	compressed bool                 // see isCompressed
	shares     string               // the ID of a volume whose objects it needs, or ""
}

// hold says that a snapshot is kept for a clone.
type hold struct {
	clone, snapshotID, snapshot string
}

// object is an object, and the stores that have it.
type object struct {
	size int64
	in   []objects.Store
}

// holding is all that stores have of a volume.
type holding struct {
	id      format.ID
	objects map[format.Name]*object
	about   *description.Description
	at      time.Time // when that was stored
}

func newHolding(id format.ID) *holding { return &holding{id: id, objects: map[format.Name]*object{}} }

func (h *holding) add(n format.Name, size int64, in objects.Store) {
	o := h.objects[n]
	if o == nil {
		o = &object{}
		h.objects[n] = o
	}
	o.size, o.in = max(o.size, size), append(o.in, in)
}

// describe takes a description, unless it is damaged or the holding has a newer one.
func (h *holding) describe(text []byte, at time.Time) {
	if d, err := description.Decode(text, h.id.String()); err == nil && (h.about == nil || at.After(h.at)) {
		h.about, h.at = d, at
	}
}

// errDamaged means that no store has an object intact.
var errDamaged = fmt.Errorf("no store has it intact: %w", format.ErrCorrupt)

// read decodes the end of an object, from the first store that has it intact.
func (h *holding) read(ctx context.Context, n format.Name, most int64, decode func([]byte) error) error {
	failed := errDamaged
	if o := h.objects[n]; o != nil {
		for _, in := range o.in {
			b, err := in.Tail(ctx, n.String(), most)
			if err == nil {
				err = decode(b)
			}
			if err == nil {
				return nil
			}
			if !lookup.IsLost(err, lookup.Damaged) {
				failed = err
			}
		}
	}
	return fmt.Errorf("object %v: %w", n, failed)
}

func (h *holding) has(kind format.Kind, n format.Number) bool {
	return h.objects[format.Name{Volume: h.id, Kind: kind, Number: n}] != nil
}

// survey reads the volume's newest checkpoint, or its segments if there is none.
func (h *holding) survey(ctx context.Context) *Volume {
	v := &Volume{ID: h.id.String(), objects: h.objects}
	if h.about != nil {
		v.about, v.Name, v.Size, v.Deleted, v.version = *h.about, h.about.Name, h.about.SizeBytes, h.about.Deleted, uint32(h.about.InitialFormat)
	}
	for n, o := range h.objects {
		v.Bytes, v.epoch = v.Bytes+o.size, max(v.epoch, n.Epoch)
	}
	top, err := h.newest(ctx, v)
	switch {
	case err != nil:
		v.Err = err
	case top != nil:
		v.compressed, v.Err = h.isCompressed(ctx, top)
		h.compare(v, top)
		h.follow(v, top.LastSegment)
	default:
		v.Err = h.measure(ctx, v, h.follow(v, 0))
	}
	return v
}

// isCompressed reports whether a checkpoint has compressed or examined objects, or that of a snapshot, which outlasts
// the expansion of the data. It reads nothing for a volume whose description says that it has never had the option.
func (h *holding) isCompressed(ctx context.Context, top *format.Checkpoint) (bool, error) {
	if top.HasForms() || (h.about != nil && h.about.Specification().Compress == nil) {
		return top.HasForms(), nil
	}
	reader := lookup.Reader{Volume: h.id, Object: h.checkpoint, Lost: lookup.Damaged}
	for _, s := range top.Snapshots {
		if s.MapOnly && !s.KeepsFull {
			continue // a map has no table
		}
		switch kept, _, err := reader.Read(ctx, s.Full()); {
		case lookup.IsLost(err, reader.Lost): // no release can read it
		case err != nil:
			return false, fmt.Errorf("snapshot %s: %w", s.Name, err)
		case kept.HasForms():
			return true, nil
		}
	}
	return false, nil
}

// newest returns the newest full checkpoint that is intact, or nil if the volume has none at all.
func (h *holding) newest(ctx context.Context, v *Volume) (*format.Checkpoint, error) {
	found, err := lookup.Search{
		Reader: lookup.Reader{Volume: h.id, Object: h.checkpoint, Lost: lookup.Damaged},
		Listed: maps.Keys(h.objects), Unproven: lookup.OfLastGateway,
	}.Newest(ctx)
	v.Missing += len(found.Lost)
	if found.Top != nil {
		v.Checkpoint = found.At.String()
	} else if err == nil && found.Why != nil {
		err = fmt.Errorf("no checkpoint can be read: %w", found.Why)
	}
	return found.Top, err
}

// checkpoint reads one object of a checkpoint.
func (h *holding) checkpoint(ctx context.Context, n format.Name) (top *format.Checkpoint, err error) {
	err = h.read(ctx, n, 1<<40, func(b []byte) (err error) {
		top, err = lookup.Decode(b, n)
		return err
	})
	return top, err
}

// compare notes what a checkpoint says, and which of its objects are missing.
func (h *holding) compare(v *Volume, top *format.Checkpoint) {
	v.Size, v.Time, v.version = int64(top.Size), time.UnixMilli(top.Time).UTC(), max(v.version, format.Version2)
	if top.Keys != nil {
		v.keys = new(openapi.WrappedKeys(top.Keys.WrappedKeys))
	}
	var held format.Snapshot // the newest one that a clone needs
	gone, left := 0, 0       // of what a deletion removes at once
	count := func(has bool) {
		if has {
			left++
		} else {
			gone++
		}
	}
	for i := range top.Snapshots {
		s := &top.Snapshots[i]
		if !s.Deleted {
			v.Snapshots++
			v.SnapshotIDs = append(v.SnapshotIDs, s.ID.String())
		}
		for _, clone := range s.Holders {
			v.holds, held = append(v.holds, hold{clone.String(), s.ID.String(), s.Name}), *s
		}
		if len(s.Holders) == 0 && s.Checkpoint.String() != v.Checkpoint {
			count(h.has(format.KindCheckpoint, s.Checkpoint) || h.has(format.KindCopy, s.Checkpoint))
		}
	}
	for i := range top.Objects {
		o := &top.Objects[i]
		author := top.Authors[o.Author]
		if author.Volume != h.id {
			v.shares = author.Volume.String()
			continue
		}
		has := h.has(o.Kind(), format.Number{Number: o.Number, Term: author.Term})
		if !has {
			v.Missing++
		}
		if o.First.Kind() == format.KindSegment && o.First.Number() > held.LastSegment {
			count(has)
		}
	}
	// A deletion removes all that no clone needs, but a living volume can lose just these objects. A
	// description may be older than the deletion. It is believed, because that mistake costs no data.
	v.pruned = !v.Deleted && len(v.holds) > 0 && gone > 0 && left == 0
	v.Deleted = v.Deleted || v.pruned && h.about == nil
}

// follow counts the segments after the checkpoint's last one, and returns the newest writer's of each number.
func (h *holding) follow(v *Volume, last uint64) (chain []format.Name) {
	later := map[uint64]format.Name{}
	for n := range h.objects {
		if n.Kind == format.KindSegment && n.Number.Number > last && n.Epoch >= later[n.Number.Number].Epoch {
			later[n.Number.Number] = n
		}
	}
	epoch := uint64(0)
	if at, ok := format.ParseNumber(v.Checkpoint); ok && h.has(format.KindCopy, at) {
		epoch = at.Epoch
	}
	for n, ok := later[last+1]; ok; n, ok = later[n.Number.Number+1] {
		chain, epoch = append(chain, n), max(epoch, n.Epoch)
		delete(later, n.Number.Number)
	}
	v.Segments = len(chain)
	for _, n := range later {
		if n.Epoch >= epoch { // else a crash has left it, and a later gateway has stored its writes again
			v.Beyond++
		}
	}
	return chain
}

// measure finds out how large a disk without a checkpoint and a description is at least, and its format.
func (h *holding) measure(ctx context.Context, v *Volume, segments []format.Name) error {
	if v.Size > 0 {
		segments = segments[max(0, len(segments)-1):]
	}
	for _, n := range segments {
		err := h.read(ctx, n, format.MaxTail, func(b []byte) error {
			t, extents, err := format.DecodeTail(b, n)
			if err != nil {
				return err
			}
			if t.Encrypted {
				return errors.New("it is encrypted, and the store has no checkpoint with its keys")
			}
			if v.version = max(v.version, t.Version); t.Unordered {
				v.version = format.Version3
			}
			for _, e := range extents {
				v.Least = max(v.Least, int64(e.End())*format.BlockSize)
			}
			return nil
		})
		if errors.Is(err, errDamaged) {
			v.Missing++
		} else if err != nil {
			return err
		}
	}
	return nil
}
