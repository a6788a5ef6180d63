package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// An end is an empty object among a series' runs; package timeline says what it means. A new primary stores it after
// its own first backup, so that the series always has a head.

const splitAdvice = "on the site whose writes you give up, run `graven volume demote VOLUME --discard`; if that site " +
	"is lost, run `graven volume promote VOLUME --of-cluster this` on the site that goes on"

// applyEnds tells each run which ends cover it.
func (l listing) applyEnds() {
	discards, isEnded := map[string]int64{}, map[string]bool{} // by writers
	for i := len(l); i > 0; {
		first := i - 1
		for first > 0 && l[first-1].number == l[i-1].number { // an end sorts before the run with its number
			first--
		}
		for _, r := range l[first:i] {
			if r.has(discardSuffix) || r.has(discardedSuffix) {
				discards[r.volumeID] = r.number
			}
			isEnded[r.volumeID] = isEnded[r.volumeID] || r.has(endSuffix) || r.has(takenSuffix)
		}
		for _, r := range l[first:i] {
			r.discardNumber = discards[r.volumeID]
			r.ended = isEnded[r.volumeID] || r.discardNumber > 0
		}
		i = first
	}
}

func (r *run) has(suffix string) bool { return slices.Contains(r.markers, suffix) }

// covers reports whether an end covers a writer's run with a number, which may have been deleted.
func (l listing) covers(writer string, number int64) bool {
	return slices.ContainsFunc(l, func(r *run) bool { return r.volumeID == writer && r.ended && r.number >= number })
}

func (t *Target) putEnd(ctx context.Context, series, writer string, number int64, suffix string) error {
	return t.put(ctx, fmt.Sprintf("%s%s/%010d_%s%s", runsFolder, series, number, writer, suffix), nil)
}

// openTops returns each writer's newest backup, unless an end covers it.
func (l listing) openTops() (tops listing) {
	isSeen := map[string]bool{}
	for _, r := range slices.Backward(l.backups()) {
		if !isSeen[r.volumeID] && !r.ended {
			tops = append(tops, r)
		}
		isSeen[r.volumeID] = true
	}
	return tops
}

// sight is what a client has read of a series.
type sight struct {
	timeline.Series
	runs    listing
	backups []*Backup // as Series has them
}

// look reads the backups from a number on. That is enough while the listing shows one head; otherwise it reads all.
func (t *Target) look(ctx context.Context, runs listing, since int64) (*sight, error) {
	if tops := runs.openTops(); len(tops) != 1 || tops[0].number < since {
		since = 0
	}
	backups, err := t.describe(ctx, runs.backups().where(func(r *run) bool { return r.number >= since }))
	return &sight{timeline.Of(Listed(backups)), runs, backups}, err
}

// look leaves out the volumes that a change of owners has parted from this one: they are copies, and no second sites.
func (s *Site) look(ctx context.Context, runs listing, since int64) (*sight, error) {
	v, err := s.Target.look(ctx, runs, since)
	for _, top := range v.Tops() {
		isParted := s.isPartedFrom(&v.backupOf(top).header)
		if isParted && (!s.Record.Standby || top.VolumeID != s.formerPrimary()) {
			return s.look(ctx, runs.where(func(r *run) bool { return r.volumeID != top.VolumeID }), since)
		}
	}
	return v, err
}

func (s *Site) isPartedFrom(h *header) bool {
	return hasLeft(&s.Description, h.Volume.Owner, h.Source) || hasLeft(&h.Volume, s.Description.Owner, s.Record.Source)
}

func (v *sight) backupOf(b *openapi.Backup) *Backup {
	return v.backups[slices.IndexFunc(v.backups, func(o *Backup) bool { return o.id == b.BackupID })]
}

// storeEnds stores the ends that only the headers of backups tell, so that they outlast these backups.
func (t *Target) storeEnds(ctx context.Context, v *sight) error {
	heads := v.Heads()
	for _, b := range v.backups {
		var suffix string
		switch isTop := v.Newest(b.volumeID).BackupID == b.id; {
		case b.Discarded && b.discardNumber != b.number:
			suffix = discardSuffix
		case isTop && !b.ended && heads.Newest(b.volumeID) == nil:
			suffix = endSuffix
		default:
			continue
		}
		if err := t.putEnd(ctx, b.series, b.volumeID, b.number, suffix); err != nil {
			return err
		}
	}
	return nil
}

