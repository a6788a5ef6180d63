package e2e

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

// PublishedSite has three agents that run gateways, and d4, which is only a proxy. Clients differ by their addresses.
type PublishedSite struct {
	*CopiesSite
	IP string
	// ToAPI has the network between each agent and the API, in a site from NewPartitionedSite.
	ToAPI []*faultproxy.Proxy
}

// NewPublishedSite has a volume v1 that is not yet published. proxyFlags are for d4.
func NewPublishedSite(t *testing.T, lease time.Duration, proxyFlags ...string) *PublishedSite {
	t.Helper()
	return newPublishedSite(t, lease, false, proxyFlags)
}

// NewPartitionedSite is NewPublishedSite with agents that can be cut off from the API.
func NewPartitionedSite(t *testing.T, lease time.Duration) *PublishedSite {
	t.Helper()
	return newPublishedSite(t, lease, true, nil)
}

func (h *PublishedSite) ownWayToAPI(wanted bool) (flags []string) {
	if !wanted {
		return nil
	}
	p := faultproxy.Start(h.T, strings.TrimPrefix(h.URLs()[0], "http://"))
	h.ToAPI = append(h.ToAPI, p)
	return []string{"--api", "http://" + p.Addr()}
}

func newPublishedSite(t *testing.T, lease time.Duration, partitions bool, proxyFlags []string) *PublishedSite {
	t.Helper()
	Long(t)
	h := &PublishedSite{CopiesSite: &CopiesSite{&VolumeSite{Site: NewSite(t, lease, 0)}}}
	h.IP, _, _ = net.SplitHostPort(strings.TrimPrefix(h.URLs()[0], "http://"))
	for i := range 3 {
		h.StartAgent(true, append(h.ownWayToAPI(partitions), "--nbd-listen", h.Proxy(i), "--gateway-listen", h.IP+":0")...)
	}
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 3 })
	h.Graven("volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB")
	h.StartAgent(false, slices.Concat(h.ownWayToAPI(partitions), []string{"--nbd-listen", h.Proxy(3), "--gateways", "0"}, proxyFlags)...)
	h.Up()
	return h
}

// Proxy returns the NBD address of an agent, counted from 0.
func (h *PublishedSite) Proxy(i int) string { return net.JoinHostPort(h.IP, fmt.Sprint(7400+i)) }

// Volume returns the volume v1.
func (h *PublishedSite) Volume() openapi.Volume {
	return h.Show().Volume("v1")
}

// ClientName returns the address of a client, by which the cluster knows the client.
func ClientName(n int) string { return fmt.Sprint("127.0.1.", n+1) }

// Dial connects a client with the volume through a proxy.
func (h *PublishedSite) Dial(client, proxy int) (*nbd.Link, error) {
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ClientName(client))}}).Dial("tcp", h.Proxy(proxy))
	if err != nil {
		return nil, err
	}
	return nbd.NewLink(h.T.Context(), conn, "v1")
}

// Served waits for a gateway in an epoch after this one.
func (h *PublishedSite) Served(after int64) (v openapi.Volume) {
	h.T.Helper()
	await.Until(h.T, func() string { return h.Graven("volume", "show", "v1") + h.Graven("events", "ls") }, func() bool {
		v = h.Volume()
		return v.Publication != nil && v.Publication.State == openapi.PublicationServing && v.Log.Epoch > after
	})
	return v
}

// WithoutServers calls f while all API servers are dead.
func (h *PublishedSite) WithoutServers(f func()) {
	h.T.Helper()
	for _, srv := range h.Servers() {
		h.OK(srv.Kill())
	}
	f()
	for _, srv := range h.Servers() {
		h.OK(srv.Start())
		h.OK(srv.Ready(h.Ctx()))
	}
	h.Up()
}

// Fail kills the hosting agent, the proxy, the gateway, or the servers with the hosting agent, and brings them back.
func (h *PublishedSite) Fail(round int) {
	h.T.Helper()
	v := h.Served(0)
	victim := h.Agent(v.Publication.DaemonID)
	switch round % 4 {
	case 0:
		h.OK(victim.Kill())
	case 1:
		victim, v.Log.Epoch = h.Agent("d4"), 0
		h.OK(victim.Kill())
	case 2:
		h.OK(syscall.Kill(int(v.Log.Writer.PID), syscall.SIGKILL))
	case 3:
		h.WithoutServers(func() { h.OK(victim.Kill()) })
	}
	if h.Served(v.Log.Epoch); !victim.Running() {
		h.OK(victim.Start())
		h.Up()
	}
}

// LocalProxy starts `volume serve` as a host.
func (h *PublishedSite) LocalProxy(host string) (_ *Process, socket string) {
	h.T.Helper()
	socket = filepath.Join(h.T.TempDir(), "s")
	p := Start(h.T, nil, "volume", "serve", "v1", "--hostname", host, "--socket", socket, "--api", h.API)
	p.Await(h.T, "Ctrl-C")
	return p, socket
}

// Fence runs Pacemaker's fence agent, which must end with this status, and returns its output.
func (h *PublishedSite) Fence(input string, want int) string {
	h.T.Helper()
	settings := filepath.Join(h.T.TempDir(), "volume.env")
	WriteFile(h.T, settings, "GRAVEN_API="+strings.Join(h.URLs(), ", ")+"\nGRAVEN_REPLACE_AFTER=1h\n")
	p := StartProgram(h.T, strings.NewReader("agent=fence_graven\n"+input), "env", "GRAVEN_CONFIG="+settings, Path("deploy/pacemaker/fence_graven"))
	if status := p.Exit(h.T); status != want {
		h.T.Fatalf("%q: exit status %d, want %d\n%s", input, status, want, p.Stderr())
	}
	return p.Stdout()
}
