package hostpod

import (
	"net/netip"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cluster/seats"
)

// What operators, providers and chance do in the simulation. A fault that destroys something happens only while the
// cluster is whole, since no code can repair the loss of a majority.

// step is tried in each tick from a time on, until it succeeds.
type step struct {
	name string
	at   time.Time
	try  func() bool
}

func (w *world) later(name string, within time.Duration, do func()) {
	w.steps = append(w.steps, &step{name, w.within(within), func() bool {
		w.say("%s", name)
		do()
		return true
	}})
}

func (w *world) faults() []func() {
	on := func(do func(*simNode)) func() {
		return func() {
			if n := w.anyNode(); n != nil {
				do(n)
			}
		}
	}
	whole := func(do func(*simNode)) func() {
		return on(func(n *simNode) {
			if w.isWhole() {
				do(n)
			}
		})
	}
	// These wait for their outcome, so that no other fault meets them.
	alone := func(do func(*simNode)) func() {
		return on(func(n *simNode) {
			if w.unsettled() == "" {
				do(n)
			}
		})
	}
	drain := on(func(n *simNode) { w.drain(n, w.afterDrain) })
	return []func(){
		w.upgrade, w.upgrade, w.upgradeBadly, drain, drain, drain, w.upgradePool, w.failRequests, w.failRequests,
		w.revokeRights, w.addStranger, on(w.deletePod), on(w.deletePod), on(w.expireToken), on(w.crash), on(w.crash),
		on(w.crashAgent), on(w.cutOff), on(w.unlabel), whole(w.repair), whole(w.replace), whole(w.reinstall),
		whole(w.rename), whole(w.readdress), whole(w.swapAddresses), whole(w.stopMachine),
		alone(w.isolate), alone(w.breakAgent), alone(w.restartIdle), alone(w.loseMajority),
	}
}

// anyNode returns a node that runs, and on which nothing else is under way, or nil.
func (w *world) anyNode() *simNode {
	free := slices.DeleteFunc(slices.Clone(w.nodes), func(n *simNode) bool {
		return !n.isOn() || n.isCordoned || !n.isLabelled || n.box.neverJoins
	})
	if len(free) == 0 {
		return nil
	}
	return free[w.random.IntN(len(free))]
}

// isWhole reports whether each host and each daemon is on a machine that can return as it was.
func (w *world) isWhole() bool {
	isThere := func(id string) bool {
		return slices.ContainsFunc(w.nodes, func(n *simNode) bool {
			b := n.box
			return b != nil && b.standing.Daemon == id && b.standing.Address == b.address &&
				!w.gone[id] && b.label == n.name
		})
	}
	return !slices.ContainsFunc(w.hosts, func(h *simHost) bool { return h.isHost() && !isThere(h.daemon) }) &&
		!slices.ContainsFunc(slices.Concat(w.logs...), func(id string) bool { return !isThere(id) }) &&
		!slices.ContainsFunc(w.steps, func(s *step) bool { return s.name == "the drain of a dead node" }) &&
		count(w.hosts, func(h *simHost) bool { return h.seat == seats.Voter }) == 3
}

func (w *world) addNode(address netip.Addr) *simNode {
	b := &box{hostname: w.newName("n"), address: address, isOn: true, folder: folder{files: map[string][]byte{}}}
	return w.register(b)
}

func (w *world) register(b *box) *simNode {
	w.say("node %s registers at %s", b.hostname, b.address)
	n := &simNode{name: b.hostname, uid: w.newName("uid"), box: b, isLabelled: true}
	w.nodes, b.isOn = append(w.nodes, n), true
	return n
}

func (w *world) deleteNode(n *simNode) {
	w.say("node %s is deleted", n.name)
	w.nodes = slices.DeleteFunc(w.nodes, func(other *simNode) bool { return other == n })
}

func (w *world) containerOn(n *simNode) *simContainer {
	return find(w.containers, func(c *simContainer) bool { return c.box == n.box })
}

// switchOff cuts a node's power. In an orderly shutdown, kubelet first marks its pods as failed.
func (w *world) switchOff(n *simNode) {
	w.say("node %s goes off", n.name)
	w.kill(w.containerOn(n))
	n.box.isOn, w.switchedOff = false, time.Now()
	if w.random.IntN(2) == 0 {
		w.stopAgent(n.box)
		for _, p := range w.pods {
			if p.node == n.name {
				p.phase = "Failed"
			}
		}
	}
}

func (w *world) restart(n *simNode, within time.Duration, then func()) {
	w.switchOff(n)
	w.later("node "+n.name+" starts", within, func() { n.box.isOn = true; then() })
}

func (w *world) trouble(within time.Duration) time.Time {
	end := w.within(within)
	if end.After(w.troubled) {
		w.troubled = end
	}
	return end
}

func (w *world) upgrade() {
	if w.image[0] != 'm' {
		w.image = w.newName("image")
		w.say("an upgrade")
	}
}

func (w *world) upgradeBadly() {
	if was := w.image; was[0] != 'm' && w.unsettled() == "" {
		w.say("an upgrade to an image that can't be pulled")
		w.image = "missing"
		w.later("a rollback", 2*time.Minute, func() { w.image = was })
	}
}

