package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// takeResults records the results of steps. When a daemon has removed a condemned replica, its
// record is deleted and its bytes are free again. Unknown replicas are ignored, so results may be
// repeated.
func (s *Store) takeResults(ctx context.Context, daemonID string, results []StepResult) error {
	var done []string
	for _, r := range results {
		if r.Kind == StepRemoveReplica && r.Done && refuse.IsUUID(r.ReplicaID) && !slices.Contains(done, r.ReplicaID) {
			done = append(done, r.ReplicaID)
		}
	}
	for chunk := range slices.Chunk(done, view.ResultsPerTxn) {
		err := s.db.Run(ctx, "results of "+daemonID, func(ctx context.Context, tx *txn.Txn) error {
			return s.freeCondemned(ctx, tx, daemonID, chunk)
		})
		if err != nil {
			return err
		}
	}
	return s.takeTasks(ctx, daemonID, results)
}

func (s *Store) freeCondemned(ctx context.Context, tx *txn.Txn, daemonID string, replicaIDs []string) error {
	keys := []string{schema.PrefixSpace + daemonID}
	for _, id := range replicaIDs {
		keys = append(keys, schema.CondemnedKey(daemonID, id))
	}
	es, _, err := s.db.Read(ctx, keys...)
	if err != nil {
		return err
	}
	space := es[0]
	tx.If(space.Unchanged())
	var bytes int64
	for _, e := range es[1:] {
		if !e.Exists() {
			continue
		}
		rec, err := txn.Decode[schema.CondemnedRecord](e)
		if err != nil {
			return err
		}
		bytes += rec.Bytes
		tx.If(e.Unchanged())
		tx.Delete(e.Key)
	}
	if tx.IsEmpty() {
		return nil
	}
	if err := s.credit(tx, space, bytes); err != nil {
		return err
	}
	return tx.Commit(ctx)
}

// credit releases reserved bytes of a daemon. If more are released than are reserved, that is
// logged, and 0 remain.
func (s *Store) credit(tx *txn.Txn, space etcd.Entry, bytes int64) error {
	rec := schema.SpaceRecord{Header: schema.NewHeader()}
	if space.Exists() {
		var err error
		if rec, err = txn.Decode[schema.SpaceRecord](space); err != nil {
			return err
		}
	}
	if rec.ReservedBytes < bytes {
		s.log.Error("more bytes were released than reserved; assuming that none are reserved",
			"key", space.Key, "reserved", rec.ReservedBytes, "released", bytes)
	}
	rec.ReservedBytes = max(0, rec.ReservedBytes-bytes)
	tx.Put(space.Key, rec)
	return nil
}

// Leave marks the daemon as down at once, as if its lease had expired. It returns nil if the lease
// has expired already. Errors: ErrStaleIncarnation, ErrGone, ErrUnavailable.
func (s *Store) Leave(ctx context.Context, daemonID string, incarnation uint64) error {
	if err := refuse.CheckID("daemon_id", daemonID); err != nil {
		return err
	}
	err := s.db.Run(ctx, "leave "+daemonID, func(ctx context.Context, tx *txn.Txn) error {
		live, err := s.records.ReadLive(ctx, daemonID, incarnation)
		if err != nil {
			return err
		}
		s.putStopped(tx, daemonID, incarnation)
		key := schema.PrefixLive + daemonID
		tx.If(txn.HasRevision(key, live.Mod))
		tx.Do(releaseAddresses(live.Rec.Addresses, nil)...)
		tx.Delete(key)
		if err := tx.Commit(ctx); err != nil {
			return err
		}
		s.etcd.RevokeLease(ctx, live.Lease)
		return nil
	})
	if errors.Is(err, ErrLeaseExpired) {
		return nil
	}
	return err
}

// SetDraining starts or ends the drain of a daemon, which receives no new replicas meanwhile, and
// returns the changed daemon. ifMatch is the ModRevision that the daemon must have, or 0. Errors:
// ErrNotFound, ErrPrecondition, ErrConflict, ErrUnavailable.
func (s *Store) SetDraining(ctx context.Context, daemonID string, draining bool, ifMatch int64) (*Daemon, error) {
	if err := refuse.CheckID("daemon_id", daemonID); err != nil {
		return nil, err
	}
	var is *daemonEntries
	err := s.db.Run(ctx, "drain "+daemonID, func(ctx context.Context, tx *txn.Txn) (err error) {
		if is, err = s.readDaemon(ctx, daemonID, ifMatch); err != nil || is.daemon.Rec.Draining == draining {
			return err
		}
		is.daemon.Rec.Draining = draining
		kind, text := JournalDaemonUndrained, "it can receive new replicas again"
		if draining {
			kind, text = JournalDaemonDraining, "it receives no new replicas, and its replicas are moved to other daemons"
		}
		tx.Journal(JournalEntry{Kind: kind, DaemonID: daemonID, Detail: text})
		tx.If(is.daemon.Unchanged())
		tx.Put(is.daemon.Key, is.daemon.Rec)
		err = tx.Commit(ctx)
		is.daemon.ModRevision = tx.Revision()
		return err
	})
	if err != nil {
		return nil, err
	}
	return s.view.publicDaemon(is)
}

// daemonEntries holds a daemon's records as read from etcd.
type daemonEntries struct {
	id     string
	daemon *txn.Row[schema.DaemonRecord]
	live   *txn.RawRow // a whole inventory is slow to decode
	space  *txn.Row[schema.SpaceRecord]
	asOf   txn.Point // set by readDaemon

	mayBeDown bool // bytes are reserved even if the daemon is down
}

