package kernel

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/gravenio/graven/volume/frontend/nbd"
)

// The drivers.
const (
	Ublk = "ublk"
	NBD  = "nbd"
)

const (
	blockShift = 12
	blockSize  = 1 << blockShift
	noDevice   = -1 // an index
)

// ErrFixedSize means that a disk can't grow while it is attached.
var ErrFixedSize = errors.New("ublk can't resize a disk before Linux 6.16")

// driver is one of the kernel's ways to a disk.
type driver interface {
	// check says why the driver can't be used.
	check() error
	// find returns the index of the device with a token, or noDevice.
	find(token uint64) (int, error)
	// serve makes the device, or goes on with it, until ctx ends. It owns the link. If the device is lost, it ends all requests, and removes it.
	serve(ctx context.Context, s *service, first *nbd.Link) error
	resize(ctx context.Context, index int, token, size uint64) error
	remove(index int) error
	path(index int) string
}

// service is what a driver needs of a keeper.
type service struct {
	token   uint64
	index   int
	logical uint32                                   // the block size of a new device; one that exists keeps its own
	next    func(context.Context) (*nbd.Link, error) // waits for a gateway
	ready   func(index int) error
}

func driverOf(name string) (driver, error) {
	switch name {
	case Ublk:
		return ublkDriver{}, nil
	case NBD:
		return nbdDriver{}, nil
	}
	return nil, fmt.Errorf("there is no driver %.40q, only ublk and nbd", name)
}

// Choose returns the first of some drivers that this kernel has. It loads modules.
func Choose(names []string) (string, error) {
	var why []string
	for _, name := range names {
		d, err := driverOf(name)
		if err != nil {
			return "", err
		}
		if err = d.check(); err == nil {
			return name, nil
		}
		why = append(why, name+": "+err.Error())
	}
	return "", fmt.Errorf("the kernel has no driver for the disk (%s): install the kernel's modules", strings.Join(why, "; "))
}

// load loads a module, unless the kernel has it.
func load(module string) error {
	if _, err := os.Stat("/sys/module/" + module); err == nil {
		return nil
	}
	if out, err := exec.Command("modprobe", module).CombinedOutput(); err != nil {
		return fmt.Errorf("modprobe %s: %w: %s", module, err, strings.Join(strings.Fields(string(out)), " "))
	}
	return nil
}
