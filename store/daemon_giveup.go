package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// GiveUp says how a lost daemon is deleted.
type GiveUp = copies.GiveUp

// GiveUpDaemon deletes a daemon that is permanently lost; see [Store.DeleteDaemon]. Before the
// daemon's copies of volumes are abandoned, the other daemons audit the remaining copies.
//
// Errors: those of DeleteDaemon; ErrConflict also if the audits have not ended in time.
func (s *Store) GiveUpDaemon(ctx context.Context, daemonID string, g GiveUp) error {
	if err := refuse.CheckID("daemon_id", daemonID); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, g.Wait)
	defer cancel()
	for {
		seen, err := s.giveUpOrAudit(ctx, daemonID, &g)
		if !errors.Is(err, copies.ErrUnaudited) {
			return err
		}
		for on := s.view.copies.VolumesOn(daemonID); on.Seen <= seen ||
			len(on.Unaudited) > 0; on = s.view.copies.VolumesOn(daemonID) {
			if !s.view.waitPast(waiting, on.Seen) {
				return &DaemonError{DaemonID: daemonID, Err: ErrConflict, Detail: fmt.Sprintf(
					"other daemons are still checking the remaining copies of %s; repeat the request",
					refuse.ListNames(on.Unaudited))}
			}
		}
	}
}

// giveUpOrAudit deletes the daemon. If the error is ErrUnaudited, it has requested the audits, and
// the view shows the request once it is past the returned revision.
func (s *Store) giveUpOrAudit(ctx context.Context, daemonID string, g *GiveUp) (seen int64, err error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	what := "delete daemon " + daemonID
	verdict := s.db.Run(ctx, what, func(ctx context.Context, tx *txn.Txn) error {
		return s.tryGiveUp(ctx, tx, daemonID, g)
	})
	ask := errors.Is(verdict, copies.ErrUnaudited)
	if !ask && !errors.Is(verdict, ErrLastCopies) {
		return 0, verdict
	}
	err = s.db.Run(ctx, what, func(ctx context.Context, tx *txn.Txn) (err error) {
		// after a refusal, the next request starts new audits
		seen, err = s.tryRequestAudits(ctx, tx, daemonID, ask)
		return err
	})
	if err != nil {
		return 0, err
	}
	return seen, verdict
}

// tryRequestAudits starts a round of audits in the daemon's disk record, unless a round is still
// valid. If ask is false, it ends the round. The daemon is down, so it does not write that record
// itself.
func (s *Store) tryRequestAudits(ctx context.Context, tx *txn.Txn, daemonID string, ask bool) (seen int64, err error) {
	disk := txn.At[schema.DiskRecord](schema.PrefixDisks + s.view.copies.FirstDisk(daemonID))
	live := txn.Raw(schema.PrefixLive + daemonID)
	_, err = s.db.Load(ctx, disk, live)
	if err != nil || !disk.Exists() || live.Exists() {
		return 0, err
	}
	rec := disk.Rec
	switch {
	case !ask && rec.AuditRound == 0:
		return 0, nil
	case ask && copies.AuditSatisfies(rec.AuditRound, rec.AuditRound):
		return disk.ModRevision - 1, nil
	case ask:
		rec.AuditRound = s.view.copies.NextAuditRound()
	default:
		rec.AuditRound = 0
	}
	tx.If(disk.Unchanged(), live.Unchanged())
	tx.Put(disk.Key, rec)
	return disk.ModRevision, tx.Commit(ctx)
}

// waitPast waits until the view is past a revision, and reports whether that was before ctx ended.
func (v *View) waitPast(ctx context.Context, revision int64) bool {
	for {
		v.core.RLock()
		now, advanced := v.core.At, v.core.Advanced
		v.core.RUnlock()
		if now > revision {
			return ctx.Err() == nil
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return false
		}
	}
}
