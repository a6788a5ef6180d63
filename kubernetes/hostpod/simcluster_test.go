package hostpod

import (
	"fmt"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/openapi"
)

// The simulation's cluster: the managers' records, etcd's members, the daemons, and a few logs.

type simHost struct {
	name, daemon, token string
	address             netip.Addr
	seat                seats.Seat
	isRemoved           bool
	stopped             time.Time // when its pod has last stopped; the status shows that a second later
}

func (h *simHost) isHost() bool { return h.address.IsValid() && !h.isRemoved }

type simDaemon struct {
	id, node    string
	seen        time.Time // its last heartbeat
	since       time.Time // it is up, or down
	isUp        bool
	maintenance time.Time
	isExpected  bool // an operator has begun that maintenance
}

type simCluster struct {
	hosts   []*simHost
	daemons []*simDaemon
	gone    map[string]bool
	logs    [][]string // the daemons of their replicas
	rebuilt time.Time  // when the last rebuild ends
}

func (c *simCluster) host(name string) *simHost {
	return find(c.hosts, func(h *simHost) bool { return h.name == name })
}

func (c *simCluster) daemon(id string) *simDaemon {
	return find(c.daemons, func(d *simDaemon) bool { return d.id == id })
}

// manager returns the container in which a host's manager answers, or nil.
func (w *world) manager(h *simHost) *simContainer {
	return find(w.containers, func(c *simContainer) bool {
		s := c.box.standing
		return s.Stage == manager.Inside && s.Name == h.name && s.Daemon == h.daemon && c.box.address == h.address
	})
}

// spareVotes returns how many more members etcd can lose. It is negative without a majority.
func (w *world) spareVotes() int {
	voters := count(w.hosts, func(h *simHost) bool { return h.seat == seats.Voter })
	up := count(w.hosts, func(h *simHost) bool { return h.seat == seats.Voter && w.manager(h) != nil })
	return up - (voters/2 + 1)
}

func (w *world) works() bool { return w.spareVotes() >= 0 }

// usable counts the replicas of a log that have caught up.
func (w *world) usable(log []string) int {
	return count(log, func(id string) bool {
		d := w.daemon(id)
		return d != nil && d.isUp && time.Since(d.since) > 8*time.Second
	})
}

// obstacle returns why no host may go down.
func (w *world) obstacle() string {
	if d := find(w.daemons, func(d *simDaemon) bool { return !d.isUp }); d != nil {
		return "daemon " + d.id + " is down"
	}
	if time.Now().Before(w.rebuilt) || slices.ContainsFunc(w.logs, func(l []string) bool { return w.usable(l) < 3 }) {
		return "a log is degraded"
	}
	if w.spareVotes() < 1 {
		return "etcd can't lose a member"
	}
	return ""
}

func (w *world) status() *openapi.Status {
	s := &openapi.Status{Etcd: &openapi.EtcdStatus{Tolerates: w.spareVotes()}}
	s.Maintenance = &openapi.Maintenance{Reason: w.obstacle()}
	s.Logs.Unavailable = count(w.logs, func(l []string) bool { return w.usable(l) < 2 })
	s.Logs.Degraded = count(w.logs, func(l []string) bool { return w.usable(l) < 3 })
	for _, d := range w.daemons {
		if time.Now().Before(d.maintenance) {
			s.InMaintenance = append(s.InMaintenance, openapi.MaintainedDaemon{DaemonID: d.id})
		}
	}
	for _, h := range w.hosts {
		if h.seat == seats.Voter {
			isUp := w.manager(h) != nil
			if !isUp && time.Since(h.stopped) < time.Second {
				isUp = true
				s.Etcd.Tolerates++
			}
			state := map[bool]string{true: "up", false: "down"}[isUp]
			s.Etcd.Members = append(s.Etcd.Members, openapi.EtcdMember{Name: h.name, State: state})
		}
	}
	return s
}

func (w *world) tickCluster() {
	if !w.works() {
		return
	}
	now := time.Now()
	for _, c := range w.containers {
		w.runServices(c)
	}
	for _, d := range w.daemons {
		if isUp := now.Sub(d.seen) < 10*time.Second; isUp != d.isUp {
			d.isUp, d.since = isUp, now
		}
	}
	w.moveSeats()
	w.rebuild()
}

