package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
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
}

// find returns nil if no guest is known.
func (fl *guestFlags) find(ctx context.Context, v *openapi.Volume) (*guestDisk, error) {
	d := &guestDisk{volume: v.Name}
	served := v.State == openapi.VolumeServed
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
		d.monitor = domainMonitor(fl.domain)
	default:
		used, err := hookFolder.use(v.Name)
		if err != nil || !served {
			return nil, nil //nolint:nilerr,nilnil // libvirt has started no guest with it, as far as this user can see
		}
		d.monitor = domainMonitor(used.Domain)
	}
	if err := d.findNodes(ctx); err != nil {
		d.close()
		return nil, withHint(err, "run the command on the guest's host, as a user who may control the guest; nothing was changed")
	}
	return d, nil
}

// exportPattern matches the ways in which QEMU names the export of an NBD disk.
func exportPattern(volume string) *regexp.Regexp {
	name := regexp.QuoteMeta(volume)
	return regexp.MustCompile(`nbd\+unix:///` + name + `\?|nbd\+unix://\?socket=\S*/` + name + `\.sock\b|"export": ?"` + name + `"|:exportname=` + name + `("|$)`)
}

func (d *guestDisk) findNodes(ctx context.Context) error {
	var devices []struct {
		Inserted struct {
			File string `json:"file"`
			Node string `json:"node-name"`
		} `json:"inserted"`
	}
	if err := d.call(ctx, "query-block", nil, &devices); err != nil {
		return err
	}
	export := exportPattern(d.volume)
	for _, device := range devices {
		if export.MatchString(device.Inserted.File) {
			d.nodes = append(d.nodes, device.Inserted.Node)
		}
	}
	if len(d.nodes) == 0 {
		return fmt.Errorf("that guest has no disk on volume %s", d.volume)
	}
	return nil
}

// grow tells the guest its disk's size, after the gateway has ended QEMU's connection. QEMU notices that only with a request, so this causes one.
func (d *guestDisk) grow(ctx context.Context, to size) error {
	for _, node := range d.nodes {
		var err error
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
