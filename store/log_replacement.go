package store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/restores"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// StartReplacement adds a learner to the log, which is to replace one of its replicas, and reserves
// its bytes. The learner is placed by the log's placement rules. If that replica already has a
// learner, the log is returned unchanged, so the call can be repeated.
//
// Errors: ErrInvalid; ErrNotFound (no such log, or the replica is not in its set); ErrReplacing, as
// a ReplacingError; ErrSetBehind; placement errors if no daemon is suitable, or To is not;
// ErrConflict (retry), as an UnfitError naming the daemon if the chosen one can no longer take the
// replica; ErrIdempotencyMismatch; ErrUnavailable.
func (s *Store) StartReplacement(ctx context.Context, r StartReplacementRequest) (*Log, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	return s.start(ctx, &starting{
		req: r, hash: records.RequestHash(ctx, "replace", r), id: uuid.NewString(), reason: ReasonRequested,
	})
}

// start adds a learner at the request of an operator, a writer or the planner.
func (s *Store) start(ctx context.Context, st *starting) (*Log, error) {
	r := &st.req
	var log *Log
	var unfit *UnfitError
	// Resolve the name only once: by the second attempt, another log may have it.
	id, err := s.records.Resolve(ctx, r.Log)
	if err != nil {
		return nil, err
	}
	st.req.Log = id
	err = s.db.Run(ctx, fmt.Sprintf("replace %s of log %s", r.Replica, r.Log),
		func(ctx context.Context, tx *txn.Txn) (err error) {
			log, err = s.tryStart(ctx, tx, st)
			if errors.As(err, &unfit) {
				return txn.ErrAgain // the view was outdated: place again
			}
			return err
		})
	if errors.Is(err, ErrConflict) && unfit != nil {
		return nil, unfit // the error names the daemon and the reason
	}
	return log, err
}

func (r *StartReplacementRequest) check() error {
	if err := refuse.CheckID("replica", r.Replica); err != nil {
		return err
	}
	if r.To != "" {
		if err := refuse.CheckID("to", r.To); err != nil {
			return err
		}
	}
	return refuse.CheckIdempotencyKey(r.IdempotencyKey)
}

// starting is the state of one StartReplacement call across its attempts.
type starting struct {
	req  StartReplacementRequest
	hash string
	id   string // the learner's

	reason  planner.Reason
	idem    records.Idempotency
	planned []clientv3.Cmp // what the plan was based on, if the planner starts it
}

func (s *Store) tryStart(ctx context.Context, tx *txn.Txn, st *starting) (*Log, error) {
	st.idem = records.IdempotencyOf(ctx, st.req.IdempotencyKey)
	l, err := s.records.ReadLog(ctx, st.req.Log, st.idem.Places()...)
	if err != nil {
		return nil, err
	}
	if err := l.MayOwn(ctx); err != nil {
		return nil, err
	}
	if answer, err := replayLog(st.idem.Mine(), st.hash); answer != nil || err != nil {
		return answer, err
	}
	if adopted, err := s.restores.Adopt(ctx, l); adopted || err != nil {
		return nil, restores.AgainAfter(err)
	}
	old := l.Rec.Member(st.req.Replica)
	if old == nil {
		return nil, fmt.Errorf("log %s has no replica %s to replace; `graven log show` lists them: %w",
			l.Rec.Name, st.req.Replica, ErrNotFound)
	}
	if learner := l.Rec.Learner(); learner != nil {
		if learner.Replaces == old.ReplicaID && (st.req.To == "" || st.req.To == learner.DaemonID) {
			return s.logAtRevision(ctx, l, l.Entry.ModRevision), nil
		}
		return nil, errReplacing(l, learner)
	}
	to, err := s.placeLearner(&l.Rec, old, st.req.To)
	if err != nil {
		return nil, err
	}
	if err := s.addLearner(ctx, tx, l, st, *old, to); err != nil {
		return nil, err
	}
	if err := tx.Commit(ctx); err != nil {
		return nil, err
	}
	return s.logAtRevision(ctx, l, tx.Revision()), nil
}

