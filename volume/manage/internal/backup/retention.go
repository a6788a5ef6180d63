package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// maxReport limits a text in a report, in bytes.
const maxReport = 1024

// Retention says which backups of a volume a policy keeps.
type Retention struct {
	*schedule.Schedule
	// Partners are the series of the other volumes that the policy takes at the same moment.
	Partners []string
}

// tidy deletes what the backup made has replaced, renews what it shares with all backups, and reports a failure for an
// alarm. The backup counts either way.
func (w *writer) tidy(ctx context.Context, runs listing, made, previous *run, policy *schedule.Schedule) error {
	w.Outlast = 0 // the next run tidies, too
	hasFailed := slices.ContainsFunc(w.Record.Backups, func(b openapi.NewestBackup) bool {
		return b.Target == w.Name && b.RetentionError != ""
	})
	isNewDay := previous != nil && !previous.time.Truncate(schedule.Day).Equal(made.time.Truncate(schedule.Day))

	replaced := w.replaced(runs, made)
	err := w.removeRuns(ctx, replaced)
	if policy != nil {
		err = cmp.Or(err, w.expire(ctx, runs, made, policy.Name))
	}
	// One report stands for all policies with this target, so each backup repeats the work of all that may have failed.
	refresh := w.refresh
	for _, p := range w.Policies {
		if p.Backup != w.Name {
			continue
		}
		if every := time.Duration(p.RefreshSeconds) * time.Second; every > 0 {
			refresh = min(every, cmp.Or(refresh, every))
		}
		if hasFailed && err == nil && (policy == nil || p.Name != policy.Name) {
			if runs, err = w.list(ctx, made.series); err == nil {
				err = w.expire(ctx, runs, made, p.Name)
			}
		}
	}
	if len(replaced) > 0 || isNewDay || hasFailed {
		err = cmp.Or(err, w.sweepSettled(ctx, made.series))
	}

	if err != nil {
		w.Feedback.Notef("the backup is complete, but the space of older backups was not freed: %v", err)
	}
	// Only a policy with a refresh says that the target has a lock. Other keys may be allowed only to add objects.
	if unrenewed := w.renew(ctx, refresh); unrenewed != nil && refresh > 0 {
		w.Feedback.Notef("the backup is complete, but %v", unrenewed)
		err = cmp.Or(err, unrenewed)
	}

	var text string
	if err != nil {
		text = words.Clip(err.Error(), maxReport)
	} else if !hasFailed {
		return nil
	}
	return w.report(ctx, openapi.ReportProtectionRequest{RetentionError: &text})
}

// replaced returns the volume's abandoned runs, and its damaged backups of the same snapshot as made.
func (w *writer) replaced(runs listing, made *run) listing {
	// The first listing also has abandoned runs that are newer than a backup that has existed.
	return slices.Concat(
		w.runs.manifests().where(func(r *run) bool { return w.isOwn(r) && r.name > made.name && !r.isDone() }),
		runs.manifests().where(func(r *run) bool {
			return w.isOwn(r) && r.name < made.name && (!r.isDone() || r.identity == made.identity)
		}))
}

// removeRuns goes on after a run that can't be removed, and returns the first error.
func (t *Target) removeRuns(ctx context.Context, runs listing) (first error) {
	for _, r := range runs {
		first = cmp.Or(first, t.remove(ctx, r.object(), r.object()+doneSuffix))
	}
	return first
}

