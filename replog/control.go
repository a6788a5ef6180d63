package replog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog/core"
)

// Control is the part of the control plane that a writer uses: to open a log, to keep its lease
// and to change the replica set. Appends don't use it.
type Control interface {
	// Open grants the log's next epoch to this writer. It returns ErrInUse while another
	// writer's lease is valid and r.Takeover is false. It returns core.ErrSetBehind while the
	// control plane knows that etcd was rolled back to before the current replica set, and does
	// not yet know the daemons of all its members.
	Open(ctx context.Context, r OpenRequest) (Grant, error)
	// Renew keeps the writer's lease and returns the current replica set. It returns
	// ErrSuperseded when another writer has opened the log.
	Renew(ctx context.Context, g Grant) (Renewed, error)
	// Close releases the lease.
	Close(ctx context.Context, g Grant) error
	// MakePresent records that replicas may hold acknowledged records. It may be repeated. It
	// returns ErrSuperseded like Renew.
	MakePresent(ctx context.Context, g Grant, replicas []format.ID) error
	// Replace asks for a learner that is to replace the replica. Renew returns the learner once
	// there is one. Replace may be repeated.
	Replace(ctx context.Context, g Grant, replica format.ID) error
	// Promote puts a learner into the set, in the place of the replica that it replaces, and
	// returns the set's new version. It does so only if the log's epoch, nonce and set version
	// are those of the grant. It may be repeated. It returns ErrAbandoned when the learner will
	// never be in the set, and ErrSuperseded like Renew. After any other error the outcome is
	// unknown.
	Promote(ctx context.Context, g Grant, learner format.ID) (setVersion uint64, err error)
	// Abandon drops a learner that can't be filled, unless it has been promoted. If it returns
	// nil, the learner will never be in the set.
	Abandon(ctx context.Context, g Grant, learner format.ID) error
	// RecordLoss writes the accepted loss of acknowledged records into the journal.
	RecordLoss(ctx context.Context, g Grant, loss core.Loss) error
	// RecordRecovery writes into the journal which replicas the open made agree. It may be
	// repeated with the same recovery. It returns ErrSuperseded like Renew.
	RecordRecovery(ctx context.Context, g Grant, recovery core.Recovery) error
}

// The errors of a Control and of a writer. Compare with errors.Is.
var (
	ErrInUse      = errors.New("replog: another writer has the log open")
	ErrSuperseded = errors.New("replog: another writer has taken the log over")
	ErrFenced     = core.ErrFenced
	ErrFull       = core.ErrFull
	ErrClosed     = errors.New("replog: writer closed")
	ErrAbandoned  = errors.New("replog: the replacement was abandoned")
	ErrNoQuorum   = errors.New("replog: too few replicas work")
	ErrTrimLost   = errors.New("replog: too few replicas have persisted the last trim: its records may be back at the next open")
	ErrTooLarge   = errors.New("replog: record is too large for the log")
)

// OpenRequest is a request to open a log.
type OpenRequest struct {
	Log      string // name or log ID
	Takeover bool   // open the log although another writer's lease is valid; that writer is fenced
	MinEpoch uint64 // lowest epoch to grant; 0 leaves it to the control plane

	// TakeoverFrom is the ID of a writer (Grant.Writer) that the request takes the log over from. Another writer
	// with a valid lease keeps it.
	TakeoverFrom string
	// Volume must be set for the log of a block volume, which only the volume's gateway opens.
	Volume bool
	// Clone must be set, too, if that volume is a clone: it says that the gateway knows this.
	Clone bool
	// KeepsClones says that the caller holds a snapshot of that volume for its new clones before it deletes the snapshot.
	KeepsClones bool
	// Host is the name of this host; the machine's if "".
	Host string
	// HostEntry is the ID of its entry in that volume's list of hosts, and Writes says that the volume's guest waits there with a write.
	HostEntry string
	Writes    bool
	// Socket is the path at which that volume's gateway serves it.
	Socket string
	// Rewrites says that the caller is no gateway, and changes what that volume's disk holds. Guests from before get errors from then on.
	Rewrites bool

	// Recovering opens the log only to recover it. Another writer may take it over at any time,
	// without Takeover.
	Recovering bool

	// Role tells other clients why a recovering writer has the log open. The API's contract lists the values.
	Role string

	// Reading opens the log only to read what is committed. As with Recovering, another writer
	// may take it over at any time; the records found by the open stay readable.
	Reading bool
}

// yields says whether any other writer may take the log over.
func (r *OpenRequest) yields() bool { return r.Recovering || r.Reading }

// Grant is the control plane's answer to an open request.
type Grant struct {
	Cluster    format.ID
	Log        format.ID
	Name       string
	Term       format.Term
	SetVersion uint64
	AckQuorum  int
	Capacity   uint64 // of the ring, in bytes
	Replicas   []Replica
	Token      string        // signed by the control plane and checked by the daemons
	Writer     string        // the ID that owns the lease
	RenewEvery time.Duration // the renewal period of the lease
	AfterClose bool          // the previous writer closed the log

	// Copies and Untouched are set by the writer in its calls of Renew and Close. Copies are
	// the replicas that hold everything that was committed, as of the previous renewal or, in a
	// Close, as of now; nil means unknown. Untouched says that the
	// log is as the writer found it, so the replicas that held everything before still do.
	Copies    []format.ID
	Untouched bool
	// Activity is set like Copies: what the writer has committed since the last call that succeeded.
	Activity Activity
}

// Replica is one member of a log's replica set, or a learner, with its address.
type Replica struct {
	ID       format.ID
	Daemon   string
	State    core.State
	Replaces format.ID // of a learner: the replica that it is to replace
	Address  string    // host:port of the daemon's data listener
	// Postponed says that its daemon is in maintenance, so the writer does not ask for its replacement.
	Postponed bool
	// Down says that its daemon has no lease.
	Down bool
}

// Renewed is the control plane's answer to a renewal.
type Renewed struct {
	SetVersion uint64
	Replicas   []Replica // the set, and the learner if there is one
	Token      string    // a new token that also covers the learner; empty if the old one still covers all
}

// NoQuorumError is ErrNoQuorum with the reason why nothing is committed.
type NoQuorumError struct {
	After   time.Duration // for how long too few replicas have worked
	Waiting string        // the replicas that don't work, and why
}

// Error names the replicas.
func (e *NoQuorumError) Error() string {
	return fmt.Sprintf("%v for %v: %s", ErrNoQuorum, e.After, e.Waiting)
}

// Is makes errors.Is(err, ErrNoQuorum) true.
func (e *NoQuorumError) Is(target error) bool { return target == ErrNoQuorum }
