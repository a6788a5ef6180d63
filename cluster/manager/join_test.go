package manager

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/jointoken"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/test/await"
)

func TestThreeMembersFromTheThirdHostOn(t *testing.T) {
	s := newSite(t)
	h := s.cluster(2, Policy{})
	h[1].awaitVoters(h[0])
	if h[1].hasAuthority() || h[1].IsEnabled(machine.EtcdUnit) || !h[1].IsEnabled(machine.AgentUnit) {
		t.Error("the second host must run only an agent")
	}
	h = append(h, s.add(h[1], "h3"))
	h[2].awaitVoters(h...)
	h = append(h, s.add(h[2], "h4"))
	h[3].awaitVoters(h[:3]...)
	api := machine.URLs([]netip.Addr{h[0].address, h[1].address, h[2].address}, h[0].Machine.Ports.API)
	owners := map[[32]byte]string{}
	for i, one := range h {
		await.Until(t, "all settings name the members", func() bool {
			return strings.Contains(one.read(machine.AgentFile), "api: "+api+"\n") && strings.Contains(one.read(machine.GatewayFile), "GRAVEN_API="+api+"\n")
		})
		if one.hasAuthority() != (i < 3) {
			t.Errorf("%s has the authority's key: %v", one.name, one.hasAuthority())
		}
		one.PowerOff()
		for path, sum := range one.files() {
			if info, err := os.Stat(path); strings.HasSuffix(path, ".key") {
				must(t, err)
				forRoot := strings.HasSuffix(path, "/ca.key") || strings.HasSuffix(path, "/admin.key")
				if mode := info.Mode().Perm(); mode != 0o600 && (forRoot || mode != 0o640) {
					t.Errorf("%s has the mode %o", path, mode)
				}
				if other, twice := owners[sum]; twice && !strings.HasSuffix(path, "/ca.key") {
					t.Errorf("%s is also %s", path, other)
				}
				owners[sum] = path
			}
		}
		one.PowerOn()
	}
}

func TestRefusedHostStaysUnchanged(t *testing.T) {
	s := newSite(t)
	h1 := s.cluster(1, Policy{})[0]
	used := h1.token("h2")
	must(t, s.machine("h2").join(used))
	foreign := s.machine("g1")
	must(t, foreign.Init(t.Context(), foreign.setup(), Policy{}))

	for name, c := range map[string]struct {
		prepare func(*testHost, *jointoken.Token)
		want    string
	}{
		"used":          {func(h *testHost, to *jointoken.Token) { *to, h.Machine.Hostname = used, "h2" }, "the token was used on"},
		"replaced":      {func(h *testHost, _ *jointoken.Token) { h1.token(h.name) }, "does not know this token"},
		"guessed":       {func(_ *testHost, to *jointoken.Token) { to.Secret[0]++ }, "does not know this token"},
		"withdrawn":     {func(h *testHost, _ *jointoken.Token) { h1.dismiss(h, false) }, "does not know this token"},
		"other-cluster": {func(h *testHost, to *jointoken.Token) { to.Authority = foreign.token(h.name).Authority }, "belongs to another cluster"},
		"other-name":    {func(h *testHost, _ *jointoken.Token) { h.Machine.Hostname = "h1" }, "this host is named h1, and the token is for other-name"},
		"day-ahead":     {func(h *testHost, _ *jointoken.Token) { h.ahead.Store(int64(24 * time.Hour)) }, "this host's clock shows"},
		"day-behind":    {func(h *testHost, _ *jointoken.Token) { h.ahead.Store(int64(-24 * time.Hour)) }, "this host's clock shows"},
		"expired": {func(h *testHost, _ *jointoken.Token) {
			h.ahead.Store(int64(tokenLife + time.Second))
			h1.ahead.Store(int64(tokenLife + time.Second))
		}, "the token expired on"},
		"no-member": {func(_ *testHost, to *jointoken.Token) {
			to.Members = []netip.AddrPort{netip.AddrPortFrom(s.network.Address(200), h1.Machine.Ports.Manager)}
		}, "can't connect to TCP port 17074 (the manager) of " + s.network.Address(200).String()},
		"pool": {func(h *testHost, _ *jointoken.Token) {
			must(t, h.Machine.Write(machine.AgentDir+"/pool", machine.OnlyRoot, []byte("data")))
		}, "has data: pool"},
		"by-hand": {func(h *testHost, _ *jointoken.Token) {
			must(t, h.Machine.Write(machine.CAFile, machine.OnlyRoot, []byte("data")))
		}, "was set up by hand"},
		"port-in-use": {func(h *testHost, _ *jointoken.Token) {
			ln, err := net.Listen("tcp", netip.AddrPortFrom(h.address, h.Machine.Ports.Etcd).String())
			must(t, err)
			t.Cleanup(func() { _ = ln.Close() })
		}, "port 17076 is in use"},
	} {
		h := s.machine(name)
		token := h1.token(name)
		c.prepare(h, &token)
		before := h.files()
		wantError(t, h.join(token), c.want)
		if h1.ahead.Store(0); !maps.Equal(before, h.files()) || h.IsEnabled(machine.ManagerUnit) {
			t.Errorf("%s: the host has changed: %v", name, slices.Collect(maps.Keys(h.files())))
		}
	}
	c, err := h1.List(t.Context())
	must(t, err)
	if admitted := slices.DeleteFunc(c.Hosts, func(l Listed) bool { return l.State == StateInvited }); len(admitted) != 2 {
		t.Errorf("the cluster has %+v", admitted)
	}
	_, err = h1.Invite(t.Context(), "h2")
	wantError(t, err, "already has a host h2")
	wantError(t, foreign.join(h1.token("g1")), "another cluster")
}

