package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/kernel"
)

// attachTime is how long attach and detach wait for the services, which may have to open or store a volume.
const attachTime = 3 * time.Minute

var volumeName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)

// attachment is a volume as a disk of this host's kernel.
type attachment struct {
	*app
	name    string
	disk    kernel.Disk
	socket  string
	drivers []string
	chosen  bool // the command names the drivers
}

// attached is what `volume attach` prints.
type attached struct {
	Volume string `json:"volume"`
	Device string `json:"device"`
	Link   string `json:"link"`
	Driver string `json:"driver"`
	Size   uint64 `json:"size_bytes"`
}

func diskOf(volume string) kernel.Disk { return kernel.Disk("/run/graven/disks/" + volume) }

func (t *attachment) is(name string) error {
	if !volumeName.MatchString(name) {
		return usagef("%.80q is no volume's name: `graven volume ls` lists them", name)
	}
	if os.Geteuid() != 0 {
		return withHint(errors.New("only root can change the kernel's disks"), "repeat the command with sudo")
	}
	t.name, t.disk = name, diskOf(name)
	return nil
}

func checkDrivers(drivers []string) error {
	for _, d := range drivers {
		if d != kernel.Ublk && d != kernel.NBD {
			return usagef("--driver is %.40q: must be ublk, nbd or both", d)
		}
	}
	if len(drivers) == 0 {
		return usagef("--driver is empty: must be ublk, nbd or both")
	}
	return nil
}

func newVolumeAttach(a *app) *cobra.Command {
	t := attachment{app: a}
	var foreground bool
	cmd := &cobra.Command{
		Use:   "attach NAME",
		Short: "Attach a volume to this host as a block device",
		Long: `Attach a volume to this host as a block device, and print the device. File
systems on the device survive a crash, an upgrade or a replacement of the
gateway: their requests wait for the next gateway. Run the command as root.

The command starts the services graven-volume@NAME and graven-disk@NAME. If
you have started the gateway by hand, it starts a process in the background
instead, which keeps the disk.

If the volume is already attached, the command updates the device to the
volume's size, and prints the device again.`,
		Example: `  graven volume attach v1
  mkfs.ext4 "$(graven volume attach v1)"
  graven volume attach v1 --driver nbd
  graven volume attach v1 --socket /run/user/1000/graven/v1.sock`,
		Args: exactly("NAME"),
	}
	f := cmd.Flags()
	f.StringSliceVar(&t.drivers, "driver", []string{kernel.Ublk, kernel.NBD}, "the kernel's `DRIVERS` to try, in this order, also at the next boot; before Linux 6.16, only nbd can grow a disk that is attached")
	f.StringVar(&t.socket, "socket", "", "`PATH` of the socket of a gateway that you have started")
	f.BoolVar(&foreground, "foreground", false, "keep the disk in this process, as a service does; the disk outlasts it")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if err := cmp.Or(checkDrivers(t.drivers), t.is(args[0])); err != nil {
			return err
		}
		if t.chosen = f.Changed("driver"); !t.chosen {
			t.recallDrivers()
		}
		if t.socket != "" || foreground {
			if t.socket, err = socketOf(t.socket, t.name); err != nil {
				return err
			}
		}
		if foreground {
			return t.keep(cmd.Context())
		}
		return t.change(cmd.Context(), t.attach)
	}
	return cmd
}

// change calls f while no other command attaches or detaches the volume.
func (t *attachment) change(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, attachTime, fmt.Errorf("the gateway of volume %s has not answered for %.0f minutes: see its log, and `graven status`", t.name, attachTime.Minutes()))
	defer cancel()
	unlock, err := t.disk.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	return f(ctx)
}

func (t *attachment) show(r kernel.Record) error {
	return t.showValue(attached{t.name, r.Device, t.disk.Link(), r.Driver, r.Size}, func(t *table) { t.row(r.Device) })
}

