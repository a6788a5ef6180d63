package store

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	caller "github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// Limits on the events that a writer may record.
const (
	maxDetail        = 2 << 10
	maxGivenUp       = 14
	maxGivenUpDetail = 512
)

// JournalEntry records an event for later inspection. No decision depends on it.
type JournalEntry = schema.JournalEntry

// GivenUp is a replica that was unavailable when the log was opened with data loss accepted.
type GivenUp = schema.GivenUp

// learnerJournalOp returns the write of an entry about a learner, for the transaction that changes
// it.
func (s *Store) learnerJournalOp(ctx context.Context, l *logEntries, kind JournalKind, learner schema.ReplicaRecord, detail string) (clientv3.Op, error) {
	return s.logJournalOp(ctx, l, JournalEntry{
		Kind: kind, DaemonID: learner.DaemonID, ReplicaID: learner.ReplicaID, Detail: detail,
	})
}

// logJournalOp returns the write of an entry about a log.
func (s *Store) logJournalOp(ctx context.Context, l *logEntries, e JournalEntry) (clientv3.Op, error) {
	if e.Volume == "" {
		e.Volume = s.view.volumeNameOf(l.id, l.rec.Name)
	}
	return s.journalOp(ctx, signed(ctx, l.about(e)))
}

// about returns the entry with the log as its subject.
func (l *logEntries) about(e JournalEntry) JournalEntry {
	e.LogID, e.LogName, e.Epoch = l.id, l.rec.Name, l.rec.Epoch
	return e
}

// daemonJournalOp returns the write of an entry about a daemon.
func (s *Store) daemonJournalOp(ctx context.Context, kind JournalKind, daemonID, format string, args ...any) (clientv3.Op, error) {
	return s.journalOp(ctx, signed(ctx, JournalEntry{Kind: kind, DaemonID: daemonID, Detail: clipDetail(fmt.Sprintf(format, args...))}))
}

// signed adds the caller, the origin and the time to an entry.
func signed(ctx context.Context, e JournalEntry) JournalEntry {
	if p, ok := caller.In(ctx); ok {
		e.Who = p.Name
		if p.Via != caller.ViaNothing {
			e.Via = string(p.Via)
		}
	}
	o := originOf(ctx)
	e.From, e.RequestID, e.At = o.Remote, o.RequestID, time.Now().UTC()
	return e
}

// journalOp returns the write of an entry, for the transaction that it describes. The key is
// unique, so no comparison is needed.
func (s *Store) journalOp(ctx context.Context, e JournalEntry) (clientv3.Op, error) {
	lease, err := s.journalLease.ID(ctx)
	if err != nil {
		return clientv3.Op{}, err
	}
	id, err := uuid.NewV7()
	if err != nil {
		return clientv3.Op{}, fmt.Errorf("store: make an ID for the journal: %w", err)
	}
	return put(schema.PrefixJournal+id.String(), schema.JournalRecord{Header: schema.NewHeader(), JournalEntry: e}, clientv3.WithLease(lease)), nil
}

// clipDetail shortens an entry's text to its limit.
func clipDetail(s string) string {
	if len(s) > maxDetail {
		s = strings.ToValidUTF8(s[:maxDetail-3], "") + "…"
	}
	return s
}

// RecordLogEvent adds an event that a writer reports to the journal.
//
// Errors, those about the writer only after a linearizable read: ErrInvalid; ErrNotFound;
// ErrSuperseded, as a SupersededError; ErrEpochAhead; ErrWriterClosed; ErrConflict (retry);
// ErrIdempotencyMismatch; ErrUnavailable.
func (s *Store) RecordLogEvent(ctx context.Context, r LogEventRequest) error {
	if err := r.check(); err != nil {
		return err
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	hash := requestHash(ctx, "event", r)
	err := etcd.Retry(ctx, fmt.Errorf("record an event of log %s: %w", r.Writer.Log, ErrConflict), func() (bool, error) {
		return s.tryRecord(ctx, r, hash)
	})
	return err
}

func (r *LogEventRequest) check() error {
	switch {
	case r.Kind != JournalDataLossAccepted && r.Kind != JournalLogRecovered:
		return invalid("kind", "must be %s or %s, not %q", JournalDataLossAccepted, JournalLogRecovered, clip(string(r.Kind)))
	case r.Writer.Nonce == "":
		return invalid("nonce", "must be the nonce that the open returned")
	case r.Detail == "" || len(r.Detail) > maxDetail:
		return invalid("detail", "must be 1 to %d bytes, not %d", maxDetail, len(r.Detail))
	case len(r.GivenUp) > maxGivenUp:
		return invalid("given_up", "must be at most %d, not %d", maxGivenUp, len(r.GivenUp))
	}
	for _, g := range r.GivenUp {
		if err := checkUUID("given_up.replica_id", g.ReplicaID); err != nil {
			return err
		}
		if len(g.Detail) > maxGivenUpDetail {
			return invalid("given_up.detail", "must be at most %d bytes, not %d", maxGivenUpDetail, len(g.Detail))
		}
	}
	return checkIdempotencyKey(r.IdempotencyKey)
}

func (s *Store) tryRecord(ctx context.Context, r LogEventRequest, hash string) (bool, error) {
	l, err := s.readLog(ctx, r.Writer.Log, idempotencyPlaces(ctx, r.IdempotencyKey)...)
	if err != nil {
		return false, err
	}
	if err := s.mayWrite(ctx, l, l.rec.IsRecovering()); err != nil {
		return false, err
	}
	if answer, err := replay[struct{}](recall(ctx, l.extra).mine, hash); answer != nil || err != nil {
		return answer != nil, err
	}
	if err := l.checkWriter(r.Writer); err != nil {
		return false, err
	}
	entry, err := s.logJournalOp(ctx, l, JournalEntry{Kind: r.Kind, Detail: r.Detail, GivenUp: r.GivenUp})
	if err != nil {
		return false, err
	}
	rememberIf, rememberOp, err := s.remember(ctx, recall(ctx, l.extra), hash, struct{}{})
	if err != nil {
		return false, err
	}
	_, ok, err := s.commit(ctx,
		append([]clientv3.Cmp{l.log.Unchanged()}, rememberIf...),
		append([]clientv3.Op{entry}, rememberOp...))
	return ok, err
}

// Origin says where a request came from, for the journal.
type Origin struct {
	Remote    string // IP address and port of the peer
	RequestID string
}

type originKey struct{}

// WithOrigin returns a context for the changes that a request causes. Changes without an origin are
// attributed to the control plane.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, originKey{}, o)
}

func originOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}

// host returns the address without the port, which changes with each connection.
func (o Origin) host() string {
	if host, _, err := net.SplitHostPort(o.Remote); err == nil {
		return host
	}
	return o.Remote
}
