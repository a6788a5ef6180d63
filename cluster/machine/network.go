package machine

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"github.com/gravenio/graven/internal/fault"
)

// Address is an address of the machine.
type Address struct {
	netip.Addr
	Interface string
}

// localBridges begin the names of interfaces that only the host's own containers and guests reach; read-only.
var localBridges = []string{"docker", "virbr", "lxcbr", "lxdbr", "incusbr", "cni", "podman"}

// Addresses returns the addresses at which other hosts may reach this machine: those of IPv4, if it has any.
func Addresses() ([]Address, error) {
	all, err := allAddresses()
	return reachable(all), err
}

// AddressIn returns the machine's first address in a network.
func AddressIn(network netip.Prefix) (netip.Addr, error) {
	all, err := allAddresses()
	for _, a := range all {
		if network.Contains(a.Addr) {
			return a.Addr, nil
		}
	}
	return netip.Addr{}, cmp.Or(err, fmt.Errorf("this host has no address in %s", network))
}

func allAddresses() ([]Address, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var all []Address
	for _, i := range interfaces {
		addresses, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		for _, a := range addresses {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil && i.Flags&net.FlagUp != 0 {
				all = append(all, Address{prefix.Addr(), i.Name})
			}
		}
	}
	return all, nil
}

func reachable(all []Address) []Address {
	all = slices.DeleteFunc(all, func(a Address) bool {
		return !a.IsGlobalUnicast() || slices.ContainsFunc(localBridges, func(name string) bool { return strings.HasPrefix(a.Interface, name) })
	})
	if slices.ContainsFunc(all, func(a Address) bool { return a.Is4() }) {
		return slices.DeleteFunc(all, func(a Address) bool { return !a.Is4() })
	}
	return all
}

// Needed returns the ports at which hosts reach each other, each with its purpose.
func (p Ports) Needed() map[uint16]string {
	return map[uint16]string{
		p.API: "the API", p.Agent: "log replicas", p.Store: "copies of volumes", p.Manager: "the manager", p.Etcd: "etcd", p.EtcdPeer: "etcd's peers",
	}
}

// SpareEtcd returns the first of two ports for etcd on hosts that run another etcd.
func (p Ports) SpareEtcd() uint16 { return p.API + 8 }

// CheckEtcd returns an error unless etcd can have a port, and the next one for its peers.
func (p Ports) CheckEtcd(port int) error {
	const firstTransfer, lastTransfer, publishedPorts = 7100, 7199, 1024
	for _, taken := range [][2]int{
		{math.MinInt, 1023},
		{int(p.API), int(p.Manager)},
		{firstTransfer, lastTransfer},
		{int(p.NBD), int(p.NBD) + publishedPorts},
		{math.MaxUint16 + 1, math.MaxInt},
	} {
		if (port >= taken[0] || port+1 == taken[0]) && port <= taken[1] {
			return fault.Invalidf("--etcd-port is %d: it and the next port must be from 1024 to 65535, and none of Graven's other ports; "+
				"%d is free for that", port, p.SpareEtcd())
		}
	}
	return nil
}

// Occupy listens on all ports of the host's services until release is called. It fails if another
// program has one of the ports, or if the address is not the machine's.
func (m *Machine) Occupy(address netip.Addr) (release func(), err error) {
	var listeners []net.Listener
	release = func() {
		for _, ln := range listeners {
			_ = ln.Close() // nothing was accepted
		}
	}
	p := m.Ports
	for _, port := range []uint16{p.API, p.Agent, p.Metrics, p.Store, p.Manager, p.NBD, p.Etcd, p.EtcdPeer} {
		ln, err := net.Listen("tcp", at(address, port))
		if err != nil {
			release()
			return nil, m.listenError(address, port, err)
		}
		listeners = append(listeners, ln)
	}
	return release, nil
}

// CheckAddress returns an error if the machine does not have an address.
func (m *Machine) CheckAddress(address netip.Addr) error {
	ln, err := net.Listen("tcp", at(address, 0))
	if err != nil {
		return m.listenError(address, 0, err)
	}
	return ln.Close()
}

// EtcdPortError says that another program has one of etcd's ports.
type EtcdPortError struct{ error }

func (m *Machine) listenError(address netip.Addr, port uint16, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fault.WithHint(fault.Invalidf("--address is %s, which this host does not have", address), "`ip -brief address` lists the host's addresses")
	case errors.Is(err, syscall.EADDRINUSE):
		err = fmt.Errorf("port %d is in use: another program listens on %s", port, at(address, port))
		if port == m.Ports.Etcd || port == m.Ports.EtcdPeer {
			return fault.WithHint(EtcdPortError{err}, "all hosts of a cluster need etcd's two ports: choose another --address, "+
				"or create the cluster with `graven cluster init --etcd-port %d`", m.Ports.SpareEtcd())
		}
		return fault.WithHint(err, "stop it; `ss -ltnp 'sport = :%d'` shows it", port)
	}
	return err
}
