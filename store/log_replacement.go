package store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/placement"
	"github.com/gravenio/graven/store/planner"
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
	ctx, cancel := s.call(ctx)
	defer cancel()
	return s.start(ctx, &starting{req: r, hash: requestHash(ctx, "replace", r), id: uuid.NewString(), reason: ReasonRequested})
}

// start adds a learner at the request of an operator, a writer or the planner.
func (s *Store) start(ctx context.Context, st *starting) (*Log, error) {
	r := &st.req
	var log *Log
	var unfit *UnfitError
	// Resolve the name only once: by the second attempt, another log may have it.
	id, err := s.resolve(ctx, r.Log)
	if err != nil {
		return nil, err
	}
	st.req.Log = id
	err = etcd.Retry(ctx, fmt.Errorf("replace %s of log %s: %w", r.Replica, r.Log, ErrConflict), func() (done bool, err error) {
		log, err = s.tryStart(ctx, st)
		if errors.As(err, &unfit) {
			return false, nil // the view was outdated: place again
		}
		return log != nil, err
	})
	if errors.Is(err, ErrConflict) && unfit != nil {
		return nil, unfit // the error names the daemon and the reason
	}
	return log, err
}

func (r *StartReplacementRequest) check() error {
	if err := checkID("replica", r.Replica); err != nil {
		return err
	}
	if r.To != "" {
		if err := checkID("to", r.To); err != nil {
			return err
		}
	}
	return checkIdempotencyKey(r.IdempotencyKey)
}

// starting is the state of one StartReplacement call across its attempts.
type starting struct {
	req  StartReplacementRequest
	hash string
	id   string // the learner's

	reason  planner.Reason
	idem    idempotency
	planned []clientv3.Cmp // what the plan was based on, if the planner starts it
}

func (s *Store) tryStart(ctx context.Context, st *starting) (*Log, error) {
	l, err := s.readLog(ctx, st.req.Log, idempotencyPlaces(ctx, st.req.IdempotencyKey)...)
	if err != nil {
		return nil, err
	}
	if err := l.mayOwn(ctx); err != nil {
		return nil, err
	}
	st.idem = recall(ctx, l.extra)
	if answer, err := replayLog(st.idem.mine, st.hash); answer != nil || err != nil {
		return answer, err
	}
	if adopted, err := s.adopt(ctx, l); adopted || err != nil {
		return nil, unlessConflict(err)
	}
	old := l.rec.Member(st.req.Replica)
	if old == nil {
		return nil, fmt.Errorf("log %s has no replica %s to replace; `graven log show` lists them: %w",
			l.rec.Name, st.req.Replica, ErrNotFound)
	}
	if learner := l.rec.Learner(); learner != nil {
		if learner.Replaces == old.ReplicaID && (st.req.To == "" || st.req.To == learner.DaemonID) {
			return s.logAtRevision(ctx, l, l.log.ModRevision), nil
		}
		return nil, l.replacing(learner)
	}
	to, err := s.placeLearner(&l.rec, old, st.req.To)
	if err != nil {
		return nil, err
	}
	c, err := s.addLearner(ctx, l, st, *old, to)
	if err != nil {
		return nil, err
	}
	rev, ok, err := s.commit(ctx, c.cmps, c.ops)
	if err != nil || !ok {
		return nil, err
	}
	return s.logAtRevision(ctx, l, rev), nil
}

func (l *logEntries) replacing(learner *schema.ReplicaRecord) error {
	e := &ReplacingError{LogID: l.id, To: learner.DaemonID}
	if old := l.rec.Replica(learner.Replaces); old != nil {
		e.From = old.DaemonID
	}
	return e
}