func (w *world) failRequests() {
	to := []string{"kube", "graven"}[w.random.IntN(2)]
	w.say("requests to %s fail", to)
	w.flakyUntil[to] = w.trouble(3 * time.Minute)
}

func (w *world) revokeRights() {
	w.say("the pods lose their rights")
	w.forbiddenUntil = w.trouble(50 * time.Second)
}

func (w *world) cutOff(n *simNode) {
	w.say("node %s can't reach Kubernetes", n.name)
	n.box.cutUntil = w.trouble(50 * time.Second)
}

// isolate keeps a node from Kubernetes until another node has joined.
func (w *world) isolate(n *simNode) {
	w.say("node %s can't reach Kubernetes for long", n.name)
	n.box.cutUntil = time.Now().Add(time.Hour)
	b := w.addNode(w.newAddress()).box
	w.await("a join beside that node", 5*time.Minute, func() string { return when(b.pool == "", "it waits") })
	n.box.cutUntil = w.trouble(time.Second)
}

// breakAgent keeps an agent down, as a failed disk does, until its node is drained for the repair.
func (w *world) breakAgent(n *simNode) {
	w.say("the agent on %s can't start", n.name)
	c := w.containerOn(n)
	c.agentAt = time.Now().Add(time.Hour)
	w.await("the alarm", time.Minute, func() string { return when(w.isOpen() || w.obstacle() == "", "none") })
	w.drain(n, w.uncordon)
	w.await("the drain for a repair", 2*time.Minute, func() string { return when(n.isCordoned, "it waits") })
	c.agentAt = time.Now()
	w.await("the repair", 2*time.Minute, w.unsettled)
}

// otherMember returns the node of another member of etcd, or nil if there is none, or if n has no member.
func (w *world) otherMember(n *simNode) *simNode {
	isFree := func(o *simNode) bool { return o.isOn() && o.box.standing.IsMember && !o.isCordoned }
	nodes := slices.Clone(w.nodes)
	w.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return find(nodes, func(o *simNode) bool { return o != n && isFree(o) && isFree(n) })
}

// restartIdle deletes the pod of a member whose agent is down. Another member is drained, or shares that fate.
func (w *world) restartIdle(n *simNode) {
	other := w.otherMember(n)
	if other == nil {
		return
	}
	idle := []*simNode{n, other}
	if w.random.IntN(2) == 0 {
		idle = idle[:1]
		if w.random.IntN(2) == 0 { // such a host begins no maintenance
			w.crashAgent(other)
			w.pass(20 * time.Second)
		}
		w.drain(other, func(*simNode) { w.later("an uncordon", 2*time.Minute, func() { w.uncordon(other) }) })
		isWaiting := func() string { return when(other.isCordoned && !other.isDrained, "it waits") }
		w.await("the drain of a member", 2*time.Minute, isWaiting)
	}
	for _, one := range idle {
		w.crashAgent(one)
	}
	w.pass(20 * time.Second)
	for _, one := range idle {
		w.deletePod(one)
	}
}

// loseMajority drains a dead member's node only when a second member is off, too.
func (w *world) loseMajority(n *simNode) {
	other := w.otherMember(n)
	if other == nil {
		return
	}
	w.switchOff(n)
	w.pass(30 * time.Second)
	w.switchOff(other)
	w.pass(time.Minute)
	w.drain(n, w.uncordon)
	w.pass(5 * time.Second)
	w.say("both nodes start")
	n.box.isOn, other.box.isOn = true, true
	w.await("their return", 3*time.Minute, w.unsettled)
}

func (w *world) pass(d time.Duration) {
	end := time.Now().Add(d)
	w.await("a pause", time.Hour, func() string { return when(time.Now().Before(end), "time") })
}

func (w *world) addStranger() { w.addNode(w.newAddress()).box.neverJoins = true }

func (w *world) deletePod(n *simNode) {
	if p := w.podOn(n.name, daemonSet); p != nil {
		w.say("the pod on %s is deleted", n.name)
		p.Deleted = "now"
	}
}

// expireToken hits one pod at a time, since some member needs its rights in order to give up a lost host.
func (w *world) expireToken(n *simNode) {
	isFirst := !slices.ContainsFunc(w.containers, func(c *simContainer) bool { return c.hasExpired })
	if c := w.containerOn(n); c != nil && isFirst {
		w.deletePod(n)
		w.say("its token expires")
		c.hasExpired = true
		w.trouble(time.Second)
	}
}

func (w *world) crash(n *simNode) {
	if w.random.IntN(3) == 0 {
		w.say("the container on %s crashes", n.name)
		w.kill(w.containerOn(n))
		return
	}
	w.restart(n, 3*time.Minute, func() {})
}

func (w *world) crashAgent(n *simNode) {
	if c := w.containerOn(n); c != nil {
		w.say("the agent on %s crashes", n.name)
		c.agentAt = w.within(2 * time.Minute)
		w.steps = append(w.steps, &step{"the agent's restart", c.agentAt, func() bool { return true }})
	}
}

