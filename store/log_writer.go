package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/grant"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/volume/hostlist"
)

// logEntries holds a log's record and its writer's, as read from etcd.
type logEntries struct {
	id          string
	log, writer etcd.Entry
	extra       []etcd.Entry
	rec         schema.LogRecord
	writerRec   *schema.WriterRecord // nil if no writer has a valid lease
	unleased    *Writer              // a gateway that serves without a lease, or nil
	asOf        readPoint
}

// readLog reads a log by ID or name, with more keys at the same revision.
func (s *Store) readLog(ctx context.Context, idOrName string, more ...string) (*logEntries, error) {
	id, err := s.resolve(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	es, at, err := s.readAt(ctx, append([]string{schema.PrefixLogs + id, schema.PrefixWriters + id}, more...)...)
	if err != nil {
		return nil, err
	}
	l := &logEntries{id: id, log: es[0], writer: es[1], extra: es[2:], asOf: at}
	if !l.log.Exists() {
		return nil, fmt.Errorf("log %s: %w", clip(idOrName), ErrNotFound)
	}
	if l.rec, err = decodeEntry[schema.LogRecord](l.log); err != nil {
		return nil, err
	}
	if l.writer.Exists() {
		w, err := decodeEntry[schema.WriterRecord](l.writer)
		if err != nil {
			return nil, err
		}
		l.writerRec = &w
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
	es, _, err := s.read(ctx, schema.PrefixLogNames+idOrName)
	if err != nil {
		return "", err
	}
	if !es[0].Exists() {
		return "", fmt.Errorf("log %s: %w", idOrName, ErrNotFound)
	}
	rec, err := decodeEntry[schema.LogNameRecord](es[0])
	return rec.LogID, err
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
	ctx, cancel := s.call(ctx)
	defer cancel()
	o := opening{req: r, hash: requestHash(ctx, "open", r), who: callerName(ctx)}
	var answer *OpenAnswer
	err := etcd.Retry(ctx, fmt.Errorf("open log %s: %w", r.Log, ErrConflict), func() (done bool, err error) {
		answer, err = s.tryOpen(ctx, &o)
		return answer != nil, err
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

	keepsClones bool           // see protectWaitingClones
	clonesIf    []clientv3.Cmp // see protectWaitingClones
	lockIf      []clientv3.Cmp // see passLock
	copiesIf    []clientv3.Cmp // see protectCopies
}

func (s *Store) tryOpen(ctx context.Context, o *opening) (*OpenAnswer, error) {
	keys := append(idempotencyPlaces(ctx, o.req.IdempotencyKey), schema.KeyGrantKeys, schema.KeyPeriod)
	l, err := s.readLog(ctx, o.req.Log, keys...)
	if err != nil {
		return nil, err
	}
	if err := s.mayWrite(ctx, l, o.req.Recovering && !o.req.Takeover); err != nil {
		return nil, err
	}
	if answer, err := replay[OpenAnswer](recall(ctx, l.extra).mine, o.hash); answer != nil || err != nil {
		return answer, err
	}
	owner, err := s.ownerVolume(ctx, l)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(o.req.mayOpen(l, owner), s.protectCopies(ctx, o, owner)); err != nil {
		return nil, err
	}
	if o.ident, err = s.identityIn(ctx, l.asOf); err != nil {
		return nil, err
	}
	if err := s.passLock(ctx, o, l, owner); err != nil {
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
	if err := s.protectWaitingClones(ctx, o, l, owner); err != nil {
		return nil, err
	}
	if err := s.protectFlatten(ctx, o, l, owner); err != nil {
		return nil, err
	}
	if err := s.protectMigration(ctx, o, owner); err != nil {
		return nil, err
	}
	if err := s.protectImport(ctx, o, l, owner); err != nil {
		return nil, err
	}
	if adopted, err := s.adoptSet(ctx, l, o.mayRewrite()); adopted || err != nil {
		return nil, unlessConflict(err)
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
	return s.commitOpen(ctx, o, l, owner)
}

// mayFence reports whether the open may fence a writer whose lease is valid.
func (o *opening) mayFence(w *schema.WriterRecord) bool {
	return o.req.Takeover || w.WriterID == o.req.TakeoverFrom || w.Recovering && !o.req.Recovering || o.host != nil && o.host.fences
}

// commitOpen returns nil if the log has to be read again.
func (s *Store) commitOpen(ctx context.Context, o *opening, l *logEntries, owner *volumeEntries) (*OpenAnswer, error) {
	rec, writer, err := o.next(l)
	if err != nil {
		return nil, err
	}
	s.view.carryOverBehind(l.id, &rec)
	g, err := grantsOf(l.extra[2], l.extra[3])
	if err != nil {
		return nil, err
	}
	answer, err := s.openAnswer(ctx, o, g, l.id, &rec)
	if err != nil {
		return nil, err
	}
	answer.AfterClose = l.rec.Epoch > 0 && l.rec.ClosedEpoch == l.rec.Epoch
	rememberIf, rememberOp, err := s.remember(ctx, recall(ctx, l.extra), o.hash, answer)
	if err != nil {
		return nil, err
	}
	opened := &logEntries{id: l.id, rec: rec}
	journalOp, err := s.logJournalOp(ctx, opened, o.journalEntry(ctx, l, &rec))
	if err != nil {
		return nil, err
	}
	hostsIf, hostsOps, err := o.host.change(ctx, s, owner, opened, o.ident.generation)
	if err != nil {
		return nil, err
	}
	_, ok, err := s.commit(ctx,
		slices.Concat(o.unchanged(l), owner.unchanged(), hostsIf, o.clonesIf, o.lockIf, o.copiesIf, rememberIf),
		slices.Concat([]clientv3.Op{journalOp, put(l.log.Key, rec), put(l.writer.Key, writer, clientv3.WithLease(o.lease))}, hostsOps, s.raiseFormat(o, l, owner), rememberOp))
	if errors.Is(err, etcd.ErrLeaseLost) {
		s.etcd.RevokeLease(ctx, o.lease) // it may be the lost one
		o.lease = 0
	}
	if err != nil || !ok {
		return nil, err
	}
	o.leaseTaken = true
	s.etcd.RevokeLease(ctx, l.writer.Lease)
	return answer, nil
}

// unchanged compares all that the open is based on: the log, its writer, the grant keys and the
// cluster's record.
func (*opening) unchanged(l *logEntries) []clientv3.Cmp {
	return []clientv3.Cmp{l.log.Unchanged(), l.writer.Unchanged(), l.extra[2].Unchanged(), l.asOf.cluster.Unchanged()}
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
