package core

import (
	"errors"
	"fmt"

	"github.com/gravenio/graven/pmemlog/format"
)

// State is a replica's state in the control plane's record of the log.
type State uint8

const (
	// Allocated replicas have space reserved and have acknowledged nothing yet.
	Allocated State = iota
	// Present replicas may hold acknowledged records. A present replica that can't be found
	// counts as unknown, never as empty.
	Present
	// Learner replicas are being filled to replace another replica. They are not in the set and
	// count for no quorum.
	Learner
)

// String returns the state's name in the control plane's API.
func (s State) String() string {
	return [...]string{"allocated", "present", "learner"}[s]
}

// Replica is one member of the replica set that the control plane granted to the writer.
type Replica struct {
	ID    format.ID
	State State
}

// Replacement names a learner and the replica of the set that it is to replace.
type Replacement struct {
	Learner  format.ID
	Replaces format.ID
}

// Config is what a writer knows when it begins to open the log.
type Config struct {
	Term       format.Term  // the epoch and nonce that the control plane granted
	Replicas   []Replica    // the set: 1 to 7, allocated or present
	Replacing  *Replacement // the replacement that is under way, or nil
	AckQuorum  int          // majority to all of the replicas
	Capacity   uint64       // of the ring, in bytes, a multiple of 64
	SetVersion uint64       // of the replica set
	Window     int          // sends to one replica that may wait for completion; default 2

	// Cut returns where to end a send that begins at from: the highest record boundary in
	// (from, to] that is at most max bytes after from. If the first record alone is longer than
	// max, it returns the end of that record; if no record ends in (from, to], it returns from.
	// The driver reads the boundaries from the mirror; from is one. Required.
	Cut      func(from, to, max uint64) uint64
	MaxBatch uint64 // bytes in one send; default 512 KiB

	// SmallSend keeps a second send to a replica back until the replica lacks so many bytes; 0 for never.
	SmallSend uint64
	// DeferAfter is the number of commits after which the slowest replicas beyond the ack quorum are
	// deferred; 0 for never. The driver must call [Core.Tick] then.
	DeferAfter int

	// Origin is the LSN at which a log begins that has never had a record; a multiple of 64. Until such a log has
	// been open, all its writers must have the same origin.
	Origin uint64

	// Daemon returns the daemon of a replica, or "", for texts. It may be nil.
	Daemon func(replica format.ID) string
}

// Defaults of Config.
const (
	DefaultWindow   = 2
	DefaultMaxBatch = 512 << 10
)

func (c Config) withDefaults() Config {
	if c.Window == 0 {
		c.Window = DefaultWindow
	}
	if c.MaxBatch == 0 {
		c.MaxBatch = DefaultMaxBatch
	}
	return c
}

func (c Config) validate() error {
	n := len(c.Replicas)
	switch {
	case n < 1 || n > format.MaxReplicas:
		return fmt.Errorf("core: %d replicas: must be 1 to %d", n, format.MaxReplicas)
	case c.AckQuorum < n/2+1 || c.AckQuorum > n:
		return fmt.Errorf("core: ack quorum %d of %d replicas: must be %d to %d", c.AckQuorum, n, n/2+1, n)
	case c.Capacity == 0 || c.Capacity%format.Align != 0:
		return fmt.Errorf("core: capacity of %d bytes: must be a multiple of %d", c.Capacity, format.Align)
	case c.Origin%format.Align != 0:
		return fmt.Errorf("core: origin at LSN %d: must be a multiple of %d", c.Origin, format.Align)
	case c.Term.Epoch == 0:
		return errors.New("core: epoch 0: the control plane hands out epochs from 1 on")
	case c.Cut == nil:
		return errors.New("core: Cut is required")
	case c.Window < 1:
		return fmt.Errorf("core: window %d: must be at least 1", c.Window)
	}
	for i, r := range c.Replicas {
		if r.State != Allocated && r.State != Present {
			return fmt.Errorf("core: replica %d is a %s: Replicas takes allocated and present replicas, Replacing a learner", i, r.State)
		}
	}
	return nil
}

// The errors with which a core refuses a call or stops.
var (
	ErrFull      = errors.New("core: log is full: trim what is no longer needed")
	ErrFenced    = errors.New("core: fenced by another writer")
	ErrClosed    = errors.New("core: closed")
	ErrNotOpen   = errors.New("core: log is not open yet")
	ErrTrim      = errors.New("core: trim point must be a record boundary between the trim LSN and the commit LSN")
	ErrReplacing = errors.New("core: another replacement is under way: wait until it has ended")
	ErrNoReplica = errors.New("core: the replica set has no such replica")
	ErrSetBehind = errors.New("core: the control plane granted an older replica set than a replica was sealed with: etcd was rolled back")
)

// FencedError is ErrFenced with the term of the writer that took over, as far as it is known.
type FencedError struct{ By format.Term }

// Error names the new writer's epoch.
func (e *FencedError) Error() string {
	return fmt.Sprintf("%v: epoch %d", ErrFenced, e.By.Epoch)
}

// Is makes errors.Is(err, ErrFenced) true.
func (e *FencedError) Is(target error) bool { return target == ErrFenced }
