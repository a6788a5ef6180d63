package sim

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/pmemlog/pmemtest"
	"github.com/gravenio/graven/replog/promise"
)

// A pool has room for a few replicas with a ring of up to 4 KiB each.
const (
	poolSize     = 128 << 10
	poolReplicas = 6
)

// node is a daemon: a medium and, while the daemon is running, the pool on it.
type node struct {
	w           *world
	index       int
	poolID      format.ID
	medium      *pmemtest.Medium
	pool        *pmemlog.Pool // nil while the daemon is down
	boot        int           // number of starts
	incarnation uint64
	registered  bool // since the last start
	rolledBack  bool // its pool was rolled back
	refused     bool // the control plane has refused it for that; it is not started again
	wipes       int

	sparse   *pmemtest.Sparse   // the medium with its holes, in a thin world
	sessions []*pmemlog.Session // not closed yet, in a thin world

	lends bool    // it lets network cards write its rings
	lanes []*lane // not revoked yet

	started  time.Time
	promised map[format.ID]*promise.Given

	earlier []*pmemtest.Medium // copies of the medium at the last starts

	// acked is the highest position that each replica has acknowledged or reported. Its medium
	// must hold everything up to there.
	acked   map[format.ID]format.Position
	hints   map[format.ID]*pmemlog.HintTimer // of the replicas that have acknowledged a flush since the start
	flushed map[format.ID]time.Duration      // when each replica last acknowledged a flush; while the daemon is down, only if its watermark must include it
	trimmed map[format.ID]uint64             // the trim LSN that each replica has reported
	told    map[format.ID]uint64             // the set version that each replica has confirmed in its seal
}

func newNode(w *world, index int) *node {
	n := &node{w: w, index: index, lends: w.cfg.Lanes && w.chance(0.8)}
	n.format()
	n.start()
	n.registered = true
	return n
}

// format gives the daemon a new, empty pool.
func (n *node) format() {
	n.poolID = n.w.id('p', n.index+100*n.wipes)
	n.wipes++
	n.medium, n.earlier, n.sparse = pmemtest.New(poolSize, n.w.media()), nil, nil
	n.rolledBack, n.refused = false, false
	n.acked, n.trimmed = map[format.ID]format.Position{}, map[format.ID]uint64{}
	n.flushed, n.told = map[format.ID]time.Duration{}, map[format.ID]uint64{}
	if _, err := pmemlog.Format(n.medium, pmemlog.FormatOptions{PoolID: n.poolID, ClusterID: n.w.id('c', 0), Replicas: poolReplicas}); err != nil {
		panic(fmt.Sprintf("sim: format a pool: %v", err))
	}
}

func (n *node) up() bool { return n.pool != nil }

// crash cuts the power. The writers notice later.
func (n *node) crash() {
	if !n.up() {
		return
	}
	n.w.stats.Crashes++
	n.w.note("node %d crashes", n.index)
	n.land() // bytes under way may still land before the power fails
	n.pool, n.registered, n.lanes = nil, false, nil
	maps.DeleteFunc(n.flushed, func(_ format.ID, since time.Duration) bool { return n.w.now <= since+hintTime })
	n.medium = n.medium.Crash(n.w.rng)
}

// start opens the pool again, counts the incarnation, and registers.
func (n *node) start() {
	if n.up() || n.refused {
		return
	}
	n.boot++
	n.started, n.promised = n.w.clock(), map[format.ID]*promise.Given{}
	n.hints = map[format.ID]*pmemlog.HintTimer{}
	if n.earlier = append(n.earlier, n.medium.Clone()); len(n.earlier) > 4 {
		n.earlier = n.earlier[1:]
	}
	pool, err := n.open()
	if err != nil {
		n.w.fail("I6", "node %d: its pool does not open after a crash: %v", n.index, err)
		return
	}
	n.w.note("node %d starts", n.index)
	n.pool = pool
	n.medium.BeforeAccess(n.land)
	if err := n.powered(func() (err error) {
		n.incarnation, err = pool.NextIncarnation()
		return err
	}); err == nil {
		n.w.control.register(n)
	}
}

// refuse stops a daemon that the control plane does not accept.
func (n *node) refuse() {
	n.pool, n.registered, n.refused, n.lanes = nil, false, true, nil
	n.medium = n.medium.CrashKeepingUnsynced()
}

var (
	errMissing = errors.New("replica may hold acknowledged records, but its region can't be found in the pool")
	errOther   = errors.New("the daemon has another pool")
	errBusy    = errors.New("the daemon is not registered yet and serves no new writer")
)

