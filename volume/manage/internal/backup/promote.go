package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// A planned promotion needs no conditional write. Its claim on the final backup is the manifest of its own first
// backup: it writes that, lists the runs again, and gives way if another site has a later run. All sites claim the
// disks in one order, so at most one of them gets the guest.

// CatchUp imports the other site's final backups. It returns the standbys that may be promoted, and the refusal of the
// others. That is none or all, except for the disks that turn out to have left the guest.
func (g Guest) CatchUp(ctx context.Context) (ready Guest, refusal error) {
	ways, err := g.findWays(ctx, "")
	if err == nil {
		_, err = follow(ctx, ways)
	}
	if err != nil {
		return nil, err
	}
	for _, w := range ways {
		switch err := w.mayPromote(ctx, w.runs); {
		case err == nil:
			ready = append(ready, w.Site)
		case w.hasLeft:
			refusal = cmp.Or(refusal, err)
		default:
			return nil, err
		}
	}
	return ready, refusal
}

// Promote makes standbys primaries, after CatchUp.
func (g Guest) Promote(ctx context.Context) (made []*Backup, _ error) {
	name := switchName(timeline.Promoted)
	for _, s := range g.standbys() {
		of, err := s.Volume.Take(ctx, name)
		if err != nil {
			return nil, err
		}
		w := g.standbys().writerOfSwitch(s, of, name)
		w.allows = s.mayPromote
		b, err := w.complete(ctx, nil)
		if err != nil {
			return nil, err
		}
		final := w.runs.backups().where(history{w.local.anchor()}.has).newest()
		if made = append(made, b); final != nil {
			if err := s.put(ctx, final.object()+takenSuffix, nil); err != nil {
				return nil, err
			}
		}
	}
	return made, g.makePrimaries(ctx)
}

func (g Guest) makePrimaries(ctx context.Context) error {
	for _, s := range g.standbys() {
		has := s.recorded()
		has.TookOver = true
		r := openapi.ReportProtectionRequest{Standby: new(false), Discard: new(false), Split: new(""), Primary: &has}
		if err := s.report(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// mayPromote returns an error unless the only head is a final backup that the disk equals, and no other site claims it.
// The head may also be the volume's own: its promotion was interrupted, or a restored etcd has forgotten it.
func (s *Site) mayPromote(ctx context.Context, runs listing) error {
	local, err := s.history(ctx)
	if err != nil {
		return err
	}
	v, err := s.look(ctx, runs, cmp.Or(runs.backups().newest(), &run{}).number)
	if err != nil {
		return err
	}
	name, heads := s.Description.Name, v.Heads()
	refuse := func(why string) error {
		return fault.WithHint(fmt.Errorf("volume %s was not promoted: in target %s, %s", name, s.Name, why),
			"run `graven volume demote` on the other site, and repeat this command; if that site has deleted the "+
				"volume, delete this standby, or add --except %s; if that site is lost, add --force", name)
	}
	if len(v.Series) == 0 {
		return refuse("it has no backup")
	}
	if len(heads) != 1 {
		err := fault.Mark(fmt.Errorf("volume %s was not promoted: %s", name, v.DescribeSplit()), ErrSplit)
		return fault.WithHint(err, splitAdvice)
	}

	head := v.backupOf(heads[0])
	isClaimed := slices.ContainsFunc(runs.manifests(), func(r *run) bool {
		return s.isForeign(r) && r.number > head.number && !r.ended
	})
	switch {
	case s.isOwn(head.run) && s.switchesElsewhere():
		return fault.WithHint(fmt.Errorf("volume %s was not promoted: target %s does not tell whether the other site "+
			"has taken over", name, s.Name), "repeat the command with --target %s", s.Record.Target)
	case isClaimed:
		return refuse("another site has begun a later backup, or a promotion")
	case s.isOwn(head.run) && !head.Final:
		return s.resume(ctx, head)
	case !head.Final:
		return refuse("the other site's newest backup is not that of a demotion")
	case head.identity != local.anchor().identity() || s.Record.Discard:
		return refuse("the other site has a final backup that this volume has not followed")
	}
	return nil
}

// resume is for a standby whose own backup is the only head, and is not final.
func (s *Site) resume(ctx context.Context, head *Backup) error {
	if has := s.recorded(); s.Record.Discard || (has.Name == "" && !has.TookOver && has.Number > head.number) {
		return fault.WithHint(errors.New("the final backup of volume "+s.Description.Name+" is deleted or given up"),
			"repeat `graven volume demote %s`; if no other site has taken over, add --force", s.Description.Name)
	}
	if head.damaged || head.Followed == s.Record.Followed {
		return nil
	}
	return s.report(ctx, openapi.ReportProtectionRequest{Followed: &head.Followed})
}

// Continue makes a volume that was restored from a backup a primary of the backup's series. It takes the place of the
// other writers as far as their backups have a number up to endsUntil, which may be 0.
func (s *Site) Continue(ctx context.Context, b *Backup, endsUntil int64) error {
	r, err := s.followed(ctx, b)
	if r.Series, r.Primary.TookOver = &b.series, endsUntil > 0; err != nil {
		return err
	}
	if endsUntil == 0 { // a final backup hands nothing over to a rehearsal
		r.Primary.Snapshot = ""
	}
	if err := s.report(ctx, r); err != nil || endsUntil == 0 {
		return err
	}
	of, err := s.Volume.Take(ctx, switchName(timeline.Promoted))
	if err != nil {
		return err
	}
	w := Guest{s}.writerOfSwitch(s, of, of.Name)
	w.endsUntil, w.partners = endsUntil, b.Partners // so it counts only when the rest of its guest is restored
	if _, err := w.complete(ctx, nil); err != nil {
		s.Feedback.Warnf("volume %s is restored, but target %s learns of that only with its next backup: %v",
			s.Description.Name, s.Name, err)
	}
	return ctx.Err()
}
