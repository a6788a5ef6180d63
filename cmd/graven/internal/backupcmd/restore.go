package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
	"github.com/gravenio/graven/volume/manage/jobclient"
)

const restored = "restored"

// restoreFlags are the flags of `graven backup restore`.
type restoreFlags struct {
	planFlags
	request            openapi.JobRequest
	out, at, ofCluster string
	newerThan          time.Duration
	inPlace, takeOver  bool
	choice             func() (schedule.Choice, error)
	readSpec           func() error
}

func newRestore(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore [VOLUME[@SNAPSHOT]]",
		Short: "Restore one backup, or the backups of many volumes",
		Long: `Restore a backup, or the volume's newest backup: to a new volume with --to, to
the existing volume with --in-place, or to an image with --out. --to works in
any cluster, also in a new one. --out needs only the target's file.

--all, --of-together and --of-owner restore many volumes under their names, and
each guest at one moment. They also create the volumes' policies. --dry-run
prints the plan, with a reason for each volume. The command fails if a chosen
volume is left out. Repeat the command to continue it. If the guests' former
site is lost, add --take-over; for a rehearsal, add --policy none.

A new volume has the options of the backup's volume, as far as this cluster
allows. A flag replaces an option, and its value none removes the option. A copy
beside the original gets its policies only when it is renamed or the original is
deleted, so a test makes no backups of its own.

With --standby, no gateway may serve the new volume. Its policy then imports
each later backup, until ` + "`graven volume promote`" + ` makes it the primary.`,
		Example: `  graven backup restore v1 --target offsite --to v2
  graven backup restore v1@monday --in-place
  graven backup restore v1@monday --out v1.raw --skip-damage
  graven backup restore --all --dry-run
  graven backup restore --of-together vm1 --at '2027-01-04 08:00'
  graven backup restore v1 --to v1 --standby --policy mirror`,
		Args: atMostOne,
	}
	c, f := newCall(a, cmd, theOnlyTarget), &restoreFlags{planFlags: planFlags{FlagSet: cmd.Flags()}}
	f.register()
	c.noWaitFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		choice, err := f.choice()
		if err := cmp.Or(err, wantNamesOrChoice(args, choice, "VOLUME[@SNAPSHOT]"), f.readSpec()); err != nil {
			return err
		}
		if choice != "" {
			return c.restoreMany(cmd.Context(), f, choice)
		}
		return c.restoreOne(cmd.Context(), f, args[0])
	}
	return cmd
}

func (f *restoreFlags) register() {
	r := &f.request
	r.Kind = openapi.JobRestore
	f.StringVar(&f.out, "out", "", "write a raw image to this new `FILE`; - for the standard output")
	f.StringVar(&r.Volume, "to", "", "`NAME` of the new volume; with --in-place, of the existing one")
	f.BoolVar(&f.inPlace, "in-place", false, "replace the disk of the existing volume, and keep it as a snapshot")
	f.BoolVar(&r.SkipDamage, "skip-damage", false, "continue past damage, list what is lost, and then fail")
	f.BoolVar(&r.Standby, "standby", false, "make the new volume a standby of the backup's volume")
	f.choice = choiceFlags(f.FlagSet)
	f.StringVar(&f.at, "at", "",
		"with many volumes: take no backup after this `TIME`, such as '2027-01-04 08:00' or 6h")
	ui.DurationVar(f.FlagSet, &f.newerThan, "newer-than", 0,
		"with many volumes: leave out those whose newest backup is older, such as deleted ones")
	f.StringVar(&f.ofCluster, "of-cluster", "",
		"with many volumes: take only the backups of the cluster whose `ID` begins like this, or of \"this\" one")
	f.BoolVar(&f.takeOver, "take-over", false,
		"with many volumes: their former site is lost, so its standbys follow the restored volumes")
	f.addDryRun()
	f.addExcept()
	f.addConsent()
	f.readSpec = newVolumeFlags(f.FlagSet, r)
}

