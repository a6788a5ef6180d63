package rollback

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Limits on jobs.
const (

	// restoredTTL is how long gateways have to register again after a restore of etcd.
	restoredTTL = time.Minute
)

// Establish reads the cluster's identity, or creates it if there is none. It retries until it
// succeeds or ctx ends.
func (s *Detector) Establish(ctx context.Context) error {
	for pauses := etcd.Backoff(); ; {
		id, err := s.LoadIdentity(ctx, NewGeneration{})
		if err == nil && id.Generation > 0 { // else the view could show restored records without the restore
			err = s.view.WaitRevision(ctx, id.Mod)
		}
		if err == nil {
			s.SetIdentity(id)
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		s.log.Warn("the cluster's identity could not be read from etcd; retrying", "error", err)
		if err := wait.Sleep(ctx, pauses.NextBackOff()); err != nil {
			return err
		}
	}
}

// NewGeneration says why a new cluster generation must start. With the zero value, one starts only
// if the cluster's record names another etcd.
type NewGeneration struct {
	Least uint64 // the lowest generation that is acceptable
	// The daemon whose watermark proves the rollback, and the proof as text; "" if this server
	// detected it.
	daemonID, proof string
}

// LoadIdentity reads the identity. It starts a new generation first if one is due.
func (s *Detector) LoadIdentity(ctx context.Context, due NewGeneration) (*Identity, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	cluster, id, err := s.LoadCluster(ctx, due)
	if err != nil {
		return nil, err
	}
	if _, _, _, err := readOrMake(ctx, s, schema.KeyGrantKeys, FreshRing, schema.DecodeKeyRing); err != nil {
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
	id.ClusterID, id.Generation, id.WatermarkKey, id.HighestRevision = cluster.ClusterID, cluster.Generation,
		marks.Secret, new(atomic.Int64)
	id.CreatedAt = cluster.CreatedAt
	return id, nil
}

// LoadCluster returns the cluster's record. If the record names another etcd, this etcd was created
// from a backup; if its generation is too low, etcd was rolled back under the same ID. In both
// cases a new generation starts: one server writes it, and all others read it. A record below schema.ClusterVersion is
// raised to that version.
func (s *Detector) LoadCluster(
	ctx context.Context, due NewGeneration,
) (rec schema.ClusterRecord, id *Identity, err error) {
	id = &Identity{}
	err = s.db.Run(ctx, "record etcd's ID", func(ctx context.Context, tx *txn.Txn) error {
		var e etcd.Entry
		rec, e, id.EtcdID, err = readOrMake(ctx, s, schema.KeyCluster, func() schema.ClusterRecord {
			return schema.ClusterRecord{
				Header: schema.Header{V: schema.ClusterVersion}, ClusterID: uuid.NewString(),
				CreatedAt: time.Now().UTC(),
			}
		}, schema.Decode[schema.ClusterRecord])
		id.Mod = e.ModRevision
		isCurrent := rec.EtcdID == EtcdName(id.EtcdID) && rec.Generation >= due.Least
		if err != nil || (isCurrent && rec.V >= schema.ClusterVersion) {
			return err
		}
		if !isCurrent && rec.EtcdID != "" {
			s.startGeneration(ctx, tx, &rec, id.EtcdID, due)
			lease, _, err := s.etcd.GrantLease(ctx, restoredTTL)
			if err != nil {
				return err
			}
			tx.Put(schema.KeyRestored, schema.NewHeader(), clientv3.WithLease(lease))
			tx.Put(schema.KeyLastRestore, schema.NewHeader())
		}
		rec.V, rec.EtcdID = max(rec.V, schema.ClusterVersion), EtcdName(id.EtcdID)
		tx.If(e.Unchanged())
		tx.Put(schema.KeyCluster, rec)
		err := tx.Commit(ctx)
		id.Mod = tx.Revision()
		return err
	})
	return rec, id, err
}

// startGeneration advances the record to the next generation, and adds the write of the journal entry.
func (s *Detector) startGeneration(
	ctx context.Context, tx *txn.Txn, rec *schema.ClusterRecord, etcdID uint64, due NewGeneration,
) {
	how := fmt.Sprintf("etcd %s has replaced etcd %s: it was restored from a backup", EtcdName(etcdID), rec.EtcdID)
	if due.proof != "" && rec.EtcdID == EtcdName(etcdID) {
		how = due.proof
	}
	before := rec.Generation
	rec.Generation = max(rec.Generation+1, due.Least)
	s.etcd.DropSharedLeases() // they belong to the previous generation
	s.log.Warn("etcd was restored from a backup or rolled back; started a new cluster generation, with higher epochs",
		"reason", how, "daemon", due.daemonID, "generation_before", before, "generation", rec.Generation)
	e := schema.JournalEntry{
		At: time.Now().UTC(), Kind: schema.JournalEtcdRestored, DaemonID: due.daemonID,
		Detail: fmt.Sprintf(
			"%s; cluster generation %d starts, with epochs from %d", how, rec.Generation,
			rec.Generation<<view.GenerationShift),
	}
	if due.daemonID != "" {
		e = txn.Signed(ctx, e)
	} // otherwise the caller whose request revealed it is not the cause
	tx.Journal(e)
}

// EtcdName returns etcd's cluster ID as the records have it.
func EtcdName(id uint64) string { return fmt.Sprintf("%016x", id) }

// IdentityIn returns the identity for a decision that is based on a read of etcd. It reloads the
// identity if etcd was replaced.
func (s *Detector) IdentityIn(ctx context.Context, at txn.Point) (*Identity, error) {
	known, err := s.Require()
	if err != nil || known.EtcdID == at.EtcdID {
		return known, err
	}
	return s.ReloadIdentity(ctx, NewGeneration{Least: known.Generation + 1})
}

// ReloadIdentity reloads the identity. It starts a new generation first if one is due.
func (s *Detector) ReloadIdentity(ctx context.Context, due NewGeneration) (*Identity, error) {
	now, err := s.LoadIdentity(ctx, due)
	if err != nil {
		return nil, err
	}
	if old := s.Known(); old == nil || old.EtcdID != now.EtcdID || old.Generation != now.Generation {
		s.etcd.DropSharedLeases() // they belong to another generation
	}
	return s.SetIdentity(now), nil
}

// SetIdentity stores an identity unless the present one is the same or newer, and returns the
// present one. With another etcd or generation the view is rebuilt, even if another server detected
// the change: this one may have followed the old etcd.
func (s *Detector) SetIdentity(id *Identity) *Identity {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	old := s.Identity
	switch {
	case old == nil:
	case old.EtcdID != id.EtcdID || old.Generation < id.Generation:
		s.view.Outdate()
	case old.Generation > id.Generation || old.Mod >= id.Mod:
		return old
	default: // the record was rewritten in the same generation
		id.HighestRevision = old.HighestRevision
	}
	s.Identity = id
	return id
}

// readOrMake returns the value of a key that is created once, and the ID of etcd. If several
// servers find the key missing, one creates it and the others read its value.
func readOrMake[T any](
	ctx context.Context, s *Detector, key string, fresh func() T, decode func(string, []byte) (T, error),
) (T, etcd.Entry, uint64, error) {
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

// FreshRing returns the grant keys of a new cluster.
func FreshRing() schema.KeyRingRecord {
	return schema.KeyRingRecord{
		Header: schema.Header{V: schema.KeyRingVersion}, KeysVersion: 1, Keys: []schema.RingKey{
			view.FreshKey(schema.KeySigning, 1),
		},
	}
}

// Identity is the identity of the cluster, which all servers share.
type Identity struct {
	ClusterID       string
	CreatedAt       time.Time
	EtcdID          uint64        // etcd's own cluster ID
	Generation      uint64        // the cluster generation
	Mod             int64         // ModRevision of the cluster's record
	WatermarkKey    []byte        // HMAC key of revision watermarks
	HighestRevision *atomic.Int64 // the highest revision seen in this generation
}

// Known returns the identity, or nil before it has been read.
func (s *Detector) Known() *Identity {
	s.Mu.RLock()
	defer s.Mu.RUnlock()
	return s.Identity
}

// Require is Known with ErrUnavailable in place of nil.
func (s *Detector) Require() (*Identity, error) {
	if id := s.Known(); id != nil {
		return id, nil
	}
	return nil, fmt.Errorf("%w: the cluster's identity has not been read yet", refuse.ErrUnavailable)
}
