package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Renew renews a writer's lease and returns the present addresses of the replicas. If the lease has
// expired, the writer gets a new one, unless another writer has opened the log.
//
// Errors, each only after a linearizable read: ErrNotFound (the log was deleted), ErrSuperseded as
// a SupersededError, ErrEpochAhead, ErrWriterClosed; also ErrInvalid, ErrConflict (retry),
// ErrUnavailable. A writer must not stop because of ErrUnavailable: only replicas can stop it.
func (s *Store) Renew(ctx context.Context, w WriterRef) (*RenewAnswer, error) {
	if err := checkClientKey(w.ClientKey); err != nil {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	ttl, read, err := s.renewWriter(ctx, w)
	if err != nil {
		return nil, err
	}
	if err := s.recordCopies(ctx, w); err != nil { // the next renewal repeats the report
		s.log.Debug("a writer's report on its replicas was not recorded", "log", w.Log, "error", err)
	}
	s.noteActivity(&w)
	return s.renewed(ctx, w, ttl, read)
}

// recordCopies records which replicas hold all that the writer has committed, if that has changed.
func (s *Store) recordCopies(ctx context.Context, w WriterRef) error {
	if !s.view.reportsChange(&w) {
		return nil
	}
	return s.db.Run(ctx, "copies of log "+w.Log, func(ctx context.Context, tx *txn.Txn) error {
		l, err := s.readLog(ctx, w.Log)
		if err != nil {
			return err
		}
		if err := l.checkWriter(w); err != nil {
			return err
		}
		if !applyCopyReport(&l.rec, &w) {
			return nil
		}
		tx.If(l.log.Unchanged())
		tx.Put(l.log.Key, l.rec)
		return tx.Commit(ctx)
	})
}

// reportsChange says whether the writer's report may change the log's record.
func (v *View) reportsChange(w *WriterRef) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	l := v.t.find(w.Log)
	if l == nil || w.Copies == nil {
		return false
	}
	rec := *l.rec
	return applyCopyReport(&rec, w)
}

// renewed returns the answer to a writer whose lease was renewed. read is the log as read from
// etcd, or nil if the view had the lease. If the view is older than read, the replica set is taken
// from read.
func (s *Store) renewed(ctx context.Context, w WriterRef, ttl time.Duration, read *logEntries) (*RenewAnswer, error) {
	a, logID, rec := s.view.renewal(w)
	a.LeaseTTL, a.RenewEvery = ttl, ttl/3
	if read != nil && a.Revision < read.log.ModRevision {
		logID, rec = read.id, &read.rec
		a.SetVersion, a.Replicas = rec.SetVersion, s.view.endpoints(rec.Replicas)
	}
	// The view may show a later open than the one whose lease was renewed. This writer must not get
	// the other one's grant.
	if rec == nil || rec.Epoch != w.Epoch || rec.Writer == nil || rec.Writer.WriterID != w.WriterID || w.Nonce != "" && w.Nonce != rec.Nonce {
		return a, nil
	}
	ident, err := s.requireIdentity()
	if err != nil {
		return nil, err
	}
	g, err := s.view.granting()
	if err != nil {
		return nil, err
	}
	a.Grant, err = g.write(ctx, ident.clusterID, logID, rec, cmp.Or(w.ClientKey, rec.ClientKey))
	return a, err
}

// renewal returns what the view shows of the writer's log, with the log's ID and record, or nil if
// the log was deleted.
func (v *View) renewal(w WriterRef) (*RenewAnswer, string, *schema.LogRecord) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	a := &RenewAnswer{Revision: v.revision}
	id := v.t.idOf(w.Log)
	l := v.t.logs[id]
	if l == nil {
		return a, "", nil
	}
	a.SetVersion, a.Replicas = l.rec.SetVersion, v.t.endpoints(l.rec.Replicas)
	a.Steps = replacementSteps(l.rec, id)
	return a, id, l.rec
}

func (t *tables) idOf(idOrName string) string {
	if isUUID(idOrName) {
		return idOrName
	}
	return t.names[idOrName]
}

// find returns the log's row by ID or name.
func (t *tables) find(idOrName string) *logRow {
	return t.logs[t.idOf(idOrName)]
}

