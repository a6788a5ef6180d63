package refuse

import (
	"errors"
	"fmt"
	"strings"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// The kinds of errors. Package store documents them.
var (
	ErrUnavailable         = etcd.ErrUnavailable
	ErrNoSpace             = etcd.ErrNoSpace
	ErrInvalid             = errors.New("store: invalid request")
	ErrNotFound            = errors.New("store: not found")
	ErrConflict            = txn.ErrConflict
	ErrPrecondition        = errors.New("store: revision does not match")
	ErrNameTaken           = errors.New("store: name is taken")
	ErrPoolRolledBack      = errors.New("store: pool is older than its record")
	ErrPoolMismatch        = errors.New("store: pool belongs to another daemon ID")
	ErrPoolWiped           = errors.New("store: daemon ID belongs to another pool, and this one is new")
	ErrPoolCloned          = errors.New("store: pool is live at another address")
	ErrIncarnationAhead    = errors.New("store: incarnation is implausible")
	ErrStaleIncarnation    = errors.New("store: stale incarnation")
	ErrAddressInUse        = errors.New("store: address is in use by another live daemon")
	ErrLeaseExpired        = errors.New("store: lease has expired")
	ErrGone                = errors.New("store: daemon has been deleted")
	ErrForeignDaemon       = errors.New("store: daemon ID belongs to another client")
	ErrForeignLog          = errors.New("store: log belongs to another client")
	ErrDaemonBusy          = errors.New("store: daemon is in use")
	ErrLogInUse            = errors.New("store: log is in use")
	ErrVolumeLog           = errors.New("store: log belongs to a volume")
	ErrNotUpgraded         = errors.New("store: some API servers or agents are not upgraded yet")
	ErrNotServed           = errors.New("store: no gateway serves the volume")
	ErrOtherHost           = errors.New("store: another host has the volume")
	ErrGatewaySilent       = errors.New("store: the volume's gateway does not answer")
	ErrSuperseded          = errors.New("store: writer is superseded")
	ErrEpochAhead          = errors.New("store: epoch is above the recorded one")
	ErrWriterClosed        = errors.New("store: writer has closed the log")
	ErrReplacing           = errors.New("store: another replica is being replaced")
	ErrAbandoned           = errors.New("store: the replacement was abandoned")
	ErrOperatorEnded       = errors.New("store: the task can't be cancelled")
	ErrSetBehind           = errors.New("store: the log's replicas know a newer replica set than its record")
	ErrLastCopies          = errors.New("store: a log or a volume could not be opened without this daemon")
	ErrKeyInUse            = errors.New("store: grant key is in use")
	ErrIdempotencyMismatch = errors.New("store: idempotency key was used for another request")
	ErrCompacted           = etcd.ErrCompacted
	ErrSlow                = errors.New("store: subscriber is too slow")
)

// InvalidError names the field, the rule it breaks and what to do.
type InvalidError struct {
	Field string
	Rule  string
}

func (e *InvalidError) Error() string { return "store: " + e.Field + ": " + e.Rule }

// Unwrap makes errors.Is(err, ErrInvalid) true.
func (e *InvalidError) Unwrap() error { return ErrInvalid }

// Invalid returns an InvalidError.
func Invalid(field, format string, args ...any) error {
	return &InvalidError{Field: field, Rule: fmt.Sprintf(format, args...)}
}

// InUseError names the writer that has the log open.
type InUseError struct {
	LogID  string
	Writer schema.Writer
}

func (e *InUseError) Error() string {
	return fmt.Sprintf("store: log %s is in use by writer %s (host %s, pid %d, epoch %d)",
		e.LogID, e.Writer.WriterID, e.Writer.Host, e.Writer.PID, e.Writer.Epoch)
}

// Unwrap makes errors.Is(err, ErrLogInUse) true.
func (e *InUseError) Unwrap() error { return ErrLogInUse }

// VolumeLogError names the volume that a log belongs to.
type VolumeLogError struct{ Log, Volume string }

func (e *VolumeLogError) Error() string {
	return fmt.Sprintf("store: log %s belongs to volume %s: only the volume's gateway can open it, and it is deleted with the volume", e.Log, e.Volume)
}

// Unwrap makes errors.Is(err, ErrVolumeLog) true.
func (e *VolumeLogError) Unwrap() error { return ErrVolumeLog }

// ReplacingError names the running replacement.
type ReplacingError struct {
	LogID string
	// From and To are the daemons of the replaced replica and of its learner.
	From, To string
}

func (e *ReplacingError) Error() string {
	return fmt.Sprintf("store: the replica of log %s on %s is being replaced by one on %s; wait until it ends, or abandon it",
		e.LogID, e.From, e.To)
}

// Unwrap makes errors.Is(err, ErrReplacing) true.
func (e *ReplacingError) Unwrap() error { return ErrReplacing }

// SupersededError has the log's current epoch.
type SupersededError struct {
	LogID string
	Epoch uint64
}

func (e *SupersededError) Error() string {
	return fmt.Sprintf("store: another writer has opened log %s, in epoch %d", e.LogID, e.Epoch)
}

// Unwrap makes errors.Is(err, ErrSuperseded) true.
func (e *SupersededError) Unwrap() error { return ErrSuperseded }

// RolledBackError has both incarnations.
type RolledBackError struct {
	DaemonID          string
	Offered, Recorded uint64
}

func (e *RolledBackError) Error() string {
	return fmt.Sprintf("store: daemon %s: its pool has incarnation %d, but the record has %d: "+
		"the pool was restored from a copy, or cloned", e.DaemonID, e.Offered, e.Recorded)
}

// Unwrap makes errors.Is(err, ErrPoolRolledBack) true.
func (e *RolledBackError) Unwrap() error { return ErrPoolRolledBack }

// DaemonError names the daemon that an error is about, and the reason.
type DaemonError struct {
	DaemonID string
	Detail   string
	Err      error
}

func (e *DaemonError) Error() string {
	return fmt.Sprintf("%v: daemon %s: %s", e.Err, e.DaemonID, e.Detail)
}

// Unwrap returns the sentinel.
func (e *DaemonError) Unwrap() error { return e.Err }

// KeyError says why a grant key can't be retired, or another one created.
type KeyError struct {
	KeyID  string
	Detail string
}

func (e *KeyError) Error() string { return "store: grant key " + e.KeyID + ": " + e.Detail }

// Unwrap makes errors.Is(err, ErrKeyInUse) true.
func (e *KeyError) Unwrap() error { return ErrKeyInUse }

// UnfitError says why a chosen daemon can't take a replica. It is ErrConflict: place the log
// again and retry.
type UnfitError struct {
	DaemonID string
	// Rule is "unknown", "down", "draining", "read-only", "space" or "contention".
	Rule string
	// NeedBytes and FreeBytes are set for "space".
	NeedBytes, FreeBytes int64
}

func (e *UnfitError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "store: daemon %s can't take the replica: %s", e.DaemonID, e.Rule)
	if e.Rule == "space" {
		fmt.Fprintf(&b, " (needs %d bytes, has %d)", e.NeedBytes, e.FreeBytes)
	}
	return b.String()
}

// Unwrap makes errors.Is(err, ErrConflict) true.
func (e *UnfitError) Unwrap() error { return ErrConflict }

// messageError is an error that matches a sentinel but has its own message.
type messageError struct {
	kind error
	text string
}

func (e *messageError) Error() string { return e.text }
func (e *messageError) Unwrap() error { return e.kind }

// As returns an error of a kind, with a text of its own.
func As(kind error, format string, args ...any) error {
	return &messageError{kind, fmt.Sprintf(format, args...)}
}
