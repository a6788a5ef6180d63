package manager

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/cluster/jointoken"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/test/await"
)

// saved returns what an operator keeps in a safe place.
func (h *testHost) saved() Restore {
	h.t.Helper()
	safe := h.t.TempDir()
	r := Restore{File: filepath.Join(safe, "etcd.db"), Authority: filepath.Join(safe, "authority")}
	await.Until(h.t, "the first backup is there", func() bool { return len(h.backups()) > 0 })
	must(h.t, errors.Join(os.Link(h.backUp().File, r.File), os.CopyFS(r.Authority, os.DirFS(h.Machine.Path(machine.AuthorityDir)))))
	return r
}

// interrupt fails a command at its first call of systemd, then at its second, and so on.
func (h *testHost) interrupt(command func() error) {
	h.t.Helper()
	interrupted := errors.New("interrupted")
	var left atomic.Int32
	h.PowerOff()
	h.Before = func() error {
		if left.Add(-1) == 0 {
			return interrupted
		}
		return nil
	}
	h.PowerOn()
	err := interrupted
	for step := int32(1); errors.Is(err, interrupted); step++ {
		left.Store(step)
		err = command()
	}
	left.Store(0)
	must(h.t, err)
}

func (h *testHost) tokenAgain(name string) (t jointoken.Token) {
	h.t.Helper()
	await.NoError(h.t, func() error {
		i, err := h.InviteAgain(h.t.Context(), name)
		if err == nil {
			t, err = jointoken.Parse(i.Token)
		}
		return err
	})
	return t
}

// h2 knows only the lost member, and has never heard of the new host.
func TestRestoreOnANewHost(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	h, foreign, fresh := s.cluster(2, Policy{Members: 5}), s.machine("g1"), s.machine("h9")
	must(t, foreign.Init(t.Context(), foreign.setup(), Policy{}))
	h[0].put("k", "saved")
	own, other, before := h[0].saved(), foreign.saved(), fresh.files()
	for want, r := range map[string]Restore{
		"cluster works":            own,
		"of another cluster":       {File: own.File, Authority: other.Authority},
		"not a snapshot":           {File: own.Authority + "/ca.crt", Authority: own.Authority},
		"can't use the authority":  {File: own.File, Authority: own.Authority + "/etcd"},
		"have the authority's key": {File: own.File},
		"a usable backup":          {Authority: own.Authority},
	} {
		r.Setup = fresh.setup()
		_, _, err := fresh.restore(r)
		if wantError(t, err, want); !maps.Equal(before, fresh.files()) {
			t.Errorf("%s: the host has changed", want)
		}
	}
	_, _, err := h[1].restore(other)
	wantError(t, err, "authority of another cluster")

	h[0].PowerOff()
	own.Setup = fresh.setup()
	fresh.interrupt(func() error {
		_, _, err := fresh.restore(own)
		return err
	})
	if got := fresh.get("k"); got != "saved" || fresh.state().Policy.Members != 5 || !fresh.IsEnabled(machine.AgentUnit) {
		t.Errorf("etcd has %q, and the host is %+v", got, fresh.state())
	}
	h[1].awaitVoters(fresh)
	await.Until(t, "the agent of h2 is restarted with the new server", func() bool {
		return h[1].Starts(machine.AgentUnit) == 2 && strings.Contains(h[1].read(machine.AgentFile), fresh.address.String())
	})
	h[0].PowerOn()
	fresh.awaitVoters(h[0], h[1], fresh)
}

func TestTheOnlyMemberGetsANewAddress(t *testing.T) {
	s := newSite(t)
	h := s.cluster(1, Policy{})[0]
	h.saved()
	h.put("k", "after the backup")
	h.address = s.network.Address(9)
	err := h.Init(t.Context(), h.setup(), Policy{})
	if hint := fault.Hint(err, nil); !strings.Contains(hint, "leave --force") || !strings.Contains(hint, "cluster restore") {
		t.Errorf("%v has the hint %q", err, hint)
	}
	h.interrupt(func() error { return h.Leave(t.Context(), true) })
	must(t, h.Leave(t.Context(), true))
	_, _, err = h.restore(Restore{Setup: h.setup()})
	must(t, err)
	h.awaitListed("h1", "is up at its new address", func(l Listed) bool { return l.State == StateUp && l.Address == h.address })
	if got := h.get("k"); got != "after the backup" {
		t.Errorf("etcd has %q", got)
	}
}

func TestOnlyAHostThatIsDownIsReplaced(t *testing.T) {
	s := newSite(t)
	h, next := s.cluster(2, Policy{}), s.machine("h2")
	isUp := func(l Listed) bool { return l.State == StateUp }
	h[0].awaitListed("h2", "is up", isUp)
	_, err := h[0].InviteAgain(t.Context(), "h2")
	wantError(t, err, "h2 can't be replaced")
	h[1].PowerOff()
	token := h[0].tokenAgain("h2")
	h[1].Machine.Hostname = "Renamed.example"
	h[1].PowerOn()
	h[0].awaitListed("renamed", "is up", isUp)
	wantError(t, next.join(token), "h2 can't be replaced")
	h[1].PowerOff()
	must(t, next.join(token))
	if st := next.state(); st.Self.Daemon != "h2-2" || st.Succession.Replaced != "h2" {
		t.Errorf("the new host is %+v", st)
	}
}

