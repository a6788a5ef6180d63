package sim

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/pmemlog/pmemtest"
	"github.com/gravenio/graven/replog/core"
)

// stage is a simulation without random events, controlled by a script. A replica is named after
// the number of its daemon; the name means the newest replica there.
type stage struct {
	w       *world
	fencers map[int]*pmemlog.Session // whose fence each replica has answered last
	images  map[int]*pmemtest.Medium // of pools, for later
}

func newStage(replicas, ack, spares int, state core.State, lanes bool, capacity uint64) *stage {
	cfg := Config{Seed: 1, Replicas: replicas, Ack: ack, Lanes: lanes, Capacity: capacity, Trace: true}.withDefaults()
	cfg.Spares = spares
	w := newWorld(cfg)
	w.faults, w.byHand, w.sizes, w.batch = false, true, 1, 1024
	for i := range w.control.set {
		w.control.set[i].state = state
	}
	w.control.truth = w.control.clone()
	for _, n := range w.nodes {
		n.lends = lanes
		w.control.admit(n)
	}
	s := &stage{w: w, fencers: map[int]*pmemlog.Session{}, images: map[int]*pmemtest.Medium{}}
	for i := range replicas {
		if state != core.Present {
			break
		}
		if _, err := w.nodes[i].hello(s.member(i), format.Term{}, true); err != nil {
			panic(err)
		}
	}
	return s
}

// member returns the newest replica on a daemon.
func (s *stage) member(i int) member {
	made := s.w.control.made
	for k := len(made) - 1; k >= 0; k-- {
		if made[k].node == i {
			return made[k]
		}
	}
	return member{node: i}
}

// named replaces the IDs of replicas by their names.
func (s *stage) named(text string) string {
	for _, m := range s.w.control.made {
		text = strings.ReplaceAll(text, m.id.String(), fmt.Sprintf("r%d", m.node))
	}
	return text
}

// span is the range of LSNs of a record.
type span struct{ from, to uint64 }

// hand is a writer whose steps the script makes: its log, and its sessions.
type hand struct {
	term     format.Term
	ring     format.Ring
	chain    format.Chain
	seal     format.Seal // its own
	seals    []format.Seal
	set      []format.ID
	sessions map[int][]*pmemlog.Session
	sealed   map[int]bool
	durable  map[int]uint64 // as each replica has acknowledged
	told     uint64         // below it its caller knows that all is committed
}

func (s *stage) newHand(term format.Term) *hand {
	return &hand{
		term: term, ring: make(format.Ring, s.w.cfg.Capacity), chain: format.Chain{Epoch: term.Epoch},
		set:      idsOf(s.w.control.set),
		sessions: map[int][]*pmemlog.Session{}, sealed: map[int]bool{}, durable: map[int]uint64{},
	}
}

// goOn makes h continue another writer's log from LSN t.
func (h *hand) goOn(from *hand, t uint64) {
	copy(h.ring, from.ring)
	point := from.trimPoint(t)
	h.chain.LSN, h.chain.CRC = point.LSN, point.CRC
	for _, seal := range append([]format.Seal{from.seal}, from.seals...) {
		if seal.Epoch > 0 && seal.T <= t {
			h.seals = format.AddSeal(h.seals, seal)
		}
	}
	h.told = t
}

// begin fixes the LSN where h's epoch begins.
func (h *hand) begin(version uint64) {
	h.seal = format.Seal{Epoch: h.term.Epoch, Nonce: h.term.Nonce, T: h.chain.LSN, Prev: h.chain.CRC, SetVersion: version}
}

// trimPoint returns the trim point at the end of a record.
func (h *hand) trimPoint(lsn uint64) format.TrimPoint {
	for _, m := range marksOf(h.ring, 0, h.chain.LSN) {
		if m.end == lsn {
			return format.TrimPoint{LSN: lsn, Epoch: m.epoch, CRC: m.crc}
		}
	}
	return format.TrimPoint{LSN: lsn}
}

func (h *hand) append(name byte, commit uint64) format.Header {
	return h.ring.Append(&h.chain, commit, format.Record{Payload: payload(name)})
}

// payload returns the payload of a record of 128 bytes; it shows the record's name.
func payload(name byte) []byte { return bytes.Repeat([]byte{name}, 64) }

// session returns h's newest session with a replica or, with old, the one before it.
func (h *hand) session(i int, old bool) (*pmemlog.Session, error) {
	all := h.sessions[i]
	k := len(all) - 1
	if old {
		k--
	}
	if k < 0 {
		return nil, fmt.Errorf("epoch %d has no such session with r%d", h.term.Epoch, i)
	}
	return all[k], nil
}

