package manage_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/gravenio/graven/volume/manage"
)

func changesOf(t *testing.T, s *manage.Snapshot, older string) (all []manage.Extent) {
	t.Helper()
	for e, err := range s.Changes(t.Context(), older) {
		must(t, err)
		all = append(all, e)
	}
	return all
}

// Another host reads snapshots while the volume is open and changes.
func TestSnapshotsOnAnotherHost(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	d, ctx := newDisk(t, small(1<<30)), t.Context()
	v := d.open(manage.GatewayOptions{})
	get(v.WriteAt(filled(1, 16384), 0))(t)
	get(d.CreateSnapshot(ctx, d.at("a")))(t)
	get(v.WriteAt(filled(2, 8192), 1<<29))(t)
	must(t, v.Discard(ctx, 4096, 4096))
	get(d.CreateSnapshot(ctx, d.at("b")))(t)
	get(v.WriteAt(filled(3, 16384), 0))(t)

	s := get(d.on("h2").OpenSnapshot(ctx, d.at("b")))(t)
	defer s.Close()
	wantFilled(t, s, 1, 0, 4096)
	wantFilled(t, s, 0, 4096, 4096)
	wantFilled(t, s, 2, 1<<29, 8192)
	if got, want := changesOf(t, s, "a"), []manage.Extent{{Offset: 4096, Length: 4096, Zero: true}, {Offset: 1 << 29, Length: 8192}}; !slices.Equal(got, want) {
		t.Errorf("changes %v, want %v", got, want)
	}
	if got, want := changesOf(t, s, ""), []manage.Extent{{Length: 4096}, {Offset: 8192, Length: 8192}, {Offset: 1 << 29, Length: 8192}}; !slices.Equal(got, want) {
		t.Errorf("data %v, want %v", got, want)
	}
	var ranges []int64
	must(t, d.Changes(ctx, d.at("b"), "a", 8192, func(off, n int64) error { ranges = append(ranges, off, n); return nil }))
	if want := []int64{1 << 29, 8192}; !slices.Equal(ranges, want) {
		t.Errorf("changes from an offset on: %v, want %v", ranges, want)
	}
	get(v.WriteAt(filled(4, 4096), 0))(t) // the reader has not fenced the gateway
}

func TestBadRequestsToASnapshot(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, small(1<<20)), t.Context()
	d.fill(1, 0, 4096)
	get(d.CreateSnapshot(ctx, d.at("a")))(t)
	wantKind(t, "no such snapshot", errorOf(d.OpenSnapshot(ctx, d.at("b"))), manage.ErrNotFound)
	wantKind(t, "changes of no snapshot", d.Changes(ctx, d.at("b"), "", 0, nil), manage.ErrNotFound)
	s := get(d.OpenSnapshot(ctx, d.at("a")))(t)
	first := func(ctx context.Context, older string) error {
		for _, err := range s.Changes(ctx, older) {
			return err
		}
		return nil
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	wantKind(t, "beyond the end", errorOf(s.ReadAt(make([]byte, 512), s.Size())), manage.ErrRange)
	wantKind(t, "read after the context has ended", errorOf(s.ReadAtContext(ended, make([]byte, 512), 0)), context.Canceled)
	wantKind(t, "changes after the context has ended", first(ended, ""), context.Canceled)
	wantKind(t, "changes since itself", first(ctx, "a"), manage.ErrNotFound)
	must(t, first(ctx, ""))
	wantFilled(t, s, 1, 0, 4096)
	must(t, errors.Join(s.Close(), s.Close()))
	wantKind(t, "read after Close", errorOf(s.ReadAt(make([]byte, 512), 0)), manage.ErrClosed)
	wantKind(t, "changes after Close", first(ctx, ""), manage.ErrClosed)
}
