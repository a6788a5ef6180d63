package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// demotion is that of one disk.
type demotion struct {
	*Site
	wasPrimary bool
	// discards also holds for a disk whose earlier demotion has given it up, and that has not followed since.
	discards bool
	runs     listing
	local    history
	// final is the snapshot of an earlier attempt that still counts, or zero. owes says that a final backup is needed.
	final Snapshot
	owes  bool
}

// Demote makes the volumes standbys, and writes their final backups. With discard, the next follow may replace their
// disks. A standby that has nothing of its own writes nothing.
func (g Guest) Demote(ctx context.Context, discard bool) (made []*Backup, err error) {
	var all []*demotion
	for _, s := range g.inOrder() {
		all = append(all, &demotion{Site: s, wasPrimary: !s.Record.Standby, discards: discard || s.Record.Discard})
	}
	for _, d := range all {
		if err := d.lockOut(ctx); err != nil {
			return nil, err
		}
	}

	var name string
	for _, d := range all {
		if err := d.examine(ctx); err != nil {
			return nil, d.unfinished(err)
		}
		if d.discards == discard {
			name = cmp.Or(name, d.final.Name) // the other site may have followed that moment already
		}
	}
	name = cmp.Or(name, switchName(timeline.Demoted))
	for _, idle := range all { // a standby that hands nothing over has no part in the moment
		if (!idle.owes && idle.final.Name == "") || idle.discards != discard {
			g = slices.DeleteFunc(slices.Clone(g), func(s *Site) bool { return s == idle.Site })
			for _, s := range g {
				s.Record.Guest = maps.Clone(s.Record.Guest)
				delete(s.Record.Guest, idle.Description.VolumeID)
			}
		}
	}
	for _, d := range all {
		b, err := d.finish(ctx, g, name)
		if made = append(made, b); err != nil {
			return nil, d.unfinished(err)
		}
	}
	return made, nil
}

func (d *demotion) unfinished(err error) error {
	return fault.AddHint(err, "the volume is a standby without a final backup: repeat the demotion, or take it back "+
		"with `graven volume promote "+d.Description.Name+" --force`")
}

func (d *demotion) lockOut(ctx context.Context) (err error) {
	if d.local, err = d.undo(ctx); err != nil {
		return err
	}
	r := openapi.ReportProtectionRequest{Standby: new(true), Discard: &d.discards}
	if !d.wasPrimary && !d.discards { // it keeps its target
		r.Standby = nil
	}
	if r.Standby != nil {
		if err := d.report(ctx, r); err != nil {
			return err
		}
		d.Record.Target = d.Name
	}
	return nil
}

// examine finds out what an earlier attempt has done.
func (d *demotion) examine(ctx context.Context) (err error) {
	if d.runs, err = d.list(ctx, d.series()); err != nil {
		return err
	}
	at, has := d.local.anchor(), d.recorded()
	equal, err := d.Volume.Equal(ctx, slices.DeleteFunc(history{at}, func(s Snapshot) bool { return s.Name == "" }))
	if err != nil {
		return err
	}
	v, err := d.look(ctx, d.runs, cmp.Or(d.runs.backups().newest(), &run{}).number)
	if err != nil {
		return err
	}
	top, isHead := d.runs.backups().where(d.isOwn).newest(), v.Heads().Newest(d.Description.VolumeID) != nil
	isStored := top != nil && top.identity == at.identity()
	isOutdated := top != nil && d.local.position(d.local.find(top.identity)) > d.local.position(at)
	isRecorded := has.Snapshot == at.Name && !has.TookOver && !d.wasPrimary && !isOutdated

	switch {
	case len(equal) == 0:
		d.owes = true
	case at.isImported():
		d.owes = (isHead && !d.switchesElsewhere()) || d.wasPrimary || has.TookOver
	case isStored:
		d.final, d.owes = at, isHead // once another site has taken over, a new copy would hand the disk over again
	case isRecorded: // the user has deleted the final backup
		d.final, d.owes = at, isHead || (top == nil && len(v.Heads()) == 0 && !d.runs.covers(d.Description.VolumeID, 0))
	case !d.wasPrimary && !isOutdated: // an earlier attempt has not stored it
		d.final, d.owes = at, true
	default:
		d.owes = true
	}
	if d.switchesElsewhere() && !d.discards && (d.owes || !at.isImported()) {
		name, first := d.Description.Name, d.Record.Target
		return fault.WithHint(fault.Invalidf("volume %s is a standby that switches through target %s", name, first),
			"repeat the command with --target %s; to change the target, first take the demotion back with "+
				"`graven volume promote %s --target %[1]s`, or with --force if that target is lost", first, name)
	}
	return nil
}

