package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// Guest has the disks that one job has locked. They have the same target.
type Guest []*Site

// inOrder returns the disks in the order in which all sites and jobs take them.
func (g Guest) inOrder() Guest {
	return slices.SortedFunc(slices.Values(g), func(a, b *Site) int { return cmp.Compare(a.series(), b.series()) })
}

func (g Guest) standbys() Guest {
	return slices.DeleteFunc(g.inOrder(), func(s *Site) bool { return !s.Record.Standby })
}

// Follow gives the standbys the newest moment that all of them can reach. It returns the backups that it has imported.
func (g Guest) Follow(ctx context.Context) ([]*Backup, error) {
	ways, err := g.findWays(ctx, "")
	if err != nil {
		return nil, err
	}
	imported, err := follow(ctx, ways)
	for _, w := range ways {
		claims := w.runs.manifests().where(func(r *run) bool { return w.isOwn(r) && !r.isDone() })
		_ = each(ctx, claims, w.drop) // those of a promotion that has died; the next job tries again
		if err == nil && w.head != nil && w.isOwn(w.backupOf(w.head).run) && !w.head.Final && !w.Record.Discard {
			err = fault.WithHint(fmt.Errorf("standby %s has written the newest backup itself", w.Description.Name),
				"repeat `graven volume promote %s`, or `graven volume demote %[1]s`", w.Description.Name)
		}
	}
	return imported, err
}

// findWays looks at each standby's series, and updates its alarms. cluster is the site that the user has chosen, or "".
func (g Guest) findWays(ctx context.Context, cluster string) (ways []*way, _ error) {
	for _, s := range g.standbys() {
		w, err := s.findWay(ctx, cluster)
		if err != nil {
			return nil, err
		}
		if err := s.renewAlarms(ctx, w.runs); err != nil { // the import matters more, and the next one tries again
			s.Feedback.Notef("the alarms about the backups of standby %s may be out of date: %v", s.Description.Name,
				err)
		}
		ways = append(ways, w)
	}
	return ways, nil
}

// follow goes on after a disk that fails only with the disks of other moments. So the last disk of a moment always has
// one that its partners have had, too.
func follow(ctx context.Context, ways []*way) (imported []*Backup, first error) {
	var disks timeline.Disks
	for _, w := range ways {
		disks.Add(w.series(), w.steps.Points())
	}
	failed := map[string]bool{} // by series
	fail := func(w *way, err error) {
		first, failed[w.series()] = cmp.Or(first, err), true
		for _, series := range cmp.Or(w.to, &Backup{}).Partners {
			failed[series] = true
		}
	}
	for _, w := range ways {
		if i := disks.Newest(w.series()); i >= 0 {
			w.to = w.backupOf(w.steps[i])
		}
		if err := w.prepare(ctx); err != nil {
			fail(w, err)
		}
	}
	for _, w := range ways {
		if w.to == nil || w.hasFollowed(w.to.run) {
			continue
		}
		if failed[w.series()] ||
			slices.ContainsFunc(w.to.Partners, func(series string) bool { return failed[series] }) {
			fail(w, nil)
		} else if err := w.take(ctx); err != nil {
			fail(w, err)
		} else {
			imported = append(imported, w.to)
		}
	}
	for _, w := range ways {
		first = cmp.Or(first, w.noteLeaving(ctx, ways))
	}
	return imported, first
}

// prepare refuses what would stop the guest's import halfway, and keeps policies from deleting its backup.
func (w *way) prepare(ctx context.Context) (err error) {
	if w.to != nil && w.isOwn(w.to.run) {
		w.to = nil
	}
	// The hold precedes the reading of the manifest, so that a sweep sees one of them.
	_ = w.holdOnly(ctx, w.runs, w.Description.VolumeID, func(r *run) bool {
		return (w.to != nil && r == w.to.run) || (r.isBackup() && r.identity == w.Record.Followed)
	})
	if w.to == nil || w.hasFollowed(w.to.run) {
		return w.reportDoubt(ctx)
	}
	if w.to.damaged {
		_, err = w.header(ctx, w.to.run)
		w.markManifest(ctx, w.to.run, err)
		return err
	}
	if err := w.wantRights(&w.to.header); err != nil {
		return err
	}
	if w.equal, err = w.equalShared(ctx, w.local); err != nil || len(w.equal) > 0 {
		return cmp.Or(err, w.reportDoubt(ctx))
	}
	w.doubt = "it has writes that the other site lacks (" + timeline.Describe(w.steps[len(w.steps)-1:]) + ")"
	split := fault.Mark(fmt.Errorf("volume %s: %s", w.Description.Name, w.doubt), ErrSplit)
	return cmp.Or(w.reportDoubt(ctx), fault.WithHint(split, splitAdvice))
}

