package manager

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

// tryPorts connects to the ports of a new host, and to those of the members.
func (h *Host) tryPorts(ctx context.Context, from, newHost netip.Addr, members []netip.Addr) checked {
	ports := slices.Sorted(maps.Keys(h.Machine.Ports.Needed()))
	answer := checked{Members: make([]listening, len(members))}
	var dialing sync.WaitGroup
	dialing.Go(func() { answer.Closed = closedPorts(ctx, from, newHost, ports) })
	for i, m := range members {
		dialing.Go(func() {
			closed := closedPorts(ctx, from, m, ports)
			answer.Members[i] = listening{m, slices.DeleteFunc(slices.Clone(ports), func(port uint16) bool { return slices.Contains(closed, port) })}
		})
	}
	dialing.Wait()
	return answer
}

// closedPorts returns those ports of another host to which this host can't connect.
func closedPorts(ctx context.Context, from, to netip.Addr, ports []uint16) (closed []uint16) {
	var mu sync.Mutex
	var dialing sync.WaitGroup
	for _, port := range ports {
		dialing.Go(func() {
			conn, err := dialerFrom(from).DialContext(ctx, "tcp", netip.AddrPortFrom(to, port).String())
			if err == nil {
				_ = conn.Close() // nothing was sent
				return
			}
			mu.Lock()
			defer mu.Unlock()
			closed = append(closed, port)
		})
	}
	dialing.Wait()
	slices.Sort(closed)
	return closed
}

// portsError names closed ports with both ends; nil if there are none.
func (h *Host) portsError(from, to netip.Addr, closed []uint16) error {
	var names []string
	for _, port := range closed {
		names = append(names, fmt.Sprintf("%d (%s)", port, h.Machine.Ports.Needed()[port]))
	}
	if len(names) == 0 {
		return nil
	}
	return fault.WithHint(fmt.Errorf("%s can't connect to TCP port %s of %s", from, words.List(names), to), "open the ports that docs/operate/deployment.md lists in the firewalls, check that %s is up, and repeat the command", to)
}
