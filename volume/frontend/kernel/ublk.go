package kernel

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/frontend/nbd"
)

// Commands for /dev/ublk-control, encoded like those of ioctl, and features.
const (
	ublkReads  = 2<<30 | 32<<16 | 'u'<<8
	ublkWrites = 3<<30 | 32<<16 | 'u'<<8

	ublkGetInfo       = ublkReads | 0x02
	ublkAdd           = ublkWrites | 0x04
	ublkDelete        = ublkWrites | 0x05
	ublkStart         = ublkWrites | 0x06
	ublkStop          = ublkWrites | 0x07
	ublkSetParams     = ublkWrites | 0x08
	ublkStartRecovery = ublkWrites | 0x10
	ublkEndRecovery   = ublkWrites | 0x11
	ublkGetFeatures   = ublkReads | 0x13
	ublkDeleteAsync   = ublkReads | 0x14
	ublkUpdateSize    = ublkWrites | 0x15

	ublkRecovers  = 1<<3 | 1<<4 // requests wait for the next process, which also gets those without an answer
	ublkResizable = 1 << 10

	ublkDead = 0 // the state of a device without a disk
)

// ublkInfo is struct ublksrv_ctrl_dev_info.
type ublkInfo struct {
	Queues, Depth, State, _ uint16
	MaxBytes, ID            uint32
	_                       [2]uint32
	Flags, Token            uint64
	_                       [3]uint64
}

// ublkParams is the begin of struct ublk_params.
type ublkParams struct {
	Length, Types, Attributes                          uint32
	LogicalShift, PhysicalShift, BestShift, LeastShift uint8
	MaxSectors, _                                      uint32
	Sectors, _                                         uint64
	_, DiscardGranularity, MaxDiscard, MaxZeroes       uint32
	MaxDiscardSegments                                 uint16
	_                                                  [3]uint16
}

// ublkDriver is the kernel's driver for disks in user space.
type ublkDriver struct{}

func (ublkDriver) path(index int) string { return "/dev/ublkb" + strconv.Itoa(index) }

// askUblk runs a command for a device. value, unless it is nil, points to what the kernel reads and may change.
func askUblk(op uint32, index int, argument uint64, value any) error {
	control, err := os.OpenFile("/dev/ublk-control", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer control.Close()
	r, err := newRing(1)
	if err != nil {
		return err
	}
	defer r.close()
	buffer, err := mapPrivate(blockSize)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Munmap(buffer) }()
	c := r.command(int(control.Fd()), op, 0)
	binary.NativeEndian.PutUint32(c, uint32(index))
	binary.NativeEndian.PutUint16(c[4:], math.MaxUint16) // no queue
	binary.NativeEndian.PutUint64(c[16:], argument)
	if value != nil {
		n, err := binary.Encode(buffer, binary.NativeEndian, value)
		if err != nil {
			return err
		}
		binary.NativeEndian.PutUint16(c[6:], uint16(n))
		binary.NativeEndian.PutUint64(c[8:], address(buffer))
	}
	var result int32
	if err := r.wait(func(_ uint64, n int32) { result = n }); err != nil {
		return err
	}
	if result < 0 {
		return unix.Errno(-result)
	}
	if value != nil {
		_, err = binary.Decode(buffer, binary.NativeEndian, value)
	}
	return err
}

func ublkFeatures() (features uint64, err error) {
	err = askUblk(ublkGetFeatures, noDevice, 0, &features)
	return features, err
}

func (ublkDriver) check() error {
	if err := load("ublk_drv"); err != nil {
		return err
	}
	if _, err := ublkFeatures(); err != nil {
		return fmt.Errorf("it needs Linux 6.5 or newer: %w", err)
	}
	return nil
}

