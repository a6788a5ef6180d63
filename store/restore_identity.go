package store

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// establish reads the cluster's identity, or creates it if there is none. It retries until it
// succeeds or ctx ends.
func (s *Store) establish(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		id, err := s.loadIdentity(ctx, newGeneration{})
		if err == nil && id.generation > 0 { // else the view could show restored records without the restore
			err = s.view.WaitRevision(ctx, id.mod)
		}
		if err == nil {
			s.setIdentity(id)
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		s.log.Warn("the cluster's identity could not be read from etcd; retrying", "error", err)
		if err := wait.Sleep(ctx, etcd.Backoff(attempt)); err != nil {
			return err
		}
	}
}

// newGeneration says why a new cluster generation must start. With the zero value, one starts only
// if the cluster's record names another etcd.
type newGeneration struct {
	least uint64 // the lowest generation that is acceptable
	// The daemon whose watermark proves the rollback, and the proof as text; "" if this server
	// detected it.
	daemonID, proof string
}

// loadIdentity reads the identity. It starts a new generation first if one is due.
func (s *Store) loadIdentity(ctx context.Context, due newGeneration) (*identity, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	cluster, id, err := s.loadCluster(ctx, due)
	if err != nil {
		return nil, err
	}
	if _, _, _, err := readOrMake(ctx, s, schema.KeyGrantKeys, freshRing, schema.DecodeKeyRing); err != nil {
		return nil, err
	}
	if _, _, _, err := readOrMake(ctx, s, schema.KeyPeriod, func() schema.PeriodRecord {
		return schema.PeriodRecord{Header: schema.NewHeader(), Period: 1}
	}, schema.Decode[schema.PeriodRecord]); err != nil {
		return nil, err
	}
	marks, _, _, err := readOrMake(ctx, s, schema.KeyWatermark, freshMarkKey, schema.Decode[schema.WatermarkKeyRecord])
	if err != nil {
		return nil, err
	}
	id.clusterID, id.generation, id.watermarkKey, id.highestRevision = cluster.ClusterID, cluster.Generation, marks.Secret, new(atomic.Int64)
	return id, nil
}

// generationShift gives each cluster generation 2^40 epochs, and leaves room for 2^13 generations.
const generationShift = 40

// loadCluster returns the cluster's record. If the record names another etcd, this etcd was created
// from a backup; if its generation is too low, etcd was rolled back under the same ID. In both
// cases a new generation starts: one server writes it, and all others read it.
func (s *Store) loadCluster(ctx context.Context, due newGeneration) (rec schema.ClusterRecord, id *identity, err error) {
	id = &identity{}
	err = s.db.Unchecked().Run(ctx, "record etcd's ID", func(ctx context.Context, tx *txn.Txn) error {
		var e etcd.Entry
		rec, e, id.etcdID, err = readOrMake(ctx, s, schema.KeyCluster, func() schema.ClusterRecord {
			return schema.ClusterRecord{Header: schema.NewHeader(), ClusterID: uuid.NewString(), CreatedAt: time.Now().UTC()}
		}, schema.Decode[schema.ClusterRecord])
		id.mod = e.ModRevision
		if err != nil || rec.EtcdID == etcdName(id.etcdID) && rec.Generation >= due.least {
			return err
		}
		if rec.EtcdID != "" {
			s.startGeneration(ctx, tx, &rec, id.etcdID, due)
			lease, _, err := s.etcd.GrantLease(ctx, restoredTTL)
			if err != nil {
				return err
			}
			tx.Put(schema.KeyRestored, schema.NewHeader(), clientv3.WithLease(lease))
			tx.Put(schema.KeyLastRestore, schema.NewHeader())
		}
		rec.EtcdID = etcdName(id.etcdID)
		tx.If(e.Unchanged())
		tx.Put(schema.KeyCluster, rec)
		err := tx.Commit(ctx)
		id.mod = tx.Revision()
		return err
	})
	return rec, id, err
}

