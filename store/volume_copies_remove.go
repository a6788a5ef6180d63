package store

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
)

// auditBeforeRemoval keeps a gateway of an older release from removing a copy before the daemons have audited the remaining ones, which are in next. That
// gateway does not notice that a copy has lost objects, but it repairs those that a daemon names, and repeats its request. The error is ErrConflict until
// then. Without an error, false means that the change has to be tried again.
func (s *Store) auditBeforeRemoval(ctx context.Context, v *volumeEntries, l *logEntries, set, next *schema.CopySetRecord) (bool, error) {
	if !s.view.removalWaits(v.id, next) {
		next.AuditRound = 0
		return true, nil
	}
	if !answers(set.AuditRound, set.AuditRound) {
		asked := *set
		asked.AuditRound = s.view.nextAuditRound()
		if _, ok, err := s.commit(ctx, []clientv3.Cmp{l.log.Unchanged(), l.extra[0].Unchanged()}, []clientv3.Op{put(schema.PrefixCopies+v.id, asked)}); err != nil || !ok {
			return false, err
		}
	}
	return false, fmt.Errorf("no copy of volume %s is removed before the daemons have found the remaining copies complete: %w", v.rec.Name, ErrConflict)
}

// removalWaits says whether the remaining copies of a volume have to be audited or repaired before another copy goes. A gateway that reports its last segment
// has seen to that itself. Nothing tells the release of whoever repairs a deleted volume, so its copies are always audited.
func (v *View) removalWaits(volumeID string, remaining *schema.CopySetRecord) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	a, known := v.t.auditOf(volumeID)
	if !known || a.LastSegment != "" {
		return false
	}
	intact, lacking := false, false
	for i := range remaining.Copies {
		c := &remaining.Copies[i]
		state, daemonID := v.t.copyState(c)
		if !c.Complete || state != CopyOK && state != CopyDraining {
			continue
		}
		stored := v.t.reported(c)
		if v.t.disks[daemonID].rec.Audits && !answers(stored.Audited, remaining.AuditRound) {
			return true
		}
		intact, lacking = intact || stored.Missing == 0, lacking || stored.Missing > 0
	}
	return lacking && !intact && a.Clones == nil
}