func errReplacing(l *records.Log, learner *schema.ReplicaRecord) error {
	e := &ReplacingError{LogID: l.ID, To: learner.DaemonID}
	if old := l.Rec.Replica(learner.Replaces); old != nil {
		e.From = old.DaemonID
	}
	return e
}

// placeLearner chooses the learner's daemon, or checks the requested one by the same rules. The
// learner may be in the failure domain of the replaced replica, but not on its daemon.
func (s *Store) placeLearner(rec *schema.LogRecord, old *schema.ReplicaRecord, to string) (string, error) {
	if to == old.DaemonID {
		return "", refuse.Invalid("to", "must be another daemon than %s, which holds the replica to be replaced", to)
	}
	r := learnerRequest(rec, old)
	if to != "" {
		return to, s.view.CheckPlacement(r, to)
	}
	ids, _, err := s.view.Place(r, rand.Uint64())
	if err != nil {
		return "", err
	}
	return ids[0], nil
}

// learnerRequest returns the placement request for the successor of a replica.
func learnerRequest(rec *schema.LogRecord, old *schema.ReplicaRecord) placement.Request {
	r := placement.Request{
		Replicas: 1, ReplicaBytes: rec.ReplicaBytes,
		FailureDomain: placement.FailureDomain(rec.Placement.FailureDomain),
		Transport:     rec.Placement.Transport, Media: rec.Placement.Media, Labels: rec.Placement.Labels,
		Exclude: []string{old.DaemonID},
	}
	for _, stays := range rec.Replicas {
		if stays.ReplicaID != old.ReplicaID {
			r.Beside = append(r.Beside, stays.DaemonID)
		}
	}
	return r
}

// addLearner reserves the learner's bytes and adds it to the log's record.
func (s *Store) addLearner(
	ctx context.Context, tx *txn.Txn, l *records.Log, st *starting, old schema.ReplicaRecord, to string,
) error {
	opID := replacingTask(st.reason, old.ReplicaID)
	d, task := daemonAt(to), txn.Raw(schema.PrefixTasks+opID)
	if _, err := s.db.Load(ctx, d.slots(task)...); err != nil {
		return err
	}
	if err := reserve(tx, l.Rec.ReplicaBytes, d); err != nil {
		return err
	}
	learner := schema.ReplicaRecord{ReplicaID: st.id, DaemonID: to, State: ReplicaLearner, Replaces: old.ReplicaID, Operator: opID}
	if err := putBegunTask(l, tx, task.Entry, st, &old, &learner); err != nil {
		return err
	}
	l.Rec.Replicas = append(l.Rec.Replicas, learner)
	tx.Journal(s.records.EntryOfLog(l, JournalEntry{
		Kind: JournalReplacementStarted, DaemonID: learner.DaemonID, ReplicaID: learner.ReplicaID,
		Detail: fmt.Sprintf("a replica on %s is to take the place of the one on %s", to, old.DaemonID),
	}))
	s.records.Remember(tx, st.idem, st.hash, publicLog(l.ID, &l.Rec))
	tx.If(st.planned...)
	tx.If(l.Entry.Unchanged())
	tx.Put(l.Entry.Key, l.Rec)
	return nil
}

// replacingTask returns the ID of the task that replaces a replica.
func replacingTask(reason planner.Reason, replicaID string) string {
	if reason == planner.Draining {
		return string(planner.Drain) + "-" + replicaID
	}
	return string(planner.Replace) + "-" + replicaID
}

// putBegunTask adds the write of the task's record when its learner is added.
func putBegunTask(l *records.Log, tx *txn.Txn, e etcd.Entry, st *starting, old, learner *schema.ReplicaRecord) error {
	rec := schema.TaskRecord{Header: schema.NewHeader(), Operator: Operator{
		OperatorID: learner.Operator, Kind: planner.Replace, Reason: st.reason, State: planner.Running, LogID: l.ID,
		LogName:   l.Rec.Name,
		ReplicaID: old.ReplicaID, DaemonID: old.DaemonID, LearnerID: learner.ReplicaID, To: learner.DaemonID,
	}}
	if st.reason == planner.Draining {
		rec.Kind = planner.Drain
	}
	if err := view.BeginTask(&rec, e); err != nil {
		return err
	}
	tx.Put(e.Key, rec)
	return nil
}

