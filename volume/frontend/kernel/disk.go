package kernel

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/wait"
)

// Disk is the folder with what is known about one disk.
type Disk string

// Record is what a disk's keepers know.
type Record struct {
	Driver string `json:"driver"`
	Socket string `json:"socket"`          // of the gateway
	Token  uint64 `json:"token,omitempty"` // by which the device is found
	Identity
	Device string `json:"device,omitempty"`
	Size   uint64 `json:"size_bytes,omitempty"` // of the device
	PID    int    `json:"pid,omitempty"`        // of the last keeper
	Lost   string `json:"lost,omitempty"`       // why all requests fail
	Error  string `json:"error,omitempty"`      // with which the last keeper has ended; in an answer, why the request has failed

	// OwnsGateway says that the gateway was started for this disk.
	OwnsGateway bool `json:"owns_gateway,omitempty"`
}

// Identity says whose disk a gateway serves. A kernel's disk is lost when it changes.
type Identity struct {
	VolumeID   string `json:"volume_id,omitempty"`
	Memory     uint64 `json:"memory_id,omitempty"`  // of the place in which departures are counted
	Departures uint64 `json:"departures,omitempty"` // of the volume from this host
}

// Errors; test with errors.Is.
var (
	// ErrLost: the disk must not be used any more.
	ErrLost = errors.New("the disk is lost")
	// ErrNoKeeper: no process keeps the disk.
	ErrNoKeeper = errors.New("no process keeps the disk")
	// ErrBusy: the disk is mounted or open.
	ErrBusy = errors.New("in use")
)

// What a caller can ask of a keeper.
const (
	askRefresh = 'r'
	askRemove  = 'x'
)

func (d Disk) file(name string) string { return filepath.Join(string(d), name) }

// Link is a path of the device that is the same after each attachment.
func (d Disk) Link() string { return d.file("disk") }

// Record returns the record, which is empty if there is none.
func (d Disk) Record() (r Record, err error) {
	text, err := os.ReadFile(d.file("record.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		return r, fmt.Errorf("read the record in %s: %w", d, err)
	}
	return r, nil
}

// Store replaces the record. While a keeper runs, only that calls it.
func (d Disk) Store(r Record) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return atomicfile.Replace(d.file("record.json"), atomicfile.Options{Temporary: "next.json"}, atomicfile.Bytes(text))
}

// Lock makes the folder, and waits until no other caller attaches or detaches the disk.
func (d Disk) Lock(ctx context.Context) (unlock func(), err error) {
	for {
		f, err := d.tryLock("changing")
		if err == nil {
			return func() { _ = f.Close() }, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if err := pause(ctx); err != nil {
			return nil, err
		}
	}
}

func (d Disk) tryLock(name string) (*os.File, error) {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(d.file(name), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	var info unix.Stat_t
	if err = errors.Join(unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.Fstat(int(f.Fd()), &info)); err == nil && info.Nlink == 0 {
		err = fs.ErrNotExist // the last holder has removed the folder
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Refresh waits until the disk works, gives it the volume's size, and returns its record.
func (d Disk) Refresh(ctx context.Context) (Record, error) { return d.ask(ctx, askRefresh) }

func (d Disk) ask(ctx context.Context, what byte) (r Record, err error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", d.file("control"))
	if err == nil {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		if _, err = conn.Write([]byte{what}); err == nil {
			err = json.NewDecoder(conn).Decode(&r)
		}
	}
	switch {
	case ctx.Err() != nil:
		return r, context.Cause(ctx)
	case err != nil:
		return r, fmt.Errorf("%w: %w", ErrNoKeeper, err)
	case r.Lost != "":
		return r, lost(r.Lost)
	case r.Error == ErrFixedSize.Error():
		return r, ErrFixedSize
	case r.Error != "":
		return r, errors.New(r.Error)
	}
	return r, nil
}

func lost(why string) error { return fmt.Errorf("%w: %s", ErrLost, why) }

// Remove takes the disk from the kernel, and removes its folder. Requests that wait fail. stop has to end the keeper, if one runs.
func (d Disk) Remove(ctx context.Context, stop func(pid int) error) error {
	r, err := d.ask(ctx, askRemove)
	if errors.Is(err, ErrNoKeeper) {
		r.PID = 0
	}
	if err := stop(r.PID); err != nil {
		return err
	}
	for {
		f, err := d.tryLock("keeping")
		if err == nil {
			defer f.Close()
			break
		}
		if err := pause(ctx); err != nil {
			return fmt.Errorf("the disk's keeper does not end: %w", err)
		}
	}
	if r, err = d.Record(); err == nil {
		err = r.removeDevice()
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(string(d))
}

func (r *Record) find() (driver, int, error) {
	d, err := driverOf(r.Driver)
	if err != nil || r.Token == 0 {
		return d, noDevice, err
	}
	index, err := d.find(r.Token)
	return d, index, err
}

func (r *Record) removeDevice() error {
	if r.Token == 0 {
		return nil
	}
	d, index, err := r.find()
	if err != nil || index == noDevice {
		return err
	}
	return d.remove(index)
}

// CheckUnused returns ErrBusy, with the user, while the device is mounted or open. Otherwise it writes what the kernel still has for it.
func (r *Record) CheckUnused(ctx context.Context) (err error) {
	if _, index, err := r.find(); r.Device == "" || index == noDevice && err == nil { // another disk may have its name by now
		return nil
	}
	for range 20 { // udev opens it for a moment after each change
		if err = user(ctx, r.Device); err == nil || pause(ctx) != nil {
			break
		}
	}
	return err
}

func user(ctx context.Context, device string) error {
	f, err := os.OpenFile(device, os.O_RDONLY|unix.O_EXCL, 0)
	if errors.Is(err, unix.EBUSY) {
		return fmt.Errorf("%s is %w: it is mounted, or another device stands on it", device, ErrBusy)
	}
	if err != nil {
		return nil // a disk that is lost can't be opened
	}
	defer f.Close()
	own := fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), f.Fd())
	all, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, fd := range all {
		if fd != own && isOn(fd, device) {
			return fmt.Errorf("%s is %w: process %s has it open", device, ErrBusy, strings.Split(fd, "/")[2])
		}
	}
	loops, _ := filepath.Glob("/sys/block/loop*/loop/backing_file")
	for _, file := range loops {
		if path, _ := os.ReadFile(file); isOn(strings.TrimSpace(string(path)), device) {
			return fmt.Errorf("%s is %w: %s stands on it", device, ErrBusy, strings.Split(file, "/")[3])
		}
	}
	synced := make(chan struct{})
	go func() { _ = f.Sync(); close(synced) }() // it fails for a disk that is lost
	select {
	case <-synced:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%s is %w: writes wait for its gateway", device, ErrBusy)
	}
}

// isOn reports whether a path leads to a device, or to one of its partitions. A container has other names for them.
func isOn(path, device string) bool {
	var s unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &s) != nil || s.Mode&unix.S_IFMT != unix.S_IFBLK {
		return false
	}
	at, _ := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", s.Rdev_major, s.Rdev_minor))
	return slices.Contains(strings.Split(at, "/"), filepath.Base(device))
}

// pause waits before something is tried again.
func pause(ctx context.Context) error {
	return wait.Sleep(ctx, 50*time.Millisecond)
}
