package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// verifiesAtOnce is how many pieces a verification has in memory.
const verifiesAtOnce = 3

// verifier reads each piece of a series at most once.
type verifier struct {
	*Target
	notes        *feedback.Sink
	series       string
	marked, read pieceSet

	mu      sync.Mutex
	damaged pieceSet
	// After an error, the verifier tries to add or to remove no further markers. Some keys may only add objects.
	unrecorded, unremoved error
}

// Verify reads all that the backups need, marks what is damaged, and unmarks what was put back. It returns the
// backups that still exist, with their present state. If the target refuses one of several series, Verify returns the
// backups of the others with the error.
func (t *Target) Verify(ctx context.Context, backups []*Backup, notes *feedback.Sink) (left []*Backup, _ error) {
	if t.MustRecord { // before hours of reading, which each retry would repeat
		if err := t.ProbeWrite(ctx); err != nil {
			return nil, fmt.Errorf("the verification could not record damage: %w", err)
		}
	}
	bySeries, total := map[string][]*Backup{}, int64(0)
	for _, b := range backups {
		if bySeries[b.series] = append(bySeries[b.series], b); len(bySeries[b.series]) == 1 {
			total += b.Data
		} else {
			total += b.Added
		}
	}
	t.begin(total)
	var unverified []string
	var refusal error
	for _, series := range slices.Sorted(maps.Keys(bySeries)) {
		v := &verifier{Target: t, notes: notes, series: series, read: pieceSet{}, damaged: pieceSet{}}
		name := cmp.Or(bySeries[series][len(bySeries[series])-1].Volume.Name, series)
		switch some, err := v.verify(ctx, bySeries[series]); {
		case errors.Is(err, ErrDenied) && len(bySeries) > 1:
			unverified, refusal = append(unverified, name), cmp.Or(refusal, err)
		case err != nil:
			return nil, err
		default:
			left = append(left, some...)
		}
	}
	if refusal != nil {
		return left, fmt.Errorf("the backups of %s were not verified: %w", words.List(unverified), refusal)
	}
	return left, nil
}

func (v *verifier) verify(ctx context.Context, backups []*Backup) ([]*Backup, error) {
	runs, err := v.list(ctx, v.series)
	v.marked = runs.damaged()
	for i := 0; err == nil && i < len(backups); i++ {
		backups[i].damaged, err = v.isDamagedBeyond(ctx, backups[i].run, &manifest{})
	}
	if v.MustRecord && v.unrecorded != nil {
		return nil, fmt.Errorf("a backup is damaged, and that was not recorded: %w", v.unrecorded)
	}
	if failure := cmp.Or(v.unrecorded, v.unremoved); failure != nil {
		v.notes.Warnf("later backups don't learn of this result, because it was not recorded: %v", failure)
	}
	if err == nil {
		runs, err = v.list(ctx, v.series)
	}
	return slices.DeleteFunc(backups, func(b *Backup) bool { return b.damaged && !runs.has(b.name) }), err
}

// isDamagedBeyond reads the pieces of a backup, except those that it shares with another one.
func (v *verifier) isDamagedBeyond(ctx context.Context, r *run, other *manifest) (bool, error) {
	m, err := v.manifest(ctx, r)
	if unlessDamage(err) != nil {
		return false, err
	}
	if v.record(ctx, r.object()+damageSuffix+theManifest, r.hasDamagedManifest(), err); err != nil {
		return true, unlessDamage(err)
	}
	err = v.readBeyond(ctx, m, other)
	return m.needsAny(v.damaged), err
}

func (v *verifier) readBeyond(ctx context.Context, m, other *manifest) error {
	shared := pieceSet{}
	for run, region := range other.pieces {
		shared.add(run, region)
	}
	var unread []piece
	for run, region := range m.pieces {
		if !v.read.has(run, region) && !shared.has(run, region) {
			v.read.add(run, region)
			unread = append(unread, piece{v.series, run, region})
		}
	}
	return inParallel(ctx, verifiesAtOnce, unread, func() func(context.Context, piece) error { return v.check })
}

func (v *verifier) check(ctx context.Context, p piece) error {
	sealed, err := v.get(ctx, p.name(), maxPiece)
	if err == nil {
		err = v.unseal(p.name(), sealed, p.decoder(func(part rbddiff.Part, _ io.Reader) error {
			v.Progress.Done.Add(int64(part.Len))
			return nil
		}))
	}
	if unlessDamage(err) != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.record(ctx, damageMarker(p.series, p.run, p.region), v.marked.has(p.run, p.region), err); err != nil {
		v.damaged.add(p.run, p.region)
	}
	return nil
}

// record makes an object's marker agree with what was found.
func (v *verifier) record(ctx context.Context, marker string, exists bool, damage error) {
	if damage != nil {
		v.notes.Detailf("%v", damage)
	}
	switch {
	case damage != nil && !exists && v.unrecorded == nil:
		v.unrecorded = v.put(ctx, marker, nil)
	case damage == nil && exists && v.unremoved == nil:
		v.unremoved = v.remove(ctx, marker)
	}
}
