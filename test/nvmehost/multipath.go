package nvmehost

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/wait"
)

// Discover returns what discovery at an address shows a host.
func Discover(address, host string) ([]Portal, error) {
	c, err := Connect(address, Options{Host: host, Subsystem: nvmewire.DiscoveryNQN})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Discover()
}

// Disk is a device with a path through each of several agents. Like Linux, it keeps a path until that fails, and then
// repeats the command on the next one. It is for one goroutine.
type Disk struct {
	BlockSize int // 512 unless the caller changes it

	o         Options
	addresses []string
	paths     []*Controller // nil where it has to connect
	present   int
}

// NewDisk connects to the addresses that answer. It connects to the others when it needs them.
func NewDisk(o Options, addresses ...string) *Disk {
	d := &Disk{BlockSize: 512, o: o, addresses: addresses, paths: make([]*Controller, len(addresses))}
	for i, address := range addresses {
		d.paths[i], _ = Connect(address, o)
	}
	return d
}

// Path returns the controller at an address, or nil.
func (d *Disk) Path(i int) *Controller { return d.paths[i] }

// Present returns the number of the path that gets the next command.
func (d *Disk) Present() int { return d.present }

// Prefer has a path get the next command.
func (d *Disk) Prefer(i int) { d.present = i }

// Do returns when a command has succeeded, when the target has refused it permanently, or when ctx ends.
func (d *Disk) Do(ctx context.Context, command nvmewire.Command, data []byte) (call *Call, err error) {
	for ; ; d.present = (d.present + 1) % len(d.paths) {
		if call, err = d.try(ctx, command, data); err == nil || isFinal(err) {
			return call, err
		}
		if wait.Sleep(ctx, 10*time.Millisecond) != nil {
			return nil, fmt.Errorf("no path works: %w", err)
		}
	}
}

func isFinal(err error) bool {
	status, ok := errors.AsType[StatusError](err)
	isPassing := nvmewire.Status(status) == nvmewire.Inaccessible || nvmewire.Status(status) == nvmewire.ControllerBusy
	return (ok && !isPassing) || errors.Is(err, ErrRejected)
}

func (d *Disk) try(ctx context.Context, command nvmewire.Command, data []byte) (_ *Call, err error) {
	if d.paths[d.present] == nil {
		if d.paths[d.present], err = Connect(d.addresses[d.present], d.o); err != nil {
			return nil, err
		}
	}
	c := d.paths[d.present]
	defer context.AfterFunc(ctx, c.IO.Close)()
	call, err := c.IO.Do(command, data)
	if err != nil && !errors.As(err, new(StatusError)) {
		c.Close()
		d.paths[d.present] = nil
	}
	return call, err
}

// page returns a command for 4 KiB at an offset, and room for its data.
func (d *Disk) page(opcode byte, off int64) (nvmewire.Command, []byte) {
	const size = 4096
	return Blocks(opcode, uint64(off)/uint64(d.BlockSize), size/d.BlockSize), make([]byte, size)
}

// Put writes a number into 4 KiB at an offset.
func (d *Disk) Put(ctx context.Context, off int64, value uint64) error {
	command, data := d.page(nvmewire.OpWrite, off)
	binary.LittleEndian.PutUint64(data, value)
	_, err := d.Do(ctx, command, data)
	return err
}

// Get is the reverse of Put.
func (d *Disk) Get(ctx context.Context, off int64) (uint64, error) {
	command, data := d.page(nvmewire.OpRead, off)
	call, err := d.Do(ctx, command, data)
	if err != nil {
		return 0, err
	}
	return binary.LittleEndian.Uint64(call.Data), nil
}

// Close ends all paths.
func (d *Disk) Close() {
	for i, c := range d.paths {
		if d.paths[i] = nil; c != nil {
			c.Close()
		}
	}
}

// Size returns the disk's size in bytes, as this path names it.
func (c *Controller) Size() (uint64, error) {
	b, err := c.Identify(nvmewire.IdentifyNamespace, 1)
	if err != nil {
		return 0, err
	}
	return binary.LittleEndian.Uint64(b) << b[130], nil // NSZE and LBADS
}
