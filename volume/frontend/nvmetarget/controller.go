package nvmetarget

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

// timing has the times and the limit that tests reduce.
type timing struct {
	setupTime      time.Duration // for a connection to authenticate
	stallTime      time.Duration // for the rest of a PDU, or for the answer to an R2T
	activationTime time.Duration // for the open and the echo together
	// searchTime is for a question to the gateway. It outlasts a dial with its detours, after which the agent reports a
	// silent gateway. The control plane would otherwise take its time to move that gateway.
	searchTime time.Duration
	// A path that is unavailable pauses before it asks the gateway. The pause doubles while the path keeps losing the
	// disk, so that the paths of a host with round-robin stop displacing each other.
	firstPause, maxPause time.Duration
	// sizePause lies between two questions for the disk's size, which only an agent without the control plane asks.
	sizePause time.Duration
	// maxDiscoveries is a quarter of the connections that the census allows.
	maxDiscoveries int
}

func usualTiming() timing {
	return timing{
		setupTime: 10 * time.Second, stallTime: 30 * time.Second, activationTime: 5 * time.Second,
		searchTime: 10 * time.Second, firstPause: time.Second / 2, maxPause: 8 * time.Second,
		sizePause: 20 * time.Second, maxDiscoveries: 512,
	}
}

// controller is one path of a host to a volume, or a controller for discovery. It ends with its admin queue.
type controller struct {
	id      uint16
	admin   *queue
	mapping *Mapping // as at the Connect; nil for discovery
	log     *slog.Logger

	ctx     context.Context //nolint:containedctx // the controller's life
	end     context.CancelFunc
	running sync.WaitGroup // has only what the admin queue's goroutine starts
	changed wait.Signal    // wakes sendEvents
	lost    wait.Signal    // wakes keepPath
	echoed  wait.Signal    // wakes activate

	mu            sync.Mutex
	path          path
	eventID       uint16 // of the held Asynchronous Event Request
	configuration uint32
	readsANA      bool   // the host has native multipath
	isUsed        bool   // the I/O queue has had a command
	isUnmapped    bool   // the gateway or the control plane has confirmed the end of the mapping
	size          uint64 // of the disk, as the gateway has last named it
	io            *queue // nil until the host has connected it
	link          *link  // nil unless the disk is open
}

func newController(ctx context.Context, admin *queue, m *Mapping) *controller {
	c := &controller{
		admin: admin, mapping: m,
		log:     admin.Logger.With("host", admin.connect.Host, "subsystem", admin.connect.Subsystem),
		changed: wait.NewSignal(), lost: wait.NewSignal(), echoed: wait.NewSignal(),
	}
	c.ctx, c.end = context.WithCancel(ctx)
	context.AfterFunc(c.ctx, func() { _ = admin.conn.Close() })
	return c
}

// close ends the controller, and waits for its background work.
func (c *controller) close() {
	c.end()
	c.running.Wait()
}

// accepts reports whether a Connect may become the controller's I/O queue.
func (c *controller) accepts(connect *nvmewire.Connect) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mapping != nil && c.io == nil && c.configuration&enabled != 0 &&
		connect.Host == c.mapping.Host && connect.Subsystem == c.mapping.NQN()
}

func (c *controller) hasMultipath() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.readsANA
}

// attach makes a queue the controller's I/O queue, and opens the disk for a host without multipath.
func (c *controller) attach(q *queue) error {
	c.mu.Lock()
	isAttached, needsOpen := c.io == nil, !c.readsANA
	if isAttached {
		c.io = q
	}
	c.mu.Unlock()
	if !isAttached {
		return errors.New("the controller has an I/O queue already")
	}
	context.AfterFunc(c.ctx, func() { _ = q.conn.Close() })
	if needsOpen {
		if l, _ := c.activate(false); l == nil {
			return errors.New("the volume's gateway is not available")
		}
	}
	return nil
}

// change changes the path, and has the host told.
func (c *controller) change(f func(*path)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(&c.path)
	c.changed.Notify()
}

// sendEvents completes the host's Asynchronous Event Requests, until the controller ends.
func (c *controller) sendEvents() {
	for c.await(c.changed) {
		c.mu.Lock()
		event, some := c.path.nextEvent()
		id := c.eventID
		c.mu.Unlock()
		if some {
			c.admin.complete(id, answer{result: uint64(event)}, true)
		}
	}
}

// await returns false if the controller ends first.
func (c *controller) await(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	case <-c.ctx.Done():
		return false
	}
}

