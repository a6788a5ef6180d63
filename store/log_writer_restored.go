package store

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/restores"
	"github.com/gravenio/graven/store/internal/txn"
)

// spareUnknownWriter keeps commands and agents from fencing an unknown writer. The list of hosts
// decides about gateways. It also keeps them from waiting for a volume that is gone.
func (s *Store) spareUnknownWriter(ctx context.Context, o *opening, l *records.Log) error {
	if r := &o.req; r.Takeover || o.host != nil || !r.Volume && !r.Recovering {
		return nil
	}
	if err := s.restores.CheckNoUnknownWriter(ctx, l); err != nil || !o.req.Volume || o.mayRewrite() ||
		!s.view.restores.HasNoReplicas(&l.Rec) {
		return err
	}
	return refuse.As(ErrConflict, "no daemon has reported a replica of %s since etcd was restored: start all agents; "+
		"if it was deleted after etcd's backup, or never used, delete it", s.restores.NameOf(l))
}

// RegisterWriter records a writer that has opened its log after the backup from which etcd was
// restored. r is the request of that open. The writer's next Renew gives it a lease. The call
// changes nothing unless the writer's epoch is above the record's.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrEpochAhead unless the daemons report that epoch
// as the highest; ErrSetBehind; ErrConflict (retry); ErrUnavailable.
func (s *Store) RegisterWriter(ctx context.Context, w WriterRef, r OpenLogRequest) error {
	r.LeaseTTL = cmp.Or(r.LeaseTTL, s.opts.WriterTTL)
	if err := cmp.Or(r.check(), refuse.CheckUUID("writer_id", w.WriterID)); err != nil {
		return err
	}
	return s.db.Run(ctx, "register the writer of log "+w.Log, func(ctx context.Context, tx *txn.Txn) error {
		l, err := s.records.ReadLog(ctx, w.Log)
		if err != nil {
			return err
		}
		if err := s.records.MayWrite(ctx, l, r.Recovering); err != nil || w.Epoch <= l.Rec.LastEpoch() {
			return err
		}
		return s.tryRegisterWriter(ctx, tx, l, &w, &r)
	})
}

func (s *Store) tryRegisterWriter(
	ctx context.Context, tx *txn.Txn, l *records.Log, w *WriterRef, r *OpenLogRequest,
) error {
	id, err := s.rollback.IdentityIn(ctx, l.AsOf)
	if err != nil {
		return err
	}
	// A later writer has fenced an open quorum, so one of the daemons that have reported knows of it.
	if p := s.view.core.Promises(&l.Rec, id.Generation); p.Epoch != w.Epoch || len(p.Silent) >= l.Rec.OpenQuorum() {
		return l.CheckWriter(*w)
	}
	if adopted, err := s.restores.Adopt(ctx, l); adopted || err != nil {
		return restores.AgainAfter(err)
	}
	rec := l.Rec
	rec.EnterGeneration(id.Generation)
	rec.Tenure = rec.Tenure.AfterRestore(rec.Epoch, w.Epoch)
	rec.Writer = &Writer{
		WriterID: w.WriterID, Name: r.Name, Host: r.Host, PID: r.PID, Identity: records.CallerName(ctx),
		Epoch: w.Epoch, Recovering: r.Recovering, Since: time.Now().UTC(),
	}
	rec.Writer.Role = r.Role
	rec.Epoch, rec.Nonce, rec.TTLSeconds, rec.ClientKey, rec.TakesJobs = w.Epoch, w.Nonce, int64(r.LeaseTTL/time.Second), r.ClientKey, r.TakesJobs
	rec.LostGateway, rec.Rewritten, rec.WriterLevel = nil, r.Rewrites, r.ClientLevel
	tx.Journal(s.records.EntryOfLog(&records.Log{ID: l.ID, Rec: rec}, JournalEntry{
		Kind:   JournalLogOpened,
		Detail: fmt.Sprintf("before etcd was restored, by %q, process %d on %s", r.Name, r.PID, r.Host),
	}))
	tx.If(l.Entry.Unchanged())
	tx.Put(l.Entry.Key, rec)
	tx.Delete(l.Writer.Key)
	return tx.Commit(ctx)
}