// renewWriter renews the lease. It also returns the log if it had to read it from etcd.
func (s *Store) renewWriter(ctx context.Context, w WriterRef) (ttl time.Duration, l *logEntries, err error) {
	if lease, ok := s.view.writerLease(w); ok && s.view.mayRenew(ctx, w) {
		ttl, err := s.etcd.RenewLease(ctx, lease)
		if err != nil || ttl > 0 {
			return ttl, nil, err
		}
	}
	err = s.db.Run(ctx, "renew log "+w.Log, func(ctx context.Context, tx *txn.Txn) error {
		if l, err = s.readLog(ctx, w.Log); err != nil {
			return err
		}
		if err := s.mayWrite(ctx, l, l.rec.IsRecovering()); err != nil {
			return err
		}
		if err := l.checkWriter(w); err != nil {
			return err
		}
		if l.writerRec == nil {
			ttl, err = s.restoreWriter(ctx, tx, l)
		} else {
			ttl, err = s.etcd.RenewLease(ctx, l.writer.Lease)
		}
		if ttl == 0 {
			return cmp.Or(err, txn.ErrAgain)
		}
		return err
	})
	return ttl, l, err
}

func (v *View) writerLease(w WriterRef) (clientv3.LeaseID, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	l := v.t.find(w.Log)
	if l == nil || l.writer == nil || l.writer.rec.WriterID != w.WriterID || l.writer.rec.Epoch != w.Epoch ||
		(w.Nonce != "" && l.rec.Nonce != w.Nonce) {
		return 0, false
	}
	return l.writer.lease, true
}

// checkWriter returns nil if w is the log's newest writer and has not closed.
func (l *logEntries) checkWriter(w WriterRef) error {
	switch {
	case w.Epoch > l.rec.LastEpoch():
		return fmt.Errorf("log %s is in epoch %d, not %d: %w", l.id, l.rec.Epoch, w.Epoch, ErrEpochAhead)
	case w.Epoch < l.rec.Epoch, l.rec.Writer == nil, l.rec.Writer.WriterID != w.WriterID,
		w.Nonce != "" && l.rec.Nonce != w.Nonce:
		return &SupersededError{LogID: l.id, Epoch: l.rec.Epoch}
	case l.rec.ClosedEpoch == w.Epoch:
		return fmt.Errorf("log %s, epoch %d: %w", l.id, w.Epoch, ErrWriterClosed)
	}
	return nil
}

// restoreWriter gives the newest writer a new lease. A job that has locked the volume since
// has superseded the writer.
func (s *Store) restoreWriter(ctx context.Context, tx *txn.Txn, l *logEntries) (time.Duration, error) {
	lock, err := s.checkLock(ctx, tx, l, l.rec.IsRecovering())
	if lock != nil {
		err = &JobError{lock.JobID, fmt.Sprintf("the writer has lost its lease, and job %s (%s) has locked the volume since", lock.JobID, lock.Kind), &SupersededError{LogID: l.id, Epoch: l.rec.Epoch}}
	}
	if err != nil {
		return 0, err
	}
	lease, ttl, err := s.etcd.GrantLease(ctx, time.Duration(l.rec.TTLSeconds)*time.Second)
	if err != nil {
		return 0, err
	}
	writer := schema.WriterRecord{Header: schema.NewHeader(), Writer: *l.rec.Writer, TTLSeconds: l.rec.TTLSeconds}
	tx.If(l.log.Unchanged(), l.writer.Unchanged())
	tx.Put(l.writer.Key, writer, clientv3.WithLease(lease))
	if err := tx.Commit(ctx); err != nil {
		s.etcd.RevokeLease(ctx, lease)
		return 0, err
	}
	return ttl, nil
}

// CloseLog releases the writer's lease on the log. Closing twice is not an error. Errors:
// ErrNotFound, ErrSuperseded, ErrEpochAhead, ErrConflict, ErrUnavailable.
func (s *Store) CloseLog(ctx context.Context, w WriterRef) error {
	return s.db.Run(ctx, "close log "+w.Log, func(ctx context.Context, tx *txn.Txn) error {
		l, err := s.readLog(ctx, w.Log)
		if err != nil {
			return err
		}
		if err := s.mayWrite(ctx, l, l.rec.IsRecovering()); err != nil {
			return err
		}
		switch err := l.checkWriter(w); {
		case errors.Is(err, ErrWriterClosed):
			return nil
		case err != nil:
			return err
		}
		applyCopyReport(&l.rec, &w) // must come first, because it reads ClosedEpoch
		l.rec.ClosedEpoch = w.Epoch
		tx.If(l.log.Unchanged(), l.writer.Unchanged())
		tx.Put(l.log.Key, l.rec)
		tx.Delete(l.writer.Key)
		if err := tx.Commit(ctx); err != nil {
			return err
		}
		s.noteActivity(&w)
		s.etcd.RevokeLease(ctx, l.writer.Lease)
		return nil
	})
}
