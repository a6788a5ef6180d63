package volumecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage"
	"github.com/gravenio/graven/volume/objects"
)

func newCreate(a *ui.App) *cobra.Command {
	var r ui.PlacementFlags
	var store, from string
	var bytes ui.Size
	var source imageFlags
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a volume",
		Long: `Create a volume: a disk that virtual machines and kernels use over NBD. A write
is acknowledged when an ack quorum of daemons has it in the volume's log. Later
the gateway moves it to the store, which keeps everything else.

Usually the store is two copies on the disks of different daemons (--store
cluster://). It can also be a folder, or
s3://BUCKET/PREFIX?endpoint=URL&region=REGION. Endpoint and region can also come
from AWS_ENDPOINT_URL and AWS_REGION. The keys come from AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY, or ~/.aws/credentials. A volume is as safe as its store:
a folder on this host's disk is lost with it.

With --from, the volume is a copy-on-write clone: it starts from a snapshot, in
the same store, and no data is copied. It takes a moment, whatever the size. The
snapshot and the origin can be deleted before the clone: the store keeps what
the clone needs. This host must reach the store.

--from also takes a disk image, or - for one on the standard input, and copies
it to the new disk. Raw images and files from ` + "`graven volume export`" + ` are read
directly; other formats need qemu-img. The disk is as large as the image, unless
--size makes it larger. The command says which format it has found, and checks
the image as ` + "`graven volume import`" + ` does. Name the format with --format if a
guest could have written the beginning of the file. If the copy fails, the
volume is deleted; if the command is killed, repeat it.`,
		Example: `  graven volume create v1 --size 10GiB
  graven volume create v1 --size 10GiB --encrypt
  graven volume create v1 --size 1TiB --store s3://volumes
  graven volume create v1 --size 1TiB --store /mnt/nfs/volumes
  graven volume create v2 --from v1@monday
  graven volume create v2 --from v1@monday --size 20GiB
  graven volume create v3 --from debian-12.qcow2 --size 20GiB
  xz -dc image.raw.xz | graven volume create v4 --from -`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.Var(&bytes, "size", "size of the disk, a multiple of 4KiB up to "+words.FlagSize(format.MaxSize))
	f.StringVar(&from, "from", "", "begin the disk as `VOLUME@SNAPSHOT`, or as an image file; - for the standard input")
	source.register(f)
	f.StringVar(&store, "store", "", "`FOLDER` or S3 URL for the volume's data, or cluster:// for the daemons' disks (default the servers' --volume-store, or else these disks)")
	ui.TextFlag(f, "block-size", "BYTES", "0", "logical block size of the disk when it is attached, 512 or 4096 "+
		"(default 512, or that of a clone's origin or a checked export)")
	ui.TextFlag(f, "copies", "NUMBER", "0", "copies on the daemons' disks, 2 or 3 "+
		"(default the server's --volume-copies, or as many as a clone's origin has)")
	f.Int32("min-copies", 1, "with a store on the daemons' disks: the minimum number of copies of a write; "+
		"with 2, writes wait while no host has room for a second copy")
	f.Int32("replicas", limits.DefaultReplicas, "number of the log's replicas, 1 to 7, each on another daemon")
	f.Int32("ack", 0, "ack quorum: how many replicas must persist a write before it is acknowledged, "+
		"from a majority (the default) to all")
	f.Var(new(ui.Size(limits.DefaultLogCapacity)), "capacity",
		"size of the log's ring, 64MiB or more; the gateway needs as much memory")
	r.Register(f)
	ui.EncryptFlags(f)
	transport.Register(f, verbs.Auto)
	shared := f.Bool("shared", false, "publish the volume for many writers at once, such as the nodes of a cluster file system")
	texts := ui.OptionFlags(f, spec.Options())
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		wanted, err := spec.Parse(texts())
		wanted.Placement.Exclude = r.Exclude
		wanted.Replicas = cmp.Or(wanted.Replicas, limits.DefaultReplicas) // also for a clone, as help says
		wanted.LogCapacityBytes = cmp.Or(wanted.LogCapacityBytes, limits.DefaultLogCapacity)
		o := manage.CreateOptions{Size: int64(bytes), Store: store, Spec: wanted}
		if err := cmp.Or(ui.OptionError(err), checkCreate(f, &o, from, source)); err != nil {
			return err
		}
		switch {
		case *shared && job.noWait:
			err = fault.Invalidf("--no-wait can't be combined with --shared: run `graven volume set --shared` after the job")
		case isImage(from) && job.noWait:
			err = fault.Invalidf("--no-wait can't be combined with an image: this command reads the image")
		case isImage(from):
			o.Image, err = source.image(a, from)
		case from != "":
			if o.From, err = manage.ParseSnapshotName(from); err != nil {
				err = fault.Invalidf("--from: there is no file %s, and %s", from, err)
			}
		}
		if err != nil {
			return err
		}
		if err := a.CheckExcluded(cmd.Context(), r.Exclude); err != nil {
			return err
		}
		if job.noWait {
			request, err := o.JobRequest(args[0])
			if err != nil {
				return fault.Invalidf("--store: %s", err)
			}
			return r.Explain(job.leave(cmd.Context(), a, request))
		}
		return r.Explain(create(cmd.Context(), a, transport, args[0], o, *shared))
	}
	return cmd
}