// expire deletes the volume's backups that a policy has made, and no longer keeps.
//
// A piece can rot unnoticed, so the counts alone could delete the last backup that can be restored. Therefore each
// expired backup has an heir, the next one that stays, and goes only after the pieces that the heir needs in addition
// have been read. Damage to any other piece of the heir affects the expired backup, too. So if a backup could be
// restored before the deletion, one can be restored afterwards.
func (w *writer) expire(ctx context.Context, runs listing, made *run, policy string) error {
	rule, err := w.Volume.Retention(ctx, policy) // only now, since a backup can take days
	if err != nil || rule == nil || (rule.Backup != "" && rule.Backup != w.Name) {
		return err
	}
	intact, err := w.intact(ctx, runs)
	if err != nil {
		return err
	}
	own := runs.backups().where(func(r *run) bool {
		isEarlier := r.name < made.name && r.identity != made.identity
		return w.isOwn(r) && r.policy == policy && (isEarlier || r.name == made.name)
	})
	good := own.where(func(r *run) bool { return intact.has(r.name) })

	// A damaged backup displaces no intact one. It stays for its usual time, because its pieces may be put back.
	kept := slices.Concat(rule.kept(own, w.now()), rule.kept(good, w.now()), own.where(w.isHeld))
	expired := own.where(func(r *run) bool { return r.name != made.name && !slices.Contains(kept, r) })
	if len(expired) == 0 {
		return nil
	}
	shared, err := w.keptForGroup(ctx, rule, good)
	if err != nil {
		return err
	}
	expired = expired.where(func(r *run) bool { return !shared.has(r.name) })

	heirs := good.where(func(r *run) bool { return !expired.has(r.name) })
	safe, err := w.superseded(ctx, expired, heirs)
	return cmp.Or(err, w.removeRuns(ctx, safe))
}

func (r *Retention) kept(runs listing, now time.Time) (kept listing) {
	times := make([]time.Time, len(runs))
	for i, one := range runs {
		times[i] = one.time
	}
	for i, keeps := range r.Kept(times, now) {
		if keeps {
			kept = append(kept, runs[i])
		}
	}
	return kept
}

// keptForGroup applies the counts to the moments that all partners have: a slow partner skips moments, so each
// volume's newest backup of a period may fit no other disk. It adds the later backups whose moments such a partner may
// still reach. The control plane keeps the snapshots of those moments in all volumes of the group.
func (w *writer) keptForGroup(ctx context.Context, rule *Retention, good listing) (listing, error) {
	if len(rule.Partners) == 0 {
		return nil, nil
	}
	common, whole := good, good // whole does without a partner before its first backup, since it may have joined later
	for _, series := range rule.Partners {
		theirs, err := w.list(ctx, series)
		if err == nil {
			theirs, err = w.intact(ctx, theirs)
		}
		if err != nil {
			return nil, err
		}
		common = common.where(func(r *run) bool { return slices.ContainsFunc(theirs, r.sharesMoment) })
		whole = whole.where(func(r *run) bool {
			return slices.ContainsFunc(theirs, r.sharesMoment) || !slices.ContainsFunc(theirs, r.follows)
		})
	}
	newest, kept := cmp.Or(common.newest(), &run{}), rule.kept(whole, w.now())
	return good.where(func(r *run) bool {
		return slices.Contains(kept, r) || (r.name > newest.name && w.local.has(r))
	}), nil
}

func (r *run) follows(o *run) bool { return o.policy == r.policy && o.time.Before(r.time) }

func (r *run) sharesMoment(o *run) bool { return o.policy == r.policy && o.time.Equal(r.time) }

// superseded returns the expired backups that are no better than their heirs. It marks the damage that it finds.
func (w *writer) superseded(ctx context.Context, expired, heirs listing) (safe listing, _ error) {
	v := &verifier{Target: w.Target, notes: w.Feedback, series: w.series(), read: pieceSet{}, damaged: pieceSet{}}
	for _, r := range expired {
		next := slices.IndexFunc(heirs, func(heir *run) bool { return heir.name > r.name })
		if next < 0 {
			continue
		}
		m, err := w.manifest(ctx, r)
		if errors.Is(err, ErrDamaged) {
			m = &manifest{}
		} else if err != nil {
			return nil, err
		}
		damaged, err := v.isDamagedBeyond(ctx, heirs[next], m)
		if err != nil {
			return nil, err
		}
		if !damaged {
			safe = append(safe, r)
		}
	}
	return safe, nil
}
