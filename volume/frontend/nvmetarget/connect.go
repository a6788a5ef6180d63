package nvmetarget

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

// join makes the connection a queue of a controller, and serves it.
func (q *queue) join(ctx context.Context, known func()) error {
	first, data, err := q.next(nil)
	if err != nil {
		return err
	}
	connect, ok := nvmewire.DecodeConnect(&first, data)
	if !ok {
		return nvmewire.Violation(nvmewire.FaultSequence, "the queue's first command is no valid Connect")
	}
	q.connect = connect
	if connect.Size == 0 || connect.Size >= queueSize || connect.Queue > 1 {
		q.complete(first.ID(), failure(nvmewire.InvalidConnect), true)
		return fmt.Errorf("the host asks for queue %d with %d entries, and a controller has one I/O queue of up to %d",
			connect.Queue, int(connect.Size)+1, queueSize)
	}
	if connect.Queue == 0 {
		return q.joinAsAdmin(ctx, first.ID(), known)
	}
	return q.joinForIO(first.ID(), known)
}

func (q *queue) joinAsAdmin(ctx context.Context, id uint16, known func()) error {
	var m *Mapping
	if q.connect.Subsystem != nvmewire.DiscoveryNQN {
		found, err := q.lookUp(ctx, id)
		if err != nil {
			return err
		}
		m = &found
	} else if !q.Mappings.AreKnown() { // a host would take an empty list for the answer
		return q.postpone(id, errors.New("this agent is not registered with the control plane"))
	} else if all, _ := q.Mappings.OfHost(q.connect.Host); len(all) == 0 { // `nvme connect-all` says nothing then
		q.warn("discovery has no volume for an NVMe host: check the host's NQN")
	}
	if m == nil {
		defer q.discoveries.add(q, q.maxDiscoveries)()
	}
	c := newController(ctx, q, m)
	defer c.close()
	defer q.register(c)()

	if err := q.admit(id, c, func() error { return nil }); err != nil {
		return err
	}
	if m != nil { // discovery needs no key, so its hosts stay strangers
		known()
	}
	return c.serveAdmin()
}

// postpone fails a Connect so that the host tries again. Linux deletes a path permanently after DoNotRetry or a failed
// authentication, and it waits a minute for the answer on a connection that has merely ended.
func (q *queue) postpone(id uint16, why error) error {
	q.complete(id, failure(nvmewire.ControllerBusy), true)
	return why
}

// lookUp returns the mapping that a Connect names. Only the gateway's refusal of a mapping is final.
func (q *queue) lookUp(ctx context.Context, id uint16) (Mapping, error) {
	name, ok := parseNQN(q.connect.Subsystem)
	if !ok {
		q.complete(id, failure(nvmewire.InvalidConnect), true)
		return Mapping{}, fmt.Errorf("%q is no subsystem of Graven: `nvme discover` lists the host's subsystems",
			words.Clip(q.connect.Subsystem, 100))
	}
	if m, ok, _ := q.find(q.connect.Host, name); ok {
		return m, nil
	}
	_, err := q.sizeOf(ctx, name, q.activationTime)
	if errors.Is(err, nbdproxy.ErrUnmapped) {
		q.complete(id, failure(nvmewire.InvalidHost), true)
		return Mapping{}, err
	}
	err = fmt.Errorf("this agent knows no mapping %s for this host: check the host's NQN", name.NQN())
	return Mapping{}, q.postpone(id, err)
}

// sizeOf asks a mapping's gateway for the disk's size.
func (q *queue) sizeOf(ctx context.Context, n Name, patience time.Duration) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	u, export, err := q.Mappings.Dial(ctx, n, q.address)
	if err != nil {
		return 0, err
	}
	defer u.End()
	return u.Size(ctx, export)
}

