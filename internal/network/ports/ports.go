package ports

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
)

// Range is an address with a range of ports, of which the first free port is used. It implements
// flag.Value.
type Range struct {
	address     netip.Addr // not valid if no address is named
	first, last uint16
}

// Default returns the ports for live migrations, unless the user names others.
func Default() Range { return Range{first: 7100, last: 7199} }

// Set reads [ADDRESS]:PORT or [ADDRESS]:PORT-PORT.
func (p *Range) Set(text string) error {
	host, numbers, err := net.SplitHostPort(strings.TrimSpace(text))
	from, to, isRange := strings.Cut(numbers, "-")
	if !isRange {
		to = from
	}
	first, err1 := strconv.ParseUint(from, 10, 16)
	last, err2 := strconv.ParseUint(to, 10, 16)
	if err != nil || err1 != nil || err2 != nil || last < first {
		return errors.New("must be [ADDRESS]:PORT or [ADDRESS]:PORT-PORT, such as 10.0.0.1:7100-7199")
	}
	var address netip.Addr
	if host != "" {
		if address, err = netip.ParseAddr(host); err != nil || address.IsUnspecified() {
			return errors.New("must have an IP address of this host that the other hosts can connect to, or none")
		}
	}
	*p = Range{address, uint16(first), uint16(last)}
	return nil
}

// String returns a text that Set reads.
func (p *Range) String() string {
	host, numbers := "", strconv.Itoa(int(p.first))
	if p.address.IsValid() {
		host = p.address.String()
	}
	if p.last > p.first {
		numbers += "-" + strconv.Itoa(int(p.last))
	}
	return net.JoinHostPort(host, numbers)
}

// Listen listens on the named address, or else on the address from which this host reaches some peers, given as HOST:PORT.
func (p *Range) Listen(peers []string) (net.Listener, error) {
	return p.ListenAs("--migration-listen", peers)
}

// ListenAs is Listen for a range that another flag sets.
func (p *Range) ListenAs(flag string, peers []string) (net.Listener, error) {
	address := p.address
	if !address.IsValid() {
		if address = addressTowards(peers); !address.IsValid() {
			return nil, errors.New("this host has no route to a daemon: name an address with " + flag)
		}
	}
	for port := int(p.first); port <= int(p.last); port++ {
		ln, err := net.Listen("tcp", netip.AddrPortFrom(address, uint16(port)).String())
		if !errors.Is(err, syscall.EADDRINUSE) {
			return ln, err
		}
	}
	return nil, fmt.Errorf("all ports of %s %s are in use: name more", flag, p)
}

// addressTowards returns a loopback address only if no peer is reached from another address.
func addressTowards(peers []string) (best netip.Addr) {
	for _, peer := range peers {
		c, err := net.Dial("udp", peer) // it only looks the route up, and sends nothing
		if err != nil {
			continue
		}
		if local, ok := c.LocalAddr().(*net.UDPAddr); ok && (!best.IsValid() || best.IsLoopback()) {
			best = local.AddrPort().Addr().Unmap()
		}
		_ = c.Close()
	}
	return best
}
