package graven

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog"
)

// Errors of a log; test with errors.Is. Volumes use ErrInUse, ErrFenced, ErrFull and ErrClosed, too.
var (
	// ErrInUse: another writer has the log open.
	ErrInUse = replog.ErrInUse
	// ErrFenced: another writer has taken the log over. Nothing more is acknowledged.
	ErrFenced = replog.ErrFenced
	// ErrFull: the log is full. Trim what is no longer needed, or set Config.WaitForSpace.
	ErrFull = replog.ErrFull
	// ErrNoQuorum: for Config.QuorumTimeout, too few replicas could acknowledge.
	ErrNoQuorum = replog.ErrNoQuorum
	// ErrTrimmed: a read begins at an LSN that was trimmed.
	ErrTrimmed = replog.ErrTrimmed
	// ErrClosed: the log was closed.
	ErrClosed = replog.ErrClosed
	// ErrTooLarge: a record is larger than the log takes; see Log.MaxPayload.
	ErrTooLarge = replog.ErrTooLarge
)

// Log is a log that this program has open for writing. Make it with [Open].
type Log struct {
	w       *replog.Writer
	cluster *Cluster
}

// Ticket is an append whose outcome is not known yet. Its Wait returns nil once the record is committed.
type Ticket = replog.Ticket

// Open opens a log for writing, by its name or ID. The log must exist: `graven log create` makes one. Open waits until an ack
// quorum of the replicas answers, as long as ctx allows.
func Open(ctx context.Context, cfg Config, log string) (*Log, error) {
	c, err := Connect(cfg)
	if err != nil {
		return nil, err
	}
	l, err := c.Open(ctx, log)
	if err != nil {
		c.Close()
		return nil, err
	}
	l.cluster = c // Close closes it
	return l, nil
}

// Append writes a record and returns its LSN when an ack quorum of the replicas has persisted it. The payload may be reused
// then. If Append fails, the record may nevertheless be in the log.
func (l *Log) Append(ctx context.Context, payload []byte) (lsn uint64, err error) {
	return l.w.Append(ctx, format.Record{Payload: payload})
}

// Submit begins an append and returns at once. The payload is copied. Records are committed in the order of their submits.
func (l *Log) Submit(ctx context.Context, payload []byte) (*Ticket, error) {
	return l.w.Submit(ctx, format.Record{Payload: payload})
}

// Read calls visit with each committed record from an LSN on, which must be that of a record or the end of the committed ones,
// or 0 for the oldest. It returns the LSN after the last one. The payload is valid only during the call.
func (l *Log) Read(from uint64, visit func(lsn uint64, payload []byte) error) (next uint64, err error) {
	if from == 0 {
		from = l.w.TrimLSN()
	}
	if end := l.w.Commit(); from > end {
		return 0, fmt.Errorf("read at LSN %d: the committed log ends at LSN %d", from, end)
	}
	return l.w.Read(from, func(h format.Header, payload []byte) error { return visit(h.LSN, payload) })
}

// Trim removes all records below an LSN, which must be that of a record or the end of the committed ones.
func (l *Log) Trim(lsn uint64) error { return l.w.Trim(lsn) }

// Committed returns the LSN after the last committed record.
func (l *Log) Committed() uint64 { return l.w.Commit() }

// MaxPayload returns the size of the largest record that the log takes.
func (l *Log) MaxPayload() int { return l.w.MaxPayload() }

// Writer returns the log's writer, for what this package does not offer.
func (l *Log) Writer() *replog.Writer { return l.w }

// closeSettle is how long Close waits for replicas that lag behind.
const closeSettle = time.Second

// Close ends the writer and releases the log. Appends that are still waiting fail with ErrClosed.
func (l *Log) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeSettle)
	defer cancel()
	_ = l.w.Settle(ctx) // the next open brings a replica up to date that needs longer
	err := l.w.Close()
	if l.cluster != nil {
		l.cluster.Close()
	}
	return err
}

// Open opens a log for writing. It uses the cluster's connections, which must stay open.
func (c *Cluster) Open(ctx context.Context, log string) (*Log, error) {
	w, err := replog.Open(ctx, c.Daemons.Control(c.API(), c.cfg.Name), replog.OpenRequest{Log: log, Takeover: c.cfg.Takeover}, c.Daemons.Options(replog.Options{
		WaitForSpace: c.cfg.WaitForSpace, QuorumTimeout: c.cfg.QuorumTimeout, ReplaceAfter: c.cfg.ReplaceAfter, NoDeferral: c.cfg.NoDeferral, Log: c.cfg.Logger,
	}))
	if errors.Is(err, ErrInUse) {
		return nil, fmt.Errorf("%w; wait until it has closed the log, or set Config.Takeover to fence it", err)
	}
	if err != nil {
		return nil, err
	}
	return &Log{w: w}, nil
}
