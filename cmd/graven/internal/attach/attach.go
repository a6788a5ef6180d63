package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/frontend/kernel"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// attachTime is how long attach and detach wait for the services, which may have to open or store a volume.
const attachTime = 3 * time.Minute

var volumeName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)

// Options say how a volume is attached.
type Options struct {
	Socket  string   // of a gateway that the user has started, or ""
	Drivers []string // to try, in this order
	Chosen  bool     // the user has named the drivers; otherwise an earlier choice overrides them
}

// Attachment is a volume as a disk of this host's kernel.
type Attachment struct {
	name    string
	disk    kernel.Disk
	socket  string
	drivers []string
	chosen  bool
	notes   io.Writer
}

// Attached is what `volume attach` prints.
type Attached struct {
	Volume string `json:"volume"`
	Device string `json:"device"`
	Link   string `json:"link"`
	Driver string `json:"driver"`
	Size   uint64 `json:"size_bytes"`
}

// New returns the attachment of a volume, which need not exist. It writes notes for the user to notes.
func New(name string, o Options, notes io.Writer) (_ *Attachment, err error) {
	if !volumeName.MatchString(name) {
		return nil, fault.Invalidf("%.80q is no volume's name: `graven volume ls` lists them", name)
	}
	if os.Geteuid() != 0 {
		return nil, fault.WithHint(errors.New("only root can change the kernel's disks"), "repeat the command with sudo")
	}
	t := &Attachment{name: name, disk: socket.DiskOf(name), drivers: o.Drivers, chosen: o.Chosen, notes: notes}
	if !t.chosen {
		t.recallDrivers()
	}
	if o.Socket != "" {
		t.socket, err = socket.Path(o.Socket, name)
	}
	return t, err
}

// Link returns the path of the disk that does not depend on its driver.
func (t *Attachment) Link() string { return t.disk.Link() }

// change calls f while no other command attaches or detaches the volume.
func (t *Attachment) change(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, attachTime, fmt.Errorf("the gateway of volume %s has not answered for %.0f minutes: see its log, and `graven status`", t.name, attachTime.Minutes()))
	defer cancel()
	unlock, err := t.disk.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	return f(ctx)
}

// Attach makes the disk, or gives an existing disk the volume's size.
func (t *Attachment) Attach(ctx context.Context) (r kernel.Record, err error) {
	err = t.change(ctx, func(ctx context.Context) error {
		r, err = t.attach(ctx)
		return err
	})
	return r, err
}

func (t *Attachment) attach(ctx context.Context) (kernel.Record, error) {
	r, err := t.disk.Refresh(ctx)
	isNew := errors.Is(err, kernel.ErrNoKeeper) || errors.Is(err, kernel.ErrLost)
	if errors.Is(err, kernel.ErrNoKeeper) {
		r, err = t.start(ctx)
	}
	if errors.Is(err, kernel.ErrLost) {
		ui.Note(t.notes, "%s is replaced, since %v. Unmount what was on it.", r.Device, err)
		r, err = t.replace(ctx, r)
	}
	if errors.Is(err, kernel.ErrFixedSize) {
		ui.Note(t.notes, "The disk keeps its %s until it is detached: %v.", words.Size(r.Size), err)
	} else if err != nil {
		return r, err
	}
	if t.chosen && t.byUnits(r) {
		t.rememberDrivers()
	}
	if t.chosen && !slices.Contains(t.drivers, r.Driver) {
		ui.Note(t.notes, "The disk keeps the driver %s until it is detached.", r.Driver)
	}
	if isNew {
		t.noteMisfit(r)
	}
	return r, nil
}

// noteMisfit says if the disk has something that was made for another block size.
func (t *Attachment) noteMisfit(r kernel.Record) {
	if what, needs := r.Misfit(); what != "" {
		ui.Note(t.notes, "The disk has %s that Linux can't use with this block size. Detach it, and run `graven volume set %s --block-size %d`.", what, t.name, needs)
	}
}

// replace makes a new disk in place of a lost disk.
func (t *Attachment) replace(ctx context.Context, lost kernel.Record) (kernel.Record, error) {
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
func (t *Attachment) start(ctx context.Context) (r kernel.Record, err error) {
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
		if err := ui.Systemctl(ctx, "start", t.name); err != nil {
			err = fmt.Errorf("start the gateway of volume %s: %w", t.name, err)
			return r, fault.WithHint(err, "%s says why", LogOf(t.name))
		}
		err = systemctl.Run(ctx, "start", "graven-disk@"+t.name+".service", "--no-block")
	} else {
		err = t.startKeeper(r.Socket)
	}
	for ; err == nil; err = wait.Sleep(ctx, 50*time.Millisecond) {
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
func (t *Attachment) plan(ctx context.Context, r *kernel.Record) (err error) {
	if r.Driver, err = kernel.Choose(t.drivers); err != nil {
		return err
	}
	r.Socket = cmp.Or(t.socket, socket.Default(t.name))
	_, missing := os.Stat(r.Socket)
	switch {
	case missing == nil:
	case t.socket == "" && systemctl.Works():
		r.Socket = socket.OfUnit(t.name)
		r.OwnsGateway = r.OwnsGateway || ui.Systemctl(ctx, "is-active", t.name) != nil
	default:
		return fault.WithHint(fmt.Errorf("no gateway serves volume %s at %s", t.name, r.Socket), "start `graven volume serve %s`, and name the socket that it prints with --socket", t.name)
	}
	return nil
}

// LogOf says where the log of a volume's gateway is.
func LogOf(volume string) string {
	if systemctl.IsSupervised() {
		return "the log of the pod graven-gateways"
	}
	return "`journalctl -u graven-volume@" + volume + "`"
}

func (t *Attachment) byUnits(r kernel.Record) bool {
	return r.Socket == socket.OfUnit(t.name) && systemctl.Works()
}

// Grow tells the kernel the new size of a volume. It returns the device, or "" if the volume is not
// attached to this host.
func Grow(ctx context.Context, name, volumeID string) (device string, err error) {
	disk := socket.DiskOf(name)
	if r, err := disk.Record(); err != nil || r.VolumeID != volumeID {
		return "", nil //nolint:nilerr // only root can read the record
	}
	r, err := disk.Refresh(ctx)
	remedy := "run `graven volume attach " + name + "` when the disk works again"
	if errors.Is(err, kernel.ErrFixedSize) || errors.Is(err, kernel.ErrLost) {
		remedy = "unmount, detach and attach it"
	}
	if err != nil {
		return "", fault.WithHint(fmt.Errorf("volume %s has grown, but not its disk on this host: %w", name, err), "%s", remedy)
	}
	return r.Device, nil
}
