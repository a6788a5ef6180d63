package kernel

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/mdlayher/genetlink"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/frontend/nbd"
)

// Commands and attributes of the kernel's netlink family nbd.
const (
	nbdConnect     = 1
	nbdDisconnect  = 2
	nbdReconfigure = 3

	nbdIndex       = 1
	nbdSize        = 2
	nbdBlockSize   = 3
	nbdTimeout     = 4
	nbdServerFlags = 5
	nbdSockets     = 7
	nbdDeadTimeout = 8
	nbdBackend     = 10
)

const (
	nbdPatience = 365 * 24 * 60 * 60 // seconds for which requests wait for a connection
	// nbdLookAgain is after how many milliseconds the kernel looks at a request without an answer. Only then it repeats one whose connection was
	// replaced. Unlike the timeout of netlink, this one ends no connection whose gateway is slow.
	nbdLookAgain = "2000"
)

// nbdDriver is the kernel's NBD client.
type nbdDriver struct{}

func (nbdDriver) path(index int) string { return "/dev/nbd" + strconv.Itoa(index) }

func backend(token uint64) string { return fmt.Sprintf("graven-%016x", token) }

func (nbdDriver) check() error {
	if err := load("nbd"); err != nil {
		return err
	}
	c, _, err := dialNBD()
	if err != nil {
		return err
	}
	return c.Close()
}

func dialNBD() (*genetlink.Conn, genetlink.Family, error) {
	c, err := genetlink.Dial(nil)
	if err != nil {
		return nil, genetlink.Family{}, err
	}
	family, err := c.GetFamily("nbd")
	if err != nil {
		return nil, family, errors.Join(fmt.Errorf("find the netlink family nbd, which only the host's network namespace has: %w", err), c.Close())
	}
	return c, family, nil
}

// askNBD sends a command, with a link for the kernel to keep, or nil. It returns the index in the answer, if there is one.
func askNBD(command uint8, link *nbd.Link, attributes func(*netlink.AttributeEncoder)) (int, error) {
	e := netlink.NewAttributeEncoder()
	attributes(e)
	if link != nil {
		defer link.Close()
		raw, err := link.Conn.(syscall.Conn).SyscallConn() //nolint:forcetypeassert // a unix socket
		if err == nil {
			err = raw.Control(func(fd uintptr) {
				e.Nested(nbdSockets, func(all *netlink.AttributeEncoder) error {
					all.Nested(1, func(one *netlink.AttributeEncoder) error { one.Uint32(1, uint32(fd)); return nil })
					return nil
				})
			})
		}
		if err != nil {
			return noDevice, err
		}
	}
	data, err := e.Encode()
	if err != nil {
		return noDevice, err
	}
	c, family, err := dialNBD()
	if err != nil {
		return noDevice, err
	}
	defer c.Close()
	answers, err := c.Execute(genetlink.Message{Header: genetlink.Header{Command: command, Version: family.Version}, Data: data}, family.ID, netlink.Request|netlink.Acknowledge)
	if err != nil || command != nbdConnect {
		return noDevice, err
	}
	return indexIn(answers[0]), nil
}

func indexIn(m genetlink.Message) int {
	for d, err := netlink.NewAttributeDecoder(m.Data); err == nil && d.Next(); {
		if d.Type() == nbdIndex {
			return int(d.Uint32())
		}
	}
	return noDevice
}

func (nbdDriver) find(token uint64) (int, error) {
	all, err := filepath.Glob("/sys/block/nbd*/backend")
	for _, file := range all {
		if text, _ := os.ReadFile(file); strings.TrimSpace(string(text)) == backend(token) {
			return strconv.Atoi(strings.TrimPrefix(filepath.Base(filepath.Dir(file)), "nbd"))
		}
	}
	return noDevice, err
}

func (d nbdDriver) serve(ctx context.Context, s *service, first *nbd.Link) error {
	defer first.Close()
	events, family, err := dialNBD()
	if err != nil {
		return err
	}
	defer events.Close()
	for _, g := range family.Groups { // before the connection can end
		if err := events.JoinGroup(g.ID); err != nil {
			return fmt.Errorf("follow the kernel's NBD connections: %w", err)
		}
	}
	index, err := d.begin(s, first)
	if err != nil {
		return err
	}
	if err := s.ready(index); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = events.Close() })()
	for {
		link, err := (*nbd.Link)(nil), awaitDeadLink(events, index)
		if err == nil {
			link, err = s.next(ctx)
		}
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if errors.Is(err, ErrLost) {
			return errors.Join(err, d.remove(index))
		}
		if err == nil {
			err = reconnect(index, s.token, link)
		}
		if err != nil {
			return err
		}
	}
}

// begin makes the device, or gives it a connection if it has none.
func (nbdDriver) begin(s *service, link *nbd.Link) (index int, err error) {
	if index = s.index; index != noDevice {
		err = reconnect(index, s.token, link)
	} else if index, err = askNBD(nbdConnect, link, func(e *netlink.AttributeEncoder) {
		e.Uint64(nbdSize, link.Size)
		e.Uint64(nbdBlockSize, uint64(s.logical))
		e.Uint64(nbdServerFlags, uint64(link.Flags))
		e.Uint64(nbdDeadTimeout, nbdPatience)
		e.String(nbdBackend, backend(s.token))
	}); err != nil {
		err = fmt.Errorf("the kernel makes no NBD device: %w", err)
	} else {
		err = nbdDriver{}.makeWritable(index)
	}
	if err != nil {
		return noDevice, err
	}
	return index, bePatient(index, s.token) // also if the last keeper has ended during a resize
}

// makeWritable clears the read-only flag, which a device keeps from its last disk.
func (d nbdDriver) makeWritable(index int) error {
	if flag, _ := os.ReadFile(fmt.Sprintf("/sys/block/nbd%d/ro", index)); string(flag) != "1\n" {
		return nil
	}
	f, err := os.Open(d.path(index))
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.IoctlSetPointerInt(int(f.Fd()), unix.BLKROSET, 0)
}

// awaitDeadLink returns when the connection of a device may have ended.
func awaitDeadLink(events *genetlink.Conn, index int) error {
	for {
		all, _, err := events.Receive()
		if errors.Is(err, syscall.ENOBUFS) { // events were dropped
			return nil
		}
		if err != nil {
			return err
		}
		for _, m := range all {
			if indexIn(m) == index {
				return nil
			}
		}
	}
}

// reconnect offers a link. The kernel drops it if its connection works.
func reconnect(index int, token uint64, link *nbd.Link) error {
	if err := reconfigure(index, token, link, func(*netlink.AttributeEncoder) {}); err != nil {
		return fmt.Errorf("give nbd%d a connection: %w", index, err)
	}
	return nil
}

func reconfigure(index int, token uint64, link *nbd.Link, change func(*netlink.AttributeEncoder)) error {
	_, err := askNBD(nbdReconfigure, link, func(e *netlink.AttributeEncoder) {
		e.Uint32(nbdIndex, uint32(index))
		e.String(nbdBackend, backend(token))
		change(e)
	})
	return err
}

func (nbdDriver) remove(index int) error {
	_, err := askNBD(nbdDisconnect, nil, func(e *netlink.AttributeEncoder) { e.Uint32(nbdIndex, uint32(index)) })
	return err
}
