package manager

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
)

// # How an agent gets its ID
//
// Logs name their replicas by the IDs of daemons, and count on what these have acknowledged. An ID therefore belongs
// to a pool, and not to a host: an empty pool under a known ID would answer for records that it never had. The
// control plane refuses such an agent, so a host that joins must choose an ID that will be accepted.
//
//  1. The host says which pool it has, if any: the pool's ID, its daemon and its cluster.
//  2. The cluster takes that pool if it is of this cluster, was not declared lost, and no other pool has registered
//     under its daemon's ID. The agent then keeps that ID, whatever the host is called, and its replicas catch up.
//  3. Otherwise the agent gets the first of h3, h3-2, h3-3 that no daemon has or has had, and that no host has been
//     promised. A refused pool is set aside and not deleted, since it may have the last copy of some records.
//  4. If the former host of that name had another daemon, the succession names that daemon, so that the join can give
//     it up.
//
// The pool is asked before the name. In the other order, a reinstalled host that has kept its pool would get a new ID,
// and its intact replicas would be given up.

// The keys of package store that say which pools the cluster takes. Managers only read them, also from a backup.
const (
	clusterIDKey = "/graven/cluster"
	daemonKeys   = "/graven/daemons/"
	goneKeys     = "/graven/gone/"
)

// daemons holds these keys' records.
type daemons map[string]daemonRecord

type daemonRecord struct {
	Cluster string `json:"cluster_id"`
	Pool    string `json:"pool_id"` // of a daemon that is registered, or was declared lost
}

func isDaemonKey(key string) bool {
	return key == clusterIDKey || strings.HasPrefix(key, daemonKeys) || strings.HasPrefix(key, goneKeys)
}

func (d daemons) add(key string, value []byte) error {
	var r daemonRecord
	if err := json.Unmarshal(value, &r); err != nil {
		return fmt.Errorf("value of %s: %w", key, err)
	}
	d[key] = r
	return nil
}

func (r *registry) daemons(ctx context.Context) (daemons, error) {
	got, err := r.Txn(ctx).Then(clientv3.OpGet(clusterIDKey),
		clientv3.OpGet(daemonKeys, clientv3.WithPrefix()), clientv3.OpGet(goneKeys, clientv3.WithPrefix())).Commit()
	if err != nil {
		return nil, fmt.Errorf("read from etcd: %w", err)
	}
	all := daemons{}
	for _, one := range got.Responses {
		for _, kv := range one.GetResponseRange().Kvs {
			if err := all.add(string(kv.Key), kv.Value); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// takes reports whether a pool's daemon could register.
func (d daemons) takes(p machine.Pool) bool {
	registered, known := d[daemonKeys+p.Daemon]
	return p.Daemon != "" && p.Cluster == d[clusterIDKey].Cluster && d[goneKeys+p.Daemon].Pool != p.ID &&
		(!known || registered.Pool == p.ID)
}

// ownerOf returns the host whose daemon has a pool that the cluster takes.
func (r *records) ownerOf(p machine.Pool, d daemons) (record, bool) {
	for _, one := range r.hosts() {
		if one.Self.Daemon == p.Daemon && d.takes(p) {
			return one, true
		}
	}
	return record{}, false
}

// succession is what a new host inherits.
type succession struct {
	// Replaced is the daemon of the former host of the same name, unless the new host has that daemon's pool.
	Replaced string `json:"replaced,omitempty"`
	// Refused is the host's pool, if the cluster does not take it.
	Refused machine.Pool `json:"refused,omitzero"`
}

// daemonFor returns the ID for the daemon of a new host: that of its pool, or else one that no daemon has had.
// The latter is the host's name, and for a later host of that name also a number.
func (r *records) daemonFor(name string, p machine.Pool, d daemons) (id string, s succession) {
	former := r.byName[name]
	if id = p.Daemon; !d.takes(p) {
		s.Refused = p
		for n, taken := former.Joins+1, true; taken; n++ {
			if id = name; n > 1 {
				id = fmt.Sprintf("%s-%d", name, n)
			}
			taken = d[daemonKeys+id].Pool != "" || d[goneKeys+id].Pool != ""
			for _, other := range r.byName {
				taken = taken || other.Self.Daemon == id
			}
		}
	}
	if former.isHost() && former.Self.Daemon != id {
		s.Replaced = former.Self.Daemon
	}
	return id, s
}

// inherit notes a succession. Only a pool in the agent's own folder can be set aside.
func (h *Host) inherit(st *state, s succession) error {
	a, err := h.Machine.WithKept(st.Agent)
	if err == nil && a.Pool != "" && s.Refused.Daemon != "" {
		err = fault.WithHint(
			fmt.Errorf("the pool %s is of daemon %s, which was given up or is of another cluster", a.Pool, s.Refused.Daemon),
			"save what you need with `graven pool export`, and format the pool again: see docs/operate/pools.md")
	}
	st.Succession = s
	return err
}

// Inherited returns the daemon that this host's daemon replaces, and the file of a pool that was set aside.
// Either may be "".
func (h *Host) Inherited() (replaced, formerPool string, _ error) {
	st, err := h.loadJoined()
	if err != nil {
		return "", "", err
	}
	if p := st.Succession.Refused; p.Daemon != "" {
		formerPool = h.Machine.FormerPool(p)
	}
	return st.Succession.Replaced, formerPool, nil
}