// Only the certificates of the cluster's hosts count, and only the hosts with a seat get the authority's key.
func TestRequestsNeedAHostsCertificate(t *testing.T) {
	s := newSite(t)
	h := s.cluster(2, Policy{})
	foreign := s.machine("h2")
	must(t, foreign.Init(t.Context(), foreign.setup(), Policy{}))
	as := func(of *testHost, pair string) *client {
		credentials := h[1].ownTrust()
		if credentials.own = nil; pair != "" {
			credentials.own = func() (*tls.Certificate, error) { return of.loadPair(pair) }
		}
		c := h[1].newClient(credentials, h[1].address, false)
		t.Cleanup(c.close)
		return c
	}
	request := planRequest{Self: h[1].state().Self, WantAuthority: true}
	for name, c := range map[string]*client{
		"none": as(h[1], ""), "daemon": as(h[1], machine.DaemonPair), "gateway": as(h[1], machine.GatewayPair), "foreign": as(foreign, machine.AdminPair),
	} {
		for _, path := range []string{pathHello, pathPlan, pathInvite, pathHosts, pathPolicy, pathDismiss, pathSnapshot, pathBackup} {
			if _, err := call[any](t.Context(), c, h[0].address, path, request); !isRefusal(err) || !strings.Contains(err.Error(), "the caller is refused") {
				t.Errorf("%s, %s: %v", name, path, err)
			}
		}
	}
	p, err := call[plan](t.Context(), as(h[1], machine.AdminPair), h[0].address, pathPlan, request)
	if err != nil || p.Authorities != nil {
		t.Errorf("a host without a seat gets the authorities: %v, %v", p.Authorities != nil, err)
	}

	h[1].PowerOff()
	h[0].dismiss(h[1], true)
	for _, path := range []string{pathInvite, pathHosts, pathPolicy, pathDismiss, pathSnapshot} {
		if _, err := call[any](t.Context(), as(h[1], machine.AdminPair), h[0].address, path, nameRequest{Name: "h3"}); !isRefusal(err) {
			t.Errorf("a removed host, %s: %v", path, err)
		}
	}
	s.add(h[0], "h2")
	request.Self.Joined = time.Now().Add(time.Hour)
	p, err = call[plan](t.Context(), as(h[1], machine.AdminPair), h[0].address, pathPlan, request)
	if err != nil || !reflect.DeepEqual(p, plan{Removed: true}) {
		t.Errorf("a removed host takes the place of the next host of its name: %+v, %v", p, err)
	}
}