// hello does what an agent does for a writer's hello.
func (n *node) hello(m member, term format.Term, mayMake bool) (*pmemlog.Session, error) {
	if n.poolID != m.pool {
		return nil, errOther
	}
	r, err := n.pool.Replica(m.id)
	promised := err == nil && r.Info().Slot.Fenced == term
	if !promised && !n.registered { // rule: no new writer before registration
		return nil, errBusy
	}
	if errors.Is(err, pmemlog.ErrNotFound) {
		if !mayMake { // rule: a present replica is never created again
			return nil, errMissing
		}
		r, err = n.pool.Create(pmemlog.Spec{Cluster: n.w.id('c', 0), Log: n.w.id('l', 0), Replica: m.id, Capacity: n.w.cfg.Capacity})
	}
	if err != nil {
		return nil, err
	}
	n.given(r)
	s := r.Attach(false)
	if n.w.cfg.Thin {
		n.sessions = append(n.sessions, s)
	}
	return s, nil
}

// powered runs f, and crashes the node if the power failed meanwhile. Sometimes the power fails
// right after f, before anything else can happen.
func (n *node) powered(f func() error) error {
	err := f()
	if n.up() && (n.medium.Dead() || n.w.faults && n.w.chance(n.w.brittle)) {
		n.w.stats.Cuts++
		n.crash()
		n.w.restartLater(n)
		return pmemtest.ErrPowerless
	}
	return err
}

// serve has a replica carry out a request, and records what it claims.
func (n *node) serve(id format.ID, s *pmemlog.Session, r *request) reply {
	var left func() []pmemlog.Medium
	// A flipped bit changes what was persistent, so damaged replicas are not checked. A script
	// knows whether the damage matters to a fence.
	doubt := !n.w.damaged[id] && n.w.chance(0.1)
	if n.w.byHand {
		doubt = !n.w.damaged[id] || r.kind == askFence
	}
	if doubt {
		left = func() []pmemlog.Medium { return crashes(n.medium) }
	}
	a := r.serve(s, left)
	if v := a.broken; v != nil {
		n.w.fail(v.Invariant, "node %d: %s", n.index, v.Detail)
	}
	n.acked[id] = n.acked[id].Max(a.vouched)
	if a.err == nil {
		n.trimmed[id] = a.trim
	}
	if a.seal != nil {
		n.told[id] = a.seal.SetVersion
	}
	if a.err == nil && r.kind == askSeal {
		delete(n.w.damaged, id) // the writer has sent again what it had lost
	}
	switch {
	case r.kind == askFence || r.kind == askAlign || r.kind == askReset || r.kind == askSeal:
		delete(n.flushed, id) // they persist or lower the watermark
	case a.err == nil && (r.kind == askFlush || r.kind == askArrived):
		n.acknowledged(s.Replica(), a.durable)
	}
	return a
}

// remove deletes a condemned region, as an agent does, and reports whether it is gone. It keeps
// a replica whose seal names it as a member of a newer set than the control plane knew.
func (n *node) remove(m member) bool {
	r, err := n.pool.Replica(m.id)
	if err == nil {
		if v, beyond := r.MemberBeyond(m.left); beyond { // rule: a member of a newer set is kept
			n.w.note("node %d keeps replica %v, a member of set version %d", n.index, m.id, v)
			return false
		}
	}
	err = n.powered(func() error { return n.pool.Delete(m.id) })
	if err == nil || errors.Is(err, pmemlog.ErrNotFound) {
		n.w.note("node %d has removed replica %v", n.index, m.id)
		return true
	}
	return false
}

// media returns the kind of medium in this run. Most runs use memory that is synced like a
// file, which loses the most in a crash. Some use a file's sectors, or persistent memory with
// the product's own flushes and fences.
func (w *world) media() pmemtest.Options {
	switch {
	case w.cfg.Lanes:
		return pmemtest.Options{Kind: pmemlog.KindPmem}
	case w.cfg.Seed%8 == 3:
		return pmemtest.Options{Unit: pmemtest.Sector}
	default:
		return pmemtest.Options{}
	}
}

// view returns the current pool, also while the daemon is down; nil if it can't be opened.
func (n *node) view() *pmemlog.Pool {
	if n.up() {
		return n.pool
	}
	pool, err := openAside(n.medium.Clone())
	if err != nil {
		return nil
	}
	return pool
}

// holds says whether the region of a replica still exists.
func (n *node) holds(m member) bool { return n.poolID == m.pool && n.ring(m.id) >= 0 }

// sealedInVain says whether a replica holds the seal of an epoch above the given one that never
// opened the log.
func (n *node) sealedInVain(epoch uint64) bool {
	pool := n.view()
	if pool == nil {
		return false
	}
	for _, l := range pool.Replicas() {
		r, err := pool.Replica(l.Replica)
		if err != nil {
			continue
		}
		for _, seal := range r.Info().Slot.Seals {
			if seal.Epoch > epoch && !n.w.model.open[seal.Fence()] {
				return true
			}
		}
	}
	return false
}

// ring returns the offset of a replica's ring on the medium, or -1.
func (n *node) ring(id format.ID) int64 {
	if pool := n.view(); pool != nil {
		return ringIn(pool, id)
	}
	return -1
}

func ringIn(pool *pmemlog.Pool, id format.ID) int64 {
	for _, l := range pool.Replicas() {
		if l.Replica == id {
			return l.Offset + format.RingOffset
		}
	}
	return -1
}