// newVolumeFlags adds the options of a new volume. The function that it returns reads them into the request.
func newVolumeFlags(f *pflag.FlagSet, r *openapi.JobRequest) func() error {
	f.StringVar(&r.Store, "store", "", "folder or S3 `URL` for the new volume's data (default the cluster's)")
	f.Int32("replicas", 0, "`NUMBER` of replicas of the new volume's log (default the backup's)")
	f.Int32("copies", 0, "`NUMBER` of the new volume's copies, 2 or 3 (default the backup's)")
	ui.EncryptFlags(f)
	readTexts := ui.OptionFlags(f, spec.Options())
	return func() (err error) {
		texts := readTexts()
		maps.DeleteFunc(texts, func(name, text string) bool { // their default means those of the backup
			return text == "0" && (name == "replicas" || name == "copies")
		})
		if r.Without, err = spec.Add(r, texts); err != nil {
			return ui.OptionError(err)
		}
		r.Store, err = jobclient.StoreURL(r.Store)
		return err
	}
}

// refuse returns an error for the first of some flags that is set.
func (f *restoreFlags) refuse(why string, names ...string) error {
	for _, name := range names {
		if f.Changed(name) {
			return fault.Invalidf("--%s is %s", name, why)
		}
	}
	return nil
}

func (f *restoreFlags) ofNewVolume() []string {
	return slices.Concat(spec.Names(spec.Of(&f.request)), f.request.Without, []string{"standby", "store"})
}

func (c *call) restoreOne(ctx context.Context, f *restoreFlags, backup string) error {
	r, err := f.request, f.refuse("for many volumes: name one backup as VOLUME@SNAPSHOT",
		"at", "newer-than", "dry-run", "of-cluster", "except", "apart", "max-step-back", "take-over")
	switch {
	case err != nil:
	case f.out != "" && (r.Volume != "" || f.inPlace), f.out == "" && r.Volume == "" && !f.inPlace:
		err = fault.Invalidf("name either a new volume with --to, or a file with --out; or use --in-place")
	case f.out != "":
		err = f.refuse("for a new volume: leave it out, or use --to", append(f.ofNewVolume(), "no-wait")...)
	case f.inPlace:
		err = f.refuse("for a new volume: with --in-place, the volume keeps its options", f.ofNewVolume()...)
	}
	if err != nil {
		return err
	}
	local, n, err := c.begin(ctx, []string{backup})
	if err != nil {
		return err
	}
	if r.Backup = backup; f.out != "" {
		return c.writeImage(ctx, local, n, f.out, r.SkipDamage)
	}
	if f.inPlace {
		r.Kind = openapi.JobRestoreInPlace
	}
	if f.inPlace && r.Volume == "" {
		r.Volume = n.Volume
		if err := c.wantOwnBackup(ctx, local, &r, n); err != nil {
			return err
		}
	}
	return c.restoreVolume(ctx, r)
}

// wantOwnBackup has a request name the series of its volume. The volume's name may have been that of another volume.
func (c *call) wantOwnBackup(
	ctx context.Context, local *manage.Manager, r *openapi.JobRequest, n manage.SnapshotName,
) error {
	m, err := c.manager()
	if err != nil {
		return err
	}
	v, err := m.Find(ctx, r.Volume)
	if err != nil {
		return err
	}
	n.Volume = cmp.Or(cmp.Or(v.Protection, &openapi.Protection{}).Series, v.VolumeID)
	all, err := c.list(ctx, local, n)
	if err != nil {
		return err
	} else if len(all) == 0 {
		return fault.WithHint(fmt.Errorf("today's volume %s has no such backup in target %s", v.Name, c.target),
			"`graven backup ls %s` lists the backups of that name; for one of a former volume, add --to %[1]s", v.Name)
	}
	r.Backup = strings.TrimSuffix(n.Volume+"@"+n.Snapshot, "@")
	return nil
}

// clockSkew is how far the clock from which a user has read a time may be ahead.
const clockSkew = time.Minute