func (t *attachment) attach(ctx context.Context) error {
	r, err := t.disk.Refresh(ctx)
	isNew := errors.Is(err, kernel.ErrNoKeeper) || errors.Is(err, kernel.ErrLost)
	if errors.Is(err, kernel.ErrNoKeeper) {
		r, err = t.start(ctx)
	}
	if errors.Is(err, kernel.ErrLost) {
		note(t.err, "%s is replaced, since %v. Unmount what was on it.", r.Device, err)
		r, err = t.replace(ctx, r)
	}
	if errors.Is(err, kernel.ErrFixedSize) {
		note(t.err, "The disk keeps its %s until it is detached: %v.", humanSize(r.Size), err)
	} else if err != nil {
		return err
	}
	if t.chosen && t.byUnits(r) {
		t.rememberDrivers()
	}
	if t.chosen && !slices.Contains(t.drivers, r.Driver) {
		note(t.err, "The disk keeps the driver %s until it is detached.", r.Driver)
	}
	if isNew {
		t.noteMisfit(r)
	}
	return t.show(r)
}

// noteMisfit says if the disk has something that was made for another block size.
func (t *attachment) noteMisfit(r kernel.Record) {
	if gateway, err := readLockFile(r.Socket); err == nil && gateway.BlockSize == 0 {
		note(t.err, "The disk has blocks of %d bytes, whatever the volume's setting: its gateway, or an API server, is older than 0.7.0.", formerBlockSize)
	}
	if what, needs := r.Misfit(); what != "" {
		note(t.err, "The disk has %s that Linux can't use with this block size. Detach it, and run `graven volume set %s --block-size %d`.", what, t.name, needs)
	}
}

// replace makes a new disk for one that is lost.
func (t *attachment) replace(ctx context.Context, lost kernel.Record) (kernel.Record, error) {
	if t.socket == "" && !t.byUnits(lost) {
		t.socket = lost.Socket
	}
	if err := t.remove(ctx); err != nil {
		return lost, err
	}
	unlock, err := t.disk.Lock(ctx) // the lock has gone with the folder
	if err != nil {
		return lost, err
	}
	defer unlock()
	if r, err := t.disk.Refresh(ctx); !errors.Is(err, kernel.ErrNoKeeper) {
		return r, err
	}
	return t.start(ctx)
}

// start starts a keeper, and waits for its disk. It leaves nothing behind of a disk that was never made.
func (t *attachment) start(ctx context.Context) (r kernel.Record, err error) {
	if r, err = t.disk.Record(); err != nil {
		return r, err
	}
	if r.Device == "" {
		defer func() {
			if err != nil {
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), attachTime)
				defer cancel()
				err = errors.Join(err, t.remove(ctx))
			}
		}()
		if err := t.plan(ctx, &r); err != nil {
			return r, err
		}
	}
	r.Error = ""
	if err := t.disk.Store(r); err != nil {
		return r, err
	}
	if t.byUnits(r) {
		if err := systemctl(ctx, "start", t.name); err != nil {
			return r, withHint(fmt.Errorf("start the gateway of volume %s: %w", t.name, err), "`journalctl -u graven-volume@%s` says why", t.name)
		}
		err = runSystemctl(ctx, "start", "graven-disk@"+t.name+".service", "--no-block")
	} else {
		err = t.startKeeper(r.Socket)
	}
	for ; err == nil; err = sleep(ctx, 50*time.Millisecond) {
		if r, err = t.disk.Refresh(ctx); !errors.Is(err, kernel.ErrNoKeeper) {
			break
		}
		if r, err = t.disk.Record(); err != nil || r.Error != "" {
			return r, cmp.Or(err, fmt.Errorf("attach volume %s: %s", t.name, r.Error))
		}
	}
	return r, err
}