// AbandonReplacement removes the learner from the log, at an operator's request. ifMatch is the
// ModRevision that the log must have, or 0.
//
// Errors: ErrNotFound (no such log, or no learner); ErrPrecondition; ErrConflict; ErrUnavailable.
func (s *Store) AbandonReplacement(ctx context.Context, idOrName string, ifMatch int64) error {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	id, err := s.records.Resolve(ctx, idOrName)
	if err != nil {
		return err
	}
	return s.db.Run(ctx, "abandon the replacement of log "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		return s.tryAbandon(ctx, tx, id, ifMatch)
	})
}

func (s *Store) tryAbandon(ctx context.Context, tx *txn.Txn, id string, ifMatch int64) error {
	l, err := s.records.ReadLog(ctx, id)
	if err != nil {
		return err
	}
	if err := l.MayOwn(ctx); err != nil {
		return err
	}
	if ifMatch != 0 && ifMatch != l.Entry.ModRevision {
		return fmt.Errorf("log %s was changed: %w", l.ID, ErrPrecondition)
	}
	learner := l.Rec.Learner()
	if learner == nil {
		return fmt.Errorf("log %s has no replacement under way: %w", l.Rec.Name, ErrNotFound)
	}
	if err := s.abandon(ctx, tx, l, learner.ReplicaID,
		records.Outcome{State: planner.Cancelled, Why: "a user abandoned the replacement"}); err != nil {
		return err
	}
	return tx.Commit(ctx)
}

// abandon removes the learner from the log.
func (s *Store) abandon(ctx context.Context, tx *txn.Txn, l *records.Log, learnerID string, how records.Outcome) error {
	learner := l.Rec.RemoveReplica(learnerID)
	return s.retire(ctx, tx, l, learner, JournalReplacementAbandoned, learner, how,
		fmt.Sprintf("the replica on %s leaves without having counted: %s", learner.DaemonID, how.Why))
}

// promote replaces a replica with its learner.
func (s *Store) promote(ctx context.Context, tx *txn.Txn, l *records.Log, learner *schema.ReplicaRecord) error {
	l.Rec.SetVersion++
	replaces := learner.Replaces
	promoted := *learner // including its task's ID
	learner.State, learner.Replaces, learner.Operator, learner.JoinedSet = ReplicaPresent, "", "", l.Rec.SetVersion
	old := l.Rec.RemoveReplica(replaces)
	if old.ReplicaID == "" {
		return fmt.Errorf("store: log %s: learner %s replaces %s, which is not in the record",
			l.ID, promoted.ReplicaID, replaces)
	}
	return s.retire(ctx, tx, l, old, JournalReplacementDone, promoted, records.Outcome{State: planner.Done},
		fmt.Sprintf("the replica on %s has taken the place of the one on %s", promoted.DaemonID, old.DaemonID))
}

// retire adds the writes for a log that has lost a replica: its record, the condemned replica, and the
// journal entry about the learner.
func (s *Store) retire(
	ctx context.Context, tx *txn.Txn, l *records.Log, gone schema.ReplicaRecord, kind JournalKind,
	learner schema.ReplicaRecord, how records.Outcome, detail string,
) error {
	tx.Journal(s.records.EntryOfLog(l, JournalEntry{
		Kind: kind, DaemonID: learner.DaemonID, ReplicaID: learner.ReplicaID,
		Detail: detail,
	}))
	if err := s.records.Condemn(ctx, tx, l, gone); err != nil {
		return err
	}
	if err := s.records.EndLearnerTask(ctx, tx, learner, how); err != nil {
		return err
	}
	tx.If(l.Entry.Unchanged())
	tx.Put(l.Entry.Key, l.Rec)
	return nil
}
