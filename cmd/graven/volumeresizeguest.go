package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/openapi"
)

// guestFlags name the guest that uses a volume.
type guestFlags struct{ qmp, domain string }

func (fl *guestFlags) register(f *pflag.FlagSet) {
	f.StringVar(&fl.qmp, "qmp", "", "`PATH` of the QMP socket of the QEMU that uses the disk")
	f.StringVar(&fl.domain, "domain", "", "`NAME` of the libvirt domain that uses the disk")
}

// guestDisk is a volume as a disk of a running QEMU.
type guestDisk struct {
	*monitor
	volume string
	nodes  []string // by which its devices use it
	paused string   // the domain that has to be resumed, or ""
}

var (
	errNoDisk   = errors.New("that guest has no raw disk on volume")
	errMigrates = errors.New("the volume's guest migrates, or is paused after a migration or a restore")
)

// find returns nil if no guest is known.
func (fl *guestFlags) find(ctx context.Context, v *openapi.Volume) (*guestDisk, error) {
	d := &guestDisk{volume: v.Name}
	served, domain := v.State == openapi.VolumeServed, fl.domain
	switch {
	case fl.qmp != "" && fl.domain != "":
		return nil, usagef("--qmp can't be combined with --domain: name the guest once")
	case !served && fl.qmp+fl.domain != "":
		return nil, withHint(fmt.Errorf("no gateway serves volume %s, so no guest uses it", v.Name), "start its gateway, or leave out --qmp and --domain")
	case fl.qmp != "":
		var err error
		if d.monitor, err = dialMonitor(ctx, fl.qmp); err != nil {
			return nil, withHint(fmt.Errorf("--qmp: %w", err), "name a socket of QEMU's option -qmp that no other program is connected to; nothing was changed")
		}
	case fl.domain != "":
		d.monitor = domainMonitor(domain)
	default:
		used, err := hookFolder.use(v.Name)
		if err != nil || !served {
			return nil, nil //nolint:nilerr,nilnil // libvirt has started no guest with it, as far as this user can see
		}
		d.monitor, domain = domainMonitor(used.Domain), used.Domain
	}
	err := d.prepare(ctx, domain)
	if err == nil {
		return d, nil
	}
	d.close()
	switch {
	case errors.Is(err, errNoDisk) && fl.qmp+fl.domain == "":
		return nil, nil //nolint:nilnil // the disk was detached since, or has a format
	case errors.Is(err, errMigrates):
		return nil, withHint(err, "repeat the command when the guest runs and does not migrate; nothing was changed")
	}
	return nil, withHint(err, "run the command on the guest's host, as a user who may control the guest; nothing was changed")
}

// prepare makes sure that the guest can be told. domain is "" without libvirt.
func (d *guestDisk) prepare(ctx context.Context, domain string) error {
	var guest, migration struct {
		Status string `json:"status"`
	}
	if err := d.findNodes(ctx); err != nil {
		return err
	}
	if err := errors.Join(d.call(ctx, "query-status", nil, &guest), d.call(ctx, "query-migrate", nil, &migration)); err != nil {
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
func (d *guestDisk) pauseIfImpatient(ctx context.Context, domain string) error {
	text, err := virsh(ctx, "dumpxml", domain)
	if err != nil {
		return err
	}
	disks, err := readDisks(bytes.NewReader(text))
	if impatient, known := disks.impatient[d.volume]; err != nil || known && !impatient {
		return err
	}
	lasting := context.WithoutCancel(ctx)                        // Ctrl-C must not leave it paused
	d.paused, d.close = domain, func() { _ = d.resume(lasting) } // after another error, which is reported
	_, err = virsh(lasting, "suspend", domain)
	return err
}

func (d *guestDisk) resume(ctx context.Context) error {
	domain := d.paused
	if domain == "" {
		return nil
	}
	d.paused = ""
	if _, err := virsh(context.WithoutCancel(ctx), "resume", domain); err != nil {
		return withHint(fmt.Errorf("domain %s is still paused: %w", domain, err), "run `virsh resume %s`", domain)
	}
	return nil
}

// exportPattern matches the ways in which QEMU names the export of an NBD disk.
func exportPattern(volume string) *regexp.Regexp {
	name := regexp.QuoteMeta(volume)
	return regexp.MustCompile(`nbd\+unix:///` + name + `\?|nbd\+unix://\?socket=\S*/` + name + `\.sock\b|"export": ?"` + name + `"|:exportname=` + name + `("|$)`)
}

// passingDrivers are QEMU's drivers that show all of the node below them as it is; read-only. zeroinit and alloc-track are Proxmox's.
var passingDrivers = []string{
	"raw", "throttle", "copy-on-read", "copy-before-write", "preallocate", "compress", "blkdebug", "blklogwrites", "blkreplay", "zeroinit", "alloc-track",
}

// showsVolume reports whether a node shows the whole volume as it is. In a format, the disk has a size of its own, to which the volume's could be a shrink.
// file is QEMU's name for the node: the export's, or the tree of nodes in JSON.
func showsVolume(volume, driver, file string) bool {
	text, isTree := strings.CutPrefix(file, "json:")
	if !isTree {
		return (driver == "nbd" || slices.Contains(passingDrivers, driver)) && exportPattern(volume).MatchString(file)
	}
	var node map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &node) != nil || json.Unmarshal(node["driver"], &driver) != nil {
		return false
	}
	if driver == "nbd" {
		return exportPattern(volume).MatchString(text)
	}
	if !slices.Contains(passingDrivers, driver) || node["offset"] != nil || node["size"] != nil {
		return false
	}
	// Other children, such as the target of a backup, don't have the disk's data.
	return slices.ContainsFunc([]string{"file", "next", "image"}, func(child string) bool { return showsVolume(volume, "", "json:"+string(node[child])) })
}

func (d *guestDisk) findNodes(ctx context.Context) error {
	var devices []struct {
		Inserted struct {
			File   string `json:"file"`
			Node   string `json:"node-name"`
			Driver string `json:"drv"`
		} `json:"inserted"`
	}
	if err := d.call(ctx, "query-block", nil, &devices); err != nil {
		return err
	}
	for _, device := range devices {
		if top := device.Inserted; showsVolume(d.volume, top.Driver, top.File) {
			d.nodes = append(d.nodes, top.Node)
		}
	}
	if len(d.nodes) == 0 {
		return fmt.Errorf("%w %s", errNoDisk, d.volume)
	}
	return nil
}

// grow tells the guest its disk's size, after the gateway has ended QEMU's connection. QEMU notices that only with a request, so this causes one.
func (d *guestDisk) grow(ctx context.Context, to size) (err error) {
	defer func() { err = errors.Join(err, d.resume(ctx)) }()
	for _, node := range d.nodes {
		for begun := time.Now(); ; {
			var said string
			err = d.call(ctx, "human-monitor-command", map[string]any{"command-line": fmt.Sprintf(`qemu-io %s "read -q 0 512"`, node)}, &said)
			if err != nil {
				break
			}
			err = d.call(ctx, "block_resize", map[string]any{"node-name": node, "size": int64(to)}, nil)
			if err == nil || time.Since(begun) > 2*time.Second || sleep(ctx, pollPause(begun)) != nil {
				if said = strings.TrimSpace(said); err != nil && said != "" {
					err = errors.Join(err, errors.New(said))
				}
				break
			}
		}
		if err != nil {
			return withHint(fmt.Errorf("volume %s has %s, but its guest does not know: %w", d.volume, humanSize(to), err), "repeat the command, or restart the guest")
		}
	}
	return nil
}
