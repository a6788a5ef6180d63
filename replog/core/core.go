package core

import (
	"errors"

	"github.com/gravenio/graven/pmemlog/format"
)

// Phase is a phase of a core, as the package comment describes them.
type Phase uint8

// The phases, in order.
const (
	Recovering Phase = iota
	Loading
	Aligning
	Open
	Over
)

// String names the phase.
func (p Phase) String() string {
	return [...]string{"recovering", "loading", "aligning", "open", "over"}[p]
}

// stage is how far the preparation of a replica has come in its current session.
type stage uint8

const (
	away     stage = iota // no session
	fencing               // a Fence is under way
	reported              // it has answered the fence; waits until a log is chosen and loaded
	trimming              // a Trim is under way, before it is aligned
	resetting
	aligning
	filling // is sent what it lacks below T
	sealing // a Seal is under way
	member  // holds the seal: is sent all that is appended
)

// stageNames is read-only.
var stageNames = [...]string{
	"away", "fencing", "reported", "trimming", "resetting", "aligning", "filling", "sealing", "member",
}

type replica struct {
	Replica
	peer    Peer
	stage   stage
	reason  error // why it is away, or why it does not count
	report  format.Report
	at      uint64   // the LSN up to which it agrees with the log, while it is prepared
	sent    uint64   // all below was sent in this session
	pending []uint64 // the ends of the sends that it has not acknowledged
	trimmed uint64   // its persisted trim LSN
	trims   bool     // a Trim is under way while it is a member
	reseals bool     // a Reseal is under way
	byCard  bool     // a network card writes its ring in this session

	missed   int  // commits of the trial for which it was too late
	deferred bool // it is sent records later than the others

	// What the replica has persisted in this term. It stays true when the session ends.
	sealed     bool
	setVersion uint64 // of the replica set that its seal names
	durable    uint64

	voter      bool // in the replica set
	leaving    bool // removed from the set; its session lasts until it has been sent the new set
	retired    bool // takes no part any more; its index may be used again
	everSealed bool // sealed in this term, so its region must not be created again

	repair *Repaired // how it differed from the log when it answered the fence; nil if it did not
}

// Core makes the decisions of one writer in one term.
type Core struct {
	cfg      Config
	phase    Phase
	replicas []replica
	effects  []Effect

	chosen int
	trim   format.TrimPoint
	trims  []format.TrimPoint // the newest ones, for replicas that don't hold the records up to the last yet
	seal   format.Seal        // the seal of this term
	seals  []format.Seal      // all seals of the log, including this term's
	pairs  []format.Pair      // all epoch pairs of the log, including this term's
	tail   uint64
	commit uint64
	change *change // the replacement under way, or nil

	deferral deferral

	accepted     *Loss // the loss that an operator has accepted, or nil
	forced       bool  // the log goes on only because the loss was accepted
	unrecorded   bool  // the control plane has not recorded the loss yet
	recoveryDone bool  // the Recovered effect was emitted, or there was nothing to report

	err error
}

// New returns a core that waits for its replicas to connect.
func New(cfg Config) (*Core, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	c := &Core{cfg: cfg, chosen: -1}
	for i, r := range cfg.Replicas {
		c.replicas = append(c.replicas, replica{Replica: r, peer: Peer{Index: i}, reason: errNotYet, voter: true})
	}
	if r := cfg.Replacing; r != nil {
		if _, err := c.Replace(*r); err != nil {
			return nil, err
		}
	}
	return c, nil
}

var errNotYet = errors.New("has not answered yet")

// Phase returns the core's phase.
func (c *Core) Phase() Phase { return c.phase }

// Err returns why the core has stopped, or nil.
func (c *Core) Err() error { return c.err }

// Tail returns the LSN of the next record.
func (c *Core) Tail() uint64 { return c.tail }

// Commit returns the commit LSN: all below it is committed. It is 0 until the log is open.
func (c *Core) Commit() uint64 { return c.commit }

// TrimPoint returns where the log begins.
func (c *Core) TrimPoint() format.TrimPoint { return c.trim }

// Free returns how many bytes can be appended before the ring is full, padding included.
func (c *Core) Free() uint64 { return c.cfg.Capacity - (c.tail - c.trim.LSN) }

// Effects appends the effects since the last call to dst and returns it.
func (c *Core) Effects(dst []Effect) []Effect {
	dst = append(dst, c.effects...)
	clear(c.effects) // release what they point to
	c.effects = c.effects[:0]
	return dst
}

func (c *Core) emit(e Effect) { c.effects = append(c.effects, e) }

// stop ends the core. It drops the effects that the driver has not taken: a Committed among
// them must not be acknowledged any more.
func (c *Core) stop(err error) {
	if c.phase == Over {
		return
	}
	c.phase, c.err = Over, err
	c.effects = c.effects[:0]
	c.emit(Effect{Kind: Stopped, Err: err})
}

// Close stops the core. Nothing is committed after it.
func (c *Core) Close() { c.stop(ErrClosed) }

// Superseded reports that the control plane has granted the log to another writer. It stops the
// core.
func (c *Core) Superseded(by format.Term) { c.stop(&FencedError{By: by}) }

// current returns the replica if p is its current session, else nil.
func (c *Core) current(p Peer) *replica {
	r := &c.replicas[p.Index]
	if c.phase == Over || r.stage == away || r.peer != p {
		return nil
	}
	return r
}

// Connected reports a new session with a replica. The driver has ended the previous one.
func (c *Core) Connected(p Peer) {
	r := &c.replicas[p.Index]
	if c.phase == Over || p.Session <= r.peer.Session || r.retired {
		return
	}
	if r.stage != away { // ends what was under way there, such as a load
		c.Disconnected(r.peer, errNotYet)
	}
	r.peer, r.stage, r.reason = p, fencing, errNotYet
	r.pending, r.trims, r.reseals = r.pending[:0], false, false
	c.emit(Effect{Kind: Fence, Peer: p})
}

// Disconnected reports that a session has ended or could not be opened. What the replica
// acknowledged before still counts.
func (c *Core) Disconnected(p Peer, why error) {
	r := &c.replicas[p.Index]
	if c.phase == Over || r.peer.Session > p.Session {
		return
	}
	r.peer, r.stage, r.reason = p, away, why
	r.pending, r.trims, r.reseals, r.byCard = r.pending[:0], false, false, false
	c.SendAll() // rule: a lost session ends a deferral
	if r.leaving {
		c.retire(r)
	}
	if c.phase == Loading && c.chosen == p.Index { // rule: choose again when the chosen replica fails
		c.phase, c.chosen = Recovering, -1
		c.choose()
	}
	c.reportRecovery()
}

// cut ends a session on the core's decision.
func (c *Core) cut(r *replica, why error) {
	p := r.peer
	c.emit(Effect{Kind: Cut, Peer: p, Err: why})
	c.Disconnected(p, why)
}

// Fenced reports that a replica refused this writer's term because it has promised another one.
// It stops the core.
func (c *Core) Fenced(p Peer, by format.Term) {
	if r := &c.replicas[p.Index]; c.phase != Over && p.Session >= r.peer.Session && !r.retired {
		c.stop(&FencedError{By: by})
	}
}