func TestHostsLearnOtherPortsOfEtcd(t *testing.T) {
	if testing.Short() {
		t.Skip("starts several members of etcd")
	}
	s := newSite(t)
	h := []*testHost{s.machine("h1"), s.machine("h2"), s.machine("h3"), s.machine("h4")}
	usual := h[0].Machine.Ports
	for _, one := range h {
		ln, err := net.Listen("tcp", netip.AddrPortFrom(one.address, usual.Etcd).String())
		must(t, err)
		defer ln.Close()
	}
	for port, want := range map[int]string{int(usual.Etcd): "is in use", int(usual.API) - 1: "other ports", 65535: "65535", -1: "1024"} {
		wantError(t, h[0].Init(t.Context(), Setup{Address: h[0].address, EtcdPort: port}, Policy{}), want)
	}
	must(t, h[0].Init(t.Context(), h[0].setup(), Policy{}))
	must(t, h[1].join(h[0].token("h2")))
	h[1].PowerOff()
	h[1].Machine.Ports = usual // as in a new process
	h[1].state()
	h[1].PowerOn()
	must(t, h[2].join(h[0].token("h3")))
	h[1].awaitVoters(h[:3]...)
	r := h[1].saved()
	for _, one := range h[:3] {
		one.PowerOff()
	}
	r.Setup = h[3].setup()
	_, _, err := h[3].restore(r)
	must(t, err)
	for _, one := range h {
		if !strings.Contains(one.read(machine.ServerFile), machine.URLs([]netip.Addr{one.address}, usual.SpareEtcd())) || one.state().V != portsVersion {
			t.Errorf("%s does not use the spare ports, or its state has the wrong format", one.name)
		}
	}
}

func TestDaemonIsKnownByItsPool(t *testing.T) {
	t.Parallel()
	all := &records{byName: map[string]record{"h2": {Self: self{Name: "h2", Daemon: "h2-2"}, Status: present, Joins: 2}}}
	d := daemons{clusterIDKey: {Cluster: "c"}, goneKeys + "h2": {Pool: "lost"}, daemonKeys + "h2-2": {Pool: "p"}, daemonKeys + "h2-3": {Pool: "q"}}
	for pool, want := range map[machine.Pool]string{
		{}:                                      "h2-4",
		{ID: "p", Cluster: "c", Daemon: "h2-2"}: "h2-2",
		{ID: "later", Cluster: "c", Daemon: "h2-7"}: "h2-7",
		{ID: "lost", Cluster: "c", Daemon: "h2"}:    "h2-4",
		{ID: "x", Cluster: "c", Daemon: "h2-2"}:     "h2-4",
		{ID: "x", Cluster: "other", Daemon: "h2-7"}: "h2-4",
	} {
		id, s := all.daemonFor("h2", pool, d)
		if id != want || (s.Replaced == "h2-2") == (id == "h2-2") || (s.Refused == pool) == (id == pool.Daemon) {
			t.Errorf("%+v gets the ID %s and %+v, want %s", pool, id, s, want)
		}
	}
}

func TestInterruptedRestoreLeavesAWorkingClusterAlone(t *testing.T) {
	s := newSite(t)
	h1, fresh := s.cluster(1, Policy{})[0], s.machine("h9")
	onNewHost := h1.saved()
	onNewHost.Setup = fresh.setup()
	must(t, h1.Stop(t.Context(), machine.ManagerUnit)) // so that the lock is free
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for h, r := range map[*testHost]Restore{h1: {}, fresh: onNewHost} {
		r.Warn, r.Confirm = func(error) {}, func(Source) error { return errors.New("it goes on") }
		if err := h.Restore(ctx, r); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", h.name, err)
		}
	}
}

func TestListAfterARestoreNamesWhatIsOutdated(t *testing.T) {
	h := newSite(t).cluster(2, Policy{})
	h[0].token("h3")
	r, removed := h[0].saved(), h[1].leaves()
	h[1].PowerOff()
	h[0].dismiss(h[1], true)
	h[0].awaitRefusing(removed)
	_, _, err := h[0].restore(r)
	must(t, err)
	h[0].awaitListed("h2", "has the remedy", func(l Listed) bool { return strings.Contains(l.Problem, "remove h2 --lost") })
	if c, err := h[0].List(t.Context()); err != nil || len(c.Hosts) != 2 {
		t.Errorf("a token from before the restore is listed: %+v, %v", c.Hosts, err)
	}
}
