package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/control"
)

const (
	openPatience = 30 * time.Second // limits the opening of a log, and
	openPace     = 4 << 20          // adds a second for so many bytes; Options.RecoverPatience at most
	settleTime   = 10 * time.Second // limits the filling of the other replicas, and openPace adds to it
)

// errNoProgress means that a recovery was stopped because it made no progress. The text
// after it says what it waits for.
var errNoProgress = errors.New("no progress")

// carryOut recovers a log, and logs and reports the result.
func (q *recoveries) carryOut(ctx context.Context, s *task) error {
	log, begun := q.a.log.With("log", s.log, "learner", s.replica), time.Now()
	log.Info("recovering a log that has no writer")
	q.a.metrics.recoveries.Inc()
	err := q.recover(ctx, s)
	outcome := recoveryFailed
	log = log.With("seconds", time.Since(begun).Seconds())
	switch {
	case err == nil:
		outcome = recoveryDone
		log.Info("recovered a log")
		q.a.result(&s.op, nil)
	case ctx.Err() != nil:
		outcome = recoveryYielded
		log.Info("recovery stopped: the daemon is leaving; another daemon, or this one later, continues it", "why", err)
	case yields(err):
		outcome = recoveryYielded
		log.Info("recovery stopped: a client has opened the log and completes the replacement", "why", err)
	default:
		log.Error("recovery failed", "err", err)
		q.a.result(&s.op, err)
	}
	q.a.metrics.recovered.WithLabelValues(outcome).Inc()
	return err
}

// yields reports whether another writer has the log. That writer completes the
// replacement.
func yields(err error) bool {
	return errors.Is(err, replog.ErrInUse) || errors.Is(err, replog.ErrSuperseded) || errors.Is(err, replog.ErrFenced)
}

// recover opens the log as a writer and waits until the learner is a member of the replica
// set, or can't become one.
func (q *recoveries) recover(ctx context.Context, s *task) error {
	if err := q.a.pool.Failure(); err != nil {
		return fmt.Errorf("can't fill the learner: %w", err)
	}
	capacity, err := q.capacityOf(ctx, s.log)
	if err != nil {
		return err
	}
	if limit := uint64(q.a.opts.RecoverBytes); capacity > limit {
		return fmt.Errorf("the log's capacity is %d bytes, but daemon %s recovers logs of up to %d bytes: raise the limit (--recover-bytes), or open the log with a client, which then completes the replacement",
			capacity, q.a.id, limit)
	}
	w, err := q.open(ctx, s, capacity)
	if err != nil {
		return err
	}
	if err = q.await(ctx, w); err == nil {
		q.settle(ctx, w, settleTime+time.Duration(capacity/openPace)*time.Second)
	}
	if cerr := w.Close(); cerr != nil { // the lease will expire
		q.a.log.Warn("can't release the lease of a recovered log; it will expire", "log", s.log, "err", cerr)
	}
	return err
}

func (q *recoveries) open(ctx context.Context, s *task, capacity uint64) (*replog.Writer, error) {
	patience := min(openPatience+time.Duration(capacity/openPace)*time.Second, q.a.opts.RecoverPatience)
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("%w for %v", errNoProgress, patience))
	defer cancel()
	key, err := tcp.NewKey()
	if err != nil {
		return nil, err
	}
	dialing := q.a.opts.TCP
	dialing.TLS, dialing.Key = nil, key // TLS is for serving; DialTLS is for dialling
	name := "agent " + q.a.id
	return replog.Open(ctx, control.New(q.api.API(), name[:min(len(name), maxWriterName)], 0).Proving(key.Digest()),
		replog.OpenRequest{Log: s.log.String(), Recovering: true, Role: apicall.RoleRepair},
		replog.Options{Dial: replog.DialTCP(dialing), Log: q.a.log, ReplaceAfter: -1})
}

// maxWriterName is the contract's bound, in bytes.
const maxWriterName = 63

// await waits for the end of the replacement while the learner makes progress.
func (q *recoveries) await(ctx context.Context, w *replog.Writer) error {
	patience := q.a.opts.RecoverPatience
	stuck := fmt.Errorf("%w for %v", errNoProgress, patience)
	for behind := lagOf(w); ; {
		turn, cancel := context.WithTimeoutCause(ctx, patience, stuck)
		err := w.AwaitReplaced(turn)
		cancel()
		if !errors.Is(err, errNoProgress) {
			return err
		}
		now := lagOf(w)
		if now >= behind {
			if others := w.Waiting(); others != "" {
				err = fmt.Errorf("%w; %s", err, others)
			}
			return err
		}
		behind = now
	}
}

// lagOf returns how many bytes the learner lacks.
func lagOf(w *replog.Writer) uint64 {
	r, _ := w.Replacing()
	for _, s := range w.Status() {
		if s.ID == r.Learner {
			return s.Lag
		}
	}
	return 0
}

// settle waits until the other replicas have caught up too, also those that were never
// filled: otherwise they would still lag at the next open. It does not wait for unreachable
// ones.
func (q *recoveries) settle(ctx context.Context, w *replog.Writer, most time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	if err := w.Settle(ctx); err != nil {
		q.a.log.Debug("some replicas of a recovered log still lag", "err", err)
	}
}
