package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// resultsPerTxn keeps a transaction below etcd's limit on operations.
const resultsPerTxn = 32

// takeResults records the results of steps. When a daemon has removed a condemned replica, its
// record is deleted and its bytes are free again. Unknown replicas are ignored, so results may be
// repeated.
func (s *Store) takeResults(ctx context.Context, daemonID string, results []StepResult) error {
	var done []string
	for _, r := range results {
		if r.Kind == StepRemoveReplica && r.Done && isUUID(r.ReplicaID) && !slices.Contains(done, r.ReplicaID) {
			done = append(done, r.ReplicaID)
		}
	}
	for chunk := range slices.Chunk(done, resultsPerTxn) {
		err := etcd.Retry(ctx, fmt.Errorf("results of %s: %w", daemonID, ErrConflict), func() (bool, error) {
			return s.release(ctx, daemonID, chunk)
		})
		if err != nil {
			return err
		}
	}
	return s.takeTasks(ctx, daemonID, results)
}

func (s *Store) release(ctx context.Context, daemonID string, replicaIDs []string) (bool, error) {
	keys := []string{schema.PrefixSpace + daemonID}
	for _, id := range replicaIDs {
		keys = append(keys, schema.CondemnedKey(daemonID, id))
	}
	es, _, err := s.read(ctx, keys...)
	if err != nil {
		return false, err
	}
	space := es[0]
	cmps := []clientv3.Cmp{space.Unchanged()}
	var ops []clientv3.Op
	var bytes int64
	for _, e := range es[1:] {
		if !e.Exists() {
			continue
		}
		rec, err := decodeEntry[schema.CondemnedRecord](e)
		if err != nil {
			return false, err
		}
		bytes += rec.Bytes
		cmps = append(cmps, e.Unchanged())
		ops = append(ops, clientv3.OpDelete(e.Key))
	}
	if len(ops) == 0 {
		return true, nil
	}
	op, err := s.credit(space, bytes)
	if err != nil {
		return false, err
	}
	_, ok, err := s.commit(ctx, cmps, append(ops, op))
	return ok, err
}

// credit releases reserved bytes of a daemon. If more are released than are reserved, that is
// logged, and 0 remain.
func (s *Store) credit(space etcd.Entry, bytes int64) (clientv3.Op, error) {
	rec := schema.SpaceRecord{Header: schema.NewHeader()}
	if space.Exists() {
		var err error
		if rec, err = decodeEntry[schema.SpaceRecord](space); err != nil {
			return clientv3.Op{}, err
		}
	}
	if rec.ReservedBytes < bytes {
		s.log.Error("more bytes were released than reserved; assuming that none are reserved",
			"key", space.Key, "reserved", rec.ReservedBytes, "released", bytes)
	}
	rec.ReservedBytes = max(0, rec.ReservedBytes-bytes)
	return put(space.Key, rec), nil
}

