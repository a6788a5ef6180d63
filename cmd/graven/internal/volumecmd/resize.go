package volumecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/attach"
	"github.com/gravenio/graven/cmd/graven/internal/hypervisor"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

func newResize(a *ui.App) *cobra.Command {
	var shrink, yes bool
	var vm hypervisor.Guest
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "resize NAME SIZE",
		Short: "Grow or shrink a volume",
		Long: `Grow a volume, even while it is in use. The new space reads as zeroes. Then
enlarge the partition and the file system in the guest. A SIZE that begins with
+ is added to the present size, again each time that you run the command.

Clients that connect from then on see the new size. To tell a running guest, run
the command on its host, with --qmp or --domain; a guest that libvirt has
started with Graven's hook is found without them. Its disk must have a
reconnect-delay, because QEMU learns a size only when it connects. An attached
disk gets the new size if you run this command or ` + "`graven volume attach`" + ` on its
host.

With --shrink, the disk can become smaller: all data beyond the new end is lost,
except in snapshots. Shrink the file system first, and stop the guest and the
volume's gateway.

A volume that no gateway serves is opened for this, so its store must be
reachable from this host.`,
		Example: `  graven volume resize v1 20GiB
  graven volume resize v1 +10GiB
  graven volume resize v1 20GiB --qmp /run/vm1.qmp
  graven volume resize v1 20GiB --domain vm1
  graven volume resize v1 10GiB --shrink
  graven volume resize v1 10GiB --shrink --yes  # in a script`,
		Args: ui.Exactly("NAME", "SIZE"),
	}
	cmd.Flags().BoolVar(&shrink, "shrink", false, "allow a smaller size")
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	cmd.Flags().StringVar(&vm.QMP, "qmp", "", "`PATH` of the QMP socket of the QEMU that uses the disk")
	cmd.Flags().StringVar(&vm.Domain, "domain", "", "`NAME` of the libvirt domain that uses the disk")
	transport.Register(cmd.Flags(), verbs.Auto)
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		size, adds := strings.CutPrefix(strings.TrimSpace(args[1]), "+")
		to, err := parseVolumeSize(size)
		if err != nil {
			return err
		}
		if job.noWait && (vm.QMP != "" || vm.Domain != "") {
			return fault.Invalidf("--no-wait can't be combined with --qmp or --domain: the guest is told when the disk has grown")
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		v, err := m.Find(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if adds {
			to += v.SizeBytes
			if err := limits.CheckVolumeSize("the new size", to); err != nil {
				return err
			}
		}
		r := resizing{a, m.WithJobs(), v, to, vm, job}
		switch {
		case to < v.SizeBytes:
			err = r.shrink(cmd.Context(), shrink, yes)
		case job.noWait:
			return job.leave(cmd.Context(), a, openapi.JobRequest{Kind: openapi.JobGrow, Volume: v.VolumeID, SizeBytes: to})
		default:
			err = r.grow(cmd.Context())
		}
		if errors.Is(err, errLeftToJob) {
			return job.leave(cmd.Context(), a, openapi.JobRequest{Kind: openapi.JobShrink, Volume: v.VolumeID, SizeBytes: to})
		}
		if err != nil {
			return err
		}
		return a.ShowValue(map[string]any{"volume": v.Name, "size_bytes": to}, func(t *ui.Table) {
			t.Row("volume", v.Name)
			t.Row("size", words.Size(to))
		})
	}
	return cmd
}

// parseVolumeSize reads the size of a disk from an argument.
func parseVolumeSize(text string) (int64, error) {
	bytes, err := words.ParseSize(text)
	if err != nil {
		return 0, fault.Invalidf("the size is %q: %s", text, err)
	}
	if bytes < 4096 && fmt.Sprint(bytes) == text {
		return 0, fault.Invalidf("the size %s has no unit: write %sGiB, for example", text, text)
	}
	return bytes, limits.CheckVolumeSize("the size", bytes)
}

// resizing is one run of `volume resize`.
type resizing struct {
	*ui.App
	m      *manage.Manager
	volume *openapi.Volume
	to     int64
	guest  hypervisor.Guest
	job    jobFlags
}

func (r resizing) shrink(ctx context.Context, allowed, yes bool) error {
	_, err := r.m.Resize(ctx, r.volume.VolumeID, r.to, manage.ResizeOptions{Shrink: allowed, Confirm: func(ctx context.Context, v *openapi.Volume) error {
		if _, err := r.guest.FindDisk(ctx, v); err != nil || yes { // the volume is idle, so this only refuses --qmp and --domain
			return r.job.confirmed(err)
		}
		if !ui.IsTerminal(r.In) {
			return fault.Invalidf("shrinking a volume needs a confirmation: run the command at a terminal, or with --yes")
		}
		ui.Note(r.Err, "This shrinks the disk %s from %s to %s. What lies beyond is lost, except in snapshots.", v.Name, words.Size(v.SizeBytes), words.Size(r.to))
		return r.job.confirmed(r.ConfirmTo(ctx, "shrink it", "changed", "volume's name", v.Name))
	}})
	return err
}

// grow grows the disk, and tells its guest or the kernel. A guest is told again if the disk has the size already.
func (r resizing) grow(ctx context.Context) error {
	v := r.volume
	guest, err := r.guest.FindDisk(ctx, v)
	switch {
	case err != nil:
		return err
	case guest != nil:
		defer guest.Close()
	case r.to == v.SizeBytes:
		ui.Note(r.Err, "Volume %s has %s already. Nothing was changed.", v.Name, words.Size(r.to))
		return nil
	}
	done, err := r.m.Resize(ctx, v.VolumeID, r.to, manage.ResizeOptions{Reconnect: guest != nil})
	if err != nil {
		return err
	}
	if guest != nil {
		return guest.Grow(ctx, r.to)
	}
	switch device, err := attach.Grow(ctx, v.Name, v.VolumeID); {
	case err != nil:
		return err
	case device != "":
		ui.Note(r.Err, "%s has the new size. Now enlarge its file system.", device)
	case len(mappedClients(v)) > 0:
		ui.Note(r.Err, "The volume's NVMe hosts see the new size by themselves. Now enlarge the file system there.")
	case done.Served:
		ui.Note(r.Err, "Clients that connect from now on see the new size. To tell a running guest, "+
			"run `graven volume resize %s %s` on its host with --qmp or --domain: QEMU learns a size only when it connects.",
			v.Name, words.FlagSize(r.to))
	}
	return nil
}
