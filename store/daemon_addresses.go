package store

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

func checkAddresses(a Addresses) error {
	if err := checkHost("tcp_addr", a.TCPAddr); err != nil {
		return err
	}
	if a.TCPPort < 1 || a.TCPPort > 65535 {
		return refuse.Invalid("tcp_port", "must be 1 to 65535, not %d", a.TCPPort)
	}
	if a.RNICAddr != "" {
		if err := checkHost("rnic_addr", a.RNICAddr); err != nil {
			return err
		}
	}
	if a.RNICPort < 0 || a.RNICPort > 65535 {
		return refuse.Invalid("rnic_port", "must be 0 to 65535, not %d", a.RNICPort)
	}
	return nil
}

// checkHost refuses addresses to which other hosts can't connect.
func checkHost(field, host string) error {
	ip := net.ParseIP(host)
	if ip == nil && !hostPattern.MatchString(host) {
		return refuse.Invalid(field, "must be a host name or an IP address, not %q", refuse.Clip(host))
	}
	if ip.IsUnspecified() {
		return refuse.Invalid(field, "must be an address that other hosts can connect to, not %s", host)
	}
	return nil
}

// claim is an address that one running daemon reserves in one of the networks. Its key is attached
// to the daemon's lease.
type claim struct {
	field string // its name in the API
	at    string // host:port
	key   string
}

// addressClaims returns the claims for these addresses: one in the TCP network, and one in the RDMA
// network if there is an RDMA address.
func addressClaims(a Addresses) []claim {
	tcp := claim{field: "tcp_addr", at: hostPort(a)}
	tcp.key = schema.PrefixAddresses + tcp.at
	if a.RNICAddr == "" || a.RNICPort == 0 {
		return []claim{tcp}
	}
	rdma := claim{field: "rnic_addr", at: net.JoinHostPort(a.RNICAddr, strconv.Itoa(a.RNICPort))}
	rdma.key = schema.PrefixAddresses + "rdma/" + rdma.at
	return []claim{tcp, rdma}
}

func hostPort(a Addresses) string {
	return net.JoinHostPort(a.TCPAddr, strconv.Itoa(a.TCPPort))
}

func keysOf(cs []claim) []string {
	keys := make([]string, len(cs))
	for i, c := range cs {
		keys[i] = c.key
	}
	return keys
}

// free returns an error if another daemon has the address.
func (c claim) free(e etcd.Entry, daemonID string) error {
	owner, err := ownerOf(e)
	if err != nil || owner == "" || owner == daemonID {
		return err
	}
	return &DaemonError{DaemonID: daemonID, Err: ErrAddressInUse, Detail: fmt.Sprintf(
		"%s and its port are %s, which daemon %s uses; choose another address, or stop that daemon", c.field, c.at, owner)}
}

// claimAddresses adds the comparisons and writes that reserve the addresses of these keys for the
// daemon while its lease is valid.
func claimAddresses(tx *txn.Txn, es []etcd.Entry, daemonID string, lease clientv3.LeaseID) {
	for _, e := range es {
		tx.If(e.Unchanged())
		tx.Put(e.Key, schema.OwnerRecord{Header: schema.NewHeader(), DaemonID: daemonID}, clientv3.WithLease(lease))
	}
}

// releaseAddresses returns the deletions of address keys that are not among the kept claims.
func releaseAddresses(a Addresses, kept []claim) (ops []clientv3.Op) {
	for _, c := range subtractClaims(addressClaims(a), kept) {
		ops = append(ops, clientv3.OpDelete(c.key))
	}
	return ops
}

// subtractClaims returns the claims that are not among others.
func subtractClaims(cs, others []claim) []claim {
	return slices.DeleteFunc(slices.Clone(cs), func(c claim) bool { return slices.Contains(others, c) })
}
