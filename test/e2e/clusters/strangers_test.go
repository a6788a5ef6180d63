package clusters

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/stranger"
)

// openSite has each kind of listener of a cluster without authentication.
type openSite struct {
	*e2e.Dev
	etcd          string
	server, agent *e2e.Process
}

func newOpenSite(t *testing.T) openSite {
	t.Helper()
	s := openSite{Dev: e2e.StartDev(t, t.TempDir(), "--daemons", "1", "--pool-size", e2e.SmallPool)}
	s.etcd = s.Process.Await(t, `(?m)^etcd .* http://(\S+)$`)[1]
	s.server = e2e.Start(t, nil, "server", "--listen", "127.0.0.1:0",
		"--etcd-insecure", "--etcd-endpoints", "http://"+s.etcd)
	dir := t.TempDir()
	s.agent = e2e.Start(t, nil, "agent", "--api", s.API, "--id", "d9", "--dir", dir, "--pool-size", e2e.SmallPool,
		"--store-dir", filepath.Join(dir, "store"), "--metrics-listen", "127.0.0.1:0",
		"--nbd-listen", "127.0.0.1:0", "--nvme-listen", "127.0.0.1:0")
	s.server.Await(t, `serving the API`)
	s.agent.Await(t, `over NVMe/TCP`)
	return s
}

// listenersOf returns the addresses at which a process listens, all of which are on 127.0.0.1.
func listenersOf(t *testing.T, p *e2e.Process) (addresses []string) {
	t.Helper()
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.PID()))
	for i, d := range descriptors {
		descriptors[i], _ = os.Readlink(d)
	}
	for line := range strings.Lines(e2e.TextOf(t, "/proc/net/tcp")) {
		var ip, port int
		if f := strings.Fields(line); f[3] == "0A" && slices.Contains(descriptors, "socket:["+f[9]+"]") {
			if _, err := fmt.Sscanf(f[1], "%x:%x", &ip, &port); err != nil {
				t.Fatal(err)
			}
			addresses = append(addresses, fmt.Sprint("127.0.0.1:", port))
		}
	}
	return addresses
}

// answerTo returns all that a listener says to a request.
func answerTo(t *testing.T, d *net.Dialer, address, request string) string {
	t.Helper()
	conn, err := d.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(e2e.Patience))
	_, _ = io.WriteString(conn, request)
	_ = conn.(*net.TCPConn).CloseWrite()
	answer, _ := io.ReadAll(conn)
	return string(answer)
}

func TestEachListenerRefusesOtherUsers(t *testing.T) {
	t.Parallel()
	d := stranger.Dialer(t)
	s := newOpenSite(t)
	e2e.Must(t, "volume", "create", "v1", "--api", s.API, "--size", "1MiB", "--replicas", "1",
		"--capacity", "64MiB")
	gateway := s.ServeVolume(t, "v1", "--metrics-listen", "127.0.0.1:0")
	nbd, nvme := s.agent.Await(t, `over NBD".* addr=(\S+)`)[1], s.agent.Await(t, `over NVMe/TCP".* addr=(\S+)`)[1]

	var all []string
	for _, p := range []*e2e.Process{s.Process, s.server, s.agent, gateway.Process} {
		all = append(all, listenersOf(t, p)...)
	}
	if len(all) != 9 {
		t.Errorf("%d listeners, want 2 of dev, 1 of the server, 5 of the agent, and 1 of the gateway", len(all))
	}
	for _, address := range all {
		var said string
		switch address {
		case s.etcd:
			said = askEtcd(t, d, address)
		case nbd:
			said = answerTo(t, d, address, string(nbdwire.AppendOption([]byte{0, 0, 0, 3}, nbdwire.OptList, nil)))
		case nvme: // the protocol has no text
			said = answerTo(t, d, address, "") + s.agent.Await(t, nvme+` why="(.*)"`)[1]
		default:
			said = answerTo(t, d, address, "GET /v1/volumes HTTP/1.1\r\nHost: localhost\r\n\r\n")
		}
		if !strings.Contains(said, stranger.Refusal) {
			t.Errorf("%s says %.300q, want %q", address, said, stranger.Refusal)
		}
	}
}

func askEtcd(t *testing.T, d *net.Dialer, address string) string {
	t.Helper()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) {
			return d.DialContext(ctx, "tcp", to)
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = pb.NewKVClient(conn).Range(t.Context(), &pb.RangeRequest{Key: []byte("k")})
	return fmt.Sprint(err)
}

func TestNoListenerAnswersUnderAnotherSitesName(t *testing.T) {
	t.Parallel()
	s := newOpenSite(t)
	var served int
	for _, p := range []*e2e.Process{s.Process, s.server, s.agent} {
		for _, address := range listenersOf(t, p) {
			ask := func(host string) string {
				answer := answerTo(t, &net.Dialer{}, address, "GET /healthz HTTP/1.1\r\nHost: "+host+"\r\n\r\n")
				status, _, _ := strings.Cut(answer, "\r\n")
				return status
			}
			own, forbidden := ask(address), fmt.Sprint("HTTP/1.1 ", http.StatusForbidden)
			if !strings.HasPrefix(own, "HTTP/") {
				continue
			}
			served++
			foreign := ask("site.example")
			if strings.HasPrefix(own, forbidden) || !strings.HasPrefix(foreign, forbidden) {
				t.Errorf("%s: %q under its address, %q under a site's name; want 403 there", address, own, foreign)
			}
		}
	}
	if served < 4 {
		t.Errorf("%d listeners speak HTTP, want two servers, the store disk and the metrics", served)
	}
}