// equalShared returns snapshots that both sites have, and that the disk equals. That is the anchor, unless an
// interrupted failover has rolled back to an earlier one, or the disk has writes of its own.
func (s *Site) equalShared(ctx context.Context, local history) (history, error) {
	if at := local.anchor(); at.Name == "" {
		return nil, nil
	} else if equal, err := s.Volume.Equal(ctx, history{at}); err != nil || len(equal) > 0 {
		return equal, err
	}
	return s.Volume.Equal(ctx, slices.DeleteFunc(slices.Clone(local), func(o Snapshot) bool { return !o.isImported() }))
}

// take imports what differs from a backup that equals the disk, or all data if there is no such backup.
func (w *way) take(ctx context.Context) error {
	to, err := w.manifest(ctx, w.to.run)
	w.markManifest(ctx, w.to.run, err)
	if err != nil {
		return err
	}
	if w.local.anchor().identity() != to.identity || !w.equal.has(to.run) { // else an earlier owner has imported it
		base, err := w.newestReadable(ctx, w.runs.backups().where(w.equal.has))
		if err != nil {
			return err
		}
		named := *to
		if w.local.named(to.Snapshot).Name != "" {
			named.Snapshot = recovery.SpareSnapshot(to.Snapshot)
		}
		_, total := differences(base, to)
		w.begin(total)
		from := w.equal.find(cmp.Or(base.run, &run{}).identity)
		if err := w.export(ctx, base, &named, from, w.Volume.Import); err != nil {
			return err
		}
	}
	r, err := w.followed(ctx, w.to)
	if err != nil {
		return err
	}
	return w.report(ctx, r)
}

// noteLeaving records that a disk is no longer in its guest: a partner's newest backup does not list it.
func (w *way) noteLeaving(ctx context.Context, ways []*way) error {
	has := w.recorded()
	w.hasLeft = slices.ContainsFunc(ways, func(o *way) bool {
		theirs := o.recorded()
		return slices.Contains(has.Partners, o.series()) && !slices.Contains(theirs.Partners, w.series()) &&
			len(o.steps) > 0 && o.steps[len(o.steps)-1].Identity == o.Record.Followed && theirs.Moment != has.Moment
	})
	if !w.hasLeft {
		return nil
	}
	has.Partners, has.BackedUp = nil, nil
	return w.report(ctx, openapi.ReportProtectionRequest{Followed: &w.Record.Followed, Primary: &has})
}

// Join makes a volume that was restored from a backup a standby of the backup's series.
func (s *Site) Join(ctx context.Context, b *Backup) error {
	_, _ = s.hold(ctx, b.run, s.Description.VolumeID) // without it, the next import may read the whole disk
	r, err := s.followed(ctx, b)
	if r.Standby, r.Series = new(true), &b.series; err != nil {
		return err
	}
	return s.report(ctx, r)
}

// followed returns the report that the disk equals a backup.
func (s *Site) followed(ctx context.Context, b *Backup) (openapi.ReportProtectionRequest, error) {
	local, err := s.history(ctx)
	copied, h := local.find(b.identity), &b.header
	r := newestIs(b.run, copied.Name, copied)
	r.Followed, r.Discard, r.Source = &b.identity, new(false), s.sourceFor(h)
	r.Primary = &openapi.FollowedPrimary{
		Snapshot: copied.Name, Name: h.Volume.Name, Together: h.Together, Members: h.members(), Partners: h.Partners,
		Policies: h.Volume.Specification().Policies, ClusterID: h.Cluster, Followed: h.Followed,
		Parties: h.Volume.KnownParties(), PromotedIn: h.PromotedIn, BackedUp: h.BackedUp,
		Moment: timeline.MomentOf(&Listed([]*Backup{b})[0]), Number: b.number, Target: s.Name,
	}
	if s.Record.Standby {
		r.Primary.MovedFrom = recovery.MovedFrom(s.Record.Primary, r.Primary, s.Record.Together)
	}
	return r, err
}

// hasFollowed reports whether the record has a backup already, and with it the standby's rights and the number.
func (s *Site) hasFollowed(to *run) bool {
	has := s.recorded()
	return to.identity == s.Record.Followed && !s.Record.Discard && has.Number > 0 && has.Name != ""
}

// undo makes the disk whole again after an interrupted import, and returns the snapshots.
func (s *Site) undo(ctx context.Context) (history, error) {
	local, err := s.history(ctx)
	if err == nil {
		err = s.Volume.Undo(ctx, local.anchor())
	}
	if err != nil {
		return nil, err
	}
	return s.history(ctx)
}

// renewAlarms updates what a standby has reported about the target as a primary. Only a primary's backups would do that
// otherwise. A standby deletes no backups, so the retention is now the other site's concern.
func (s *Site) renewAlarms(ctx context.Context, runs listing) error {
	hasAlarm := slices.ContainsFunc(s.Record.Backups, func(b openapi.NewestBackup) bool {
		return b.Target == s.Name && b.Damage+b.RetentionError != ""
	})
	if !hasAlarm {
		return nil
	}
	damage, err := s.damageText(ctx, runs)
	if err != nil {
		return err
	}
	return s.report(ctx, openapi.ReportProtectionRequest{Damage: &damage, RetentionError: new("")})
}
