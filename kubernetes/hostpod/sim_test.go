package hostpod

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

// TestSim runs the pods' code in virtual time, against a model of Kubernetes, of the machines and of the cluster. A
// world installs the chart on three to five nodes, and draws faults. These rules must hold:
//
//   - No host stops by its own choice, or is drained, while that is unsafe. No host of an existing node is given up.
//   - Once the faults end, every labelled node joins, and every upgrade, drain and uninstall ends.
//
// A world that fails is played again, with a log of its faults and of the pods' messages.
func TestSim(t *testing.T) {
	t.Parallel()
	worlds, seen := 2000, map[string]int{}
	if testing.Short() {
		worlds = 30
	}
	for seed := range mutate.Seeds(testseed.New(t), worlds) {
		if why := play(t, seed, seen, slog.DiscardHandler); why != "" {
			play(t, seed, seen, slog.NewTextHandler(t.Output(), nil))
			t.Fatalf("seed %d: violated: %s", seed, why)
		}
	}
	t.Log(seen)
	for _, kind := range []string{"stop", "drain", "given up"} {
		if seen["world"] >= 100 && seen[kind] == 0 {
			t.Errorf("no world has a case of the kind %q", kind)
		}
	}
}

const forgetAfter = 90 * time.Second

type world struct {
	mu     sync.Mutex // all fields, and those of the boxes and containers
	random *rand.Rand
	logger *slog.Logger
	seen   map[string]int
	names  int
	broken string

	simKube
	simCluster
	containers []*simContainer
	running    sync.WaitGroup

	steps          []*step              // what operators and providers are waiting to do
	flakyUntil     map[string]time.Time // by the receiver of the requests
	forbiddenUntil time.Time            // the pods have no rights
	troubled       time.Time            // requests may have failed until then
	wasSafe        time.Time
	switchedOff    time.Time            // when a node has last lost its power
	neededSince    map[string]time.Time // see noteNeeded
	stoppedBy      map[string]time.Time // daemons that a pod has stopped, and that have not returned
}

func play(t *testing.T, seed uint64, seen map[string]int, log slog.Handler) (broken string) {
	synctest.Test(t, func(*testing.T) {
		w := &world{random: rand.New(rand.NewPCG(seed, 0)), logger: slog.New(log), seen: seen}
		w.data, w.image, w.isInstalled = map[string]kube.Fields{}, "first", true
		w.gone, w.flakyUntil, w.stoppedBy = map[string]bool{}, map[string]time.Time{}, map[string]time.Time{}
		w.mu.Lock()
		w.live()
		for len(w.containers) > 0 {
			w.kill(w.containers[0])
		}
		w.mu.Unlock()
		w.running.Wait()
		broken = w.broken
	})
	return broken
}

func (w *world) live() {
	w.seen["world"]++
	for range 3 + w.random.IntN(3) {
		w.addNode(w.newAddress())
	}
	if w.random.IntN(4) == 0 {
		w.failRequests()
	}
	w.await("the installation", 10*time.Minute, w.unsettled)
	for i := range w.daemons {
		ids := func(j int) string { return w.daemons[(i+j)%len(w.daemons)].id }
		w.logs = append(w.logs, []string{ids(0), ids(1), ids(2)})
	}

	faults := w.faults()
	for range 2 + w.random.IntN(6) {
		faults[w.random.IntN(len(faults))]()
		w.pass(time.Until(w.within(time.Duration(1+w.random.IntN(2)*50) * time.Second)))
	}

	w.say("the faults end")
	w.await("the return to health", 100*time.Minute, w.unsettled)
	w.drain(w.anyNode(), func(n *simNode) { w.uncordon(n) })
	w.await("the last drain", time.Minute+settleTime, func() string { return when(len(w.steps) > 0, "it waits") })
	w.isInstalled = false
	w.await("the uninstall", 3*time.Minute, func() string { return when(len(w.containers) > 0, "pods still run") })
}

func when(is bool, text string) string {
	if is {
		return text
	}
	return ""
}

// await lets time pass until nothing is missing. The caller has the lock.
func (w *world) await(what string, limit time.Duration, missing func() string) {
	for begun := time.Now(); w.broken == ""; {
		why := missing()
		if why == "" {
			return
		}
		if time.Since(begun) > limit {
			w.fail("%s does not end: %s", what, why)
		}
		w.mu.Unlock()
		time.Sleep(time.Second)
		w.mu.Lock()
		w.tick()
	}
}