// startGeneration advances the record to the next generation, and adds the write of the journal entry.
func (s *Store) startGeneration(ctx context.Context, tx *txn.Txn, rec *schema.ClusterRecord, etcdID uint64, due newGeneration) {
	how := fmt.Sprintf("etcd %s has replaced etcd %s: it was restored from a backup", etcdName(etcdID), rec.EtcdID)
	if due.proof != "" && rec.EtcdID == etcdName(etcdID) {
		how = due.proof
	}
	before := rec.Generation
	rec.Generation = max(rec.Generation+1, due.least)
	s.etcd.DropSharedLeases() // they belong to the previous generation
	s.log.Warn("etcd was restored from a backup or rolled back; started a new cluster generation, with higher epochs",
		"reason", how, "daemon", due.daemonID, "generation_before", before, "generation", rec.Generation)
	e := JournalEntry{At: time.Now().UTC(), Kind: JournalEtcdRestored, DaemonID: due.daemonID, Detail: fmt.Sprintf(
		"%s; cluster generation %d starts, with epochs from %d", how, rec.Generation, rec.Generation<<generationShift)}
	if due.daemonID != "" {
		e = txn.Signed(ctx, e)
	} // otherwise the caller whose request revealed it is not the cause
	tx.Journal(e)
}

func etcdName(id uint64) string { return fmt.Sprintf("%016x", id) }

// identityIn returns the identity for a decision that is based on a read of etcd. It reloads the
// identity if etcd was replaced.
func (s *Store) identityIn(ctx context.Context, at txn.Point) (*identity, error) {
	known, err := s.requireIdentity()
	if err != nil || known.etcdID == at.EtcdID {
		return known, err
	}
	return s.reloadIdentity(ctx, newGeneration{least: known.generation + 1})
}

// reloadIdentity reloads the identity. It starts a new generation first if one is due.
func (s *Store) reloadIdentity(ctx context.Context, due newGeneration) (*identity, error) {
	now, err := s.loadIdentity(ctx, due)
	if err != nil {
		return nil, err
	}
	if old := s.knownIdentity(); old == nil || old.etcdID != now.etcdID || old.generation != now.generation {
		s.etcd.DropSharedLeases() // they belong to another generation
	}
	return s.setIdentity(now), nil
}

// setIdentity stores an identity unless the present one is the same or newer, and returns the
// present one. With another etcd or generation the view is rebuilt, even if another server detected
// the change: this one may have followed the old etcd.
func (s *Store) setIdentity(id *identity) *identity {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.identity
	switch {
	case old == nil:
	case old.etcdID != id.etcdID || old.generation < id.generation:
		s.view.outdate()
	case old.generation > id.generation || old.mod >= id.mod:
		return old
	default: // the record was rewritten in the same generation
		id.highestRevision = old.highestRevision
	}
	s.identity = id
	return id
}

// readOrMake returns the value of a key that is created once, and the ID of etcd. If several
// servers find the key missing, one creates it and the others read its value.
func readOrMake[T any](ctx context.Context, s *Store, key string, fresh func() T, decode func(string, []byte) (T, error)) (T, etcd.Entry, uint64, error) {
	resp, err := etcd.OnAnyMember(ctx, s.etcd, func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return s.client.Txn(ctx).
			If(txn.Absent(key)).
			Then(txn.Put(key, fresh()), clientv3.OpGet(key)).
			Else(clientv3.OpGet(key)).
			Commit()
	})
	if err != nil {
		var none T
		return none, etcd.Entry{}, 0, etcd.WrapError(ctx, "read "+key, err)
	}
	last := resp.Responses[len(resp.Responses)-1].GetResponseRange()
	e := etcd.EntryOf(last.Kvs[0])
	rec, err := decode(key, e.Value)
	return rec, e, resp.Header.ClusterId, err
}
