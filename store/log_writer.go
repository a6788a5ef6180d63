package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/grant"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/volume/hostlist"
)

// logEntries holds a log's record and its writer's, as read from etcd.
type logEntries struct {
	id          string
	log, writer etcd.Entry
	rec         schema.LogRecord
	writerRec   *schema.WriterRecord // nil if no writer has a valid lease
	unleased    *Writer              // a gateway that serves without a lease, or nil
	asOf        txn.Point
}

// readLog reads a log by ID or name, with more keys at the same revision.
func (s *Store) readLog(ctx context.Context, idOrName string, more ...txn.Slot) (*logEntries, error) {
	id, err := s.resolve(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	log, writer := txn.At[schema.LogRecord](schema.PrefixLogs+id), txn.At[schema.WriterRecord](schema.PrefixWriters+id)
	at, err := s.db.Load(ctx, append(more, log, writer)...)
	if err != nil {
		return nil, err
	}
	if !log.Exists() {
		return nil, fmt.Errorf("log %s: %w", clip(idOrName), ErrNotFound)
	}
	l := &logEntries{id: id, log: log.Entry, writer: writer.Entry, rec: log.Rec, asOf: at}
	if writer.Exists() {
		l.writerRec = &writer.Rec
	} else {
		l.unleased = s.view.connectedGateway(&l.rec)
	}
	return l, nil
}

func (s *Store) resolve(ctx context.Context, idOrName string) (string, error) {
	if isUUID(idOrName) {
		return idOrName, nil
	}
	if err := checkID("log", idOrName); err != nil {
		return "", err
	}
	named, err := txn.Get[schema.LogNameRecord](ctx, s.db, schema.PrefixLogNames+idOrName)
	if err != nil {
		return "", err
	}
	if !named.Exists() {
		return "", fmt.Errorf("log %s: %w", idOrName, ErrNotFound)
	}
	return named.Rec.LogID, nil
}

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
	o := opening{req: r, hash: requestHash(ctx, "open", r), who: callerName(ctx)}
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
			return invalid("writer."+f.field, "must be at most %d bytes", maxLabelValue)
		}
	}
	if len(r.Socket) > maxSocket {
		return invalid("socket", "must be at most %d bytes", maxSocket)
	}
	if r.TakeoverFrom != "" {
		if err := checkUUID("takeover_from", r.TakeoverFrom); err != nil {
			return err
		}
	}
	if r.PID < 0 {
		return invalid("writer.pid", "must not be negative")
	}
	if r.MinEpoch > MaxEpoch {
		return invalid("min_epoch", "must be at most %d", MaxEpoch)
	}
	if err := checkTTL("lease_ttl_seconds", r.LeaseTTL); err != nil {
		return err
	}
	if err := checkClientKey(r.ClientKey); err != nil {
		return err
	}
	return checkIdempotencyKey(r.IdempotencyKey)
}

// opening is the state of one OpenLog call across its attempts.
type opening struct {
	req        OpenLogRequest
	ident      *identity
	hash       string
	who        string // the caller's name
	lease      clientv3.LeaseID
	ttl        time.Duration
	leaseTaken bool
	promised   promises
	host       *hostOpen       // nil unless a gateway opens the log
	tenure     hostlist.Tenure // before the open

	keepsClones  bool // see protectWaitingClones
	idem         idempotency
	ring, period *txn.RawRow // for the grant
}