func (w *world) tick() {
	w.tickKube()
	w.tickCluster()
	if w.works() && w.obstacle() == "" {
		w.wasSafe = time.Now()
	}
	for _, s := range slices.Clone(w.steps) {
		if time.Now().After(s.at) && s.try() {
			w.steps = slices.DeleteFunc(w.steps, func(other *step) bool { return other == s })
		}
	}
	w.noteNeeded()
	for id, at := range w.stoppedBy {
		if d := w.daemon(id); d == nil || (d.isUp && d.since.After(at)) {
			delete(w.stoppedBy, id)
		}
	}
}

// noteNeeded records since when a member's pod could have known that a log needs a daemon that is down: etcd has no
// majority, or the log has another replica on a node that is drained.
func (w *world) noteNeeded() {
	was := w.neededSince
	w.neededSince = map[string]time.Time{}
	isWatched := slices.ContainsFunc(w.containers, func(c *simContainer) bool {
		return c.box.standing.IsMember && c.box.standing.Address == c.box.address && c.pod.Deleted == ""
	})
	for _, log := range w.logs {
		isDrained := slices.ContainsFunc(w.nodes, func(n *simNode) bool {
			return n.isDrained && n.isOn() && w.containerOn(n) != nil && slices.Contains(log, n.box.standing.Daemon)
		})
		for _, id := range log {
			if isWatched && (isDrained || !w.works()) {
				w.neededSince[id] = cmp.Or(was[id], time.Now())
			}
		}
	}
}

// unsettled returns what is not as it should be at the end.
func (w *world) unsettled() string {
	if len(w.steps) > 0 {
		return w.steps[0].name + " waits; the status says: " + w.obstacle()
	}
	for _, n := range w.nodes {
		p := w.podOn(n.name, daemonSet)
		if n.box.neverJoins {
			continue
		}
		if d := w.daemon(n.box.standing.Daemon); d == nil || !d.isUp || d.node != n.name {
			return "node " + n.name + " has not joined"
		}
		if p == nil || p.Deleted != "" || !p.isReady || p.image != w.image {
			return "node " + n.name + " has no current pod"
		}
	}
	if s := w.status(); len(s.InMaintenance) > 0 {
		return "daemon " + s.InMaintenance[0].DaemonID + " is in maintenance"
	}
	if w.budget == nil || time.Now().Before(w.troubled) {
		return "requests fail, or there is no budget"
	}
	if h := find(w.hosts, func(h *simHost) bool { return h.isHost() && w.manager(h) == nil }); h != nil {
		return "host " + h.name + " is down"
	}
	return w.obstacle()
}

// stopped takes the end of a pod's code.
func (w *world) stopped(c *simContainer) {
	w.logger.Info("the pod stops", "node", c.pod.node)
	if w.isInstalled && !w.looksUninstalled() {
		w.checkMayStop(c)
	}
	w.stopAgent(c.box)
	w.kill(c)
}

// looksUninstalled reports whether all pods that run are deleted and without rights, just as in an uninstall.
func (w *world) looksUninstalled() bool {
	return !slices.ContainsFunc(w.hosts, func(h *simHost) bool {
		c := w.manager(h)
		return c != nil && (c.pod.Deleted == "" || c.stays != nil)
	})
}

func (w *world) checkMayStop(c *simContainer) {
	s := c.box.standing
	h, d := w.host(s.Name), w.daemon(s.Daemon)
	if s.Stage != manager.Inside || w.manager(h) != c {
		return
	}
	w.seen["stop"]++
	h.stopped = time.Now()
	// After its last look, a pod takes up to a second to delete its events. Another host may fail in that time.
	wasSafe := time.Since(w.wasSafe) <= time.Second
	isTooLate := wasSafe || time.Since(w.switchedOff) <= time.Second // beside an idle host, the status is never safe
	if h.seat == seats.Voter && w.spareVotes() < 1 && !isTooLate {
		w.fail("host %s stops, and takes etcd's majority", h.name)
	}
	if other := w.drainedMember(h); other != nil && h.seat == seats.Voter && w.spareVotes() < 2 {
		w.fail("host %s stops, and leaves etcd's majority to the drained host %s", h.name, other.name)
	}
	if d == nil || !d.isUp || time.Since(d.since) < 5*time.Second {
		return
	}
	if why := when(!wasSafe, w.obstacle()) + w.rival(d); why != "" {
		w.fail("host %s stops although %s", h.name, why)
	}
	if strings.HasPrefix(w.image, "missing") && time.Since(w.troubled) > 2*time.Minute && c.pod.Deleted != "" {
		w.fail("host %s stops for an image that can't be pulled", h.name)
	}
	w.stoppedBy[d.id] = time.Now()
}

