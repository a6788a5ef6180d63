package needs

import (
	"context"
	"maps"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
)

// Reported is how far a volume had come when its gateway last reported. A number is zero if there is no such object.
type Reported struct {
	Checkpoint, Segment format.Number
	// NoSegment says that the stored report names no segment. Then the copy must have those before its own newest
	// segment.
	NoSegment bool
}

// OfCopy returns what a complete copy must have, whose objects are listed. The report may be old: a gateway deletes what a checkpoint needs as soon as
// a newer one is registered, and etcd may have been restored. So a newer checkpoint in the copy counts instead of the report.
func OfCopy(ctx context.Context, read Reader, volume format.ID, listed map[format.Name]int64, r Reported) (*Found, error) {
	f, last := newFinder(volume, read), uint64(0)
	newest, err := lookup.Search{
		Reader: f.checkpoints(), Listed: maps.Keys(listed), Committed: []format.Number{r.Checkpoint},
		Unproven: lookup.IfProvenIsGone, NoFallback: true,
	}.Newest(ctx)
	switch {
	case err != nil:
		return &f.Found, err
	case len(newest.Lost) > 0:
		f.lacks(newest.Lost[0])
		return &f.Found, nil
	case newest.Top != nil:
		maps.Insert(f.Sizes, ofCheckpoint(volume, newest.At, newest.Top))
		last = newest.Top.LastSegment
	}
	if r.NoSegment {
		for n := range listed {
			if n.Kind == format.KindSegment && lookup.Compare(n.Number, r.Segment) > 0 {
				r.Segment = n.Number
			}
		}
	} else if newest.At != r.Checkpoint {
		return &f.Found, nil
	}
	return &f.Found, f.segments(ctx, r.Segment, last)
}

// segments adds the segments from one back to the checkpoint, whose last segment is given. Each segment names the one before it.
func (f *finder) segments(ctx context.Context, at format.Number, last uint64) error {
	for at.Number > last {
		n := format.Name{Volume: f.volume, Kind: format.KindSegment, Number: at}
		f.Sizes[n] = format.TrailerSize
		b, err := f.read(ctx, n.String(), format.MaxTail)
		var t format.Trailer
		if err == nil {
			t, _, err = format.DecodeTail(b, n)
		}
		if lookup.IsLost(err, unusable) {
			f.Unusable = append(f.Unusable, n)
			return nil
		}
		if err != nil || t.Before.Number >= at.Number {
			return err
		}
		at = t.Before
	}
	return nil
}
