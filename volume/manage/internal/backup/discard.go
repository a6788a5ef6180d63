package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/words"
)

// `demote --discard` notes in its final backup that the volume's writes since the split are given up, and package
// recovery derives which backups have them. Where that final backup is missing, each of these backups has a marker: in
// the volume's other targets, and after the user has deleted it.

const discardSuffix = ".discarded"

func (b *Backup) isDiscarded() bool { return b.Discarded || slices.Contains(b.markers, discardSuffix) }

// mayBeDiscarded is false for most runs without a request: no policy has taken the snapshot of a final backup.
func (t *Target) mayBeDiscarded(ctx context.Context, r *run) (bool, error) {
	b := Backup{run: r}
	var err error
	if r.policy == "" {
		b.header, err = t.header(ctx, r)
	}
	return b.isDiscarded(), unlessDamage(err)
}

// discarded returns the backups among some runs whose writes were given up.
func (t *Target) discarded(ctx context.Context, runs listing) (listing, error) {
	all, err := t.describe(ctx, runs.backups())
	return discardedOf(all), err
}

func discardedOf(all []*Backup) (found listing) {
	listed := Listed(all)
	for i, b := range all {
		if recovery.IsDiscarded(listed, i) {
			found = append(found, b.run)
		}
	}
	return found
}

func (t *Target) markDiscarded(ctx context.Context, runs listing) error {
	unmarked := runs.where(func(r *run) bool { return !slices.Contains(r.markers, discardSuffix) })
	return each(ctx, unmarked, func(ctx context.Context, r *run) error {
		return t.put(ctx, r.object()+discardSuffix, nil)
	})
}

// keepDiscarded marks the backups that are known to be discarded only through some that are about to be deleted.
func (t *Target) keepDiscarded(ctx context.Context, runs listing, doomed []*Backup) error {
	if !slices.ContainsFunc(doomed, (*Backup).isDiscarded) {
		return nil
	}
	found, err := t.discarded(ctx, runs)
	if err != nil {
		return err
	}
	return t.markDiscarded(ctx, found.where(func(r *run) bool {
		return !slices.ContainsFunc(doomed, func(b *Backup) bool { return b.name == r.name })
	}))
}

// discardFinal gives up the final backup of an earlier demotion without --discard, unless that was a handover.
func (s *Site) discardFinal(ctx context.Context, final *Backup) error {
	if is, err := s.isTakenOver(ctx, final.identity); err != nil || is {
		return err
	}
	return s.markDiscarded(ctx, listing{final.run})
}

// discardOpenTerm is for a standby that was demoted without --discard, and has followed a forced primary since. While
// that primary goes on, the standby's last backup must count neither as a handover nor as that of a second primary.
func (s *Site) discardOpenTerm(ctx context.Context) error {
	all, err := s.List(ctx, Query{Volume: s.series()})
	own := writtenBy(all, []string{s.Description.VolumeID})
	theirs := writtenBy(all, []string{s.formerPrimary()})
	if err != nil || len(own) == 0 || len(theirs) == 0 {
		return err
	}
	last, newest := own[len(own)-1], theirs[len(theirs)-1]
	isBeside := !newest.PromotedAt.IsZero() && last.writtenAt().Add(time.Second).After(newest.PromotedAt)
	if last.isDiscarded() || newest.Final || newest.HandedOver || (!last.Final && !isBeside) {
		return nil
	}
	return s.discardFinal(ctx, last)
}

// finishFollowing imports the last backup of the primary that a standby is told to leave. If the standby did that
// later, it would take that primary for the site that goes on. A lost site's last backup may be unreadable.
func (s *Site) finishFollowing(ctx context.Context) {
	if _, err := s.Follow(ctx); err != nil {
		s.Feedback.Warnf("standby %s lacks the last backup of its primary: %v; if it stays with that primary, repeat "+
			"the command", s.Description.Name, err)
	}
}

// checkFallback warns if `demote --discard` takes the series back to the time before the volume's promotion, and
// refuses that after a long time as the primary.
func (s *Site) checkFallback(ctx context.Context) error {
	all, err := s.List(ctx, Query{Volume: s.series()})
	if err != nil {
		return err
	}
	i, mayBeDrill := recovery.Fallback(Listed(all), s.Description.VolumeID, s.formerPrimary())
	if i < 0 {
		return nil
	}
	why := fmt.Sprintf("no other site has made a backup of %s since its promotion here", s.Description.Name)
	if !mayBeDrill {
		return fault.WithHint(fault.Invalidf("%s, so restores would go back to %s", why, words.Time(all[i].time)),
			"make a backup to target %s at the site that goes on, and repeat the command", s.Name)
	}
	s.Feedback.Warnf("%s; until one does, restores and this standby get the disk of %s", why, words.Time(all[i].time))
	return nil
}

// DiscardIn marks the volume's backups in another target that have the writes which its demotion has given up. It
// judges them as if they stood among the backups of the demotion's target.
func (s *Site) DiscardIn(ctx context.Context, other *Target) error {
	all, err := s.List(ctx, Query{Volume: s.series()})
	if err != nil {
		return err
	}
	theirs, err := other.List(ctx, Query{Volume: s.series()})
	if err != nil {
		return err
	}
	var own listing
	for _, b := range writtenBy(theirs, []string{s.Description.VolumeID}) {
		isLater := func(o *Backup) bool { return o.time.After(b.time) || (o.Final && o.time.Equal(b.time)) }
		if at := slices.IndexFunc(all, isLater); at >= 0 {
			all, own = slices.Insert(all, at, b), append(own, b.run)
		}
	}
	doomed := discardedOf(all).where(func(r *run) bool { return slices.Contains(own, r) })
	isShared := slices.ContainsFunc(theirs, func(b *Backup) bool { return s.isForeign(b.run) })
	if len(doomed) > 0 && !recovery.MayMarkDiscarded(Listed(all), s.Description.VolumeID, isShared) {
		return errors.New("no other site has made a backup since this one was promoted")
	}
	return other.markDiscarded(ctx, doomed)
}