// checkCreate says what is wrong with the flags.
func checkCreate(f *pflag.FlagSet, o *manage.CreateOptions, from string, source imageFlags) error {
	if f.Changed("size") {
		if err := limits.CheckVolumeSize("--size", o.Size); err != nil {
			return err
		}
	}
	switch {
	case from == "" && !f.Changed("size"):
		return fault.Invalidf("--size is missing, such as --size 10GiB")
	case from != "" && !isImage(from) && o.Store != "":
		return fault.Invalidf("--store can't be combined with --from: a clone is in the store of the other volume")
	case source != imageFlags{} && !isImage(from):
		return fault.Invalidf("--format and --no-space-check are for an image: name one with --from FILE")
	}
	return nil
}

// isImage reports whether --from names an image and not a snapshot.
func isImage(from string) bool {
	if from == "-" {
		return true
	}
	if _, err := manage.ParseSnapshotName(from); err == nil || from == "" {
		return false
	}
	info, err := os.Stat(from)
	return err == nil && !info.IsDir() || strings.Contains(from, "/")
}

// create creates a volume, and prints it. The warnings come last, where the user sees them.
func create(ctx context.Context, a *ui.App, transport ui.TransportFlags, name string, o manage.CreateOptions, shared bool) error {
	m, err := a.Volumes(transport)
	if err != nil {
		return err
	}
	var warnings []manage.Notice
	defer func() {
		for _, n := range warnings {
			a.Notify(n)
		}
	}()
	r, err := m.WithJobs().WithFeedback(func(n manage.Notice) {
		if n.Level == manage.LevelWarning {
			warnings = append(warnings, n)
		} else {
			a.Notify(n)
		}
	}, a.ProgressLines()).Create(ctx, name, o)
	if err != nil {
		return err
	}
	v := &r.Record
	if shared {
		if err := share(ctx, m, v, &shared); err != nil {
			return undoUnshared(ctx, m, v, err)
		}
		if r.JSON, err = json.Marshal(v); err != nil {
			return err
		}
	}
	if err := a.Show(r.JSON, func(t *ui.Table) { volumeDetails(t, v) }); err != nil {
		return err
	}
	switch {
	case apicall.InCluster(v):
		ui.Note(a.Err, "\nThe store is %s.", copiesPlace(v))
	case o.From.Volume == "":
		ui.Note(a.Err, "\nThe store is %s.", ui.Lines(storeText(r.Place)))
	}
	return nil
}

// storeText says what kind of place a store is, and what that means for its volumes.
func storeText(p objects.Place) string {
	switch p.Kind {
	case objects.KindLocal:
		return p.Text + ": if this host is lost, so is the volume.\nFor production, use the daemons' disks (--store cluster://), S3 or a network file system"
	case objects.KindVolatile:
		return p.Text + ": the volume does not survive a restart of this host"
	case objects.KindUnproven:
		return p.Text + ". Graven can't tell whether it has a volatile write cache:\n" +
			"make sure that a sync returns only when the data are safe"
	}
	return p.Text + ": the volume is as safe as that"
}

// copiesPlace says where a volume's copies are.
func copiesPlace(v *openapi.Volume) string {
	hosts := make([]string, len(v.Copies))
	for i := range v.Copies {
		hosts[i] = v.Copies[i].DaemonID
	}
	if len(hosts) == 1 {
		return "1 copy, on the disk of " + hosts[0]
	}
	return fmt.Sprintf("%d copies, on the disks of %s", len(hosts), words.List(hosts))
}

// undoUnshared deletes a new volume whose publication was refused. After any other error, it may be in use.
func undoUnshared(ctx context.Context, m *manage.Manager, v *openapi.Volume, cause error) error {
	if p, ok := errors.AsType[*openapi.ProblemError](cause); ok && p.Problem.Status < http.StatusInternalServerError {
		if _, err := m.Delete(ctx, v.VolumeID, manage.DeleteOptions{Snapshots: true}); err == nil {
			return fmt.Errorf("volume %s was not created: %w", v.Name, cause)
		}
	}
	return fault.WithHint(cause, "the volume was created; `graven volume set %s --shared` completes this command",
		v.Name)
}
