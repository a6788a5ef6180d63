package store

import (
	"context"
	"maps"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// A daemon is in maintenance while its key exists. The key has a lease, which ends the maintenance whatever
// the clocks say, and whichever release the servers run. But each election in etcd restarts all leases, so the
// leader deletes the key when its own clock has passed the end. A wrong clock can only end a maintenance early.

const (
	// MaxMaintenance is the longest time for which a daemon can be put into maintenance.
	MaxMaintenance = 7 * 24 * time.Hour
	// maintenanceSlack lets the leader, which writes a journal entry, end a maintenance before the lease does.
	maintenanceSlack = 30 * time.Second
)

// A maintenance postpones the rebuild of one replica of a log, or one copy of a part, and only while all others work.
// The timers keep running, so a rebuild that is overdue starts as soon as it is no longer postponed.

// SetMaintenance puts a daemon into maintenance for a time from now, or ends its maintenance if the time
// is 0. It returns the changed daemon.
//
// Errors: ErrInvalid; ErrNotFound; ErrConflict; ErrUnavailable.
func (s *Store) SetMaintenance(ctx context.Context, daemonID string, lasts time.Duration) (*Daemon, error) {
	if err := refuse.CheckID("daemon_id", daemonID); err != nil {
		return nil, err
	}
	if lasts < 0 || lasts > MaxMaintenance {
		return nil, refuse.Invalid("seconds", "must be at most 7 days, and not negative")
	}
	var until time.Time
	if lasts > 0 {
		until = time.Now().Add(lasts).UTC()
	}
	var is *daemonEntries
	err := s.db.Run(ctx, "maintenance of "+daemonID, func(ctx context.Context, tx *txn.Txn) (err error) {
		before := txn.Raw(schema.PrefixMaintenance + daemonID)
		if is, err = s.readDaemon(ctx, daemonID, 0, before); err != nil {
			return err
		}
		return s.writeMaintenance(ctx, tx, daemonID, is.daemon.Entry, before.Entry, until)
	})
	if err != nil {
		return nil, err
	}
	d, err := s.view.publicDaemon(is)
	if err == nil {
		d.MaintenanceUntil = until
	}
	return d, err
}

// writeMaintenance replaces the daemon's maintenance; until is zero for none.
func (s *Store) writeMaintenance(
	ctx context.Context, tx *txn.Txn, daemonID string, daemon, before etcd.Entry, until time.Time,
) error {
	if until.IsZero() && !before.Exists() {
		return nil
	}
	op, kind, text := clientv3.OpDelete(before.Key), JournalMaintenanceEnded, "an operator has ended the maintenance"
	if !until.IsZero() {
		lease, _, err := s.etcd.GrantLease(ctx, time.Until(until)+maintenanceSlack)
		if err != nil {
			return err
		}
		op = txn.Put(before.Key, schema.MaintenanceRecord{Header: schema.NewHeader(), Until: until},
			clientv3.WithLease(lease))
		kind, text = JournalMaintenanceBegun, "published gateways move to other agents, and rebuilds wait until "+until.Format(time.RFC3339)
	}
	tx.Journal(JournalEntry{Kind: kind, DaemonID: daemonID, Detail: text})
	tx.If(daemon.NotRecreated())
	tx.Do(op)
	if err := tx.Commit(ctx); err != nil {
		return err
	}
	s.etcd.RevokeLease(ctx, before.Lease)
	return nil
}

// endMaintenances ends those whose time has passed.
func (l *leader) endMaintenances(ctx context.Context) {
	v := l.s.view
	v.core.RLock()
	all := maps.Clone(v.t.Maintenance)
	v.core.RUnlock()
	for id, m := range all {
		if time.Now().Before(m.Until) {
			continue
		}
		if err := l.endMaintenance(ctx, id, m.Mod); err != nil && ctx.Err() == nil {
			l.s.log.Debug("the end of a maintenance was not recorded; retrying", "daemon", id, "error", err)
		}
	}
}

func (l *leader) endMaintenance(ctx context.Context, daemonID string, mod int64) error {
	tx := l.begin()
	tx.Journal(JournalEntry{
		Kind: JournalMaintenanceEnded, DaemonID: daemonID,
		Detail: "the time of the maintenance has passed",
	})
	key := schema.PrefixMaintenance + daemonID
	tx.If(txn.HasRevision(key, mod))
	tx.Delete(key)
	return tx.Try(ctx)
}

// maintenanceChanged updates what depends on a daemon's maintenance.
func (t *tables) maintenanceChanged(daemonID string) {
	t.refresh(daemonID)
	t.logsChanged(daemonID)
}
