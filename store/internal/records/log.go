package records

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// EntryOfLog returns a journal entry with a log, and the log's volume, as its subject.
func (s *Reader) EntryOfLog(l *Log, e schema.JournalEntry) schema.JournalEntry {
	e.Volume = cmp.Or(e.Volume, s.View.VolumeNameOf(l.ID, l.Rec.Name))
	return l.About(e)
}

// About returns the entry with the log as its subject.
func (l *Log) About(e schema.JournalEntry) schema.JournalEntry {
	e.LogID, e.LogName, e.Epoch = l.ID, l.Rec.Name, l.Rec.Epoch
	return e
}

// CheckWriter returns nil if w is the log's newest writer and has not closed.
func (l *Log) CheckWriter(w WriterRef) error {
	switch {
	case w.Epoch > l.Rec.LastEpoch():
		return fmt.Errorf("log %s is in epoch %d, not %d: %w", l.ID, l.Rec.Epoch, w.Epoch, refuse.ErrEpochAhead)
	case w.Epoch < l.Rec.Epoch, l.Rec.Writer == nil, l.Rec.Writer.WriterID != w.WriterID,
		w.Nonce != "" && l.Rec.Nonce != w.Nonce:
		return &refuse.SupersededError{LogID: l.ID, Epoch: l.Rec.Epoch}
	case l.Rec.ClosedEpoch == w.Epoch:
		return fmt.Errorf("log %s, epoch %d: %w", l.ID, w.Epoch, refuse.ErrWriterClosed)
	}
	return nil
}

// Log holds a log's record and its writer's, as read from etcd.
type Log struct {
	ID            string
	Entry, Writer etcd.Entry
	Rec           schema.LogRecord
	WriterRec     *schema.WriterRecord // nil if no writer has a valid lease
	Unleased      *schema.Writer       // a gateway that serves without a lease, or nil
	AsOf          txn.Point
}

// ReadLog reads a log by ID or name, with more keys at the same revision.
func (s *Reader) ReadLog(ctx context.Context, idOrName string, more ...txn.Slot) (*Log, error) {
	id, err := s.Resolve(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	log, writer := txn.At[schema.LogRecord](schema.PrefixLogs+id), txn.At[schema.WriterRecord](schema.PrefixWriters+id)
	at, err := s.DB.Load(ctx, append(more, log, writer)...)
	if err != nil {
		return nil, err
	}
	if !log.Exists() {
		return nil, fmt.Errorf("log %s: %w", refuse.Clip(idOrName), refuse.ErrNotFound)
	}
	l := &Log{ID: id, Entry: log.Entry, Writer: writer.Entry, Rec: log.Rec, AsOf: at}
	if writer.Exists() {
		l.WriterRec = &writer.Rec
	} else {
		l.Unleased = s.View.ConnectedGateway(&l.Rec)
	}
	return l, nil
}

// Resolve returns the ID of a log.
func (s *Reader) Resolve(ctx context.Context, idOrName string) (string, error) {
	if refuse.IsUUID(idOrName) {
		return idOrName, nil
	}
	if err := refuse.CheckID("log", idOrName); err != nil {
		return "", err
	}
	named, err := txn.Get[schema.LogNameRecord](ctx, s.DB, schema.PrefixLogNames+idOrName)
	if err != nil {
		return "", err
	}
	if !named.Exists() {
		return "", fmt.Errorf("log %s: %w", idOrName, refuse.ErrNotFound)
	}
	return named.Rec.LogID, nil
}

// WriterRef identifies a writer and its epoch.
type WriterRef struct {
	// Log is a log's ID or name.
	Log      string
	WriterID string
	Epoch    uint64
	// Nonce is compared if it is not empty.
	Nonce string
	// ClientKey is for the renewed grant; "" keeps the key with which the log was opened.
	ClientKey string
	// Copies has, in a renewal or a close, the replicas that hold all that the writer has
	// committed; nil is no report. Untouched says that the writer has committed nothing, so
	// replicas that were complete when the previous epoch was closed still are.
	Copies    []string
	Untouched bool
	// Activity is, in a renewal or a close, what the writer has committed since the last one.
	Activity history.Activity
	// Guest is the same for the guest of a volume; zero is no report.
	Guest history.GuestActivity
}

// UnleasedText describes a gateway that serves without a lease, and says what to do.
func UnleasedText(w *schema.Writer) string {
	if w.Host == view.UnknownHost {
		return "a gateway that the restored etcd does not know: restart that gateway"
	}
	return fmt.Sprintf("its gateway on host %s (process %d), which has lost its lease but is still connected to the log: "+
		"renew its certificate or let it reach the API, or else stop it", w.Host, w.PID)
}

// CheckNotServed returns an error if a gateway serves the log's volume without a lease.
func (l *Log) CheckNotServed() error {
	if l.Unleased == nil {
		return nil
	}
	return refuse.As(&refuse.InUseError{LogID: l.ID, Writer: *l.Unleased}, "%s",
		"the volume is in use by "+UnleasedText(l.Unleased))
}
