package hypervisor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/qmp"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// Guest names the guest that uses a volume. The zero value stands for a guest that libvirt has
// started with Graven's hook.
type Guest struct {
	QMP    string // the path of QEMU's QMP socket
	Domain string // the name of the libvirt domain
}

// GuestDisk is a volume as a disk of a running QEMU.
type GuestDisk struct {
	*qmp.Monitor
	volume string
	nodes  []string // by which its devices use it
	paused string   // the domain that has to be resumed, or ""
}

var (
	errNoDisk   = errors.New("that guest has no raw disk on volume")
	errMigrates = errors.New("the volume's guest migrates, or is paused after a migration or a restore")
)

// FindDisk returns the volume as a disk of the guest, or nil if no guest is known. The caller has to close the disk.
func (g Guest) FindDisk(ctx context.Context, v *openapi.Volume) (*GuestDisk, error) {
	d := &GuestDisk{volume: v.Name}
	served, domain := v.State == openapi.VolumeServed, g.Domain
	switch {
	case g.QMP != "" && g.Domain != "":
		return nil, fault.Invalidf("--qmp can't be combined with --domain: name the guest once")
	case !served && g.QMP+g.Domain != "":
		return nil, fault.WithHint(fmt.Errorf("no gateway serves volume %s, so no guest uses it", v.Name), "start its gateway, or leave out --qmp and --domain")
	case g.QMP != "":
		var err error
		if d.Monitor, err = qmp.Dial(ctx, g.QMP); err != nil {
			return nil, fault.WithHint(fmt.Errorf("--qmp: %w", err), "name a socket of QEMU's option -qmp that no other program is connected to; nothing was changed")
		}
	case g.Domain != "":
		d.Monitor = DomainMonitor(domain)
	default:
		used, err := HookFolder.Use(v.Name)
		if err != nil || !served {
			return nil, nil //nolint:nilerr,nilnil // libvirt has started no guest with it, as far as this user can see
		}
		d.Monitor, domain = DomainMonitor(used.Domain), used.Domain
	}
	err := d.prepare(ctx, domain)
	if err == nil {
		return d, nil
	}
	d.Close()
	switch {
	case errors.Is(err, errNoDisk) && g.QMP+g.Domain == "":
		return nil, nil //nolint:nilnil // the disk was detached since, or has a format
	case errors.Is(err, errMigrates):
		return nil, fault.WithHint(err, "repeat the command when the guest runs and does not migrate; nothing was changed")
	}
	return nil, fault.WithHint(err, "run the command on the guest's host, as a user who may control the guest; nothing was changed")
}

// prepare makes sure that the guest can be told. domain is "" without libvirt.
func (d *GuestDisk) prepare(ctx context.Context, domain string) error {
	var guest, migration struct {
		Status string `json:"status"`
	}
	if err := d.findNodes(ctx); err != nil {
		return err
	}
	if err := errors.Join(d.Call(ctx, "query-status", nil, &guest), d.Call(ctx, "query-migrate", nil, &migration)); err != nil {
		return err
	}
	switch {
	case mayBeInactive(guest.Status, migration.Status):
		return errMigrates
	case domain != "" && guest.Status == "running":
		return d.pauseIfImpatient(ctx, domain)
	}
	return nil
}

// mayBeInactive reports whether QEMU may have given up its disks for a migration, or not have taken them yet. Then block_resize crashes QEMU 7.2.
// A target takes them when the guest first runs, and does not say whether it has.
func mayBeInactive(guest, migration string) bool {
	switch migration {
	case "", "none", "failed", "cancelled":
		return strings.HasSuffix(guest, "migrate")
	case "completed":
		return guest != "running" && guest != "io-error"
	}
	return true
}

// pauseIfImpatient pauses a guest that would get I/O errors while QEMU connects again. libvirt before 9.2 drops <reconnect> from the XML.
func (d *GuestDisk) pauseIfImpatient(ctx context.Context, domain string) error {
	text, err := Virsh(ctx, "dumpxml", domain)
	if err != nil {
		return err
	}
	disks, err := ReadDisks(bytes.NewReader(text))
	if impatient, known := disks.Impatient[d.volume]; err != nil || known && !impatient {
		return err
	}
	lasting := context.WithoutCancel(ctx)                        // Ctrl-C must not leave it paused
	d.paused, d.Close = domain, func() { _ = d.resume(lasting) } // after another error, which is reported
	_, err = Virsh(lasting, "suspend", domain)
	return err
}

func (d *GuestDisk) resume(ctx context.Context) error {
	domain := d.paused
	if domain == "" {
		return nil
	}
	d.paused = ""
	if _, err := Virsh(context.WithoutCancel(ctx), "resume", domain); err != nil {
		return fault.WithHint(fmt.Errorf("domain %s is still paused: %w", domain, err), "run `virsh resume %s`", domain)
	}
	return nil
}

// Grow tells the guest its disk's size, after the gateway has ended QEMU's connection. QEMU notices that only with a request, so Grow causes a request.
func (d *GuestDisk) Grow(ctx context.Context, to int64) (err error) {
	defer func() { err = errors.Join(err, d.resume(ctx)) }()
	for _, node := range d.nodes {
		for begun := time.Now(); ; {
			var said string
			err = d.Call(ctx, "human-monitor-command", map[string]any{"command-line": fmt.Sprintf(`qemu-io %s "read -q 0 512"`, node)}, &said)
			if err != nil {
				break
			}
			err = d.Call(ctx, "block_resize", map[string]any{"node-name": node, "size": to}, nil)
			if err == nil || time.Since(begun) > 2*time.Second || wait.Sleep(ctx, wait.PollPause(begun)) != nil {
				if said = strings.TrimSpace(said); err != nil && said != "" {
					err = errors.Join(err, errors.New(said))
				}
				break
			}
		}
		if err != nil {
			return fault.WithHint(fmt.Errorf("volume %s has %s, but its guest does not know: %w", d.volume, words.Size(to), err), "repeat the command, or restart the guest")
		}
	}
	return nil
}