// runServices is the manager and the agent in a container.
func (w *world) runServices(c *simContainer) {
	b, s := c.box, &c.box.standing
	h := w.host(s.Name)
	if s.Stage != manager.Inside || s.Address != b.address {
		return
	}
	if h.isRemoved {
		b.leave()
		return
	}
	s.IsMember = h.seat == seats.Voter
	if time.Now().Before(c.agentAt) || w.gone[s.Daemon] {
		return
	}
	if w.daemon(s.Daemon) == nil {
		w.daemons = append(w.daemons, &simDaemon{id: s.Daemon})
	}
	d := w.daemon(s.Daemon)
	b.pool, d.seen, d.node = d.id, time.Now(), c.label
}

// stopAgent ends an agent's lease at once, as an orderly stop does.
func (w *world) stopAgent(b *box) {
	if d := w.daemon(b.standing.Daemon); d != nil && d.isUp {
		d.seen, d.isUp, d.since = time.Time{}, false, time.Now()
	}
}

func (w *world) moveSeats() {
	var all []seats.Host
	for _, h := range w.hosts {
		if h.isHost() || h.seat != seats.None {
			isUp := w.manager(h) != nil
			all = append(all, seats.Host{Name: h.name, Seat: h.seat, Gone: h.isRemoved, Up: isUp, Ready: isUp})
		}
	}
	step := seats.Next(all, 3)
	for _, name := range step.Add {
		w.host(name).seat = seats.Learner
	}
	for _, name := range step.Promote {
		w.host(name).seat = seats.Voter
	}
	if step.Remove != "" {
		w.host(step.Remove).seat = seats.None
	}
}

// rebuild replaces the replicas of lost daemons, and of those that have been down for the grace time.
func (w *world) rebuild() {
	for _, log := range w.logs {
		for i, id := range log {
			d := w.daemon(id)
			isDue := d == nil || (!d.isUp && time.Since(d.since) > 10*time.Minute && time.Now().After(d.maintenance))
			spare := find(w.daemons, func(d *simDaemon) bool { return d.isUp && !slices.Contains(log, d.id) })
			if isDue && spare != nil && w.usable(log) >= 2 {
				log[i], w.rebuilt = spare.id, w.within(20*time.Second)
			}
		}
	}
}

// giveUp removes a daemon as lost.
func (w *world) giveUp(id string) error {
	d := w.daemon(id)
	if d == nil {
		return nil
	}
	if d.isUp {
		return fmt.Errorf("daemon %s is still up", id)
	}
	for _, log := range w.logs {
		if count(log, func(other string) bool { return other != id && w.daemon(other) != nil }) < 2 {
			return fmt.Errorf("a log needs daemon %s", id)
		}
	}
	w.gone[id] = true
	w.daemons = slices.DeleteFunc(w.daemons, func(other *simDaemon) bool { return other == d })
	return nil
}

// gravenAPI is the cluster's API, as one container reaches it.
type gravenAPI struct{ *simContainer }

func (c gravenAPI) RoundTrip(r *http.Request) (rsp *http.Response, _ error) {
	err := c.ask(r.Context(), func() error {
		if c.w.obstacle() != "" && path.Base(r.URL.Path) == "status" {
			c.warned = time.Now()
		}
		rsp = respond(c.w.serveGraven(r))
		return nil
	})
	if err != nil {
		return nil, err
	}
	return rsp, nil
}

func (d *simDaemon) object() openapi.Daemon {
	o := openapi.Daemon{DaemonID: d.id, State: openapi.DaemonUp, Labels: map[string]string{labels.Node: d.node}}
	o.ReplicaCount = 1
	if !d.isUp {
		o.State, o.DownSince = openapi.DaemonDown, &d.since
	}
	if time.Now().Before(d.maintenance) {
		o.MaintenanceUntil = &d.maintenance
	}
	return o
}

func (w *world) serveGraven(r *http.Request) (int, any) {
	problem := func(status int, kind openapi.ProblemType) (int, any) {
		return status, openapi.Problem{Type: kind, Status: int32(status)}
	}
	switch name := path.Base(r.URL.Path); {
	case name == "status":
		return http.StatusOK, w.status()
	case name == "daemons":
		var down openapi.DaemonList
		for _, d := range w.daemons {
			if !d.isUp {
				down.Items = append(down.Items, d.object())
			}
		}
		return http.StatusOK, down
	case w.daemon(name) == nil:
		return problem(http.StatusNotFound, openapi.ProblemNotFound)
	case r.Method == http.MethodGet:
		return http.StatusOK, w.daemon(name).object()
	case w.giveUp(name) != nil:
		return problem(http.StatusConflict, openapi.ProblemLastCopies)
	}
	w.seen["former daemon"]++
	return http.StatusNoContent, nil
}