// daemonAt returns a daemon's entries. They have yet to be read.
func daemonAt(id string) *daemonEntries {
	return &daemonEntries{
		id: id, daemon: txn.At[schema.DaemonRecord](schema.PrefixDaemons + id),
		live: txn.Raw(schema.PrefixLive + id), space: txn.At[schema.SpaceRecord](schema.PrefixSpace + id),
	}
}

// slots returns the slots for a read of the daemon, and more slots.
func (d *daemonEntries) slots(more ...txn.Slot) []txn.Slot {
	return append(more, d.daemon, d.live, d.space)
}

// publicDaemon returns a daemon in its public form from records that may be newer than the view.
// Only the view knows when the daemon was last heard from and when it went down.
func (v *View) publicDaemon(is *daemonEntries) (*Daemon, error) {
	d := &view.DaemonRow{
		Rec: &is.daemon.Rec, RecMod: is.daemon.ModRevision,
		Reserved: is.space.Rec.ReservedBytes, SpaceMod: is.space.ModRevision,
	}
	if is.live.Exists() {
		live, err := txn.Decode[schema.LiveRecord](is.live.Entry)
		if err != nil {
			return nil, err
		}
		d.Live = records.NewLiveRow(&live, is.live.Entry, time.Now())
	}
	v.core.RLock()
	defer v.core.RUnlock()
	if seen := v.t.Daemons[is.id]; seen != nil {
		d.LastHeartbeat, d.DownAt, d.Replicas = seen.LastHeartbeat, seen.DownAt, seen.Replicas
	}
	out := v.t.daemon(is.id, d)
	return &out, nil
}

// readDaemon reads a daemon that exists, with more keys at the same revision. ifMatch is the ModRevision that it
// must have, or 0.
func (s *Store) readDaemon(ctx context.Context, id string, ifMatch int64, more ...txn.Slot) (*daemonEntries, error) {
	d := daemonAt(id)
	at, err := s.db.Load(ctx, d.slots(more...)...)
	switch d.asOf = at; {
	case err != nil:
		return nil, err
	case !d.daemon.Exists():
		return nil, &DaemonError{DaemonID: id, Detail: "no such daemon", Err: ErrNotFound}
	case ifMatch != 0 && ifMatch != max(d.daemon.ModRevision, d.live.ModRevision, d.space.ModRevision):
		return nil, fmt.Errorf("daemon %s was changed: %w", id, ErrPrecondition)
	}
	return d, nil
}

// DeleteDaemon deletes a daemon that is down and has no reserved or condemned bytes. ifMatch is the
// ModRevision that it must have, or 0.
//
// With lost, it also deletes a daemon that still has replicas and will never return. Its logs are
// degraded until other replicas take their place.
//
// Errors: ErrNotFound, ErrDaemonBusy (with the reason), ErrLastCopies, ErrPrecondition,
// ErrConflict, ErrUnavailable.
func (s *Store) DeleteDaemon(ctx context.Context, daemonID string, lost bool, ifMatch int64) error {
	if err := refuse.CheckID("daemon_id", daemonID); err != nil {
		return err
	}
	if lost {
		return s.GiveUpDaemon(ctx, daemonID, GiveUp{IfMatch: ifMatch, Wait: s.opts.CallTimeout})
	}
	return s.db.Run(ctx, "delete daemon "+daemonID, func(ctx context.Context, tx *txn.Txn) error {
		return s.tryDeleteDaemon(ctx, tx, daemonID, ifMatch)
	})
}

func (s *Store) tryDeleteDaemon(ctx context.Context, tx *txn.Txn, id string, ifMatch int64) error {
	d, err := s.readDaemon(ctx, id, ifMatch)
	if err != nil {
		return err
	}
	daemon, live, space, rec := d.daemon, d.live, d.space, &d.daemon.Rec
	busy := func(format string, args ...any) error {
		return &DaemonError{DaemonID: id, Detail: fmt.Sprintf(format, args...), Err: ErrDaemonBusy}
	}
	if live.Exists() {
		return busy("it is up; stop it first")
	}
	if n := space.Rec.ReservedBytes; n != 0 {
		return busy("%d bytes are reserved on it for replicas or for regions that it has yet to remove", n)
	}
	if err := s.copies.DeleteDisk(ctx, tx, id, nil, d.asOf.Revision); err != nil {
		return err
	}
	tx.Journal(JournalEntry{
		Kind: JournalDaemonDeleted, DaemonID: id,
		Detail: fmt.Sprintf("its pool was %s, in incarnation %d", rec.PoolID, rec.Incarnation),
	})
	condemned := schema.PrefixCondemned + id + "/"
	tx.If(daemon.Unchanged(), live.Unchanged(), space.Unchanged(),
		clientv3.Compare(clientv3.CreateRevision(condemned).WithPrefix(), "=", 0))
	tx.Delete(daemon.Key)
	tx.Delete(space.Key)
	tx.Delete(schema.PrefixMaintenance + id)
	tx.Delete(schema.PrefixPools + rec.PoolID)
	tx.PutShared(schema.PrefixGone+id, schema.GoneRecord{Header: schema.NewHeader(), At: time.Now().UTC()},
		s.records.IdemLease)
	return tx.Commit(ctx)
}