func (s *Store) tryOpen(ctx context.Context, tx *txn.Txn, o *opening) (*OpenAnswer, error) {
	o.idem = idempotencyOf(ctx, o.req.IdempotencyKey)
	o.ring, o.period = txn.Raw(schema.KeyGrantKeys), txn.Raw(schema.KeyPeriod)
	l, err := s.readLog(ctx, o.req.Log, o.idem.places(o.ring, o.period)...)
	if err != nil {
		return nil, err
	}
	if err := s.mayWrite(ctx, l, o.req.Recovering && !o.req.Takeover); err != nil {
		return nil, err
	}
	if answer, err := replay[OpenAnswer](o.idem.mine(), o.hash); answer != nil || err != nil {
		return answer, err
	}
	owner, err := s.ownerVolume(ctx, l)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(o.req.mayOpen(l, owner), s.protectCopies(ctx, tx, o, owner)); err != nil {
		return nil, err
	}
	if o.ident, err = s.identityIn(ctx, l.asOf); err != nil {
		return nil, err
	}
	if err := s.passLock(ctx, tx, o, l, owner); err != nil {
		return nil, err
	}
	if o.host, err = s.openAsHost(ctx, o, l, owner); err != nil {
		return nil, err
	}
	if w := l.writerRec; w != nil && !o.mayFence(w) {
		return nil, &InUseError{LogID: l.id, Writer: w.Writer}
	}
	if err := s.spareUnknownWriter(ctx, o, l); err != nil {
		return nil, err
	}
	if err := s.protectWaitingClones(ctx, tx, o, l, owner); err != nil {
		return nil, err
	}
	if err := s.protectFlatten(ctx, tx, o, l, owner); err != nil {
		return nil, err
	}
	if err := s.protectMigration(ctx, o, owner); err != nil {
		return nil, err
	}
	if err := s.protectImport(ctx, o, l, owner); err != nil {
		return nil, err
	}
	if adopted, err := s.adoptSet(ctx, l, o.mayRewrite()); adopted || err != nil {
		return nil, againAfter(err)
	}
	if err := s.checkTenure(o, l, owner); err != nil {
		return nil, err
	}
	if err := o.spareUnleased(l); err != nil {
		return nil, err
	}
	o.promised = s.view.promises(&l.rec, o.ident.generation)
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

func (s *Store) commitOpen(ctx context.Context, tx *txn.Txn, o *opening, l *logEntries, owner *volumeEntries) (*OpenAnswer, error) {
	rec, writer, err := o.next(l)
	if err != nil {
		return nil, err
	}
	s.view.carryOverBehind(l.id, &rec)
	g, err := grantsOf(o.ring.Entry, o.period.Entry)
	if err != nil {
		return nil, err
	}
	answer, err := s.openAnswer(ctx, o, g, l.id, &rec)
	if err != nil {
		return nil, err
	}
	answer.AfterClose = l.rec.Epoch > 0 && l.rec.ClosedEpoch == l.rec.Epoch
	s.remember(tx, o.idem, o.hash, answer)
	opened := &logEntries{id: l.id, rec: rec}
	tx.Journal(s.entryOfLog(opened, o.journalEntry(ctx, l, &rec)))
	o.host.writeHosts(tx, s, owner, opened, o.ident.generation)
	tx.If(o.unchanged(l)...)
	tx.If(owner.unchanged()...)
	tx.Put(l.log.Key, rec)
	tx.Put(l.writer.Key, writer, clientv3.WithLease(o.lease))
	tx.Do(s.raiseFormat(o, l, owner)...)
	err = tx.Commit(ctx)
	if errors.Is(err, etcd.ErrLeaseLost) {
		s.etcd.RevokeLease(ctx, o.lease) // it may be the lost one
		o.lease = 0
	}
	if err != nil {
		return nil, err
	}
	o.leaseTaken = true
	s.etcd.RevokeLease(ctx, l.writer.Lease)
	return answer, nil
}

// unchanged compares all that the open is based on: the log, its writer, the grant keys and the
// cluster's record.
func (o *opening) unchanged(l *logEntries) []clientv3.Cmp {
	return []clientv3.Cmp{l.log.Unchanged(), l.writer.Unchanged(), o.ring.Unchanged(), l.asOf.Cluster.Unchanged()}
}

// next returns the log's record in the new epoch, and its writer's. Each cluster generation has its
// own range of epochs, because an etcd that was restored does not know the epochs that were
// assigned after the backup.
func (o *opening) next(l *logEntries) (schema.LogRecord, schema.WriterRecord, error) {
	rec := l.rec
	rec.EnterGeneration(o.ident.generation)
	var err error
	if rec.Epoch, err = nextEpoch(&rec, o.ident.generation, o.req.MinEpoch, &o.promised); err != nil {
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
	rec.ClientKey, rec.LostGateway, rec.Rewritten, rec.Unserved = o.req.ClientKey, nil, false, rec.Unserved && o.host == nil
	if rec.TakesJobs = o.req.TakesJobs; o.host == nil {
		rec.LostGateway, rec.Rewritten = unclosedGateway(&l.rec), o.rewrites() || l.rec.RewrittenIn(o.ident.generation)
	}
	rec.Writer, rec.WriterLevel, rec.TTLSeconds = &w, o.req.ClientLevel, int64(o.ttl/time.Second)
	o.beginTenure(l, &rec)
	return rec, schema.WriterRecord{Header: schema.NewHeader(), Writer: w, TTLSeconds: rec.TTLSeconds, KeepsClones: o.keepsClones}, nil
}

func (s *Store) openAnswer(ctx context.Context, o *opening, g *granting, logID string, rec *schema.LogRecord) (*OpenAnswer, error) {
	token, err := g.write(ctx, o.ident.clusterID, logID, rec, rec.ClientKey)
	if err != nil {
		return nil, err
	}
	return &OpenAnswer{
		LogID: logID, Name: rec.Name, WriterID: rec.Writer.WriterID, Epoch: rec.Epoch, Nonce: rec.Nonce,
		SetVersion: rec.SetVersion, AckQuorum: rec.AckQuorum, CapacityBytes: rec.CapacityBytes,
		Replicas: s.view.endpoints(rec.Replicas), Grant: token,
		LeaseTTL: o.ttl, RenewEvery: o.ttl / 3, ClusterID: o.ident.clusterID,
	}, nil
}

func (v *View) endpoints(replicas []schema.ReplicaRecord) []Endpoint {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.endpoints(replicas)
}
