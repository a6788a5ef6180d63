package store

import (
	"context"
	"errors"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// OldestEtcd is the oldest supported release of etcd. In older releases a watch may lose an event
// after a compaction, or report progress beyond events that it has not delivered.
const OldestEtcd = etcd.OldestEtcd

// ErrFolderInUse means that another process runs etcd in the folder.
var ErrFolderInUse = etcd.ErrFolderInUse

// DialOptions are the options of Dial. The zero value is usable.
type DialOptions = etcd.DialOptions

// External is a connection to an etcd that this program does not run. Its Client is for New, and
// its Lease for Options.Lease.
type External = etcd.External

// EmbeddedOptions configure StartEmbedded. The zero value uses the defaults.
type EmbeddedOptions = etcd.EmbeddedOptions

// Embedded is an etcd with a single member in this process. Its Client is for New, and its Lease
// for Options.Lease.
type Embedded = etcd.Embedded

// EtcdHealth is the state of the databases of etcd's members.
type EtcdHealth = etcd.Health

// EtcdMember is a member of etcd.
type EtcdMember = etcd.Member

// EtcdMemberState says whether a member counts for etcd's majority.
type EtcdMemberState = etcd.MemberState

// The states of a member.
const (
	EtcdMemberUp      = etcd.MemberUp
	EtcdMemberDown    = etcd.MemberDown
	EtcdMemberLearner = etcd.MemberLearner
	EtcdMemberUnknown = etcd.MemberUnknown
	// EtcdMemberLeaderless runs, but reaches no majority.
	EtcdMemberLeaderless = etcd.MemberLeaderless
)

// StartEmbedded starts etcd in the folder, which it creates if necessary, and returns when etcd
// serves. Without TLS, it serves only gRPC, and only to root and the process's own user and group.
func StartEmbedded(ctx context.Context, dir string, o EmbeddedOptions) (*Embedded, error) {
	return etcd.StartEmbedded(ctx, dir, o)
}

// IsGuarded reports whether an endpoint is that of an embedded etcd without TLS on this machine. Such an etcd admits
// only root and its own user and group.
func IsGuarded(endpoint string) bool { return etcd.IsGuarded(endpoint) }

// Dial connects to etcd and checks that it responds. Otherwise the error wraps ErrUnavailable and
// names the endpoints. It is ErrInvalid if a member is older than OldestEtcd.
func Dial(ctx context.Context, endpoints []string, o DialOptions) (*External, error) {
	x, err := etcd.Dial(ctx, endpoints, schema.KeyCluster, o)
	if e, ok := errors.AsType[*etcd.EndpointError](err); ok {
		return nil, &InvalidError{Field: "etcd-endpoints", Rule: e.Rule}
	}
	return x, err
}

// etcdOptions returns the options of the store's etcd client.
func (o *Options) etcdOptions() etcd.Options {
	return etcd.Options{Lease: o.Lease, CallTimeout: o.CallTimeout, UniquePrefix: schema.PrefixJournal, Logger: o.Logger}
}