// keepEnds precedes a user's deletion, which may take the only backup that tells of an end.
func (t *Target) keepEnds(ctx context.Context, runs listing) error {
	if !slices.ContainsFunc(runs, func(r *run) bool { return r.volumeID != runs[0].volumeID }) {
		return nil
	}
	v, err := t.look(ctx, runs, 0)
	if err != nil {
		return err
	}
	for _, r := range runs.where(func(r *run) bool { return r.has(takenSuffix) || r.has(discardedSuffix) }) {
		suffix := map[bool]string{true: endSuffix, false: discardSuffix}[r.has(takenSuffix)]
		err = cmp.Or(err, t.putEnd(ctx, r.series, r.volumeID, r.number, suffix))
	}
	return cmp.Or(err, t.storeEnds(ctx, v))
}

// settle follows each backup. It stores the ends that the volume owes, and raises or clears the alarm of a split.
func (w *writer) settle(ctx context.Context, runs listing, made *manifest) error {
	for _, r := range w.owedEnds(runs, made) {
		switch h, err := w.header(ctx, r); {
		case unlessDamage(err) != nil:
			return err
		case w.isPartedFrom(&h): // whoever has lost a volume has no say in its timelines
			continue
		}
		if err := w.putEnd(ctx, r.series, r.volumeID, r.number, endSuffix); err != nil {
			return err
		}
	}
	var rivals timeline.Series
	if len(runs.openTops().where(w.isForeign)) > 0 || w.discards {
		runs, err := w.list(ctx, made.series)
		if err != nil {
			return err
		}
		v, err := w.look(ctx, runs, 0)
		if err != nil {
			return err
		}
		if err := w.storeEnds(ctx, v); err != nil {
			return err
		}
		rivals = slices.DeleteFunc(v.Heads(), func(b *openapi.Backup) bool { return b.VolumeID == made.volumeID })
	}
	if len(rivals) == 0 || w.discards {
		return w.reportSplit(ctx, "")
	}
	return w.reportSplit(ctx, "another site has written it, too ("+timeline.Describe(rivals)+")")
}

// forkNumber is for the first backup of a timeline in a target. If the fork has come from another target, all that the
// former primary has here is before a handover. Otherwise the times of that primary's own snapshots tell, as in
// [way.isAhead].
func (w *writer) forkNumber() int64 {
	fork := w.recorded()
	if fork.Name != "" && fork.Target == w.Name && fork.Number > 0 {
		return fork.Number
	}
	forkedAt := w.timeOf(cmp.Or(w.local.named(fork.Snapshot), Snapshot{Name: fork.Snapshot}))
	isElsewhere := fork.Name != "" && fork.Target != w.Name && fork.Target != ""
	return cmp.Or(w.runs.backups().where(func(r *run) bool {
		isBefore := isElsewhere && (recovery.IsHandedOver(&w.Record) || !r.time.After(forkedAt))
		return r.volumeID == w.formerPrimary() && (r.identity == w.Record.Followed || isBefore)
	}).newest(), &run{}).number
}

// owedEnds returns the runs that the volume's timeline has taken the place of, and that no end covers yet.
func (w *writer) owedEnds(runs listing, made *manifest) (owed listing) {
	for _, r := range runs.backups().where(func(r *run) bool { return !r.ended && r.name < made.name }) {
		isFork := (made.TookOver || made.HandedOver) &&
			(r.identity == made.Followed || (r.volumeID == w.formerPrimary() && r.number <= made.ForkNumber))
		isOwnFinal := w.isOwn(r) && r.identity == w.local.anchor().identity() && r.identity != made.identity
		if isOwnFinal || (w.isForeign(r) && (isFork || r.number <= w.endsUntil)) {
			owed = append(slices.DeleteFunc(owed, func(o *run) bool { return o.volumeID == r.volumeID }), r)
		}
	}
	return owed
}

// reportSplit raises the alarm, or clears it for the text "". Only the target that has raised the alarm clears it,
// because the other site may not use any other; or one to which the policies have moved since.
func (s *Site) reportSplit(ctx context.Context, text string) error {
	_, raisedIn, _ := strings.Cut(s.Record.Split, " target ")
	if text != "" {
		text += ", in target " + s.Name
	} else if raisedIn != s.Name && (!s.usesTarget(s.Name) || s.usesTarget(raisedIn)) {
		return nil
	}
	if text == s.Record.Split {
		return nil
	}
	if text != "" && s.Record.Split == "" {
		s.Feedback.Warnf("volume %s: %s: %s", s.Description.Name, text, splitAdvice)
	}
	return s.report(ctx, openapi.ReportProtectionRequest{Split: &text})
}
