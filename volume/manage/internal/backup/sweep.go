package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/objects"
)

// # A sweep that races with a backup
//
// To delete a backup is to delete its manifest. A sweep frees the pieces later. Meanwhile a new run may have chosen
// that very backup as its parent, and rely on pieces that no manifest names. There is no lock, so each side first
// writes what it intends, and then reads what the other has done:
//
//	the run                              the deletion and its sweep
//	R1  writes its manifest              S1  deletes the parent's manifest
//	R2  lists the runs, and gives up     S2  lists the pieces
//	    if its parent is gone            S3  lists the runs, and reads all manifests, also unfinished ones
//	R3  writes its pieces                S4  lists the runs again, and stops after a difference
//	R4  writes its marker                S5  deletes the pieces of S2 that no manifest names
//
// If R2 finds the parent, then R1 came before S1. So S3 reads the new manifest, and the parent's pieces stay. If S2
// finds a piece of the run, then R1 came before S2, and that piece stays for the same reason.
//
// Any other order loses data:
//
//   - With R3 before R1, a sweep sees pieces without a manifest, and deletes them. R4 then completes a backup that
//     can't be restored.
//   - With S3 before S2, a whole run fits between the two. The sweep sees its pieces, but not its manifest.
//   - Without S4, the sweep trusts a listing that is no snapshot. One page can predate a new manifest, and another
//     can follow the deletion of its parent, so that neither manifest is listed.

var errChanged = errors.New("another client has changed the backups meanwhile")

// Delete removes backups of one series, and frees their space. With all, it also removes the unfinished runs
// of their volume.
func (t *Target) Delete(ctx context.Context, backups []*Backup, all bool, notes *feedback.Sink) error {
	series, writer := backups[0].series, backups[0].volumeID
	runs, err := t.list(ctx, series)
	if err != nil {
		return err
	}
	if err := t.keepEnds(ctx, runs); err != nil {
		return err
	}
	doomed := runs.manifests().where(func(r *run) bool { return all && !r.isDone() && r.volumeID == writer })
	for _, b := range backups {
		doomed = append(doomed, b.run)
	}
	if err := each(ctx, doomed, t.drop); err != nil {
		return err
	}
	if err := t.sweepSettled(ctx, series); err != nil {
		notes.Notef("the space was not freed: %v; a later backup frees it, or `graven backup rm %s --all` "+
			"if no backup is left", err, series)
	}
	return nil
}

// Clear removes what is left of a series that has no backup: unfinished runs, and the pieces after an interrupted
// deletion. It reports whether the series is of that kind.
func (t *Target) Clear(ctx context.Context, series string) (bool, error) {
	if _, isID := format.ParseID(series); !isID {
		return false, nil
	}
	runs, err := t.list(ctx, series)
	if len(runs) == 0 || len(runs.backups()) > 0 {
		return false, err
	}
	if err := each(ctx, runs.where(func(r *run) bool { return r.id != "" }), t.drop); err != nil {
		return true, err
	}
	return true, t.sweep(ctx, series)
}

// drop removes a manifest and its holds. It leaves a marker, by which a sweep may free even the newest pieces.
func (t *Target) drop(ctx context.Context, r *run) error {
	var names []string
	for _, hold := range r.holds() {
		names = append(names, r.object()+holdSuffix+hold)
	}
	if err := t.remove(ctx, append(names, r.object())...); err != nil || r.isDone() {
		return err
	}
	return t.put(ctx, r.object()+droppedSuffix, nil)
}

// sweepSettled repeats a sweep that another client has disturbed.
func (t *Target) sweepSettled(ctx context.Context, series string) (err error) {
	for range attempts {
		if err = t.sweep(ctx, series); !errors.Is(err, errChanged) {
			break
		}
	}
	return err
}

// sweep deletes the pieces that no manifest names, and marks the pieces that backups lack.
func (t *Target) sweep(ctx context.Context, series string) error {
	stored, err := t.listPieces(ctx, series, "")
	if err != nil {
		return err
	}
	runs, needed, err := t.survey(ctx, series)
	if err != nil {
		return err
	}

	// A run after the newest finished one may still be writing. If the listing was wrongly empty, no run counts as
	// finished, and nothing is deleted.
	newestFinished := cmp.Or(runs.where((*run).hasEnded).newest(), &run{}).name
	// A restore may be reading a backup whose manifest has just been deleted. Its pieces are unknown, so those of
	// that run and of all older runs stay.
	newestHeld := cmp.Or(runs.where(func(r *run) bool { return !r.exists && t.isHeld(r) }).newest(), &run{}).name
	mayDelete := func(run string) bool { return run <= newestFinished && run > newestHeld }

	var denied error // a piece that can't be deleted must not keep those of other runs
	for run, regions := range stored {
		err := each(ctx, regions, func(ctx context.Context, region int32) error {
			if needed.has(run, region) || !mayDelete(run) {
				return nil
			}
			return t.remove(ctx, pieceName(series, run, region))
		})
		if errors.Is(err, ErrDenied) {
			denied = err
		} else if err != nil {
			return err
		}
	}
	if denied != nil {
		return denied
	}
	if f, ok := t.store.(folder); ok {
		hasEnded := func(run string) bool { return mayDelete(run) && !runs.has(run) }
		if err := f.tidy(ctx, piecesFolder+series+"/", hasEnded); err != nil {
			return t.failed(err)
		}
	}
	return cmp.Or(t.markMissing(ctx, series, runs, needed, stored), t.remove(ctx, t.spentMarkers(runs, needed)...))
}

// survey returns the runs of a series, and all pieces that their manifests name.
func (t *Target) survey(ctx context.Context, series string) (listing, pieceSet, error) {
	before, err := t.list(ctx, series)
	if err != nil {
		return nil, nil, err
	}
	needed := pieceSet{}
	for _, r := range before.manifests() {
		m, err := t.manifest(ctx, r)
		if errors.Is(err, objects.ErrNotExist) {
			err = errChanged
		}
		if err != nil { // an unread manifest may name any piece
			t.markManifest(ctx, r, err)
			return nil, nil, err
		}
		for run, region := range m.pieces {
			needed.add(run, region)
		}
	}
	after, err := t.list(ctx, series)
	counts := func(r *run) bool { return r.exists || r.hasEnded() }
	same := slices.EqualFunc(before.where(counts), after.where(counts), func(a, b *run) bool {
		return a.name == b.name && a.exists == b.exists
	})
	if err == nil && !same {
		err = errChanged
	}
	return after, needed, err
}

// spentMarkers returns the names of the markers that say nothing any more.
func (t *Target) spentMarkers(runs listing, needed pieceSet) (names []string) {
	for _, r := range runs {
		for _, suffix := range r.markers {
			counts := r.exists || (r.id == "" && len(runs.manifests()) > 0) // an end lasts as long as its series
			if hold, ok := strings.CutPrefix(suffix, holdSuffix); ok {
				counts = t.timeLeft(hold) > 0
			} else if region, ok := damagedRegion(suffix); ok {
				counts = needed.has(r.name, region)
			}
			if !counts {
				names = append(names, r.object()+suffix)
			}
		}
	}
	return names
}