// joinForIO leaves the controller when the queue ends. Linux closes this queue before it shuts a controller down, and
// would wait a minute for the answer of a controller that has ended.
func (q *queue) joinForIO(id uint16, known func()) error {
	c := q.controller(q.connect.Controller)
	if c == nil || !c.accepts(&q.connect) { // its admin queue may have ended a moment ago, so this is no final refusal
		err := fmt.Errorf("the host has no enabled controller %d without an I/O queue here", q.connect.Controller)
		return q.postpone(id, err)
	}
	if !c.hasMultipath() { // attach will need the gateway, and comes too late for an answer
		q.allow(q.searchTime + q.setupTime)
		if _, err := c.askSize(); err != nil {
			return q.postpone(id, err)
		}
	}
	if err := q.admit(id, c, func() error { return c.attach(q) }); err != nil {
		return err
	}
	known()
	q.allow(0) // the controller's keep-alives cover it
	q.widen()
	return c.serveIO()
}

var errNoKey = errors.New("the host has not authenticated: connect with -S KEY; if its kernel lacks " +
	"NVMe authentication, as Debian 12's does, unmap the volume, and map it with --no-key")

// admit answers a Connect, and authenticates the host if its mapping has a key. It calls prepare when the host has
// proven itself, and before the host learns that the queue is ready.
func (q *queue) admit(id uint16, c *controller, prepare func() error) error {
	if c.mapping == nil || c.mapping.Key == nil {
		if err := prepare(); err != nil {
			return err
		}
		q.complete(id, answer{result: uint64(c.id)}, true)
		return nil
	}
	q.complete(id, answer{result: uint64(c.id) | nvmewire.ConnectAuthenticate}, true)

	negotiate, err := q.receiveAuth()
	if errors.Is(err, io.EOF) { // Linux hangs up if it has no key
		return errNoKey
	}
	if err != nil {
		return err
	}
	challenge, refusal := nvmewire.NewChallenge(negotiate)
	if refusal == nil {
		refusal = q.challenge(&challenge, *c.mapping.Key)
	}
	if refusal == nil {
		if err := prepare(); err != nil {
			return err
		}
	}
	if isBroken := errors.As(refusal, new(brokenError)); isBroken {
		return refusal
	}
	err = q.sendAuth(challenge.Verdict(refusal == nil))
	if refusal != nil {
		return refusal
	}
	return err
}

// brokenError is an error of the connection during the authentication. It is no verdict: Linux would give the path up.
type brokenError struct{ error }

func (e brokenError) Unwrap() error { return e.error }

func (q *queue) challenge(c *nvmewire.Challenge, key nvmewire.Key) error {
	if err := q.sendAuth(c.Encode()); err != nil {
		return brokenError{err}
	}
	reply, err := q.receiveAuth()
	if err != nil {
		return brokenError{err}
	}
	return c.Check(reply, key, q.connect.Host, q.connect.Subsystem)
}

// nextAuth returns the next command, which must be a step of the authentication.
func (q *queue) nextAuth(step byte) (nvmewire.Command, []byte, error) {
	c, data, err := q.next(nil)
	if err == nil && (c.Opcode() != nvmewire.OpFabrics || c.FabricsType() != step) {
		q.complete(c.ID(), failure(nvmewire.AuthRequired), true)
		err = errNoKey
	}
	return c, data, err
}

// receiveAuth returns the host's next message, which is valid until the next command.
func (q *queue) receiveAuth() ([]byte, error) {
	c, data, err := q.nextAuth(nvmewire.FabricsAuthSend)
	if err == nil {
		q.complete(c.ID(), answer{}, true)
	}
	return data, err
}

func (q *queue) sendAuth(message []byte) error {
	c, _, err := q.nextAuth(nvmewire.FabricsAuthReceive)
	switch {
	case err != nil:
		return err
	case c.Length() > maxAdminData:
		return nvmewire.Violation(nvmewire.FaultLimit, "the host asks for a message of %d bytes", c.Length())
	}
	q.complete(c.ID(), page(&c, message, 0), true)
	return nil
}