// fence opens a session and fences the replica.
func (s *stage) fence(h *hand, i int) (format.Report, error) {
	m, n := s.member(i), s.w.nodes[i]
	if !n.up() {
		return format.Report{}, errBroken
	}
	c, err := n.hello(m, h.term, false)
	if err != nil {
		return format.Report{}, err
	}
	a := s.ask(h, c, i, &request{kind: askFence})
	if a.err != nil {
		return a.report, a.err
	}
	h.sessions[i] = append(h.sessions[i], c)
	s.fencers[i] = c
	s.w.control.term.Epoch = max(s.w.control.term.Epoch, h.term.Epoch)
	s.w.control.highest = max(s.w.control.highest, h.term.Epoch)
	return a.report, nil
}

// ask has a replica carry out a request of h.
func (s *stage) ask(h *hand, c *pmemlog.Session, i int, r *request) reply {
	r.term = h.term
	return s.w.nodes[i].serve(s.member(i).id, c, r)
}

// sealIn seals a replica for h's epoch, at the replica's own tail or, with ahead, at the given
// one.
func (s *stage) sealIn(h *hand, i int, ahead bool, tail uint64) error {
	if len(h.sessions[i]) == 0 {
		if _, err := s.fence(h, i); err != nil {
			return err
		}
	}
	c, err := h.session(i, false)
	if err != nil {
		return err
	}
	in := pmemlog.SealIn{Seals: format.AddSeal(h.seals, h.seal), Set: h.set, Tail: c.Replica().Info().Tail}
	if ahead {
		in.Tail = tail
	}
	in.Hint = format.Position{Epoch: h.term.Epoch, LSN: in.Tail}
	if a := s.ask(h, c, i, &request{kind: askSeal, seal: &in}); a.err != nil {
		return a.err
	}
	h.sealed[i] = true
	return nil
}

// put writes [from, to) of h's log. It checks I4: a session that another one has fenced writes
// nothing.
func (s *stage) put(h *hand, c *pmemlog.Session, i int, from, to uint64) error {
	if a := s.ask(h, c, i, &request{kind: askWrite, from: from, to: to, data: h.ring.At(from, int(to-from))}); a.err != nil {
		return a.err
	}
	if c != s.fencers[i] {
		s.w.fail("I4", "epoch %d wrote [%d, %d) through a session that was ended, after r%d had answered a fence", h.term.Epoch, from, to, i)
	}
	return nil
}

func (s *stage) flush(h *hand, c *pmemlog.Session, i int) (uint64, error) {
	a := s.ask(h, c, i, &request{kind: askFlush})
	if a.err != nil {
		return 0, a.err
	}
	h.durable[i] = a.durable
	return a.durable, nil
}

// acknowledge acknowledges to h's caller what an ack quorum of sealed replicas has persisted.
func (s *stage) acknowledge(h *hand) []mark {
	commit := uint64(0)
	for _, at := range h.durable {
		n := 0
		for i, other := range h.durable {
			if h.sealed[i] && other >= at {
				n++
			}
		}
		if n >= s.w.cfg.Ack {
			commit = max(commit, at)
		}
	}
	if commit <= h.told {
		return nil
	}
	log := marksOf(h.ring, h.told, commit)
	h.told = commit
	s.w.model.acknowledged(h.term, log)
	return log
}

// stop ends a daemon's process. Nothing is lost.
func (s *stage) stop(i int) {
	n := s.w.nodes[i]
	n.pool, n.registered, n.lanes, n.medium = nil, false, nil, n.medium.CrashKeepingUnsynced()
}

// cutPower cuts the power of a daemon. Of the bytes that were not persistent, only the given
// ranges of the log remain.
func (s *stage) cutPower(i int, kept []span) {
	n := s.w.nodes[i]
	now, ring := n.medium.Image(), n.ring(s.member(i).id)
	image := n.medium.CrashClean().Image()
	for _, k := range kept {
		copy(image[ring+int64(k.from):ring+int64(k.to)], now[ring+int64(k.from):])
	}
	n.pool, n.registered, n.lanes, n.medium = nil, false, nil, pmemtest.Of(image, s.w.media())
}

// start starts a daemon, without waiting for the control plane.
func (s *stage) start(i int, register bool) {
	n := s.w.nodes[i]
	n.start()
	n.boot++ // or it would register by itself
	if register && n.up() {
		s.w.control.admit(n)
	}
}

// run advances the time until done returns true.
func (s *stage) run(most time.Duration, done func() bool) bool {
	for end := s.w.now + most; !done() && s.w.now < end && s.w.step(); {
	}
	return done()
}

// patience is how long an open or an append may take.
const patience = 3 * time.Second

// contents returns the names of the records in a ring.
func contents(ring format.Ring, from, to uint64) string {
	var names []string
	for _, m := range marksOf(ring, from, to) {
		names = append(names, string(ring.At(m.lsn, format.HeaderSize+1)[format.HeaderSize]))
	}
	if names == nil {
		return "nothing"
	}
	return strings.Join(names, " ")
}

// ringOf returns a copy of a replica's ring.
func (s *stage) ringOf(i int) format.Ring {
	n := s.w.nodes[i]
	ring := make(format.Ring, s.w.cfg.Capacity)
	if off := n.ring(s.member(i).id); off >= 0 {
		copy(ring, n.medium.Image()[off:])
	}
	return ring
}