// activate returns the link for the next command, and makes one if the path is in standby. Without a link, it returns
// the command's status. Only the goroutine of the I/O queue calls it, so no further command is read meanwhile.
func (c *controller) activate(needsEcho bool) (*link, nvmewire.Status) {
	c.mu.Lock()
	c.isUsed = c.isUsed || needsEcho
	opens := !c.isUnmapped && c.path.beginOpen()
	c.mu.Unlock()
	if opens {
		ctx, cancel := context.WithTimeout(c.ctx, c.admin.activationTime)
		defer cancel()
		if l, err := c.open(ctx, needsEcho); err != nil {
			c.lose(nil, err)
		} else if err := c.awaitEcho(ctx); err != nil {
			l.fail(err)
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.path.mayForward():
		return c.link, nvmewire.Success
	case c.isUnmapped:
		return nil, nvmewire.AccessDenied
	case !c.readsANA:
		c.hangUp()
	}
	return nil, nvmewire.Inaccessible
}

func (c *controller) open(ctx context.Context, needsEcho bool) (*link, error) {
	u, export, err := c.admin.Mappings.Dial(ctx, c.mapping.Name, c.admin.address)
	if err != nil {
		return nil, err
	}
	disk, err := u.Open(ctx, export, c.log)
	if err != nil {
		u.End()
		return nil, err
	}
	l := newLink(c, disk)
	c.change(func(p *path) {
		c.link, c.size = l, max(c.size, disk.Size)
		p.endOpen(needsEcho)
	})
	l.start()
	c.admin.Counts.Activations.Add(1)
	return l, nil
}

// awaitEcho returns when the path is active, or unavailable.
func (c *controller) awaitEcho(ctx context.Context) error {
	for {
		c.mu.Lock()
		waits := c.path.state == opened || c.path.state == asked
		c.mu.Unlock()
		if !waits {
			return nil
		}
		select {
		case <-c.echoed:
		case <-ctx.Done():
			return errors.New("the host has not answered an asynchronous event")
		}
	}
}

// lose records that a link has ended, or with nil that an open has failed.
func (c *controller) lose(l *link, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.link != l || c.ctx.Err() != nil {
		return
	}
	c.link = nil
	switch {
	case c.isUnmapped, errors.Is(why, nbdproxy.ErrUnmapped):
		c.log.Warn("the host's requests fail", "why", why)
		c.isUnmapped = true
		c.path.become(standby) // the host would wait indefinitely for a path that is unavailable
	case c.readsANA:
		c.log.Info("a path of the host is unavailable", "why", why)
		c.path.lose()
		c.lost.Notify()
	case l != nil && !c.isUsed: // its reconnect would displace the path that the host uses, again and again
		c.log.Info("an unused path is unavailable, and its host has no multipath", "why", why)
		c.path.lose()
		c.path.neverRecovers = true
	default:
		c.log.Warn("a controller has ended, and its host has no multipath, so it has to reconnect", "why", why)
		c.path.lose()
		c.hangUp()
	}
	c.changed.Notify()
	c.echoed.Notify()
}

// hangUp ends the controller before any command fails.
func (c *controller) hangUp() {
	c.end()
	_ = c.io.conn.Close()
}

// keepPath returns the path to standby each time that it is unavailable, until the controller ends.
func (c *controller) keepPath() {
	t := c.admin.timing
	pauses := wait.Backoff(t.firstPause, t.maxPause)
	for returned := (time.Time{}); c.await(c.lost); returned = time.Now() {
		if time.Since(returned) > t.maxPause {
			pauses.Reset()
		}
		for next := pauses.NextBackOff(); wait.Sleep(c.ctx, next+rand.N(next/2)) == nil; next = t.firstPause {
			if _, err := c.askSize(); err == nil || errors.Is(err, nbdproxy.ErrUnmapped) {
				break
			}
		}
		c.change((*path).recover)
	}
}

// askSize returns the disk's present size. Each path asks the gateway, because a host shrinks its disk if any path
// reports an old size.
func (c *controller) askSize() (uint64, error) {
	c.mu.Lock()
	isUnmapped := c.isUnmapped
	c.mu.Unlock()
	if isUnmapped {
		return 0, nbdproxy.ErrUnmapped
	}

	size, err := c.admin.sizeOf(c.ctx, c.mapping.Name, c.admin.searchTime)
	if err != nil {
		return 0, fmt.Errorf("ask the gateway for the disk's size: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.size = max(c.size, size)
	return c.size, nil
}

// followSize tells the host when the disk has grown, until the controller ends. It first waits for the gateway to name
// that size, because the host asks only once.
//
// Once any path has reported the growth, Linux uses no path that has not. So an agent that lacks the control plane
// keeps asking the gateway.
func (c *controller) followSize() {
	t := c.admin.timing
	for known := c.mapping.Size; c.ctx.Err() == nil; {
		now, _, changed := c.admin.find(c.mapping.Host, c.mapping.Name)
		var pause time.Duration
		switch {
		case now.Size > known:
			pause = t.firstPause
		case !c.admin.Mappings.AreCurrent():
			pause = t.sizePause + rand.N(t.sizePause/2)
		default:
			c.await(changed)
			continue
		}

		if size, _ := c.askSize(); size > known {
			known = size
			c.change(func(p *path) { p.hasResized = true })
			continue
		}
		select {
		case <-time.After(pause):
		case <-changed:
		case <-c.ctx.Done():
		}
	}
}

// awaitUnmapping learns the end of the mapping from the control plane. The gateway tells only a path that asks it, and
// the volume may have no gateway any more when the host's next command arrives.
func (c *controller) awaitUnmapping() {
	for pauses := wait.Backoff(c.admin.firstPause, time.Minute); ; {
		_, isKnown, changed := c.admin.find(c.mapping.Host, c.mapping.Name)
		if isKnown {
			pauses.Reset()
			if !c.await(changed) {
				return
			}
			continue
		}
		if c.admin.Mappings.HasEnded(c.ctx, c.mapping) {
			c.log.Warn("the host's requests fail", "why", nbdproxy.ErrUnmapped)
			c.change(func(*path) { c.isUnmapped = true })
			return
		}
		if wait.Sleep(c.ctx, pauses.NextBackOff()) != nil {
			return
		}
	}
}
