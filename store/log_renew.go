package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Renew renews a writer's lease and returns the present addresses of the replicas. If the lease has
// expired, the writer gets a new one, unless another writer has opened the log.
//
// Errors, each only after a linearizable read: ErrNotFound (the log was deleted), ErrSuperseded as
// a SupersededError, ErrEpochAhead, ErrWriterClosed; also ErrInvalid, ErrConflict (retry),
// ErrUnavailable. A writer must not stop because of ErrUnavailable: only replicas can stop it.
func (s *Store) Renew(ctx context.Context, w WriterRef) (*RenewAnswer, error) {
	if err := refuse.CheckClientKey(w.ClientKey); err != nil {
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
		l, err := s.records.ReadLog(ctx, w.Log)
		if err != nil {
			return err
		}
		if err := l.CheckWriter(w); err != nil {
			return err
		}
		if !applyCopyReport(&l.Rec, &w) {
			return nil
		}
		tx.If(l.Entry.Unchanged())
		tx.Put(l.Entry.Key, l.Rec)
		return tx.Commit(ctx)
	})
}

// reportsChange says whether the writer's report may change the log's record.
func (v *View) reportsChange(w *WriterRef) bool {
	v.core.RLock()
	defer v.core.RUnlock()
	l := v.t.find(w.Log)
	if l == nil || w.Copies == nil {
		return false
	}
	rec := *l.Rec
	return applyCopyReport(&rec, w)
}

// renewed returns the answer to a writer whose lease was renewed. read is the log as read from
// etcd, or nil if the view had the lease. If the view is older than read, the replica set is taken
// from read.
func (s *Store) renewed(ctx context.Context, w WriterRef, ttl time.Duration, read *records.Log) (*RenewAnswer, error) {
	a, logID, rec := s.view.renewal(w)
	a.LeaseTTL, a.RenewEvery = ttl, ttl/3
	if read != nil && a.Revision < read.Entry.ModRevision {
		logID, rec = read.ID, &read.Rec
		a.SetVersion, a.Replicas = rec.SetVersion, s.view.endpoints(rec.Replicas)
	}
	// The view may show a later open than the one whose lease was renewed. This writer must not get
	// the other one's grant.
	if rec == nil || rec.Epoch != w.Epoch || rec.Writer == nil || rec.Writer.WriterID != w.WriterID || w.Nonce != "" && w.Nonce != rec.Nonce {
		return a, nil
	}
	ident, err := s.rollback.Require()
	if err != nil {
		return nil, err
	}
	g, err := s.view.core.Granting()
	if err != nil {
		return nil, err
	}
	a.Grant, err = g.Write(ctx, ident.ClusterID, logID, rec, cmp.Or(w.ClientKey, rec.ClientKey))
	return a, err
}

// renewal returns what the view shows of the writer's log, with the log's ID and record, or nil if
// the log was deleted.
func (v *View) renewal(w WriterRef) (*RenewAnswer, string, *schema.LogRecord) {
	v.core.RLock()
	defer v.core.RUnlock()
	a := &RenewAnswer{Revision: v.core.At}
	id := v.t.idOf(w.Log)
	l := v.t.Logs[id]
	if l == nil {
		return a, "", nil
	}
	a.SetVersion, a.Replicas = l.Rec.SetVersion, v.t.Endpoints(l.Rec.Replicas)
	a.Steps = replacementSteps(l.Rec, id)
	return a, id, l.Rec
}

func (t *tables) idOf(idOrName string) string {
	if refuse.IsUUID(idOrName) {
		return idOrName
	}
	return t.names[idOrName]
}

// find returns the log's row by ID or name.
func (t *tables) find(idOrName string) *view.LogRow {
	return t.Logs[t.idOf(idOrName)]
}

// renewWriter renews the lease. It also returns the log if it had to read it from etcd.
func (s *Store) renewWriter(ctx context.Context, w WriterRef) (ttl time.Duration, l *records.Log, err error) {
	if lease, ok := s.view.writerLease(w); ok && s.view.mayRenew(ctx, w) {
		ttl, err := s.etcd.RenewLease(ctx, lease)
		if err != nil || ttl > 0 {
			return ttl, nil, err
		}
	}
	err = s.db.Run(ctx, "renew log "+w.Log, func(ctx context.Context, tx *txn.Txn) error {
		if l, err = s.records.ReadLog(ctx, w.Log); err != nil {
			return err
		}
		if err := s.records.MayWrite(ctx, l, l.Rec.IsRecovering()); err != nil {
			return err
		}
		if err := l.CheckWriter(w); err != nil {
			return err
		}
		if l.WriterRec == nil {
			ttl, err = s.restoreWriter(ctx, tx, l)
		} else {
			ttl, err = s.etcd.RenewLease(ctx, l.Writer.Lease)
		}
		if ttl == 0 {
			return cmp.Or(err, txn.ErrAgain)
		}
		return err
	})
	return ttl, l, err
}

func (v *View) writerLease(w WriterRef) (clientv3.LeaseID, bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	l := v.t.find(w.Log)
	if l == nil || l.Writer == nil || l.Writer.Rec.WriterID != w.WriterID || l.Writer.Rec.Epoch != w.Epoch ||
		(w.Nonce != "" && l.Rec.Nonce != w.Nonce) {
		return 0, false
	}
	return l.Writer.Lease, true
}

// restoreWriter gives the newest writer a new lease. A job that has locked the volume since
// has superseded the writer.
func (s *Store) restoreWriter(ctx context.Context, tx *txn.Txn, l *records.Log) (time.Duration, error) {
	lock, err := s.jobs.CheckLock(ctx, tx, l, l.Rec.IsRecovering())
	if lock != nil {
		err = &JobError{
			JobID: lock.JobID, Text: fmt.Sprintf("the writer has lost its lease, "+
				"and job %s (%s) has locked the volume since", lock.JobID, lock.Kind),
			Err: &SupersededError{LogID: l.ID, Epoch: l.Rec.Epoch},
		}
	}
	if err != nil {
		return 0, err
	}
	lease, ttl, err := s.etcd.GrantLease(ctx, time.Duration(l.Rec.TTLSeconds)*time.Second)
	if err != nil {
		return 0, err
	}
	writer := schema.WriterRecord{Header: schema.NewHeader(), Writer: *l.Rec.Writer, TTLSeconds: l.Rec.TTLSeconds}
	tx.If(l.Entry.Unchanged(), l.Writer.Unchanged())
	tx.Put(l.Writer.Key, writer, clientv3.WithLease(lease))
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
		l, err := s.records.ReadLog(ctx, w.Log)
		if err != nil {
			return err
		}
		if err := s.records.MayWrite(ctx, l, l.Rec.IsRecovering()); err != nil {
			return err
		}
		switch err := l.CheckWriter(w); {
		case errors.Is(err, ErrWriterClosed):
			return nil
		case err != nil:
			return err
		}
		applyCopyReport(&l.Rec, &w) // must come first, because it reads ClosedEpoch
		l.Rec.ClosedEpoch = w.Epoch
		tx.If(l.Entry.Unchanged(), l.Writer.Unchanged())
		tx.Put(l.Entry.Key, l.Rec)
		tx.Delete(l.Writer.Key)
		if err := tx.Commit(ctx); err != nil {
			return err
		}
		s.noteActivity(&w)
		s.etcd.RevokeLease(ctx, l.Writer.Lease)
		return nil
	})
}