func TestClosedPortIsNamedWithBothEnds(t *testing.T) {
	s := newSite(t)
	h1, h2 := s.cluster(1, Policy{})[0], s.machine("h2")
	token := h1.token("h2")
	for port := range h2.Machine.Ports.Needed() {
		if port != h2.Machine.Ports.EtcdPeer {
			ln, err := net.Listen("tcp", netip.AddrPortFrom(h2.address, port).String())
			must(t, err)
			defer ln.Close()
		}
	}
	c := h2.newClient(pinnedTrust(token.Authority), h2.address, false)
	defer c.close()
	err := h2.checkWith(t.Context(), c, h1.address, joinRequest{Self: self{Name: "h2", Address: h2.address}, Secret: token.Secret[:]}, &state{})
	wantError(t, err, fmt.Sprintf("%s can't connect to TCP port 17077 (etcd's peers) of %s", h1.address, h2.address))
	err = h2.checkWith(t.Context(), c, h1.address, joinRequest{Self: self{Name: "h2", Address: s.network.Address(9)}, Secret: token.Secret[:]}, &state{})
	wantError(t, err, "arrives from "+h2.address.String())
}

func TestJoinsAtOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several members of etcd")
	}
	s := newSite(t)
	h1 := s.cluster(1, Policy{})[0]
	shared := h1.token("h2")
	hosts := []*testHost{s.machine("h2"), s.machine("h2"), s.machine("h3")}
	tokens, errs := []jointoken.Token{shared, shared, h1.token("h3")}, make([]error, 4)
	var joins sync.WaitGroup
	for i := range errs {
		n := min(i, 2) // h3 runs the command twice
		joins.Go(func() { errs[i] = hosts[n].join(tokens[n]) })
	}
	joins.Wait()
	must(t, errors.Join(errs[2:]...))
	won := slices.Index(errs, nil)
	if won > 1 {
		t.Fatal(errs)
	}
	wantError(t, errs[1-won], "the token was used")
	if lost := hosts[1-won].Machine; lost.Has(machine.StateFile) || lost.Has(machine.AdminPair+".key") {
		t.Error("the refused host is half set up")
	}
	h1.awaitVoters(h1, hosts[won], hosts[2])
}

// The host does not know that it was admitted, and the token has expired meanwhile.
func TestJoinIsRepeatedAfterALostAnswer(t *testing.T) {
	s := newSite(t)
	h1, h2 := s.cluster(1, Policy{})[0], s.machine("h2")
	token := h1.token("h2")
	must(t, h2.locked(t.Context(), func() error { return h2.enter(t.Context(), token, h2.setup()) }))
	st := h2.state()
	st.Phase = joining
	must(t, errors.Join(h2.save(st), h2.Machine.Remove(machine.AdminPair+".crt")))
	h1.ahead.Store(int64(2 * tokenLife))
	h2.ahead.Store(int64(2 * tokenLife))
	must(t, h2.Join(t.Context(), token, Setup{}))
	if st := h2.state(); st.Phase != running || st.Self.Daemon != "h2" {
		t.Errorf("the host is %+v", st)
	}
}

// Each call of systemd fails once, and the command is repeated.
func TestInterruptedCommandsAreRepeated(t *testing.T) {
	s := newSite(t)
	interrupted := errors.New("interrupted")
	repeat := func(h *testHost, command func() error) {
		var calls atomic.Int32
		h.Before = func() error {
			if calls.Add(1)%3 == 1 {
				return interrupted
			}
			return nil
		}
		err := command()
		for range 10 {
			if errors.Is(err, interrupted) {
				err = command()
			}
		}
		must(t, err)
		if !h.IsEnabled(machine.AgentUnit) || !h.IsEnabled(machine.ManagerUnit) {
			t.Errorf("%s lacks services", h.name)
		}
		h.PowerOff()
		h.Before = nil
		h.PowerOn()
		must(t, command())
	}
	h1, h2 := s.machine("h1"), s.machine("h2")
	repeat(h1, func() error { return h1.Init(t.Context(), h1.setup(), Policy{}) })
	token := h1.token("h2")
	repeat(h2, func() error { return h2.join(token) })

	wantError(t, h2.Init(t.Context(), h2.setup(), Policy{}), "has joined a cluster as h2")
	wantError(t, h1.Init(t.Context(), h1.setup(), Policy{Members: 5}), "other flags")
	wantError(t, h1.Init(t.Context(), Setup{Address: h2.address}, Policy{}), "was set up with "+h1.address.String())
	wantError(t, h2.Join(t.Context(), token, Setup{Agent: machine.Agent{Thin: true}}), "other disks or labels")
	wantError(t, h2.join(h1.token("h3")), "already h2")
}
