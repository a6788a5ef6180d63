package machine

import (
	"errors"
	"fmt"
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
	return reachable(all), nil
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
			return nil, listenError(address, port, err)
		}
		listeners = append(listeners, ln)
	}
	return release, nil
}

func listenError(address netip.Addr, port uint16, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fault.WithHint(fault.Invalidf("--address is %s, which this host does not have", address), "`ip -brief address` lists the host's addresses")
	case errors.Is(err, syscall.EADDRINUSE):
		return fault.WithHint(fmt.Errorf("port %d is in use: another program listens on %s", port, at(address, port)), "stop it; `ss -ltnp 'sport = :%d'` shows it", port)
	}
	return err
}
