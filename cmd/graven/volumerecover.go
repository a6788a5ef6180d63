package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/mirror"
)

func newVolumeRecover(a *app) *cobra.Command {
	r := &volumeRecovery{}
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
	cmd := &cobra.Command{
		Use:   "recover NAME",
		Short: "Recover a volume from its store, losing the newest writes",
		Long: `Recover a volume that can't be opened any more: too many replicas of its log are
permanently lost, the log lacks records, or the newest checkpoint or a later
segment is damaged in the store.

The store holds a crash-consistent image of the disk, usually from a few seconds
before the failure. The command shows the time of that image, and asks for the
volume's name. All later writes are lost. Snapshots stay, except those of the
last seconds.

If an object is damaged, put it back from the store's backup instead if you can:
then nothing is lost. A volume is not recovered to a moment before one of its
clones was made, as long as that clone exists.

If all replicas of the log are permanently lost, --new-log gives the volume a
new log first. Writes that only the old log had are lost, even if its replicas
return.`,
		Example: `  graven volume recover v1
  graven volume recover v1 --new-log  # no replica of its log is left`,
		Args: exactly("NAME"),
	}
	cmd.Flags().BoolVar(&r.newLog, "new-log", false, "replace the log, of which no replica is left")
	cmd.Flags().BoolVar(&r.yes, "yes", false, "don't ask")
	fl.way.register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !r.yes && !isTerminal(a.in) {
			return usagef("recovering a volume needs a confirmation: run the command at a terminal, or with --yes")
		}
		log, err := newLogger(a.logTo(), "warn")
		if err != nil {
			return err
		}
		r.person = question{in: a.in, out: a.err}
		g := gateway{app: a, serveFlags: fl, log: log, brief: true, rewrites: true, recovery: r}
		return g.with(cmd.Context(), args[0], func() error {
			if err := g.close(context.WithoutCancel(cmd.Context())); err != nil {
				return err
			}
			if !r.changed() {
				note(a.err, "Nothing was lost, and nothing was changed: `graven volume serve %s` serves the volume.", g.record.Name)
			} else {
				note(a.err, "Start the volume's gateway again. Check the guest's file systems before they are used: they are as after a power cut.")
			}
			return a.showValue(r.result(g.record.Name), func(t *table) { r.rows(t, g.record.Name) })
		})
	}
	return cmd
}

// volumeRecovery is one run of `volume recover`.
type volumeRecovery struct {
	yes, newLog bool
	person      question
	confirmed   atomic.Bool
	replaced    bool             // the volume has got a new log
	found       *volume.Recovery // nil if the store's disk and the log fit together
}

func (r *volumeRecovery) changed() bool { return r.found != nil || r.replaced || r.confirmed.Load() }

func (r *volumeRecovery) result(name string) map[string]any {
	out := map[string]any{"volume": name, "changed": r.changed()}
	if r.found != nil {
		out["segments"], out["missing_objects"] = r.found.Segments, r.found.Missing
		if !r.found.Since.IsZero() {
			out["complete_until"] = r.found.Since.UTC().Format(time.RFC3339)
		}
	}
	return out
}

func (r *volumeRecovery) rows(t *table, name string) {
	t.row("volume", name)
	if r.found == nil {
		return
	}
	if !r.found.Since.IsZero() {
		t.row("complete until", t.stamp(r.found.Since))
	}
	t.row("missing objects", r.found.Missing)
}

