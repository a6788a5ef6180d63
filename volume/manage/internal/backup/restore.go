package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/manage/internal/image"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// restoresAtOnce is how many regions a restore has in memory.
const restoresAtOnce = 2

// releaseTime is how long an operation tries to delete its hold, also after an interruption.
const releaseTime = 3 * time.Second

// WriteImage writes a backup as a raw image.
func (t *Target) WriteImage(ctx context.Context, b *Backup, out io.Writer) error {
	return t.holding(ctx, b, func(m *manifest) error {
		w := image.NewRawWriter(out, uint64(m.Size))
		if err := t.restore(ctx, &manifest{}, m, w); err != nil {
			return err
		}
		return w.End()
	})
}

// holding keeps policies from a backup while it is used. The manifest is read after the hold was written, so a
// sweep sees one of them.
func (t *Target) holding(ctx context.Context, b *Backup, use func(*manifest) error) error {
	var holds []string
	for _, r := range append(listing{b.run}, b.donors...) {
		hold, _ := t.hold(ctx, r, uuid.NewString()) // a full target must not stop a restore
		holds = append(holds, hold)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTime)
		defer cancel()
		for _, hold := range holds {
			_ = t.store.Delete(ctx, hold) // it expires
		}
	}()
	m, err := t.manifest(ctx, b.run)
	t.markManifest(ctx, b.run, err)
	if err == nil {
		m = b.withoutLost(m)
		t.begin(m.Data)
		err = use(m)
	}
	if errors.Is(err, ErrDamaged) {
		return fault.WithHint(err, "`graven backup verify --target %s %s` shows the intact backups; "+
			"a restore with --skip-damage saves the rest of this one", t.Name, b.series)
	}
	return err
}

// export passes read the changes from one backup to another. local is the reader's snapshot of the first backup.
func (t *Target) export(
	ctx context.Context, base, m *manifest, local Snapshot, read func(context.Context, io.Reader) error,
) error {
	in, out := io.Pipe()
	stop := wait.Background(ctx, func(ctx context.Context) {
		w, err := rbddiff.NewWriter(out, rbddiff.Header{From: local.Name, To: m.Snapshot, Size: uint64(m.Size)})
		if err == nil {
			err = t.restore(ctx, base, m, w)
		}
		if w.SetBlockSize(m.Volume.BlockSize); err == nil {
			err = w.EndChecked(rbddiff.Check{From: local.ID, To: m.SnapshotID})
		}
		out.CloseWithError(err)
	})
	defer stop()
	defer in.Close()
	return read(ctx, in)
}

// incoming is a region that a restore changes.
type incoming struct {
	region int32
	skips  int  // the pieces that the disk has
	clears bool // the disk has other data there
	bytes  int64
	// turn is closed when the earlier regions are written, and next when this one is.
	turn, next chan struct{}
}

// differences returns the regions in which a backup differs from a base.
func differences(base, m *manifest) (all []incoming, bytes int64) {
	turn := make(chan struct{})
	close(turn)
	for number := range m.regionCount() {
		former, has := base.region(number)
		r, wants := m.region(number)
		if slices.Equal(has, wants) {
			continue
		}
		in := incoming{region: number, clears: len(has) > 0, bytes: r.Data, turn: turn, next: make(chan struct{})}
		if len(has) > 0 && len(has) < len(wants) && slices.Equal(has, wants[:len(has)]) {
			in.skips, in.clears, in.bytes = len(has), false, r.Weight-former.Weight
		}
		all, bytes, turn = append(all, in), bytes+in.bytes, in.next
	}
	return all, bytes
}

// restore writes what makes the disk of base that of m, in ascending order.
func (t *Target) restore(ctx context.Context, base, m *manifest, w image.PartWriter) error {
	regions, _ := differences(base, m)
	return inParallel(ctx, restoresAtOnce, regions, func() func(context.Context, incoming) error {
		b := new(buffer)
		return func(ctx context.Context, in incoming) error {
			if err := t.load(ctx, m, in, b); err != nil {
				return err
			}
			select {
			case <-in.turn:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			from, to := m.bounds(in.region)
			if err := b.writeTo(w, from, to); err != nil {
				return err
			}
			t.Progress.Done.Add(in.bytes)
			close(in.next)
			return nil
		}
	})
}

// load applies a region's pieces to a buffer. It marks a damaged piece, so that the next backup does without it.
func (t *Target) load(ctx context.Context, m *manifest, in incoming, b *buffer) error {
	if clear(b.states[:]); in.clears {
		b.set(0, regionSize, zeroed)
	}
	_, runs := m.region(in.region)
	for some := range slices.Chunk(runs[in.skips:], requestsAtOnce) {
		var reads sync.WaitGroup
		sealed, failed := make([][]byte, len(some)), make([]error, len(some))
		for i, run := range some {
			reads.Go(func() { sealed[i], failed[i] = t.get(ctx, pieceName(m.series, run, in.region), maxPiece) })
		}
		reads.Wait()
		for i, err := range failed {
			p := piece{m.series, some[i], in.region}
			if err == nil {
				err = t.unseal(p.name(), sealed[i], p.decoder(b.apply))
			}
			if errors.Is(err, ErrDamaged) {
				_ = t.store.Put(ctx, damageMarker(p.series, p.run, p.region), nil) // the target may be read-only
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