// placeLearner chooses the learner's daemon, or checks the requested one by the same rules. The
// learner may be in the failure domain of the replaced replica, but not on its daemon.
func (s *Store) placeLearner(rec *schema.LogRecord, old *schema.ReplicaRecord, to string) (string, error) {
	if to == old.DaemonID {
		return "", invalid("to", "must be another daemon than %s, which holds the replica to be replaced", to)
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

// addLearner returns the change that reserves the learner's bytes and adds it to the log's record.
func (s *Store) addLearner(ctx context.Context, l *logEntries, st *starting, old schema.ReplicaRecord, to string) (*setChange, error) {
	opID := replacingTask(st.reason, old.ReplicaID)
	es, _, err := s.read(ctx, schema.PrefixDaemons+to, schema.PrefixLive+to, schema.PrefixSpace+to, schema.PrefixTasks+opID)
	if err != nil {
		return nil, err
	}
	cmps, ops, err := reserve([]string{to}, es[:3], l.rec.ReplicaBytes)
	if err != nil {
		return nil, err
	}
	learner := schema.ReplicaRecord{ReplicaID: st.id, DaemonID: to, State: ReplicaLearner, Replaces: old.ReplicaID, Operator: opID}
	operator, err := l.began(es[3], st, &old, &learner)
	if err != nil {
		return nil, err
	}
	l.rec.Replicas = append(l.rec.Replicas, learner)
	entry, err := s.learnerJournalOp(ctx, l, JournalReplacementStarted, learner,
		fmt.Sprintf("a replica on %s is to take the place of the one on %s", to, old.DaemonID))
	if err != nil {
		return nil, err
	}
	rememberIf, rememberOp, err := s.remember(ctx, st.idem, st.hash, publicLog(l.id, &l.rec))
	if err != nil {
		return nil, err
	}
	return &setChange{
		cmps: append(append(append(cmps, l.log.Unchanged()), rememberIf...), st.planned...),
		ops:  append(append(ops, put(l.log.Key, l.rec), entry, operator), rememberOp...),
	}, nil
}

// replacingTask returns the ID of the task that replaces a replica.
func replacingTask(reason planner.Reason, replicaID string) string {
	if reason == planner.Draining {
		return string(planner.Drain) + "-" + replicaID
	}
	return string(planner.Replace) + "-" + replicaID
}

// began returns the write of the task's record when its learner is added.
func (l *logEntries) began(e etcd.Entry, st *starting, old, learner *schema.ReplicaRecord) (clientv3.Op, error) {
	rec := schema.TaskRecord{Header: schema.NewHeader(), Operator: Operator{
		OperatorID: learner.Operator, Kind: planner.Replace, Reason: st.reason, State: planner.Running, LogID: l.id, LogName: l.rec.Name,
		ReplicaID: old.ReplicaID, DaemonID: old.DaemonID, LearnerID: learner.ReplicaID, To: learner.DaemonID,
	}}
	if st.reason == planner.Draining {
		rec.Kind = planner.Drain
	}
	if err := beginTask(&rec, e); err != nil {
		return clientv3.Op{}, err
	}
	return put(e.Key, rec), nil
}

// AbandonReplacement removes the learner from the log, at an operator's request. ifMatch is the
// ModRevision that the log must have, or 0.
//
// Errors: ErrNotFound (no such log, or no learner); ErrPrecondition; ErrConflict; ErrUnavailable.
func (s *Store) AbandonReplacement(ctx context.Context, idOrName string, ifMatch int64) error {
	ctx, cancel := s.call(ctx)
	defer cancel()
	id, err := s.resolve(ctx, idOrName)
	if err != nil {
		return err
	}
	err = etcd.Retry(ctx, fmt.Errorf("abandon the replacement of log %s: %w", idOrName, ErrConflict), func() (bool, error) {
		return s.tryAbandon(ctx, id, ifMatch)
	})
	return err
}

func (s *Store) tryAbandon(ctx context.Context, id string, ifMatch int64) (bool, error) {
	l, err := s.readLog(ctx, id)
	if err != nil {
		return false, err
	}
	if err := l.mayOwn(ctx); err != nil {
		return false, err
	}
	if ifMatch != 0 && ifMatch != l.log.ModRevision {
		return false, fmt.Errorf("log %s was changed: %w", l.id, ErrPrecondition)
	}
	learner := l.rec.Learner()
	if learner == nil {
		return false, fmt.Errorf("log %s has no replacement under way: %w", l.rec.Name, ErrNotFound)
	}
	c, err := s.abandon(ctx, l, learner.ReplicaID, outcome{planner.Cancelled, "a user abandoned the replacement"})
	if err != nil {
		return false, err
	}
	_, ok, err := s.commit(ctx, c.cmps, c.ops)
	return ok, err
}

// setChange is a change of a log's replicas, made in one transaction.
type setChange struct {
	cmps []clientv3.Cmp
	ops  []clientv3.Op
}

// abandon returns the change that removes the learner from the log.
func (s *Store) abandon(ctx context.Context, l *logEntries, learnerID string, how outcome) (*setChange, error) {
	learner := l.rec.RemoveReplica(learnerID)
	return s.retire(ctx, l, learner, JournalReplacementAbandoned, learner, how,
		fmt.Sprintf("the replica on %s leaves without having counted: %s", learner.DaemonID, how.why))
}

// promote returns the change that replaces a replica with its learner.
func (s *Store) promote(ctx context.Context, l *logEntries, learner *schema.ReplicaRecord) (*setChange, error) {
	l.rec.SetVersion++
	replaces := learner.Replaces
	promoted := *learner // including its task's ID
	learner.State, learner.Replaces, learner.Operator, learner.JoinedSet = ReplicaPresent, "", "", l.rec.SetVersion
	old := l.rec.RemoveReplica(replaces)
	if old.ReplicaID == "" {
		return nil, fmt.Errorf("store: log %s: learner %s replaces %s, which is not in the record",
			l.id, promoted.ReplicaID, replaces)
	}
	return s.retire(ctx, l, old, JournalReplacementDone, promoted, outcome{state: planner.Done},
		fmt.Sprintf("the replica on %s has taken the place of the one on %s", promoted.DaemonID, old.DaemonID))
}

// retire returns the writes for a log that has lost a replica: its record, the condemned replica,
// and the journal entry about the learner.
func (s *Store) retire(ctx context.Context, l *logEntries, gone schema.ReplicaRecord, kind JournalKind, learner schema.ReplicaRecord, how outcome, detail string) (*setChange, error) {
	entry, err := s.learnerJournalOp(ctx, l, kind, learner, detail)
	if err != nil {
		return nil, err
	}
	cmps, ops, err := s.condemn(ctx, l, gone)
	if err != nil {
		return nil, err
	}
	settled, err := s.settle(ctx, learner, how)
	if err != nil {
		return nil, err
	}
	return &setChange{
		cmps: append(cmps, l.log.Unchanged()),
		ops:  append(append(ops, put(l.log.Key, l.rec), entry), settled...),
	}, nil
}
