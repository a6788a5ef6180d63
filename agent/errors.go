package agent

import (
	"errors"
	"fmt"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/rdmaio"
)

// Errors of New and Run, besides pmemlog's errors for the pool. Test with errors.Is.
var (
	// ErrRefused: the control plane has rejected this daemon permanently; see RefusedError.
	ErrRefused = errors.New("agent: refused by the control plane")
	// ErrOtherCluster: the API servers are not those of the pool's cluster.
	ErrOtherCluster = errors.New("agent: the pool belongs to another cluster")
	// ErrOtherDaemon: the pool belongs to a daemon of another ID.
	ErrOtherDaemon = errors.New("agent: the pool belongs to another daemon")
	// ErrListen: the agent can't listen on an address.
	ErrListen = errors.New("agent: can't listen")
	// ErrRoom: the pool had failed because its file system was full, and there is free space
	// again. Create a new agent, as Serve does.
	ErrRoom = errors.New("agent: the file system of the pool has free space again")
	// ErrClosed: the agent has been closed.
	ErrClosed = errors.New("agent: closed")
)

// OptionError says which field of Options is wrong, and why.
type OptionError struct {
	Field string
	Rule  string // with the value
}

// Error returns the field and the rule.
func (e *OptionError) Error() string { return "agent: " + e.Field + ": " + e.Rule }

// RefusedError says why the control plane has rejected the daemon. It is ErrRefused.
type RefusedError struct {
	Type   openapi.ProblemType
	Detail string // the server's words
	Advice string // what to do
}

// Error returns the reason and the advice.
func (e *RefusedError) Error() string {
	kind := strings.TrimPrefix(string(e.Type), openapi.ProblemPrefix)
	return fmt.Sprintf("%v: %s: %s; %s", ErrRefused, kind, e.Detail, e.Advice)
}

// Unwrap returns ErrRefused.
func (e *RefusedError) Unwrap() error { return ErrRefused }

// newPool and asNewDaemon never advise to empty the agent's folder: by default, the store disk is in it.
const (
	newPool     = "move the file " + PoolFile + " out of the agent's folder, or format the pool's device, and keep the store disk, which has the data of volumes"
	asNewDaemon = "start with a new ID and a new pool: " + newPool + "; `graven store release` hands it to the new ID"
	rejoin      = "let a host of `graven cluster` join again with a new pool (\"Replace a pool\" in " +
		"docs/operate/pools.md); on other hosts, remove this daemon (`graven daemon rm`) and " + asNewDaemon
	olderPool = "the pool is an older copy and may lack acknowledged records: restore the newest one, or " + rejoin
)

// advice is what to do about each problem that ends an agent; read-only.
var advice = map[openapi.ProblemType]string{
	openapi.ProblemStaleIncarnation: "another process with this ID and pool was started later: keep the one with the newest data, stop the other and delete its pool",
	openapi.ProblemPoolCloned:       "another process serves a copy of this pool under the same ID: keep the one with the newest data, stop the other and delete its pool",
	openapi.ProblemPoolWiped:        "start it with the pool that the ID is bound to; if that pool is lost, " + rejoin,
	openapi.ProblemPoolMismatch:     "start it under the ID that this pool is bound to",
	openapi.ProblemIncarnationAhead: "the pool's superblock is damaged, or another program wrote to it: check the pool (`graven pool check`), or " + asNewDaemon,
	openapi.ProblemPoolRolledBack:   olderPool,
	openapi.ProblemAddressInUse:     "stop the other daemon or choose another address to listen on",
	openapi.ProblemDaemonGone:       "the daemon was deleted: " + asNewDaemon,
	openapi.ProblemInvalidRequest:   "correct the options of the agent",
	openapi.ProblemTTLTooShort:      "set a longer lease (--ttl)",
}

// sessionErrors maps pmemlog's errors to rdmaio's, which are sent to the client. The
// first match counts. Read-only.
var sessionErrors = []struct{ from, to error }{
	{pmemlog.ErrPoisoned, rdmaio.ErrMedium},
	{pmemlog.ErrFenced, rdmaio.ErrFenced},
	{pmemlog.ErrSessionEnded, rdmaio.ErrSessionEnded},
	{pmemlog.ErrNotFenced, rdmaio.ErrNotSealed},
	{pmemlog.ErrNotSealed, rdmaio.ErrNotSealed},
	{pmemlog.ErrReadOnly, rdmaio.ErrReadOnly},
	{pmemlog.ErrRange, rdmaio.ErrRange},
	{pmemlog.ErrChain, rdmaio.ErrChain},
	{pmemlog.ErrNoSpace, rdmaio.ErrNoSpace},
	{pmemlog.ErrWrongMedium, rdmaio.ErrLane},
	{pmemlog.ErrNotFound, rdmaio.ErrUnknownLog},
	{pmemlog.ErrRemoved, rdmaio.ErrUnknownLog},
	{pmemlog.ErrIdentity, rdmaio.ErrUnknownLog},
	{pmemlog.ErrCorrupt, rdmaio.ErrReplicaMissing},
	{pmemlog.ErrVersion, rdmaio.ErrReplicaMissing},
	{pmemlog.ErrClosed, rdmaio.ErrLost},
}

// wireError converts an error of pmemlog to one of rdmaio, and returns one of rdmaio
// unchanged. Any other error came from the medium.
func wireError(err error) error {
	if err == nil {
		return nil
	}
	var already *rdmaio.Error
	if errors.As(err, &already) {
		return already
	}
	out := &rdmaio.Error{Kind: rdmaio.ErrMedium, Detail: err.Error()}
	for _, row := range sessionErrors {
		if errors.Is(err, row.from) {
			out.Kind = row.to
			break
		}
	}
	var fenced *pmemlog.FencedError
	if errors.As(err, &fenced) {
		out.Fenced = fenced.Promised
	}
	return out
}

// refuse returns an error of one of rdmaio's kinds.
func refuse(kind error, format string, args ...any) error {
	return &rdmaio.Error{Kind: kind, Detail: fmt.Sprintf(format, args...)}
}