// drainedMember returns another member that is up, and that a drain has put into maintenance more than a moment ago.
// A pod whose requests succeed must also know of a drain without a maintenance.
func (w *world) drainedMember(own *simHost) *simHost {
	return find(w.hosts, func(h *simHost) bool {
		c, d := w.manager(h), w.daemon(h.daemon)
		if h == own || h.seat != seats.Voter || c == nil || d == nil {
			return false
		}
		isDrained := slices.ContainsFunc(w.nodes, func(n *simNode) bool { return n.box == c.box && n.isDrained })
		if isDrained && !d.isUp && time.Since(w.troubled) > time.Minute {
			return true
		}
		left := time.Until(d.maintenance)
		return left > restartTime && left < drainTime-15*time.Second
	})
}

// rival names another host that has the turn.
func (w *world) rival(own *simDaemon) string {
	for id := range w.stoppedBy {
		if id != own.id {
			return "a pod has stopped daemon " + id
		}
	}
	for _, n := range w.nodes {
		if n.isDrained && n.isOn() && n.box.standing.Daemon != own.id {
			if d := w.daemon(n.box.standing.Daemon); d != nil && d.isUp {
				return "node " + n.name + " is drained"
			}
		}
	}
	return ""
}

// checkDrained takes the end of a drain. The budget follows the cluster with a delay, so a host may just have returned,
// or another may just have failed.
func (w *world) checkDrained(n *simNode) {
	const delay = 40 * time.Second
	if n.box == nil {
		return
	}
	d := w.daemon(n.box.standing.Daemon)
	isCalm := time.Since(w.troubled) > delay
	if !n.isOn() {
		if since, isNeeded := w.neededSince[n.box.standing.Daemon]; isNeeded && isCalm && time.Since(since) > delay {
			w.fail("dead node %s is drained, although data may depend on its return", n.name)
		}
		return
	}
	if d == nil || !d.isUp || time.Since(d.since) < delay {
		return
	}
	if !isCalm && d.since.After(w.troubled.Add(-5*time.Minute)) { // the steward may not have seen the return
		return
	}
	w.seen["drain"]++
	if why := w.rival(d); why != "" {
		w.fail("node %s is drained although %s", n.name, why)
	}
	if isCalm && time.Since(w.wasSafe) > delay {
		w.fail("node %s is drained although %s", n.name, w.obstacle())
	}
}

func (w *world) checkMayGiveUp(h *simHost) {
	w.seen["given up"]++
	if d := w.daemon(h.daemon); d != nil && d.isExpected && time.Now().Before(d.maintenance) {
		w.fail("host %s is given up during an operator's maintenance", h.name)
	}
	for _, n := range w.nodes {
		if b := n.box; b != nil && b.pool == h.daemon && b.address == h.address && b.label == n.name && !w.isNew(n) {
			w.fail("host %s is given up, although its node %s exists", h.name, n.name)
		}
	}
}

// isNew reports whether a node may have registered after the steward has looked.
func (w *world) isNew(n *simNode) bool {
	p := w.podOn(n.name, daemonSet)
	return n.isLabelled && (p == nil || time.Since(p.startsAt) < 30*time.Second)
}

func (w *world) fail(format string, args ...any) {
	if w.broken == "" {
		w.broken = fmt.Sprintf(format, args...)
		w.say("FAILED: %s", w.broken)
		for _, p := range w.pods {
			w.say("%s on %s is %s: %v %v", p.Name, p.node, p.phase, p.Labels, p.Annotations)
		}
	}
}

func (w *world) say(format string, args ...any) { w.logger.Info("== " + fmt.Sprintf(format, args...)) }

func (w *world) within(d time.Duration) time.Time {
	return time.Now().Add(time.Duration(w.random.Int64N(int64(d))))
}

func (w *world) newName(prefix string) string {
	w.names++
	return fmt.Sprint(prefix, w.names)
}

func (w *world) newAddress() netip.Addr {
	w.names++
	return netip.AddrFrom4([4]byte{127, 0, byte(w.names >> 8), byte(w.names)})
}
