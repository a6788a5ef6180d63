package sim

import (
	"bytes"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog/core"
)

// smallRequest is a request of the small model, with its session.
type smallRequest struct {
	request
	writer  int
	node    int
	session uint64
}

// sent is an effect of a writer's step on its session with one daemon.
type sent struct {
	node  int
	fresh bool          // a new session replaces the previous one
	req   *smallRequest // or a request is sent in the current session
}

// smallWriter is a writer of the small model: the core, the mirror, and a session with each
// daemon. When a session ends, the next one begins at once.
type smallWriter struct {
	driver
	index   int
	session [smallReplicas]uint64
	lane    [smallReplicas]bool // the session's card writes into the ring
	written *request            // the write whose flush has not been requested yet
	appends int
	sent    []sent // by this step, like the claims
}

func smallTerm(writer int) format.Term {
	return format.Term{Epoch: uint64(writer) + 1, Nonce: 1000 * (uint64(writer) + 1)}
}

func newSmallWriter(index int) *smallWriter {
	cfg := core.Config{Term: smallTerm(index), AckQuorum: smallAck, Capacity: smallCapacity, SetVersion: 1, MaxBatch: smallCapacity}
	for i := range smallReplicas {
		cfg.Replicas = append(cfg.Replicas, core.Replica{ID: format.ID{0: 'r', 15: byte(i) + 1}, State: core.Present})
	}
	return &smallWriter{driver: newDriver(cfg), index: index}
}

func (x *smallWriter) over() bool { return x.core.Phase() == core.Over }

// sum digests the writer. All writers that are over have the same state, since they do nothing
// any more.
func (x *smallWriter) sum(c counted) sum {
	if x.over() {
		return c.sumOf(x.index, "over")
	}
	return c.sumOf(*x)
}

// eventKind is a kind of event for a writer.
type eventKind uint8

const (
	evStart  eventKind = iota + 1
	evAnswer           // a request of the current session was answered
	evGone             // the session has ended
	evAppend
)

// smallEvent is an event for a writer.
type smallEvent struct {
	kind    eventKind
	node    int
	request int32
	reply   int32
}

func (x *smallWriter) do(kind eventKind, node int, req *request, a *reply) {
	if x.over() {
		return
	}
	switch kind {
	case evStart:
		for i := range smallReplicas {
			x.dial(i)
		}
	case evGone:
		x.lost(node, errBroken)
	case evAppend:
		x.appendNext()
	case evAnswer:
		x.answer(node, req, a)
	}
}

func (x *smallWriter) peer(node int) core.Peer {
	return core.Peer{Index: node, Session: x.session[node]}
}

// dial begins a session. Its hello is under way from now on.
func (x *smallWriter) dial(node int) {
	x.session[node]++
	x.lane[node] = false
	x.sent = append(x.sent, sent{node: node, fresh: true})
	x.event(func(c *core.Core) { c.Connected(x.peer(node)) })
}

func (x *smallWriter) lost(node int, why error) {
	x.event(func(c *core.Core) { c.Disconnected(x.peer(node), why) })
	if !x.over() {
		x.dial(node)
	}
}

func (x *smallWriter) answer(node int, r *request, a *reply) {
	if by, refused := a.refusal(); refused {
		x.event(func(c *core.Core) { c.Fenced(x.peer(node), by) })
		return
	}
	if a.err != nil {
		x.lost(node, a.err)
		return
	}
	x.lane[node] = x.lane[node] || a.lane
	x.event(x.answered(x.peer(node), r, a))
}

// appendNext writes the writer's next record. Its bytes identify the writer and the record.
func (x *smallWriter) appendNext() {
	if err := x.core.Admit(format.RecordSize(smallPayload)); err != nil {
		return
	}
	payload := bytes.Repeat([]byte{byte(x.index)<<4 | byte(x.appends)}, smallPayload)
	x.appends++
	_, appended := x.append(payload)
	x.event(appended)
}

func (x *smallWriter) event(f func(c *core.Core)) {
	f(x.core)
	x.dispatch(x)
}

// ask implements [carrier]. With a lane, a write and its flush are one post.
func (x *smallWriter) ask(p core.Peer, r *request) {
	switch {
	case p != x.peer(p.Index):
		return
	case x.lane[p.Index] && r.kind == askWrite:
		x.written = r
		return
	case x.lane[p.Index] && r.kind == askFlush:
		post := *x.written
		post.kind, post.arrived = askArrived, uint64(len(post.data))
		r, x.written = &post, nil
	}
	x.sent = append(x.sent, sent{node: p.Index, req: &smallRequest{request: *r, writer: x.index, node: p.Index, session: p.Session}})
}

// cut implements [carrier].
func (x *smallWriter) cut(p core.Peer) {
	if p == x.peer(p.Index) {
		x.dial(p.Index)
	}
}

// other implements [carrier]. There is no control plane, and the explorer decides when the
// writer appends.
func (x *smallWriter) other(*core.Effect) {}
