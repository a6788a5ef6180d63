package pmemlog

import (
	"errors"
	"fmt"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/pmemlog/media"
)

// The errors of this package; test for them with errors.Is.
var (
	ErrNoPool       = media.ErrNoPool
	ErrCorrupt      = errors.New("pmemlog: corrupt")
	ErrVersion      = errors.New("pmemlog: made by another version of the program")
	ErrWrongMedium  = errors.New("pmemlog: pool belongs on another kind of medium")
	ErrLocked       = media.ErrLocked
	ErrPoisoned     = errors.New("pmemlog: medium failed, nothing more is written")
	ErrUnreadable   = errors.New("pmemlog: medium can't be read")
	ErrUnwritable   = errors.New("pmemlog: a place of the medium can't be written")
	ErrClosed       = media.ErrClosed
	ErrIdentity     = errors.New("pmemlog: pool belongs to another")
	ErrExists       = media.ErrExists
	ErrForeign      = errors.New("pmemlog: the medium holds something else")
	ErrRemoved      = errors.New("pmemlog: replica has been removed from this pool")
	ErrNotFound     = errors.New("pmemlog: no such replica")
	ErrNoSpace      = errors.New("pmemlog: no room in the pool")
	ErrFenced       = errors.New("pmemlog: fenced by another term")
	ErrNotFenced    = errors.New("pmemlog: session has not fenced the replica")
	ErrSessionEnded = errors.New("pmemlog: session ended by a newer one")
	ErrReadOnly     = errors.New("pmemlog: session is read-only")
	ErrRange        = media.ErrRange
	ErrChain        = errors.New("pmemlog: bytes do not follow what the replica holds")
	ErrNotSealed    = errors.New("pmemlog: replica does not hold the writer's seal")
	ErrLent         = errors.New("pmemlog: write access to the lent ring can't be revoked")
)

// CorruptError says where a pool is damaged. It wraps ErrCorrupt and the cause.
type CorruptError struct {
	Part   string // superblock, directory entry 5, replica ...
	Offset int64  // of the part, in bytes from the start of the pool
	Err    error  // what is wrong with it
}

// Error names the place and the cause.
func (e *CorruptError) Error() string {
	return fmt.Sprintf("pmemlog: corrupt %s at byte %d: %v", e.Part, e.Offset, e.Err)
}

// Unwrap returns ErrCorrupt and the cause.
func (e *CorruptError) Unwrap() []error { return []error{ErrCorrupt, e.Err} }

// FencedError says that a replica has refused a writer's term. It wraps ErrFenced.
type FencedError struct {
	Term     format.Term // the refused term
	Promised format.Term // the term that the replica has promised
}

// Error names both terms.
func (e *FencedError) Error() string {
	return fmt.Sprintf("%v: epoch %d nonce %x refused, epoch %d nonce %x is promised",
		ErrFenced, e.Term.Epoch, e.Term.Nonce, e.Promised.Epoch, e.Promised.Nonce)
}

// Unwrap returns ErrFenced.
func (e *FencedError) Unwrap() error { return ErrFenced }

// PoisonedError is a failure of the medium after which the pool writes nothing more,
// because it is unknown what a failed sync has persisted. It wraps ErrPoisoned and the
// cause.
type PoisonedError struct {
	Op  string // write, flush, sync or zero
	Err error
}

// Error names the operation, the cause and what to do.
func (e *PoisonedError) Error() string {
	first := "; check the medium"
	if Full(e.Err) {
		first = "" // Advise says how to make room
	}
	return fmt.Sprintf("%v: %s: %v%s, then open the pool again", ErrPoisoned, e.Op, media.Advise(e.Err), first)
}

// Unwrap returns ErrPoisoned and the cause.
func (e *PoisonedError) Unwrap() []error { return []error{ErrPoisoned, e.Err} }

// UnwritableError is a place of a medium that can't be written, not even by whole pages.
// The rest of the medium is not affected. It wraps ErrUnwritable and the cause.
type UnwritableError struct {
	Off, Len int64 // in the pool, in bytes; the bad place lies in this range
	Err      error
}

// Error names the place and the cause.
func (e *UnwritableError) Error() string {
	return fmt.Sprintf("%v, bytes %d to %d of the pool: %v", ErrUnwritable, e.Off, e.Off+e.Len, e.Err)
}

// Unwrap returns ErrUnwritable and the cause.
func (e *UnwritableError) Unwrap() []error { return []error{ErrUnwritable, e.Err} }

// LentError says that access to a lent ring could not be revoked, so a network card may
// still write into it. The replica accepts no writes and keeps its space until a later
// fence or removal has revoked the access, or the process has ended. It wraps ErrLent and
// the cause.
type LentError struct {
	Replica format.ID
	Err     error
}

// Error names the replica, the cause and what to do.
func (e *LentError) Error() string {
	return fmt.Sprintf("%v: replica %s: %v; a network card may still write into it: try again, and if that fails, too, restart this process, which ends the access", ErrLent, e.Replica, e.Err)
}

// Unwrap returns ErrLent and the cause.
func (e *LentError) Unwrap() []error { return []error{ErrLent, e.Err} }

// Advice for damage, at the end of error texts.
const (
	removePool    = "remove the pool and have its replicas replaced elsewhere"
	deleteReplica = "delete the replica; a new one is filled from the others"
)
