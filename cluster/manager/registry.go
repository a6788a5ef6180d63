package manager

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/hostreport"
)

// The keys in etcd. Every change also writes the policy's key, so its revision stands for all records.
const (
	keyPrefix = "/graven-hosts/"
	policyKey = keyPrefix + "policy"
	hostKeys  = hostreport.HostKeys
)

// status is a host's part in the cluster; "" for a host that has never joined.
type status string

const (
	present   status = "present"
	departing status = "departing" // it keeps its seat until another host has taken it
	removed   status = "removed"
)

// record is what etcd knows about a name. The record of a removed host stays, so that the host
// learns of its removal, and its daemon's ID is not used again.
type record struct {
	V      int    `json:"v"`
	Self   self   `json:"self"`
	Status status `json:"status,omitempty"`
	Key    []byte `json:"key,omitempty"`   // public, in DER
	Joins  int    `json:"joins,omitempty"` // how many hosts have had the name
	Token  token  `json:"token,omitzero"`  // the newest
	// Stuck is when the host's learner was last found stuck; zero once the host may have a seat again.
	Stuck time.Time `json:"stuck_at,omitzero"`
	// Succession is kept for a join that is repeated.
	Succession succession `json:"succession,omitzero"`
}

type token struct {
	Hash    []byte    `json:"hash"` // of the secret
	Expires time.Time `json:"expires"`
	Used    bool      `json:"used"`
	// Generation is that in which the token was issued. A restored etcd does not know whether it was used since.
	Generation int64 `json:"generation"`
}

func (r record) isHost() bool { return r.Status == present || r.Status == departing }

// records are all records at one revision; read-only.
type records struct {
	policy   Policy
	byName   map[string]record
	revision int64

	access       access
	accessDigest string
}

// hosts returns the hosts of the cluster, the oldest first.
func (r *records) hosts() []record {
	all := slices.DeleteFunc(slices.Collect(maps.Values(r.byName)), func(one record) bool { return !one.isHost() })
	slices.SortFunc(all, func(a, b record) int { return a.Self.Joined.Compare(b.Self.Joined) })
	return all
}

// at returns the record with an address, preferably of a host that is not removed.
func (r *records) at(address netip.Addr) (found record, ok bool) {
	for _, one := range r.byName {
		if one.Self.Address == address && !found.isHost() {
			found, ok = one, true
		}
	}
	return found, ok
}

// knows reports whether a peer is a host of the cluster.
func (r *records) knows(p peer) bool {
	return r.byName[p.name].isHost() && bytes.Equal(r.byName[p.name].Key, p.key())
}

// seating returns the hosts for package seats. A member without a record stays as it is.
func (r *records) seating(members []member) (all []seats.Host) {
	seatOf := func(m member) seats.Seat {
		if m.Learner {
			return seats.Learner
		}
		return seats.Voter
	}
	for _, one := range r.hosts() {
		h := seats.Host{Name: one.Self.Name, Zone: one.Self.Zone, Rack: one.Self.Rack, Leaving: one.Status == departing, Stuck: !one.Stuck.IsZero()}
		if m, ok := memberAt(members, one.Self.Address); ok {
			h.Seat = seatOf(m)
		}
		all = append(all, h)
	}
	for _, m := range members {
		if one, ok := r.at(m.Address); ok && one.Status == removed {
			all = append(all, seats.Host{Name: one.Self.Name, Seat: seatOf(m), Gone: true})
		}
	}
	return all
}

// registry is the connection to the member of etcd on this host.
type registry struct {
	*clientv3.Client
	endpoint string

	mu   sync.Mutex
	last *records
}

// dialEtcd returns a client of the member on a host. It does not wait for a connection.
func (h *Host) dialEtcd(address netip.Addr) (*registry, error) {
	m := h.Machine
	t, err := identity.Load(identity.Files{CA: m.Path(machine.EtcdCAFile), Cert: m.Path(machine.EtcdClientPair + ".crt"), Key: m.Path(machine.EtcdClientPair + ".key")}, h.Logger)
	if err != nil {
		return nil, err
	}
	r := &registry{endpoint: m.ClientURL(address)}
	r.Client, err = clientv3.New(clientv3.Config{Endpoints: []string{r.endpoint}, TLS: t.Client(address.String()), Logger: zap.NewNop(), DialOptions: directly()})
	return r, err
}

