package store

import (
	"context"
	"maps"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// guardedSchema is the schema version of the cluster's record while etcd has records that servers before clonesLevel would mishandle. Every server
// reads that record with each request to etcd, so one that does not know this version stops.
//
// Servers of clonesLevel handle all records well, but don't know the version either. They announce their level even while they can't read the record,
// and it has the first schema version as long as one of them runs.
const guardedSchema = 2

// newestSchema is the highest schema version in which this program reads the record.
func (clusterRecord) newestSchema() int { return guardedSchema }

// schemaRow is what decides the schema version of the cluster's record.
type schemaRow struct {
	cluster *clusterRecord
	mod     int64
	guarded bool // the view has seen a record that servers before clonesLevel would mishandle
}

// needsGuard reports whether servers before clonesLevel would mishandle a record. They delete a volume with its snapshots and with the objects of its
// clones, give up daemons that have the last copies, ignore a volume's second store, let any host open a volume that a command has put on another
// one, and repeat the epochs of a log that was replaced. The format of a volume's objects is none of their business.
func needsGuard(rec any) bool {
	switch r := rec.(type) {
	case *cloneRecord, *retiredRecord, *copySetRecord:
		return true
	case *snapshotsRecord:
		return len(r.Snapshots) > 0
	case *volumeRecord:
		return r.Origin != nil || r.isMoving() || len(r.Former) > 0
	case *hostsRecord:
		return len(r.Entries) > 1 || len(r.Entries) == 1 && r.Entries[0].Pinned
	case *logRecord:
		return r.EpochsFrom != 0
	}
	return false
}

// loadGuarded is load for the kinds of records that needsGuard knows.
func loadGuarded[T versioned](t *tables, e entry, use func(*T)) error {
	return load(e, func(rec *T) {
		t.schema.guarded = t.schema.guarded || needsGuard(rec)
		use(rec)
	})
}

// dueSchema returns the schema version that the cluster's record has to get, or 0 if it has the right one. The caller holds the view's lock.
func (v *View) dueSchema() int {
	row := &v.t.schema
	if row.cluster == nil {
		return 0
	}
	due := row.cluster.V
	unable := v.downgrade || slices.Contains(slices.Collect(maps.Values(v.t.servers)), clonesLevel)
	switch {
	case unable && len(v.t.olderServers()) == 0:
		due = schema
	case row.guarded:
		due = guardedSchema
	}
	if due == row.cluster.V {
		return 0
	}
	return due
}

// staysGuarded reports whether this record of the cluster stops servers of clonesLevel, and none of them waits to be admitted.
func (v *View) staysGuarded(cluster entry) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	row := &v.t.schema
	return row.cluster != nil && row.mod == cluster.mod && row.cluster.V == guardedSchema && v.dueSchema() == 0
}

// noteSchema wakes keepSchema if it has work. The caller holds the view's lock.
func (v *View) noteSchema() {
	if v.dueSchema() != 0 {
		select {
		case v.schemaDue <- struct{}{}:
		default: // it was woken already
		}
	}
}

// keepSchema gives the cluster's record the schema version that is due, until ctx ends. All servers do so, since the leader may be of another release.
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

// changeSchema makes the change that is due, or prepares it. Then, or if a comparison fails, the view changes, and wakes keepSchema again.
func (s *Store) changeSchema(ctx context.Context) error {
	s.view.mu.RLock()
	due, row, seen := s.view.dueSchema(), s.view.t.schema, s.view.revision
	unsettled := s.view.t.unsettledSnapshots()
	s.view.mu.RUnlock()
	if due == 0 {
		return nil
	}
	for _, id := range unsettled {
		if err := s.settleSnapshots(ctx, id); err != nil {
			return err
		}
	}
	if len(unsettled) > 0 {
		return nil
	}
	next := *row.cluster
	next.V = due
	ctx, cancel := s.call(ctx)
	defer cancel()
	cmps := []clientv3.Cmp{
		entry{key: keyCluster, mod: row.mod}.unchanged(),
		clientv3.Compare(clientv3.ModRevision(prefixServers), "<", seen+1).WithPrefix(),
	}
	if due == schema {
		cmps = append(cmps, clientv3.Compare(clientv3.ModRevision(prefixSnapshotChanges), "<", seen+1).WithPrefix())
	}
	_, ok, err := s.commit(ctx, cmps, []clientv3.Op{put(keyCluster, next)})
	switch {
	case ok && due == guardedSchema:
		s.log.Info("API servers older than 0.7.0 are refused from now on; see docs/operate/upgrade.md", "schema_version", due)
	case ok:
		s.log.Info("API servers older than 0.7.0 are admitted; see docs/operate/upgrade.md", "schema_version", due)
	}
	return err
}
