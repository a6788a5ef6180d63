package nvmehost

import (
	"cmp"
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/internal/network/nvmewire"
)

// ErrRejected means that the target has not accepted the host's key.
var ErrRejected = errors.New("the authentication has failed")

// Options describe a host.
type Options struct {
	Host, Subsystem string
	Key             *nvmewire.Key
	Framing         nvmewire.Framing
	KeepAlive       uint32 // the timeout that it asks for, in milliseconds; it sends no keep-alives
	AwaitsR2T       bool   // it sends no data in capsules
	NoMultipath     bool
	IOAddress       string // of its I/O queue, if that differs
}

// Controller is one path.
type Controller struct {
	Admin, IO *Queue // IO is nil for discovery
	// Events gets the first asynchronous events.
	Events chan nvmewire.Event

	isAbandoned atomic.Bool
	running     sync.WaitGroup
}

// Connect makes a controller.
func Connect(address string, o Options) (_ *Controller, err error) {
	c := &Controller{Events: make(chan nvmewire.Event, 1000)}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	if c.Admin, err = DialQueue(address, &o); err != nil {
		return nil, err
	}
	id, err := c.Admin.Connect(0, nvmewire.AnyController)
	if err != nil {
		return nil, err
	}
	enable := nvmewire.NewCommand(nvmewire.OpFabrics, nvmewire.FabricsSetProperty, 0, nvmewire.PropertyConfiguration, 1)
	if _, err = c.Admin.Do(enable, nil); err != nil || o.Subsystem == nvmewire.DiscoveryNQN {
		return c, err
	}
	if !o.NoMultipath {
		if _, err = c.ANA(); err != nil {
			return nil, err
		}
	}

	if c.IO, err = DialQueue(cmp.Or(o.IOAddress, address), &o); err != nil {
		return nil, err
	}
	if _, err = c.IO.Connect(1, id); err != nil {
		return nil, err
	}
	c.running.Go(c.awaitEvents)
	return c, nil
}

// Connect joins the queue to a controller, authenticates if the host has a key, and returns the controller's ID.
func (q *Queue) Connect(queue, controller uint16) (uint16, error) {
	connect := nvmewire.Connect{
		Queue: queue, Size: 127, KeepAlive: q.o.KeepAlive, Controller: controller,
		Subsystem: q.o.Subsystem, Host: q.o.Host,
	}
	c, err := q.Do(connect.Encode())
	if err == nil && c.Result&nvmewire.ConnectAuthenticate != 0 && q.o.Key != nil {
		err = q.authenticate()
	}
	return uint16(c.Result), err
}

func (q *Queue) authenticate() error {
	exchange := func(message []byte) ([]byte, error) {
		send := nvmewire.NewCommand(nvmewire.OpFabrics, nvmewire.FabricsAuthSend, nvmewire.AuthProtocol)
		if _, err := q.Do(send, message); err != nil {
			return nil, err
		}
		receive := nvmewire.NewCommand(nvmewire.OpFabrics, nvmewire.FabricsAuthReceive, nvmewire.AuthProtocol)
		c, err := q.Do(receive, make([]byte, 4096))
		return c.Data, err
	}
	answer, err := exchange(nvmewire.Negotiate(1))
	if challenge, ok := nvmewire.DecodeChallenge(answer); ok {
		answer, err = exchange(challenge.Reply(*q.o.Key, q.o.Host, q.o.Subsystem))
	}
	if err == nil && !nvmewire.IsAccepted(answer) {
		return ErrRejected
	}
	return err
}

func (c *Controller) awaitEvents() {
	for !c.isAbandoned.Load() {
		call, err := c.Admin.Do(nvmewire.NewCommand(nvmewire.OpAsyncEvent, 0), nil)
		if err != nil {
			return
		}
		select {
		case c.Events <- nvmewire.Event(call.Result):
		default:
		}
	}
}

// Abandon gives the controller up, as if the end of its connections were lost in the network.
func (c *Controller) Abandon() { c.isAbandoned.Store(true) }

// Close ends the controller.
func (c *Controller) Close() {
	for _, q := range []*Queue{c.IO, c.Admin} {
		if q != nil {
			q.Close()
		}
	}
	c.running.Wait()
}

// Identify returns a structure.
func (c *Controller) Identify(what, namespace uint32) ([]byte, error) {
	command := nvmewire.NewCommand(nvmewire.OpIdentify, namespace, what)
	call, err := c.Admin.Do(command, make([]byte, nvmewire.IdentifySize))
	return call.Data, err
}

// Log returns a part of a log page.
func (c *Controller) Log(id, offset uint32, n int) ([]byte, error) {
	call, err := c.Admin.Do(nvmewire.NewCommand(nvmewire.OpGetLog, 0, id|uint32(n/4-1)<<16, 0, offset), make([]byte, n))
	return call.Data, err
}

// ANA returns the state of the path.
func (c *Controller) ANA() (nvmewire.ANAState, error) {
	b, err := c.Log(nvmewire.LogANA, 0, 52)
	return nvmewire.ANAState(b[32]), err
}

// Portal is an entry of the discovery log.
type Portal struct{ Subsystem, Address string }

// Discover reads the discovery log.
func (c *Controller) Discover() (all []Portal, _ error) {
	const entrySize = 1024
	b, err := c.Log(nvmewire.LogDiscovery, 0, entrySize)
	for i := range uint32(binary.LittleEndian.Uint64(b[8:])) {
		if b, err = c.Log(nvmewire.LogDiscovery, (i+1)*entrySize, entrySize); err != nil {
			break
		}
		all = append(all, Portal{nvmewire.Text(b[256:512]), nvmewire.Text(b[512:768]) + ":" + nvmewire.Text(b[32:64])})
	}
	return all, err
}

// Blocks returns a command for a range of the namespace.
func Blocks(opcode byte, first uint64, blocks int) nvmewire.Command {
	return nvmewire.NewCommand(opcode, 1, uint32(first), uint32(first>>32), uint32(blocks-1))
}
