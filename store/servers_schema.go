package store

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// schemaRow is what decides the schema version of the cluster's record.
type schemaRow struct {
	cluster *schema.ClusterRecord
	mod     int64
	guarded bool // the view has seen a record that servers before ClonesLevel would mishandle
}

// needsGuard reports whether servers below ClonesLevel would mishandle a record. Such servers
// delete a volume together with its snapshots and the objects of its clones, remove daemons that
// have the last copies, ignore a volume's second store, let any host open a volume that is pinned
// to another host, and reuse the epochs of a replaced log. The format of a volume's objects does
// not affect them.
func needsGuard(rec any) bool {
	switch r := rec.(type) {
	case *schema.CloneRecord, *schema.RetiredRecord: // and any copy set
		return true
	case *schema.SnapshotsRecord:
		return len(r.Snapshots) > 0
	case *schema.VolumeRecord:
		return r.Origin != nil || r.IsMoving() || len(r.Former) > 0
	case *schema.HostsRecord:
		return len(r.Entries) > 1 || len(r.Entries) == 1 && r.Entries[0].Pinned
	case *schema.LogRecord:
		return r.EpochsFrom != 0
	}
	return false
}

// loadGuarded is load for the kinds of records that needsGuard knows.
func loadGuarded[T schema.Record](t *tables, e etcd.Entry, use func(*T)) error {
	return view.Load(e, func(rec *T) {
		t.schema.guarded = t.schema.guarded || needsGuard(rec)
		use(rec)
	})
}

// dueSchema returns the schema version to which the cluster record must change, or 0 if its version
// is correct. The caller holds the view's lock.
func (v *View) dueSchema() int {
	row := &v.t.schema
	if row.cluster == nil {
		return 0
	}
	due := row.cluster.V
	unable := v.core.Downgrade || slices.Contains(slices.Collect(maps.Values(v.t.Servers)), view.ClonesLevel)
	switch {
	case v.t.jobs.HasLocks(), due >= schema.Release11Version:
	case unable && len(v.t.OlderServers()) == 0:
		due = schema.Version
	case row.guarded, due == schema.LockedVersion:
		due = schema.GuardedVersion
	}
	if due == row.cluster.V {
		return 0
	}
	return due
}

// staysGuarded reports whether this revision of the cluster record locks out servers of
// ClonesLevel, and no such server is waiting to be admitted.
func (v *View) staysGuarded(cluster etcd.Entry) bool {
	v.core.RLock()
	defer v.core.RUnlock()
	row := &v.t.schema
	return row.cluster != nil && row.mod == cluster.ModRevision && row.cluster.V >= schema.GuardedVersion && v.dueSchema() == 0
}

// noteSchema wakes keepSchema if it has work. The caller holds the view's lock.
func (v *View) noteSchema() {
	if v.dueSchema() != 0 {
		v.schemaDue.Notify()
	}
}

// keepSchema gives the cluster's record the schema version that is due, until ctx ends. All servers
// do so, since the leader may be of another release.
func (s *Store) keepSchema(ctx context.Context) error {
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.view.schemaDue:
		case <-again:
		}
		again = nil
		if err := s.changeSchema(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("could not change the schema version of the cluster's record; retrying", "error", err)
			again = time.After(probeEvery)
		}
	}
}

// changeSchema changes the schema version if that is due, or first merges the deltas of snapshot
// lists. Afterwards, and also after a failed comparison, the view changes and wakes keepSchema
// again.
func (s *Store) changeSchema(ctx context.Context) error {
	s.view.core.RLock()
	due, row, seen := s.view.dueSchema(), s.view.t.schema, s.view.core.At
	unsettled := s.view.t.unmergedSnapshots()
	s.view.core.RUnlock()
	if due == 0 {
		return nil
	}
	unlocks := row.cluster.V == schema.LockedVersion
	if unlocks && due == schema.GuardedVersion {
		unsettled = nil
	}
	for _, id := range unsettled {
		if err := s.mergeSnapshotChanges(ctx, id); err != nil {
			return err
		}
	}
	if len(unsettled) > 0 {
		return nil
	}
	next := *row.cluster
	next.V = due
	tx := s.db.Begin()
	tx.If(txn.HasRevision(schema.KeyCluster, row.mod), txn.NothingNewer(schema.PrefixServers, seen))
	if unlocks {
		tx.If(txn.NothingNewer(schema.PrefixJobQueues, seen))
	}
	if due == schema.Version {
		tx.If(txn.NothingNewer(schema.PrefixSnapshotChanges, seen))
	}
	tx.Put(schema.KeyCluster, next)
	err := tx.Try(ctx)
	switch ok := tx.Revision() > 0; {
	case unlocks && due == schema.GuardedVersion: // after most exclusive jobs
	case ok && due == schema.GuardedVersion:
		s.log.Info("API servers older than 0.7.0 are refused from now on; see docs/operate/upgrade.md", "schema_version", due)
	case ok:
		s.log.Info("API servers older than 0.7.0 are admitted; see docs/operate/upgrade.md", "schema_version", due)
	}
	return err
}

// useRelease11 is [view.View.UseRelease] for the features of 0.11.0.
func (s *Store) useRelease11(ctx context.Context, tx *txn.Txn, feature string) error {
	return s.view.core.UseRelease(ctx, s.db, tx, view.Release11(), feature)
}
