package rdmaio

import (
	"errors"
	"fmt"

	"github.com/gravenio/graven/pmemlog/format"
)

// The reasons why a session or a request fails. Each has a number on the wire ([Code]). Test
// for them with errors.Is, on both sides.
var (
	ErrVersion        = errors.New("rdmaio: no common protocol version")
	ErrFrame          = errors.New("rdmaio: malformed frame")
	ErrTooLarge       = errors.New("rdmaio: frame exceeds the size limit")
	ErrUnknownLog     = errors.New("rdmaio: unknown log or replica")
	ErrReplicaMissing = errors.New("rdmaio: replica may hold acknowledged records, but its region can't be found in the pool")
	ErrGrant          = errors.New("rdmaio: grant refused")
	ErrFenced         = errors.New("rdmaio: fenced by another writer")
	ErrSessionEnded   = errors.New("rdmaio: session ended by a newer one")
	ErrReadOnly       = errors.New("rdmaio: session is read-only")
	ErrRange          = errors.New("rdmaio: outside the replica's range")
	ErrChain          = errors.New("rdmaio: bytes do not follow what the replica holds")
	ErrNotSealed      = errors.New("rdmaio: replica does not hold the writer's seal")
	ErrMedium         = errors.New("rdmaio: storage medium failed")
	ErrNoSpace        = errors.New("rdmaio: no space left in the pool")
	ErrBusy           = errors.New("rdmaio: the daemon takes no more sessions now")
	ErrLost           = errors.New("rdmaio: connection lost")
	ErrClosed         = errors.New("rdmaio: session closed")
	ErrInternal       = errors.New("rdmaio: internal error in the daemon")
	ErrTLS            = errors.New("rdmaio: one side uses TLS and the other does not")
	ErrUntrusted      = errors.New("rdmaio: the daemon's certificate is not trusted")
	ErrLane           = errors.New("rdmaio: no RDMA lane")
	ErrUser           = errors.New("rdmaio: the daemon does not admit this user of its machine")
)

// ErrTest marks the refusal of a connection that a daemon makes to itself or another one, to test an address. It has no
// number on the wire, and is not worth a line in the log.
var ErrTest = errors.New("rdmaio: test of an address")

// The reasons why a daemon refuses a grant. Each is an ErrGrant, too.
var (
	ErrGrantMalformed  = fmt.Errorf("%w: malformed", ErrGrant)
	ErrGrantAlgorithm  = fmt.Errorf("%w: signed with another algorithm than EdDSA", ErrGrant)
	ErrGrantSignature  = fmt.Errorf("%w: bad signature", ErrGrant)
	ErrGrantUnknownKey = fmt.Errorf("%w: signed by an unknown key", ErrGrant)
	ErrGrantRetiredKey = fmt.Errorf("%w: signed by a retired key, which is valid only for an epoch that has fenced the replica already", ErrGrant)
	ErrGrantExpired    = fmt.Errorf("%w: expired before its epoch fenced the replica", ErrGrant)
	ErrGrantCluster    = fmt.Errorf("%w: for another cluster", ErrGrant)
	ErrGrantLog        = fmt.Errorf("%w: for another log", ErrGrant)
	ErrGrantTerm       = fmt.Errorf("%w: for another epoch or nonce", ErrGrant)
	ErrGrantReplica    = fmt.Errorf("%w: does not name the replica", ErrGrant)
	ErrGrantRights     = fmt.Errorf("%w: does not permit this operation", ErrGrant)
	ErrGrantNoKey      = fmt.Errorf("%w: contains no client key, which this daemon requires", ErrGrant)
	ErrGrantClientKey  = fmt.Errorf("%w: issued for another client's key", ErrGrant)
)

// Error is a refusal with the details that the daemon sent. errors.Is finds the sentinel in
// Kind.
type Error struct {
	Kind   error       // one of the sentinels
	Detail string      // explanation
	Fenced format.Term // with ErrFenced: the term that the replica has promised
}

// Error returns the kind and the detail.
func (e *Error) Error() string {
	if e.Detail == "" {
		return e.Kind.Error()
	}
	return fmt.Sprintf("%v: %s", e.Kind, e.Detail)
}

// Unwrap returns the sentinel.
func (e *Error) Unwrap() error { return e.Kind }
