package copies

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

func TestFillLimit(t *testing.T) {
	t.Parallel()
	var limit atomic.Int32
	d := opened(t, formatted(t, t.TempDir()), Options{Size: 4 << 20, MaxFill: func() int { return int(limit.Load()) }})
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	c, ctx := serve(t, d, Handler(d)), t.Context()
	put(t, c, format.KindSegment, 1, 630)
	name, b := object(t, format.KindSegment, 2, 20)
	for what, err := range map[string]error{
		"a rebuild": c.Fill(reserve.As(ctx, reserve.Background), name, b, 1),
		"a job":     c.Put(reserve.As(ctx, reserve.Background), name, b),
	} {
		if !errors.Is(err, objects.ErrFull) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if h, err := c.Health(ctx); err != nil || h.ForGuests != 3<<19 {
		t.Errorf("%+v, %v", h, err)
	}
	if err := errors.Join(c.Put(ctx, name, b), c.Fill(reserve.As(ctx, reserve.Guests), name, b, 1)); err != nil {
		t.Errorf("guests: %v", err)
	}
	limit.Store(100)
	if name, b = object(t, format.KindSegment, 3, 20); c.Fill(reserve.As(ctx, reserve.Background), name, b, 1) != nil {
		t.Error("the limit was not raised")
	}
}

// The file system has not yet counted the objects that are being stored.
func TestConcurrentObjectsKeepTheFillLimit(t *testing.T) {
	t.Parallel()
	var size atomic.Uint64
	size.Store(1000)
	d := opened(t, formatted(t, t.TempDir()), Options{statfs: resized(0, &size)})
	release, err := d.reserve(format.KindSegment, 500<<20, reserve.Background)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if _, err := d.reserve(format.KindSegment, 450<<20, reserve.Background); !errors.Is(err, ErrBusy) {
		t.Error(err)
	}
}