// acceptLoss returns the callback Options.AcceptLoss of replog: the volume's log is opened though too few replicas are left. refuse ends the open.
func (r *volumeRecovery) acceptLoss(g *gateway, before func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool {
	return func(ctx context.Context, l core.Loss) bool {
		before()
		if l.Trim > l.Last.LSN {
			refuse(&refusedLoss{"the remaining replicas of the volume's log end before the log begins: another replica is needed; nothing was changed. " +
				"If the others are permanently lost, add --new-log"})
			return false
		}
		note(g.err, "Too few replicas of the volume's log are left. Writes that only the other replicas had are permanently lost, even if those replicas return: %s.",
			count(uint64(len(l.Unknown)), "replica"))
		if err := r.confirm(ctx, g); err != nil {
			refuse(&refusedLoss{err.Error()})
			return false
		}
		r.confirmed.Store(true)
		return true
	}
}

// giveUpCopies returns the callback Options.GiveUp of package mirror: the volume goes on without its only complete copies.
func (r *volumeRecovery) giveUpCopies(g *gateway) func(context.Context, []mirror.Copy) error {
	return func(ctx context.Context, lost []mirror.Copy) error {
		hosts := make([]string, len(lost))
		for i := range lost {
			hosts[i] = lost[i].Daemon
		}
		note(g.err, "The only complete copies of the volume's data are on %s, and can't be read. Start these daemons if you can: then nothing is lost.\n"+
			"Without them, the disk is recovered from the other copies. Data that only the missing copies had is permanently lost, even if they return.", strings.Join(hosts, ", "))
		if err := r.confirm(ctx, g); err != nil {
			return err
		}
		r.confirmed.Store(true)
		return nil
	}
}

// spareClones returns an error if the recovered volume would not keep what its clones need.
func spareClones(ctx context.Context, g *gateway, found *volume.Recovery) error {
	v, err := findVolume(ctx, g.api, g.record.VolumeID)
	v.Clones = slices.DeleteFunc(v.Clones, func(c openapi.Clone) bool {
		id, _ := format.ParseID(c.VolumeID)
		return !c.Held || found.Keeps(id)
	})
	if err != nil || len(v.Clones) == 0 {
		return err
	}
	return withHint(fmt.Errorf("volume %s was not recovered: its newest checkpoint is lost, and with an older one it could delete objects that its clones need: %s", v.Name, cloneNames(&v)),
		"put that checkpoint back from the store's backup; or copy these clones to new volumes (`graven volume export`), delete them, and repeat the command")
}

func (r *volumeRecovery) confirm(ctx context.Context, g *gateway) error {
	if r.yes || r.confirmed.Load() {
		return nil
	}
	done := "changed"
	if r.replaced {
		done = "recovered"
	}
	return r.person.confirm(ctx, "recover it", done, "volume's name", g.record.Name)
}

// run finds out what the store has, and makes that the disk.
func (r *volumeRecovery) run(ctx context.Context, g *gateway, o volume.Options) error {
	recorded := ""
	if g.record.Report != nil {
		recorded = g.record.Report.Checkpoint
	}
	if g.record.ClonedFrom != nil {
		o.Origin = &volume.Origin{}
	}
	found, err := volume.FindRecovery(ctx, o, recorded)
	if err == nil {
		err = spareClones(ctx, g, found)
	}
	if err != nil {
		return err
	}
	when := "its first writes"
	if !found.Since.IsZero() {
		when = "all writes and snapshots up to " + stampIn(found.Since, g.zone())
	}
	note(g.err, "The store has a crash-consistent image of the disk: with %s, and with those in %s.", when, count(uint64(found.Segments), "later object"))
	if found.Damaged != nil {
		note(g.err, "What came next is damaged: %v", found.Damaged)
	}
	if found.Missing > 0 {
		note(g.err, "%s missing in the store: their blocks can't be read until they are put back, or written again.", count(uint64(found.Missing), "object"))
	}
	if err := r.confirm(ctx, g); err != nil {
		return err
	}
	r.found = found
	if err := found.Apply(ctx); err != nil {
		return err
	}
	if err := r.record(ctx, g, "the volume's disk was recovered from its store: with "+when+"; what was written later is lost"); err != nil {
		g.log.Warn("the journal does not have this recovery", "err", err)
	}
	return nil
}

// record writes the recovery to the control plane's journal.
func (r *volumeRecovery) record(ctx context.Context, g *gateway, what string) error {
	grant := g.writer.Grant()
	key := fmt.Sprintf("disk-%s-%d", grant.Log, grant.Term.Epoch)
	_, err := checked(g.api.RecordLogEventWithResponse(ctx, grant.Log.String(), &openapi.RecordLogEventParams{IdempotencyKey: &key}, openapi.RecordLogEventRequest{
		WriterID: grant.Writer, Epoch: int64(grant.Term.Epoch), Nonce: fmt.Sprintf("%016x", grant.Term.Nonce), Kind: openapi.RecordDataLossAccepted, Detail: what,
	}))
	return err
}