// finish writes the final backup, if the disk owes one.
func (d *demotion) finish(ctx context.Context, g Guest, name string) (made *Backup, err error) {
	if !d.owes && (d.final.Name == "" || d.recorded().Snapshot == d.final.Name) {
		return nil, nil
	}
	if d.final.Name == "" {
		if d.final, err = d.takeOnce(ctx, name); err != nil {
			return nil, err
		}
	}
	w := g.writerOfSwitch(d.Site, d.final, name)
	own := &openapi.FollowedPrimary{
		Snapshot: d.final.Name, Together: d.Record.Together, Members: d.Record.Members, Partners: w.partners,
		Moment: w.moment, Target: d.Name, Number: cmp.Or(d.runs.backups().where(d.isOwn).newest(), &run{}).number,
	}
	if w.final, w.discards = true, d.discards; d.owes {
		if made, err = w.complete(ctx, nil); err != nil {
			return nil, err
		}
		own.Number, own.Moment = made.number, cmp.Or(made.Moment, timeline.Alone)
	}
	if d.discards && made != nil {
		d.Feedback.Infof("Snapshot %s@%s keeps the present disk.", d.Description.Name, d.final.Name)
		if err := d.giveUp(ctx, made.run); err != nil {
			return nil, err
		}
	}
	return made, d.report(ctx, openapi.ReportProtectionRequest{Discard: &d.discards, Primary: own})
}

// takeOnce returns a snapshot with the guest's name for it, unless the disk has been written since it got that name.
func (d *demotion) takeOnce(ctx context.Context, name string) (Snapshot, error) {
	if former := d.local.named(name); former.Name != "" {
		equal, err := d.Volume.Equal(ctx, history{former})
		if err != nil ||
			(len(equal) > 0 && former == d.local.anchor() && !slices.ContainsFunc(d.runs, history{former}.has)) {
			return former, err
		}
		name = switchName(timeline.Demoted)
	}
	return d.Volume.Take(ctx, name)
}

// writerOfSwitch returns the writer of a disk's backup in a change of roles. name is that of the guest's snapshots.
func (g Guest) writerOfSwitch(s *Site, of Snapshot, name string) *writer {
	w := &writer{Site: s, of: of, moment: timeline.Named(s.Record.ClusterID, name)}
	isHere := map[string]bool{}
	for _, o := range g {
		if s.Record.Together != "" && o.Record.Together == s.Record.Together { // a job may have several guests
			isHere[o.series()] = o != s
		}
	}
	for _, series := range slices.Concat(slices.Collect(maps.Keys(isHere)),
		slices.Collect(maps.Values(s.Record.Guest))) {
		if series == s.series() {
			continue
		}
		if w.partners = append(w.partners, series); !isHere[series] {
			w.moment = timeline.Alone
		}
	}
	if of.Name != name || len(isHere) == 1 {
		w.moment = timeline.Alone
	}
	slices.Sort(w.partners)
	w.partners = slices.Compact(w.partners)
	return w
}

// giveUp ends the volume's backups up to a run by a discard. A site of 0.12.0 reads only the run's marker.
func (t *Target) giveUp(ctx context.Context, top *run) error {
	err := t.putEnd(ctx, top.series, top.volumeID, top.number, discardSuffix)
	return cmp.Or(err, t.put(ctx, top.object()+discardedSuffix, nil))
}

// DiscardIn gives up the volume's backups in another target than that of its demotion.
func (s *Site) DiscardIn(ctx context.Context, other *Target) error {
	runs, err := other.list(ctx, s.series())
	if top := runs.openTops().where(s.isOwn).newest(); top != nil {
		return other.giveUp(ctx, top)
	}
	if err != nil {
		return fmt.Errorf("list the backups: %w", err)
	}
	return nil
}
