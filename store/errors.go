package store

import "github.com/gravenio/graven/store/internal/refuse"

// Kinds of errors; test with errors.Is. The typed errors below unwrap to one of them.
var (
	// ErrUnavailable: etcd did not answer in time, or has no quorum or no space.
	ErrUnavailable = refuse.ErrUnavailable
	// ErrOldPrograms: this server waits for the upgrade of other programs. It is also ErrUnavailable.
	ErrOldPrograms = refuse.As(ErrUnavailable, "store: programs that are too old run in the cluster")
	// ErrNoSpace: etcd has reached its quota and refuses writes. It is also ErrUnavailable: the
	// write that reaches the quota takes effect although etcd returns an error.
	ErrNoSpace = refuse.ErrNoSpace
	// ErrInvalid: a field of the request breaks a rule; see InvalidError.
	ErrInvalid = refuse.ErrInvalid
	// ErrNotFound: no such daemon or log.
	ErrNotFound = refuse.ErrNotFound
	// ErrConflict: a concurrent change; read or place again and retry. An UnfitError names the
	// daemon.
	ErrConflict = refuse.ErrConflict
	// ErrPrecondition: the caller's revision (If-Match) is not the current one.
	ErrPrecondition = refuse.ErrPrecondition
	// ErrNameTaken: another log, or another volume, has this name.
	ErrNameTaken = refuse.ErrNameTaken
	// ErrPoolRolledBack: the pool's incarnation is below the recorded one: the pool was restored
	// from a copy, or cloned.
	ErrPoolRolledBack = refuse.ErrPoolRolledBack
	// ErrPoolMismatch: the pool belongs to another daemon ID.
	ErrPoolMismatch = refuse.ErrPoolMismatch
	// ErrPoolWiped: the daemon ID belongs to another pool, and this pool is new: the disk was
	// wiped or replaced.
	ErrPoolWiped = refuse.ErrPoolWiped
	// ErrPoolCloned: the same incarnation is live at another address, so two processes serve copies
	// of the pool. The caller must stop serving and not register again.
	ErrPoolCloned = refuse.ErrPoolCloned
	// ErrIncarnationAhead: the incarnation exceeds the recorded one by more than
	// MaxIncarnationJump.
	ErrIncarnationAhead = refuse.ErrIncarnationAhead
	// ErrStaleIncarnation: a later start of this daemon has registered. The caller must stop
	// serving and not register again.
	ErrStaleIncarnation = refuse.ErrStaleIncarnation
	// ErrAddressInUse: another live daemon has this address.
	ErrAddressInUse = refuse.ErrAddressInUse
	// ErrLeaseExpired: the daemon must register again.
	ErrLeaseExpired = refuse.ErrLeaseExpired
	// ErrGone: the daemon was deleted and must stop.
	ErrGone = refuse.ErrGone
	// ErrForeignDaemon: the daemon ID is bound to another principal.
	ErrForeignDaemon = refuse.ErrForeignDaemon
	// ErrForeignLog: the log belongs to another principal.
	ErrForeignLog = refuse.ErrForeignLog
	// ErrDaemonBusy: the daemon is live or still has reserved bytes.
	ErrDaemonBusy = refuse.ErrDaemonBusy
	// ErrLogInUse: a writer has the log open; see InUseError.
	ErrLogInUse = refuse.ErrLogInUse
	// ErrVolumeLog: the log belongs to a volume; see VolumeLogError.
	ErrVolumeLog = refuse.ErrVolumeLog
	// ErrNotUpgraded: the request needs a feature that an API server or an agent of the previous release lacks.
	ErrNotUpgraded = refuse.ErrNotUpgraded
	// ErrNotServed: no gateway serves the volume.
	ErrNotServed = refuse.ErrNotServed
	// ErrOtherHost: the volume's list of hosts does not allow the request from this host.
	ErrOtherHost = refuse.ErrOtherHost
	// ErrGatewaySilent: the volume's gateway has not carried out a task in time. It may still do
	// so.
	ErrGatewaySilent = refuse.ErrGatewaySilent
	// ErrSuperseded: another writer has opened the log since; see SupersededError.
	ErrSuperseded = refuse.ErrSuperseded
	// ErrEpochAhead: the caller's epoch is above the recorded one, so etcd was rolled back. Open
	// again with a min_epoch above it.
	ErrEpochAhead = refuse.ErrEpochAhead
	// ErrWriterClosed: this writer has closed the log.
	ErrWriterClosed = refuse.ErrWriterClosed
	// ErrReplacing: another replica of the log is being replaced; see
	// ReplacingError.
	ErrReplacing = refuse.ErrReplacing
	// ErrAbandoned: the learner does not belong to the log and can never be promoted.
	ErrAbandoned = refuse.ErrAbandoned
	// ErrOperatorEnded: the task has ended, or can't be cancelled.
	ErrOperatorEnded = refuse.ErrOperatorEnded
	// ErrSetBehind: the log's record was rolled back, and its replicas know a newer replica set
	// that can't be adopted yet.
	ErrSetBehind = refuse.ErrSetBehind
	// ErrLastCopies: a log or a volume could not be opened without the daemon.
	ErrLastCopies = refuse.ErrLastCopies
	// ErrKeyInUse: a grant key signs, or is the next to sign; see KeyError.
	ErrKeyInUse = refuse.ErrKeyInUse
	// ErrIdempotencyMismatch: the key was used for another request.
	ErrIdempotencyMismatch = refuse.ErrIdempotencyMismatch
	// ErrCompacted: etcd no longer has the revision. Read the objects again and continue from
	// their revision.
	ErrCompacted = refuse.ErrCompacted
	// ErrSlow: the subscriber's buffer is full. Resume after the last revision that was read.
	ErrSlow = refuse.ErrSlow
)

// InvalidError names the field, the rule it breaks and what to do.
type InvalidError = refuse.InvalidError

// InUseError names the writer that has the log open.
type InUseError = refuse.InUseError

// VolumeLogError names the volume that a log belongs to.
type VolumeLogError = refuse.VolumeLogError

// ReplacingError names the running replacement.
type ReplacingError = refuse.ReplacingError

// SupersededError has the log's current epoch.
type SupersededError = refuse.SupersededError

// RolledBackError has both incarnations.
type RolledBackError = refuse.RolledBackError

// DaemonError names the daemon that an error is about, and the reason.
type DaemonError = refuse.DaemonError

// KeyError says why a grant key can't be retired, or another one created.
type KeyError = refuse.KeyError

// UnfitError says why a chosen daemon can't take a replica.
type UnfitError = refuse.UnfitError