// read returns the present records. It needs etcd's majority.
func (r *registry) read(ctx context.Context) (*records, error) {
	ctx = clientv3.WithRequireLeader(ctx)
	head, err := r.Get(ctx, policyKey, clientv3.WithKeysOnly())
	if err != nil {
		return nil, fmt.Errorf("read from etcd: %w", err)
	}
	r.mu.Lock()
	last := r.last
	r.mu.Unlock()
	if last != nil && len(head.Kvs) > 0 && head.Kvs[0].ModRevision == last.revision {
		return last, nil
	}
	got, err := r.Get(ctx, keyPrefix, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("read from etcd: %w", err)
	}
	all := &records{byName: map[string]record{}}
	for _, kv := range got.Kvs {
		if err := all.add(string(kv.Key), kv.Value, kv.ModRevision); err != nil {
			return nil, fmt.Errorf("value of %s: %w", kv.Key, err)
		}
	}
	if err := r.readAccess(ctx, all); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = all
	return all, nil
}

func (r *records) add(key string, value []byte, revision int64) error {
	if key == policyKey {
		r.revision = revision
		return json.Unmarshal(value, &r.policy)
	}
	var one record
	if err := json.Unmarshal(value, &one); err != nil {
		return err
	}
	if one.V != stateVersion {
		return fmt.Errorf("it has format %d, and this program knows %d: upgrade this host", one.V, stateVersion)
	}
	r.byName[one.Self.Name] = one
	return nil
}

// change is what a transaction writes.
type change struct {
	policy  Policy // the fields that change
	put     []record
	deleted []string
	access  *access // nil if it stays
}

// update writes what decide returns, unless the records have changed meanwhile; then it asks again.
func (r *registry) update(ctx context.Context, decide func(*records) (change, error)) (*records, error) {
	for {
		all, err := r.read(ctx)
		if err != nil {
			return nil, err
		}
		c, err := decide(all)
		if err != nil {
			return nil, err
		}
		ops, err := all.accessOps(c)
		if err != nil {
			return nil, err
		}
		policy, _ := json.Marshal(all.policy.with(c.policy)) // plain types
		ops = append(ops, clientv3.OpPut(policyKey, string(policy)))
		for _, one := range c.put {
			one.V = stateVersion
			value, _ := json.Marshal(one)
			ops = append(ops, clientv3.OpPut(hostKeys+one.Self.Name, string(value)))
		}
		for _, name := range c.deleted {
			ops = append(ops, clientv3.OpDelete(hostKeys+name))
		}
		done, err := r.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(policyKey), "=", all.revision)).Then(ops...).Commit()
		if err != nil {
			return nil, fmt.Errorf("write to etcd: %w", err)
		}
		if done.Succeeded {
			return r.read(ctx)
		}
	}
}

// members returns etcd's members, by their address. A member that has not started gets its name from its record.
func (r *registry) members(ctx context.Context, all *records) ([]member, error) {
	list, err := r.MemberList(clientv3.WithRequireLeader(ctx))
	if err != nil {
		return nil, fmt.Errorf("list etcd's members: %w", err)
	}
	var members []member
	for _, m := range list.Members {
		one := member{ID: m.ID, Name: m.Name, Learner: m.IsLearner, Started: m.Name != ""}
		if u, err := url.Parse(m.PeerURLs[0]); err == nil { // etcd refuses a member without one
			one.Address, _ = netip.ParseAddr(u.Hostname())
		}
		if found, ok := all.at(one.Address); ok && !one.Started {
			one.Name = found.Self.Name
		}
		if one.Address.IsValid() {
			members = append(members, one)
		}
	}
	slices.SortFunc(members, func(a, b member) int { return a.Address.Compare(b.Address) })
	return members, nil
}

// view is the records together with etcd's members.
type view struct {
	*records
	members []member
}

func (r *registry) view(ctx context.Context) (v view, err error) {
	if v.records, err = r.read(ctx); err == nil {
		v.members, err = r.members(ctx, v.records)
	}
	return v, err
}

func (v view) settled() bool { return seats.Settled(v.seating(v.members), v.policy.Members) }

// directly returns the options with which a client ignores HTTPS_PROXY, and notices soon that etcd has started.
func directly() []grpc.DialOption {
	return []grpc.DialOption{grpc.WithNoProxy(), grpc.WithConnectParams(grpc.ConnectParams{
		Backoff: backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.5, MaxDelay: time.Second}, MinConnectTimeout: callTimeout,
	})}
}