func (d ublkDriver) find(token uint64) (int, error) {
	all, err := filepath.Glob("/dev/ublkc*")
	for _, path := range all {
		var info ublkInfo
		index, _ := strconv.Atoi(strings.TrimPrefix(path, "/dev/ublkc"))
		switch err := askUblk(ublkGetInfo, index, 0, &info); {
		case errors.Is(err, unix.ENODEV), err == nil && info.Token != token:
		case err != nil:
			return noDevice, fmt.Errorf("look at %s: %w", path, err)
		case info.State == ublkDead: // its keeper has ended before the disk was made
			return noDevice, d.remove(index)
		default:
			return index, nil
		}
	}
	return noDevice, err
}

// add makes a device, which has no disk yet.
func (d ublkDriver) add(token, size uint64, logical uint32) (int, error) {
	features, err := ublkFeatures()
	if err != nil {
		return noDevice, err
	}
	info := ublkInfo{Queues: 1, Depth: queueDepth, MaxBytes: longestRequest, ID: math.MaxUint32, Flags: ublkRecovers | features&ublkResizable, Token: token}
	if err := askUblk(ublkAdd, noDevice, 0, &info); errors.Is(err, unix.EACCES) {
		return noDevice, errors.New("no ublk device is free: raise /sys/module/ublk_drv/parameters/ublks_max")
	} else if err != nil {
		return noDevice, fmt.Errorf("the kernel makes no ublk device: %w", err)
	}
	const basicAndDiscard, longestTrim = 3, 1 << 30
	p := ublkParams{ // without a write cache, so that the kernel sends no flush
		Types: basicAndDiscard, LogicalShift: uint8(bits.TrailingZeros32(logical)), PhysicalShift: blockShift, BestShift: blockShift, LeastShift: blockShift,
		MaxSectors: longestRequest / sector, Sectors: size / sector,
		DiscardGranularity: blockSize, MaxDiscard: longestTrim / sector, MaxZeroes: longestTrim / sector, MaxDiscardSegments: 1,
	}
	p.Length = uint32(binary.Size(p))
	if err := askUblk(ublkSetParams, int(info.ID), 0, &p); err != nil {
		return noDevice, errors.Join(fmt.Errorf("describe the disk to ublk: %w", err), d.remove(int(info.ID)))
	}
	return int(info.ID), nil
}

// recoverUblk waits until the kernel has noticed that the last keeper has ended.
func recoverUblk(ctx context.Context, index int) error {
	for {
		if err := askUblk(ublkStartRecovery, index, 0, nil); !errors.Is(err, unix.EBUSY) {
			return err
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
}

func (d ublkDriver) serve(ctx context.Context, s *service, first *nbd.Link) (err error) {
	defer first.Close()
	index, start := s.index, uint32(ublkEndRecovery)
	if index == noDevice {
		index, err = d.add(s.token, first.Size, s.logical)
		start = ublkStart
	} else {
		err = recoverUblk(ctx, index)
	}
	if err != nil {
		return err
	}
	q, err := openQueue(index)
	if err != nil {
		return err
	}
	defer q.close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(q.run()) }()
	go func() { // the kernel reads the table of partitions meanwhile
		err := askUblk(start, index, uint64(os.Getpid()), nil)
		if err == nil {
			err = s.ready(index)
		}
		if err != nil {
			cancel(fmt.Errorf("start %s: %w", d.path(index), err))
		}
	}()
	if err = q.forwarder.Run(ctx, first, s.next); errors.Is(err, ErrLost) {
		q.forwarder.Fail()
		err = errors.Join(err, askUblk(ublkStop, index, 0, nil))
	}
	return err
}

func (ublkDriver) resize(_ context.Context, index int, _, size uint64) error {
	if features, err := ublkFeatures(); err != nil || features&ublkResizable == 0 {
		return errors.Join(err, ErrFixedSize)
	}
	return askUblk(ublkUpdateSize, index, size/sector, nil)
}

func (ublkDriver) remove(index int) error {
	if askUblk(ublkDeleteAsync, index, 0, nil) == nil {
		return nil
	}
	// Before Linux 6.9, the command removes the disk, and then waits for as long as a program has that open.
	done := make(chan error, 1)
	go func() { done <- askUblk(ublkDelete, index, 0, nil) }()
	select {
	case err := <-done:
		return err
	case <-time.After(5 * time.Second):
		return nil
	}
}