// plan chooses the driver and the gateway of a new disk.
func (t *attachment) plan(ctx context.Context, r *kernel.Record) (err error) {
	if r.Driver, err = kernel.Choose(t.drivers); err != nil {
		return err
	}
	r.Socket = cmp.Or(t.socket, defaultSocket(t.name))
	_, missing := os.Stat(r.Socket)
	switch {
	case missing == nil:
	case t.socket == "" && hasSystemd():
		r.Socket = unitSocket(t.name)
		r.OwnsGateway = r.OwnsGateway || systemctl(ctx, "is-active", t.name) != nil
	default:
		return withHint(fmt.Errorf("no gateway serves volume %s at %s", t.name, r.Socket), "start `graven volume serve %s`, and name the socket that it prints with --socket", t.name)
	}
	return nil
}

func hasSystemd() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

func (t *attachment) byUnits(r kernel.Record) bool {
	return r.Socket == unitSocket(t.name) && hasSystemd()
}

// startKeeper starts a keeper that outlasts this command and its terminal.
func (t *attachment) startKeeper(socket string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(string(t.disk), "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(self, "volume", "attach", t.name, "--foreground", "--socket", socket)
	cmd.Args[0], cmd.Dir, cmd.Env = "graven", "/", []string{"PATH=" + os.Getenv("PATH")}
	cmd.Stderr, cmd.SysProcAttr = log, &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}

func (t *attachment) keep(ctx context.Context) error {
	log, err := newLogger(t.logTo(), "info")
	if err != nil {
		return err
	}
	becomeFlusher(ctx, log)
	if r, _ := t.disk.Record(); r.Device != "" { // the restart of the service does not wait for a gateway
		notifyReady()
	}
	return kernel.Keep(ctx, t.disk, kernel.Options{
		Name: t.name, Socket: t.socket, Drivers: t.drivers, Logger: log,
		Identify: func() (id kernel.Identity, err error) {
			var r gatewayRecord
			text, err := os.ReadFile(t.socket + ".lock")
			if err == nil {
				err = json.Unmarshal(text, &r)
			}
			if r.Gone {
				return id, err
			}
			return kernel.Identity{VolumeID: r.VolumeID, Memory: uint64(r.MemoryID), Departures: r.Departures}, err
		},
		BlockSize: func() (uint32, error) {
			r, err := readLockFile(t.socket)
			return uint32(r.BlockSize), err
		},
		Ready: func(r kernel.Record) {
			_ = t.show(r) // the disk works without a reader
			notifyReady()
		},
		ShutsDown: func() bool {
			out, _ := exec.Command("systemctl", "is-system-running").Output() // it fails in each state but one
			return strings.TrimSpace(string(out)) == "stopping"
		},
	})
}

// notAttached refuses a command that changes a volume's contents under a disk of this host, whose cache would then damage them.
func notAttached(v *openapi.Volume) error {
	if r, _ := diskOf(v.Name).Record(); r.VolumeID != v.VolumeID || r.Lost != "" {
		return nil
	}
	return withHint(fmt.Errorf("volume %s is attached to this host", v.Name), "unmount it, and run `graven volume detach %s` first; add --force if it hangs", v.Name)
}

// growAttached tells the kernel of a new size, if the volume is attached here. It reports whether it is.
func (a *app) growAttached(ctx context.Context, name, volumeID string) (bool, error) {
	if r, err := diskOf(name).Record(); err != nil || r.VolumeID != volumeID {
		return false, nil //nolint:nilerr // only root can read the record
	}
	r, err := diskOf(name).Refresh(ctx)
	if err != nil {
		remedy := "run `graven volume attach " + name + "` when the disk works again"
		if errors.Is(err, kernel.ErrFixedSize) || errors.Is(err, kernel.ErrLost) {
			remedy = "unmount, detach and attach it"
		}
		return true, withHint(fmt.Errorf("volume %s has grown, but not its disk on this host: %w", name, err), "%s", remedy)
	}
	note(a.err, "%s has the new size. Now enlarge its file system.", r.Device)
	return true, nil
}