// Leave marks the daemon as down at once, as if its lease had expired. It returns nil if the lease
// has expired already. Errors: ErrStaleIncarnation, ErrGone, ErrUnavailable.
func (s *Store) Leave(ctx context.Context, daemonID string, incarnation uint64) error {
	if err := checkID("daemon_id", daemonID); err != nil {
		return err
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	err := etcd.Retry(ctx, fmt.Errorf("leave %s: %w", daemonID, ErrConflict), func() (bool, error) {
		live, err := s.readLive(ctx, daemonID, incarnation)
		if err != nil {
			return false, err
		}
		stopped, err := s.stoppedOp(ctx, daemonID, incarnation)
		if err != nil {
			return false, err
		}
		key := schema.PrefixLive + daemonID
		_, ok, err := s.commit(ctx,
			[]clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(key), "=", live.mod)},
			append(releaseAddresses(live.rec.Addresses, nil), stopped, clientv3.OpDelete(key)))
		if ok {
			s.etcd.RevokeLease(ctx, live.lease)
		}
		return ok, err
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
	if err := checkID("daemon_id", daemonID); err != nil {
		return nil, err
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	var is daemonEntries
	err := etcd.Retry(ctx, fmt.Errorf("drain %s: %w", daemonID, ErrConflict), func() (bool, error) {
		es, _, err := s.read(ctx, schema.PrefixDaemons+daemonID, schema.PrefixLive+daemonID, schema.PrefixSpace+daemonID)
		if err != nil {
			return false, err
		}
		rec, err := existing(daemonID, es, ifMatch)
		if err != nil {
			return false, err
		}
		is = daemonEntries{id: daemonID, rec: rec, mod: es[0].ModRevision, live: es[1], space: es[2]}
		if rec.Draining == draining {
			return true, nil
		}
		rec.Draining = draining
		kind, text := JournalDaemonUndrained, "it can receive new replicas again"
		if draining {
			kind, text = JournalDaemonDraining, "it receives no new replicas, and its replicas are moved to other daemons"
		}
		journalOp, err := s.daemonJournalOp(ctx, kind, daemonID, "%s", text)
		if err != nil {
			return false, err
		}
		rev, ok, err := s.commit(ctx, []clientv3.Cmp{es[0].Unchanged()}, []clientv3.Op{put(es[0].Key, rec), journalOp})
		is.rec, is.mod = rec, rev
		return ok, err
	})
	if err != nil {
		return nil, err
	}
	return s.view.publicDaemon(&is)
}

// daemonEntries holds a daemon's records as read from etcd.
type daemonEntries struct {
	id          string
	rec         schema.DaemonRecord
	mod         int64 // of the record
	live, space etcd.Entry
}

// publicDaemon returns a daemon in its public form from records that may be newer than the view.
// Only the view knows when the daemon was last heard from and when it went down.
func (v *View) publicDaemon(is *daemonEntries) (*Daemon, error) {
	d := &daemonRow{rec: &is.rec, recMod: is.mod, spaceMod: is.space.ModRevision}
	if is.space.Exists() {
		space, err := decodeEntry[schema.SpaceRecord](is.space)
		if err != nil {
			return nil, err
		}
		d.reserved = space.ReservedBytes
	}
	if is.live.Exists() {
		live, err := decodeEntry[schema.LiveRecord](is.live)
		if err != nil {
			return nil, err
		}
		d.live = newLiveRow(&live, is.live, time.Now())
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	if seen := v.t.daemons[is.id]; seen != nil {
		d.lastHeartbeat, d.downAt, d.replicas = seen.lastHeartbeat, seen.downAt, seen.replicas
	}
	out := v.t.daemon(is.id, d)
	return &out, nil
}

// existing decodes the daemon's record, the first of these entries, and checks ifMatch.
func existing(daemonID string, es []etcd.Entry, ifMatch int64) (schema.DaemonRecord, error) {
	if !es[0].Exists() {
		return schema.DaemonRecord{}, &DaemonError{DaemonID: daemonID, Detail: "no such daemon", Err: ErrNotFound}
	}
	if newest := max(es[0].ModRevision, es[1].ModRevision, es[2].ModRevision); ifMatch != 0 && ifMatch != newest {
		return schema.DaemonRecord{}, fmt.Errorf("daemon %s was changed: %w", daemonID, ErrPrecondition)
	}
	return decodeEntry[schema.DaemonRecord](es[0])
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
	if err := checkID("daemon_id", daemonID); err != nil {
		return err
	}
	if lost {
		return s.GiveUpDaemon(ctx, daemonID, GiveUp{IfMatch: ifMatch, Wait: s.opts.CallTimeout})
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	return etcd.Retry(ctx, fmt.Errorf("delete daemon %s: %w", daemonID, ErrConflict), func() (bool, error) {
		return s.tryDeleteDaemon(ctx, daemonID, ifMatch)
	})
}

func (s *Store) tryDeleteDaemon(ctx context.Context, id string, ifMatch int64) (bool, error) {
	es, rev, err := s.read(ctx, schema.PrefixDaemons+id, schema.PrefixLive+id, schema.PrefixSpace+id)
	if err != nil {
		return false, err
	}
	rec, err := existing(id, es, ifMatch)
	if err != nil {
		return false, err
	}
	daemon, live, space := es[0], es[1], es[2]
	busy := func(format string, args ...any) error {
		return &DaemonError{DaemonID: id, Detail: fmt.Sprintf(format, args...), Err: ErrDaemonBusy}
	}
	if live.Exists() {
		return false, busy("it is up; stop it first")
	}
	if space.Exists() {
		reserved, err := decodeEntry[schema.SpaceRecord](space)
		if err != nil {
			return false, err
		}
		if n := reserved.ReservedBytes; n != 0 {
			return false, busy("%d bytes are reserved on it for replicas or for regions that it has yet to remove", n)
		}
	}
	unused, noDisk, err := s.deleteDisk(ctx, id, nil, rev)
	if err != nil {
		return false, err
	}
	lease, err := s.idemLease.ID(ctx)
	if err != nil {
		return false, err
	}
	journalOp, err := s.daemonJournalOp(ctx, JournalDaemonDeleted, id, "its pool was %s, in incarnation %d", rec.PoolID, rec.Incarnation)
	if err != nil {
		return false, err
	}
	condemned := schema.PrefixCondemned + id + "/"
	_, ok, err := s.commit(ctx,
		append(unused,
			daemon.Unchanged(), live.Unchanged(), space.Unchanged(),
			clientv3.Compare(clientv3.CreateRevision(condemned).WithPrefix(), "=", 0),
		),
		append(noDisk,
			clientv3.OpDelete(daemon.Key), clientv3.OpDelete(space.Key), clientv3.OpDelete(schema.PrefixMaintenance+id),
			clientv3.OpDelete(schema.PrefixPools+rec.PoolID), journalOp,
			put(schema.PrefixGone+id, schema.GoneRecord{Header: schema.NewHeader(), At: time.Now().UTC()}, clientv3.WithLease(lease)),
		))
	return ok, err
}
