package txn

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/google/uuid"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/schema"
)

// MaxDetail limits the bytes of a journal entry's text.
const MaxDetail = 2 << 10

// Journal adds a journal entry. Unless the entry has a time, it is signed at the commit.
func (tx *Txn) Journal(e schema.JournalEntry) { tx.journal = append(tx.journal, e) }

// journalPuts returns the writes of the entries. Their keys are unique, so they need no comparison.
func (tx *Txn) journalPuts(ctx context.Context) (puts []sharedPut) {
	omitted, _ := ctx.Value(omittedKey{}).([]schema.JournalKind)
	for _, e := range tx.journal {
		if slices.Contains(omitted, e.Kind) {
			continue
		}
		if e.Detail = ClipDetail(e.Detail); e.At.IsZero() {
			e = Signed(ctx, e)
		}
		key := schema.PrefixJournal + uuid.Must(uuid.NewV7()).String()
		rec := schema.JournalRecord{Header: schema.NewHeader(), JournalEntry: e}
		puts = append(puts, sharedPut{key, schema.Encode(rec), tx.db.journal})
	}
	return puts
}

type omittedKey struct{}

// Omitting returns a context whose transactions write no journal entries of some kinds.
func Omitting(ctx context.Context, kinds ...schema.JournalKind) context.Context {
	return context.WithValue(ctx, omittedKey{}, kinds)
}

// Signed adds the caller, the origin and the time to an entry.
func Signed(ctx context.Context, e schema.JournalEntry) schema.JournalEntry {
	if p, ok := caller.In(ctx); ok {
		e.Who = p.Name
		if p.Via != caller.ViaNothing {
			e.Via = string(p.Via)
		}
	}
	o, _ := ctx.Value(originKey{}).(Origin)
	e.From, e.RequestID, e.At = o.Remote, o.RequestID, time.Now().UTC()
	return e
}

// ClipDetail shortens an entry's text to its limit.
func ClipDetail(s string) string { return words.Abridge(s, MaxDetail) }

// Origin says where a request came from, for the journal.
type Origin struct {
	Remote    string // IP address and port of the peer
	RequestID string
}

type originKey struct{}

// WithOrigin returns a context for the changes that a request causes.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, originKey{}, o)
}

// HostIn returns the origin's address without the port, which changes with each connection.
func HostIn(ctx context.Context) string {
	o, _ := ctx.Value(originKey{}).(Origin)
	if host, _, err := net.SplitHostPort(o.Remote); err == nil {
		return host
	}
	return o.Remote
}
