package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// auditValidity is how long audits remain valid after the request that started them has stopped
// waiting. A repeated request reuses them.
const auditValidity = 10 * time.Minute

// errUnaudited means that the daemon can't be removed as lost until other daemons have audited
// their copies.
var errUnaudited = errors.New("copies have to be audited")

// GiveUp says how a lost daemon is deleted.
type GiveUp struct {
	// IfMatch is the ModRevision that the daemon must have, or 0.
	IfMatch int64
	// AcceptLoss allows the removal even if the remaining copy of a volume has damaged or missing
	// objects.
	AcceptLoss bool
	// Wait is how long the call waits for the audits.
	Wait time.Duration
}

// GiveUpDaemon deletes a daemon that is permanently lost; see [Store.DeleteDaemon]. Before the
// daemon's copies of volumes are abandoned, the other daemons audit the remaining copies.
//
// Errors: those of DeleteDaemon; ErrConflict also if the audits have not ended in time.
func (s *Store) GiveUpDaemon(ctx context.Context, daemonID string, g GiveUp) error {
	if err := checkID("daemon_id", daemonID); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, g.Wait)
	defer cancel()
	for {
		seen, err := s.giveUpOrAudit(ctx, daemonID, &g)
		if !errors.Is(err, errUnaudited) {
			return err
		}
		for on := s.view.volumesOn(daemonID); on.seen <= seen || len(on.unaudited) > 0; on = s.view.volumesOn(daemonID) {
			if !s.view.waitPast(waiting, on.seen) {
				return &DaemonError{DaemonID: daemonID, Err: ErrConflict, Detail: fmt.Sprintf(
					"other daemons are still checking the remaining copies of %s; repeat the request", listNames(on.unaudited))}
			}
		}
	}
}

// giveUpOrAudit deletes the daemon. If the error is errUnaudited, it has requested the audits, and
// the view shows the request once it is past the returned revision.
func (s *Store) giveUpOrAudit(ctx context.Context, daemonID string, g *GiveUp) (seen int64, err error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	what := "delete daemon " + daemonID
	verdict := s.db.Run(ctx, what, func(ctx context.Context, tx *txn.Txn) error { return s.tryGiveUp(ctx, tx, daemonID, g) })
	ask := errors.Is(verdict, errUnaudited)
	if !ask && !errors.Is(verdict, ErrLastCopies) {
		return 0, verdict
	}
	err = s.db.Run(ctx, what, func(ctx context.Context, tx *txn.Txn) (err error) { // after a refusal, the next request starts new audits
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
	disk := txn.At[schema.DiskRecord](schema.PrefixDisks + s.view.firstDisk(daemonID))
	live := txn.Raw(schema.PrefixLive + daemonID)
	_, err = s.db.Load(ctx, disk, live)
	if err != nil || !disk.Exists() || live.Exists() {
		return 0, err
	}
	rec := disk.Rec
	switch {
	case !ask && rec.AuditRound == 0:
		return 0, nil
	case ask && auditSatisfies(rec.AuditRound, rec.AuditRound):
		return disk.ModRevision - 1, nil
	case ask:
		rec.AuditRound = s.view.nextAuditRound()
	default:
		rec.AuditRound = 0
	}
	tx.If(disk.Unchanged(), live.Unchanged())
	tx.Put(disk.Key, rec)
	return disk.ModRevision, tx.Commit(ctx)
}

// nextAuditRound returns a round that is later than every reported audit, even if the clocks of
// other servers are ahead.
func (v *View) nextAuditRound() int64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	round := max(time.Now().UnixMilli(), v.t.auditRound)
	for _, row := range v.t.disks {
		for i := range row.rec.Copies {
			round = max(round, row.rec.Copies[i].Audited)
		}
	}
	return round + 1
}

// waitPast waits until the view is past a revision, and reports whether that was before ctx ended.
func (v *View) waitPast(ctx context.Context, revision int64) bool {
	for {
		v.mu.RLock()
		now, advanced := v.revision, v.advanced
		v.mu.RUnlock()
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

func (v *View) firstDisk(daemonID string) string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if all := v.t.disksOf[daemonID]; len(all) > 0 {
		return all[0]
	}
	return daemonID
}
