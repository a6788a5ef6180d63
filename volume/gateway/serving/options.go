package serving

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/internal/throttle"
)

// Errors; test with errors.Is.
var (
	// ErrElsewhere: the volume is on another host.
	ErrElsewhere = errors.New("the volume is on another host")
	// ErrGone: the volume was deleted or renamed.
	ErrGone = errors.New("there is no such volume any more")
	// ErrFenced: another process has opened the volume's log.
	ErrFenced = errors.New("another process has opened the volume's log")
	// ErrReopen: the volume has ended only to be opened again.
	ErrReopen = errors.New("the volume is moving to another log")
)

// Options configure a gateway.
type Options struct {
	Name    string // of the volume
	Host    string
	Control Control
	// Open opens the log and the volume. Its error is ErrElsewhere if the list of hosts does not allow that.
	Open func(ctx context.Context, o Opening) (Volume, error)
	// Check returns an error if Open is sure to fail on this host, without fencing anybody.
	Check func(ctx context.Context) error
	// Takeover takes the volume from whoever has it, once.
	Takeover bool
	// Key is what the other gateway of a live migration recognizes this one by, and Digest its name.
	Key    tls.Certificate
	Digest string
	// Memory is what the last gateway on this socket has left. Remember stores it for the next one.
	Memory   Memory
	Remember func(Memory)
	Logger   *slog.Logger
	// Throttle, unless nil, gets the limits of each new state.
	Throttle *throttle.Throttle
	// SetCompress, unless nil, gets the option compress of each new state.
	SetCompress func(on *bool)
}

// Opening says how the log is opened.
type Opening struct {
	Entry    string // this host's in the list; "" if there are no lists
	Writes   bool   // a write waits
	Takeover bool
	From     string // a writer that has the lease, and is this process; "" if there is none
	// Holder and TenureEpoch are the arguments of [hostlist.Tenure.Admits]. If that refuses them, the open fails with ErrElsewhere.
	Holder      string
	TenureEpoch uint64
}

// Volume is an open volume.
type Volume interface {
	nbd.Disk
	nbd.Quick
	nbd.Settler
	nbd.Mapper
	nbd.Snapshots
	// Confirm returns nil when the log's replicas have said, after the call, that no other process has opened the log.
	Confirm(ctx context.Context) error
	// Lighten keeps what the next open has to read small, until ctx ends.
	Lighten(ctx context.Context)
	// Listen returns a listener that other hosts can reach.
	Listen() (net.Listener, error)
	// Final reports whether a request would fail again with this error, at any gateway.
	Final(err error) bool
	// Done is closed when the volume has ended. Then Err says why: ErrFenced, ErrReopen, or another error.
	Done() <-chan struct{}
	Err() error
	// Close closes volume and log. With store, it first stores what only the log has.
	Close(store bool) error
}

// Control is the control plane. Each error may be ErrGone.
type Control interface {
	// Hosts returns the present state. If that has the version known, it waits a while for another one.
	Hosts(ctx context.Context, known string) (*State, error)
	// Enter, Join and TakeOver are those of [hostlist.List], for this host. A refusal of Enter is ErrElsewhere, with a text for the user.
	Enter(ctx context.Context, wanted bool, replaces string) error
	Join(ctx context.Context) error
	TakeOver(ctx context.Context) error
	// Announce says for a minute that the gateway of an entry runs.
	Announce(ctx context.Context, entry string, p Peer) error
	// Keep says that it ends under its clients.
	Keep(ctx context.Context, entry string) error
}

// State is what the control plane knows.
type State struct {
	Version    string
	Generation uint64 // it rises when etcd is restored
	hostlist.List
	Peers map[string]Peer // by host
	// Writer is the host of the gateway that has the log's lease, or "". Own is the ID of that writer if it is this process.
	Writer, Own string
	Size        uint64
	Rewritten   bool // a command has changed the disk since a gateway last opened the log
	Tenure      hostlist.Tenure
	Limits      throttle.Limits
	Compress    *bool // the volume's option, or nil
}

// Peer is how a gateway is reached and recognized.
type Peer struct{ Address, Key string }
