package volume

import (
	"context"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog"
)

// Log is the part of a log's writer that a volume uses; see replog.Writer.
type Log interface {
	Submit(ctx context.Context, rec logformat.Record) (Ticket, error)
	ReadAt(p []byte, lsn uint64, off int) error
	Headers(lsn uint64, visit func(h logformat.Header) error) (uint64, error)
	Trim(lsn uint64) error
	TrimLSN() uint64
	Commit() uint64
	Tail() uint64
	Free() uint64
	MaxPayload() int
	AwaitQuorum(ctx context.Context) error
	Done() <-chan struct{}
	Err() error
}

// Releaser is a Log that can release the memory of trimmed records; see replog.Writer.
type Releaser interface {
	Release(most uint64)
	Held() uint64
}

// Ticket is an append whose outcome is not known yet.
type Ticket interface {
	// Span returns the LSNs of the record and of the next record.
	Span() (lsn, end uint64)
	// Wait returns nil once the record is committed.
	Wait(ctx context.Context) error
}

// ErrOverwritten is what a Log's ReadAt returns when the bytes are no longer in memory.
var ErrOverwritten = replog.ErrOverwritten

// LogOf adapts a writer.
func LogOf(w *replog.Writer) Log { return writer{w} }

type writer struct{ *replog.Writer }

// Submit implements [Log].
func (w writer) Submit(ctx context.Context, rec logformat.Record) (Ticket, error) {
	t, err := w.Writer.Submit(ctx, rec)
	if err != nil {
		return nil, err
	}
	return logTicket{t}, nil
}

type logTicket struct{ *replog.Ticket }

// Span implements [Ticket].
func (t logTicket) Span() (lsn, end uint64) { return t.LSN, t.End }