func (c *call) restoreMany(ctx context.Context, f *restoreFlags, choice schedule.Choice) (err error) {
	r := &restoreOfMany{call: c, request: f.request, dryRun: f.dryRun, want: recovery.Request{
		Action: openapi.RecoveryRestore, Of: string(choice), OfCluster: strings.TrimSpace(f.ofCluster),
		InPlace: f.inPlace, Standby: f.request.Standby, SkipDamage: f.request.SkipDamage, TakeOver: f.takeOver,
	}}
	if err := f.refuse("for one volume, and not for "+choiceNames, "to", "out", "no-wait", "claim"); err != nil {
		return err
	}
	if f.inPlace && f.request.Standby {
		return fault.Invalidf("--in-place and --standby exclude each other")
	}
	if f.inPlace && !f.Changed("at") { // a repetition must not take the backups that were made since
		return fault.Invalidf("--at is missing: name the time to which the volumes return, such as " +
			"'2027-01-04 08:00' or now")
	}
	if f.Changed("at") {
		if r.want.At, err = words.ParseTime(f.at, time.Now(), c.Zone()); err != nil {
			return fault.Invalidf("--at is %q: %s", f.at, err)
		}
	}
	// A date means the end of its day. A repetition with that time would take the backups of a half-restored guest.
	if now := time.Now(); f.inPlace && r.want.At.After(now.Add(clockSkew)) {
		r.want.At = now.Truncate(time.Second)
		ui.Note(c.Err, "warning: --at is in the future, so it pins no backups: to repeat this run, give --at %s",
			r.want.At.UTC().Format(time.RFC3339))
	}
	if f.Changed("of-cluster") && r.want.OfCluster == "" {
		return fault.Invalidf("--of-cluster is empty: give the beginning of an ID that `graven backup ls` shows")
	}
	ui.WarnOfZero(c.Err, f.FlagSet, "newer-than", "it leaves no volume out")
	if f.newerThan != 0 {
		r.want.NewerThanSeconds, err = secondsOf(f.FlagSet, "newer-than", f.newerThan)
	}
	if err := cmp.Or(err, f.into(&r.want)); err != nil {
		return err
	}
	return r.run(ctx)
}

func (c *call) restoreVolume(ctx context.Context, r openapi.JobRequest) error {
	done, err := c.result(ctx, r)
	switch {
	case openapi.IsProblem(err, openapi.ProblemNameTaken):
		return fault.WithHint(err, "volume %s exists: choose another name, or replace its disk with --in-place; "+
			"after an interrupted restore, `graven job ls` shows whether that has made it", r.Volume)
	case openapi.IsProblem(err, openapi.ProblemLogInUse):
		return fault.WithHint(err, "stop the guest, and then its gateway: `systemctl stop graven-volume@%s`", r.Volume)
	case err != nil:
		return err
	case r.Standby && len(r.Policies) == 0:
		ui.Note(c.Err, "note: a standby follows only with a policy; if it has inherited none: "+
			"graven volume set %s --policy NAME", r.Volume)
	}
	return cmp.Or(c.show(done.Backups, restored, nil), c.reportLost(r.Volume, done.Lost))
}

func (c *call) writeImage(
	ctx context.Context, local *manage.Manager, n manage.SnapshotName, path string, skipsDamage bool,
) error {
	var from *openapi.Backup
	var lost []openapi.LostRange
	write := func(to io.Writer) (err error) {
		if skipsDamage {
			from, lost, err = local.SalvageBackup(ctx, c.target, n, to)
		} else {
			from, err = local.ExportBackup(ctx, c.target, n, to)
		}
		return err
	}
	switch {
	case local == nil:
		return fault.Invalidf("--out needs the file %s on this host: copy it there, or restore with --to",
			c.Targets().Path(c.target))
	case path == "-" && ui.IsTerminal(c.Out):
		return fault.Invalidf("the standard output is a terminal: name a file with --out, or pipe it to a program")
	case path == "-":
		if err := write(c.Out); err != nil {
			return err
		}
		return c.reportLost("the image", lost)
	}
	if err := ui.WriteWhole(path, func(f *os.File) error { return write(f) }); err != nil {
		return err
	}
	return cmp.Or(c.show([]openapi.Backup{*from}, restored, nil), c.reportLost(path, lost))
}

// reportLost lists the ranges that a restore has lost, and fails if there are any.
func (c *call) reportLost(disk string, lost []openapi.LostRange) error {
	if len(lost) == 0 {
		return nil
	}
	err := fmt.Errorf("the backup is damaged: %s has older data or zeroes in up to %s", disk,
		words.Size(noteLost(c.App, disk, lost)))
	return fault.WithHint(err, "the rest was restored; check its file system before you use it")
}

// noteLost prints a line for each range, and returns the sum of their sizes.
func noteLost(a *ui.App, disk string, lost []openapi.LostRange) (sum int64) {
	for _, r := range lost {
		ui.Note(a.Err, "lost: %s: %d bytes at offset %d", ui.Printable(disk), r.LengthBytes, r.OffsetBytes)
		sum += r.LengthBytes
	}
	return sum
}
