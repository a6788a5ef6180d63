package store

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/restores"
	"github.com/gravenio/graven/store/internal/rollback"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// OpenLog assigns the log's next epoch to the caller, with a nonce and a grant.
//
// Errors: ErrInvalid; ErrNotFound; ErrVolumeLog, as a VolumeLogError, for a volume's log without
// Volume or Recovering; ErrLogInUse, as an InUseError, while another writer's lease is valid,
// unless this open may fence that writer (a takeover, a live migration, or a client that interrupts
// a recovery), and in a JobError while a job has locked the volume; ErrOtherHost; ErrSetBehind; ErrConflict (retry); ErrIdempotencyMismatch;
// ErrUnavailable.
func (s *Store) OpenLog(ctx context.Context, r OpenLogRequest) (*OpenAnswer, error) {
	if r.LeaseTTL == 0 {
		r.LeaseTTL = s.opts.WriterTTL
	}
	if err := r.check(); err != nil {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	o := opening{req: r, hash: records.RequestHash(ctx, "open", r), who: records.CallerName(ctx)}
	var answer *OpenAnswer
	err := s.db.Run(ctx, "open log "+r.Log, func(ctx context.Context, tx *txn.Txn) (err error) {
		answer, err = s.tryOpen(ctx, tx, &o)
		return err
	})
	// The open may have succeeded although its answer was lost. With an idempotency key, a
	// repetition finds the answer and continues with this lease. Without one, a repetition is
	// another open, which this lease must not block.
	if !o.leaseTaken && (r.IdempotencyKey == "" || !errors.Is(err, ErrUnavailable)) {
		s.etcd.RevokeLease(ctx, o.lease)
	}
	return answer, err
}

func (r *OpenLogRequest) check() error {
	for _, f := range []struct{ field, text string }{{"name", r.Name}, {"host", r.Host}} {
		if len(f.text) > maxLabelValue {
			return refuse.Invalid("writer."+f.field, "must be at most %d bytes", maxLabelValue)
		}
	}
	if len(r.Socket) > maxSocket {
		return refuse.Invalid("socket", "must be at most %d bytes", maxSocket)
	}
	if r.TakeoverFrom != "" {
		if err := refuse.CheckUUID("takeover_from", r.TakeoverFrom); err != nil {
			return err
		}
	}
	if r.PID < 0 {
		return refuse.Invalid("writer.pid", "must not be negative")
	}
	if r.MinEpoch > MaxEpoch {
		return refuse.Invalid("min_epoch", "must be at most %d", MaxEpoch)
	}
	if err := checkTTL("lease_ttl_seconds", r.LeaseTTL); err != nil {
		return err
	}
	if err := refuse.CheckClientKey(r.ClientKey); err != nil {
		return err
	}
	return refuse.CheckIdempotencyKey(r.IdempotencyKey)
}

// opening is the state of one OpenLog call across its attempts.
type opening struct {
	req        OpenLogRequest
	ident      *rollback.Identity
	hash       string
	who        string // the caller's name
	lease      clientv3.LeaseID
	ttl        time.Duration
	leaseTaken bool
	promised   view.Promises
	host       *hostOpen       // nil unless a gateway opens the log
	tenure     hostlist.Tenure // before the open

	idem         records.Idempotency
	ring, period *txn.RawRow // for the grant
}

func (s *Store) tryOpen(ctx context.Context, tx *txn.Txn, o *opening) (*OpenAnswer, error) {
	o.idem = records.IdempotencyOf(ctx, o.req.IdempotencyKey)
	o.ring, o.period = txn.Raw(schema.KeyGrantKeys), txn.Raw(schema.KeyPeriod)
	l, err := s.records.ReadLog(ctx, o.req.Log, o.idem.Places(o.ring, o.period)...)
	if err != nil {
		return nil, err
	}
	if err := s.records.MayWrite(ctx, l, o.req.Recovering && !o.req.Takeover); err != nil {
		return nil, err
	}
	if answer, err := records.Replay[OpenAnswer](o.idem.Mine(), o.hash); answer != nil || err != nil {
		return answer, err
	}
	owner, err := s.ownerVolume(ctx, l)
	if err != nil {
		return nil, err
	}
	if err := o.req.mayOpen(l, owner); err != nil {
		return nil, err
	}
	if o.ident, err = s.rollback.IdentityIn(ctx, l.AsOf); err != nil {
		return nil, err
	}
	if err := s.jobs.PassLock(ctx, tx, l, owner, o.ident.Generation, o.req.Recovering); err != nil {
		return nil, err
	}
	if o.host, err = s.openAsHost(ctx, o, l, owner); err != nil {
		return nil, err
	}
	if w := l.WriterRec; w != nil && !o.mayFence(w) {
		return nil, &InUseError{LogID: l.ID, Writer: w.Writer}
	}
	if err := s.spareUnknownWriter(ctx, o, l); err != nil {
		return nil, err
	}
	if err := s.protectFlatten(ctx, tx, o, l, owner); err != nil {
		return nil, err
	}
	if adopted, err := s.restores.AdoptSet(ctx, l, o.mayRewrite()); adopted || err != nil {
		return nil, restores.AgainAfter(err)
	}
	if err := s.checkTenure(o, l, owner); err != nil {
		return nil, err
	}
	if err := o.spareUnleased(l); err != nil {
		return nil, err
	}
	o.promised = s.view.core.Promises(&l.Rec, o.ident.Generation)
	if o.lease == 0 {
		if o.lease, o.ttl, err = s.etcd.GrantLease(ctx, o.req.LeaseTTL); err != nil {
			return nil, err
		}
	}
	return s.commitOpen(ctx, tx, o, l, owner)
}

// mayFence reports whether the open may fence a writer whose lease is valid.
func (o *opening) mayFence(w *schema.WriterRecord) bool {
	return o.req.Takeover || w.WriterID == o.req.TakeoverFrom || w.Recovering && !o.req.Recovering || o.host != nil && o.host.fences
}

func (s *Store) commitOpen(
	ctx context.Context, tx *txn.Txn, o *opening, l *records.Log, owner *records.Volume,
) (*OpenAnswer, error) {
	rec, writer, err := o.next(l)
	if err != nil {
		return nil, err
	}
	s.view.carryOverBehind(l.ID, &rec)
	g, err := grantsOf(o.ring.Entry, o.period.Entry)
	if err != nil {
		return nil, err
	}
	answer, err := s.openAnswer(ctx, o, g, l.ID, &rec)
	if err != nil {
		return nil, err
	}
	answer.AfterClose = l.Rec.Epoch > 0 && l.Rec.ClosedEpoch == l.Rec.Epoch
	s.records.Remember(tx, o.idem, o.hash, answer)
	opened := &records.Log{ID: l.ID, Rec: rec}
	tx.Journal(s.records.EntryOfLog(opened, o.journalEntry(ctx, l, &rec)))
	o.host.writeHosts(tx, s, owner, opened, o.ident.Generation)
	tx.If(o.unchanged(l)...)
	tx.If(owner.Unchanged()...)
	tx.Put(l.Entry.Key, rec)
	tx.Put(l.Writer.Key, writer, clientv3.WithLease(o.lease))
	tx.Do(raiseFormat(o, owner)...)
	err = tx.Commit(ctx)
	if errors.Is(err, etcd.ErrLeaseLost) {
		s.etcd.RevokeLease(ctx, o.lease) // it may be the lost one
		o.lease = 0
	}
	if err != nil {
		return nil, err
	}
	o.leaseTaken = true
	s.etcd.RevokeLease(ctx, l.Writer.Lease)
	return answer, nil
}

// unchanged compares all that the open is based on: the log, its writer, the grant keys and the
// cluster's record.
func (o *opening) unchanged(l *records.Log) []clientv3.Cmp {
	return []clientv3.Cmp{l.Entry.Unchanged(), l.Writer.Unchanged(), o.ring.Unchanged(), l.AsOf.Cluster.Unchanged()}
}

// next returns the log's record in the new epoch, and its writer's. Each cluster generation has its
// own range of epochs, because an etcd that was restored does not know the epochs that were
// assigned after the backup.
func (o *opening) next(l *records.Log) (schema.LogRecord, schema.WriterRecord, error) {
	rec := l.Rec
	rec.EnterGeneration(o.ident.Generation)
	var err error
	if rec.Epoch, err = nextEpoch(&rec, o.ident.Generation, o.req.MinEpoch, &o.promised); err != nil {
		return rec, schema.WriterRecord{}, err
	}
	nonce := make([]byte, grant.NonceDigits/2)
	rand.Read(nonce) // never fails
	rec.Nonce = hex.EncodeToString(nonce)
	w := Writer{
		WriterID: uuid.NewString(), Name: o.req.Name, Host: o.req.Host, PID: o.req.PID, Role: o.req.Role,
		Identity: o.who,
		Epoch:    rec.Epoch, Recovering: o.req.Recovering, Since: time.Now().UTC(),
	}
	rec.ClientKey, rec.LostGateway, rec.Rewritten = o.req.ClientKey, nil, false
	if rec.TakesJobs = o.req.TakesJobs; o.host == nil {
		rec.LostGateway, rec.Rewritten = view.UnclosedGateway(&l.Rec), o.rewrites() ||
			l.Rec.RewrittenIn(o.ident.Generation)
	}
	rec.Writer, rec.WriterLevel, rec.TTLSeconds = &w, o.req.ClientLevel, int64(o.ttl/time.Second)
	o.beginTenure(l, &rec)
	return rec, schema.WriterRecord{
		Header: schema.NewHeader(), Writer: w, TTLSeconds: rec.TTLSeconds, KeepsClones: o.req.KeepsClones,
	}, nil
}

func (s *Store) openAnswer(
	ctx context.Context, o *opening, g *view.Granting, logID string, rec *schema.LogRecord,
) (*OpenAnswer, error) {
	token, err := g.Write(ctx, o.ident.ClusterID, logID, rec, rec.ClientKey)
	if err != nil {
		return nil, err
	}
	return &OpenAnswer{
		LogID: logID, Name: rec.Name, WriterID: rec.Writer.WriterID, Epoch: rec.Epoch, Nonce: rec.Nonce,
		SetVersion: rec.SetVersion, AckQuorum: rec.AckQuorum, CapacityBytes: rec.CapacityBytes,
		Replicas: s.view.endpoints(rec.Replicas), Grant: token,
		LeaseTTL: o.ttl, RenewEvery: o.ttl / 3, ClusterID: o.ident.ClusterID,
	}, nil
}

func (v *View) endpoints(replicas []schema.ReplicaRecord) []Endpoint {
	v.core.RLock()
	defer v.core.RUnlock()
	return v.t.Endpoints(replicas)
}
