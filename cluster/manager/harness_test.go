package manager

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/jointoken"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/test/await"
)

// patience is how long a test waits for what must happen.
const patience = 2 * time.Minute

func TestMain(m *testing.M) {
	os.Exit(hosttest.Main(m, func(ctx context.Context, file string) int {
		if err := RunEtcd(ctx, file, func() {}); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return 0
	}))
}

// site has hosts with real managers and members of etcd. Their API servers and agents do nothing.
type site struct {
	t       *testing.T
	network hosttest.Network
	hosts   int
	etcd    string // more settings

	startLimit time.Duration
}

type testHost struct {
	*Host
	*hosttest.Services
	t       *testing.T
	name    string
	address netip.Addr
	agent   machine.Agent
	ahead   atomic.Int64 // how far its clock is

	brokenEtcd atomic.Bool
}

func newSite(t *testing.T) *site {
	t.Helper()
	t.Parallel()
	return &site{t: t, network: hosttest.NewNetwork()}
}

func skipShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it waits for etcd's elections")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v; hint: %s", err, fault.Hint(err, func(error) string { return "" }))
	}
}

// wantError checks that an error is one line with these texts, and has a remedy.
func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	if err == nil || strings.Contains(err.Error(), "\n") || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(err.Error(), text) }) {
		t.Fatalf("the error is %v, want a line with %q", err, texts)
	}
	if fault.Hint(err, func(error) string { return "" }) == "" && !fault.Declares(err, fault.ErrInvalid) {
		t.Errorf("%v has no hint", err)
	}
}

// machine returns a host that is not part of a cluster yet.
func (s *site) machine(name string) *testHost {
	s.hosts++
	h := &testHost{t: s.t, name: name, address: s.network.Address(s.hosts)}
	h.Host = &Host{Version: "test", Pace: 0.1, startLimit: s.startLimit, Logger: slog.New(slog.NewTextHandler(s.t.Output(), nil)).With("on", name)}
	h.Now = func() time.Time { return time.Now().Add(time.Duration(h.ahead.Load())) }
	h.Machine, h.Services = hosttest.NewMachine(s.t, name, func(ctx context.Context, u machine.Unit) error {
		switch u {
		case machine.ManagerUnit:
			if h.Machine.Has(machine.StateFile) {
				return h.Run(ctx, func() {})
			}
			return nil // as with the unit's condition, a later start must look again
		case machine.EtcdUnit:
			if h.brokenEtcd.Load() {
				return nil
			}
			return hosttest.RunEtcd(ctx, s.t, h.Machine)
		}
		<-ctx.Done()
		return nil
	})
	hosttest.QuietEtcd(s.t, h.Machine, s.etcd)
	return h
}

// cluster returns a cluster of hosts h1, h2 and so on.
func (s *site) cluster(n int, p Policy) []*testHost {
	s.t.Helper()
	all := []*testHost{s.machine("h1")}
	must(s.t, all[0].Init(s.t.Context(), all[0].setup(), p))
	for len(all) < n {
		all = append(all, s.add(all[0], fmt.Sprint("h", len(all)+1)))
	}
	if n >= 3 {
		all[0].awaitVoters(all[:3]...)
	}
	return all
}

func (s *site) add(by *testHost, name string) *testHost {
	s.t.Helper()
	h := s.machine(name)
	must(s.t, h.join(by.token(name)))
	return h
}

func (h *testHost) setup() Setup { return Setup{Address: h.address, Agent: h.agent} }

func (h *testHost) join(t jointoken.Token) error { return h.Join(h.t.Context(), t, h.setup()) }

func (h *testHost) token(name string) jointoken.Token {
	h.t.Helper()
	var i Invitation
	await.Until(h.t, "a member issues a token", func() bool {
		var err error
		i, err = h.Invite(h.t.Context(), name)
		return err == nil
	})
	t, err := jointoken.Parse(i.Token)
	must(h.t, err)
	return t
}

func (h *testHost) state() *state {
	h.t.Helper()
	st, err := h.load()
	must(h.t, err)
	return st
}

// awaitVoters waits until exactly these hosts have seats, vote, and have started their API servers.
func (h *testHost) awaitVoters(want ...*testHost) {
	h.t.Helper()
	var names []string
	for _, w := range want {
		names = append(names, w.name)
	}
	slices.Sort(names)
	await.Until(h.t, fmt.Sprint("the voters are ", names), func() bool {
		c, err := h.List(h.t.Context())
		seated := slices.DeleteFunc(c.Hosts, func(l Listed) bool { return l.Seat == seats.None })
		return err == nil && slices.EqualFunc(seated, names, func(l Listed, name string) bool { return l.Name == name && l.Seat == seats.Voter }) &&
			!slices.ContainsFunc(want, func(w *testHost) bool { return !w.state().Seat.Serving || !w.IsEnabled(machine.ServerUnit) })
	})
}

func (h *testHost) read(name string) string {
	h.t.Helper()
	b, err := h.Machine.Read(name)
	must(h.t, err)
	return string(b)
}

// files returns the hashes of all files of the machine.
func (h *testHost) files() map[string][sha256.Size]byte {
	h.t.Helper()
	all := map[string][sha256.Size]byte{}
	must(h.t, filepath.WalkDir(h.Machine.Root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all[path] = sha256.Sum256(b)
		return err
	}))
	return all
}

// etcdClient returns a client of the host's member, until the test ends.
func (h *testHost) etcdClient() *registry {
	h.t.Helper()
	etcd, err := h.dialEtcd(h.address)
	must(h.t, err)
	h.t.Cleanup(func() { _ = etcd.Close() })
	return etcd
}

func (h *testHost) put(key, value string) {
	h.t.Helper()
	etcd := h.etcdClient()
	await.Until(h.t, "etcd takes a write", func() bool {
		_, err := etcd.Put(h.t.Context(), key, value)
		return err == nil
	})
}

func (h *testHost) get(key string) string {
	h.t.Helper()
	etcd, value := h.etcdClient(), ""
	await.Until(h.t, "etcd answers", func() bool {
		got, err := etcd.Get(h.t.Context(), key)
		if err == nil && len(got.Kvs) > 0 {
			value = string(got.Kvs[0].Value)
		}
		return err == nil
	})
	return value
}

func (h *testHost) dismiss(other *testHost, lost bool) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), patience)
	defer cancel()
	must(h.t, h.Dismiss(ctx, other.name, lost, func() {}))
}

func (h *testHost) awaitLeft() {
	h.t.Helper()
	await.Until(h.t, h.name+" has left", func() bool { return !h.Machine.Has(machine.StateFile) })
	for _, u := range []machine.Unit{machine.AgentUnit, machine.ServerUnit, machine.EtcdUnit} {
		if h.IsEnabled(u) {
			h.t.Errorf("%s is still enabled on %s", u, h.name)
		}
	}
	for path := range h.files() {
		if strings.HasSuffix(path, ".key") {
			h.t.Errorf("the removed host keeps %s", path)
		}
	}
}
