package store

import (
	"errors"
	"fmt"
	"strings"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/txn"
)

// Kinds of errors; test with errors.Is. The typed errors below unwrap to one of them.
var (
	// ErrUnavailable: etcd did not answer in time, or has no quorum or no space.
	ErrUnavailable = etcd.ErrUnavailable
	// ErrNoSpace: etcd has reached its quota and refuses writes. It is also ErrUnavailable: the
	// write that reaches the quota takes effect although etcd returns an error.
	ErrNoSpace = etcd.ErrNoSpace
	// ErrInvalid: a field of the request breaks a rule; see InvalidError.
	ErrInvalid = errors.New("store: invalid request")
	// ErrNotFound: no such daemon or log.
	ErrNotFound = errors.New("store: not found")
	// ErrConflict: a concurrent change; read or place again and retry. An UnfitError names the
	// daemon.
	ErrConflict = txn.ErrConflict
	// ErrPrecondition: the caller's revision (If-Match) is not the current one.
	ErrPrecondition = errors.New("store: revision does not match")
	// ErrNameTaken: another log, or another volume, has this name.
	ErrNameTaken = errors.New("store: name is taken")
	// ErrPoolRolledBack: the pool's incarnation is below the recorded one: the pool was restored
	// from a copy, or cloned.
	ErrPoolRolledBack = errors.New("store: pool is older than its record")
	// ErrPoolMismatch: the pool belongs to another daemon ID.
	ErrPoolMismatch = errors.New("store: pool belongs to another daemon ID")
	// ErrPoolWiped: the daemon ID belongs to another pool, and this pool is new: the disk was
	// wiped or replaced.
	ErrPoolWiped = errors.New("store: daemon ID belongs to another pool, and this one is new")
	// ErrPoolCloned: the same incarnation is live at another address, so two processes serve copies
	// of the pool. The caller must stop serving and not register again.
	ErrPoolCloned = errors.New("store: pool is live at another address")
	// ErrIncarnationAhead: the incarnation exceeds the recorded one by more than
	// MaxIncarnationJump.
	ErrIncarnationAhead = errors.New("store: incarnation is implausible")
	// ErrStaleIncarnation: a later start of this daemon has registered. The caller must stop
	// serving and not register again.
	ErrStaleIncarnation = errors.New("store: stale incarnation")
	// ErrAddressInUse: another live daemon has this address.
	ErrAddressInUse = errors.New("store: address is in use by another live daemon")
	// ErrLeaseExpired: the daemon must register again.
	ErrLeaseExpired = errors.New("store: lease has expired")
	// ErrGone: the daemon was deleted and must stop.
	ErrGone = errors.New("store: daemon has been deleted")
	// ErrForeignDaemon: the daemon ID is bound to another principal.
	ErrForeignDaemon = errors.New("store: daemon ID belongs to another client")
	// ErrForeignLog: the log belongs to another principal.
	ErrForeignLog = errors.New("store: log belongs to another client")
	// ErrDaemonBusy: the daemon is live or still has reserved bytes.
	ErrDaemonBusy = errors.New("store: daemon is in use")
	// ErrLogInUse: a writer has the log open; see InUseError.
	ErrLogInUse = errors.New("store: log is in use")
	// ErrVolumeLog: the log belongs to a volume; see VolumeLogError.
	ErrVolumeLog = errors.New("store: log belongs to a volume")
	// ErrOlderServers: the request needs a feature that some running API server lacks; see
	// clonesLevel.
	ErrOlderServers = errors.New("store: this can't be done while API servers of an older release run")
	// ErrNotServed: no gateway serves the volume.
	ErrNotServed = errors.New("store: no gateway serves the volume")
	// ErrOtherHost: the volume's list of hosts does not allow the request from this host.
	ErrOtherHost = errors.New("store: another host has the volume")
	// ErrGatewaySilent: the volume's gateway has not carried out a task in time. It may still do
	// so.
	ErrGatewaySilent = errors.New("store: the volume's gateway does not answer")
	// ErrSuperseded: another writer has opened the log since; see SupersededError.
	ErrSuperseded = errors.New("store: writer is superseded")
	// ErrEpochAhead: the caller's epoch is above the recorded one, so etcd was rolled back. Open
	// again with a min_epoch above it.
	ErrEpochAhead = errors.New("store: epoch is above the recorded one")
	// ErrWriterClosed: this writer has closed the log.
	ErrWriterClosed = errors.New("store: writer has closed the log")
	// ErrReplacing: another replica of the log is being replaced; see
	// ReplacingError.
	ErrReplacing = errors.New("store: another replica is being replaced")
	// ErrAbandoned: the learner does not belong to the log and can never be promoted.
	ErrAbandoned = errors.New("store: the replacement was abandoned")
	// ErrOperatorEnded: the task has ended, or can't be cancelled.
	ErrOperatorEnded = errors.New("store: the task can't be cancelled")
	// ErrSetBehind: the log's record was rolled back, and its replicas know a newer replica set
	// that can't be adopted yet.
	ErrSetBehind = errors.New("store: the log's replicas know a newer replica set than its record")
	// ErrLastCopies: a log or a volume could not be opened without the daemon.
	ErrLastCopies = errors.New("store: a log or a volume could not be opened without this daemon")
	// ErrKeyInUse: a grant key signs, or is the next to sign; see KeyError.
	ErrKeyInUse = errors.New("store: grant key is in use")
	// ErrIdempotencyMismatch: the key was used for another request.
	ErrIdempotencyMismatch = errors.New("store: idempotency key was used for another request")
	// ErrCompacted: etcd no longer has the revision. Read the objects again and continue from
	// their revision.
	ErrCompacted = etcd.ErrCompacted
	// ErrSlow: the subscriber's buffer is full. Resume after the last revision that was read.
	ErrSlow = errors.New("store: subscriber is too slow")
)

// InvalidError names the field, the rule it breaks and what to do.
type InvalidError struct {
	Field string
	Rule  string
}

func (e *InvalidError) Error() string { return "store: " + e.Field + ": " + e.Rule }

// Unwrap makes errors.Is(err, ErrInvalid) true.
func (e *InvalidError) Unwrap() error { return ErrInvalid }

func invalid(field, format string, args ...any) error {
	return &InvalidError{Field: field, Rule: fmt.Sprintf(format, args...)}
}

// InUseError names the writer that has the log open.
type InUseError struct {
	LogID  string
	Writer Writer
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