func (w *world) unlabel(n *simNode) {
	w.say("node %s loses its label", n.name)
	n.isLabelled = false
	w.later("node "+n.name+" gets its label", 4*time.Minute, func() { n.isLabelled = true })
}

func (w *world) uncordon(n *simNode) {
	w.say("node %s is uncordoned", n.name)
	n.isCordoned, n.isDrained = false, false
}

// drain evicts the guard that the node has now, as kubectl does.
func (w *world) drain(n *simNode, then func(*simNode)) {
	w.say("node %s is being drained", n.name)
	n.isCordoned = true
	guard, name := w.podOn(n.name, guards), "the drain of node "+n.name
	if !n.isOn() {
		name = "the drain of a dead node"
	}
	w.steps = append(w.steps, &step{name, time.Now(), func() bool {
		wasRunning := guard != nil && guard.phase == "Running"
		if slices.Contains(w.pods, guard) && !w.evict(guard) {
			return false
		}
		w.say("node %s is drained", n.name)
		if wasRunning {
			w.checkDrained(n)
			n.isDrained = n.box == nil || n.box.files[legacyFile] != nil // an empty folder can't tell of a drain
		}
		then(n)
		return true
	}})
}

func (w *world) afterDrain(n *simNode) {
	pause := time.Minute
	if w.random.IntN(200) == 0 {
		pause = 80 * time.Minute // longer than a maintenance
	}
	w.later("the work on node "+n.name, pause, func() {
		switch choice := w.random.IntN(4); {
		case choice == 0 || !n.isOn():
			w.uncordon(n)
		case choice == 1 && w.isWhole():
			w.replace(n)
		default:
			w.restart(n, time.Minute, func() { w.later("an uncordon", 30*time.Second, func() { w.uncordon(n) }) })
		}
	})
}

// upgradePool cordons several nodes at once, and drains the last of them first.
func (w *world) upgradePool() {
	first := w.anyNode()
	if first == nil {
		return
	}
	first.isCordoned = true
	second := w.anyNode()
	if second == nil {
		w.drain(first, w.afterDrain)
		return
	}
	w.drain(second, func(*simNode) {
		w.afterDrain(second)
		w.drain(first, w.afterDrain)
	})
}

// repair drains a dead node before it replaces the node.
func (w *world) repair(n *simNode) {
	w.switchOff(n)
	n.isCordoned = true
	w.later("the drain of a dead node", 2*time.Minute, func() { w.drain(n, w.replace) })
}

func (w *world) replace(n *simNode) {
	w.switchOff(n)
	w.deleteNode(n)
	address := n.box.address
	if w.random.IntN(2) == 0 {
		address = w.newAddress()
	}
	w.later("a successor", time.Minute, func() { w.addNode(address) })
}

func (w *world) reinstall(n *simNode) {
	w.say("node %s is reinstalled", n.name)
	w.restart(n, time.Minute, func() {})
	n.box.folder, n.isDrained = folder{files: map[string][]byte{}}, false
	if w.random.IntN(3) == 0 {
		n.box.hostname = w.newName("n")
		if w.random.IntN(2) == 0 {
			n.box.address = w.newAddress()
		}
		w.say("it gets the host name %s, and has the address %s", n.box.hostname, n.box.address)
	}
}

// rename lets the machine return as another node. The operator deletes the former node at some time.
func (w *world) rename(n *simNode) {
	b := n.box
	w.switchOff(n)
	n.box, b.hostname = nil, w.newName("n")
	if w.random.IntN(2) == 0 {
		b.address = w.newAddress()
	}
	w.later("the former node's end", 2*time.Minute, func() { w.deleteNode(n) })
	w.later("the renamed node's start", 4*time.Minute, func() { w.register(b) })
}

func (w *world) readdress(n *simNode) {
	w.restart(n, time.Minute, func() {})
	n.box.address = w.newAddress()
	w.say("node %s gets the address %s", n.name, n.box.address)
}

func (w *world) swapAddresses(n *simNode) {
	isFree := func(o *simNode) bool {
		s := o.box.standing
		return s.Stage == manager.Inside && w.host(s.Name).seat == seats.None
	}
	other := w.anyNode()
	if other != n && other.box.standing.Stage == manager.Inside && isFree(n) {
		w.say("nodes %s and %s swap their addresses", n.name, other.name)
		w.restart(n, time.Minute, func() {})
		w.restart(other, time.Minute, func() {})
		n.box.address, other.box.address = other.box.address, n.box.address
	}
}

// stopMachine is as in a cloud that deletes the node of a stopped machine.
func (w *world) stopMachine(n *simNode) {
	if d := w.daemon(n.box.standing.Daemon); d != nil && w.unsettled() == "" && w.random.IntN(2) == 0 {
		w.say("an operator begins the maintenance of %s", n.name)
		d.maintenance, d.isExpected = time.Now().Add(4*time.Minute), true
	}
	w.switchOff(n)
	w.deleteNode(n)
	w.later("the stopped machine's start", 5*time.Minute, func() { w.register(n.box) })
}
