package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// Patience is how long a failover waits for a target that does not answer, and stallTime for an import that has begun.
const Patience, stallTime = 10 * time.Second, time.Minute

var errSilent = errors.New("it does not answer in time")

// Failover says how standbys become primaries without the other site.
type Failover struct {
	// Targets are those that may have a newer moment, the target of switches first.
	Targets []*Target
	// OfCluster is "", recovery.ThisCluster, or the beginning of the ID of the site whose disks the volumes get.
	OfCluster string
	// MaxStepBack limits the rollback to the guest's common moment; zero stands for the default.
	MaxStepBack time.Duration
}

// Force imports what the targets have, gives the disks one moment, and makes them primaries. Their timelines end those
// of their primaries only as far as they have seen them, so later backups of that site are a split. A choice of a site
// ends all other timelines.
func (g Guest) Force(ctx context.Context, f Failover) error {
	g = g.inOrder()
	if len(g.standbys()) == 0 {
		return nil
	}
	seen := map[*Target]map[*Site]int64{}
	for _, t := range f.Targets {
		if len(g.standbys()) < len(g) { // an earlier owner has chosen the moment
			break
		}
		var err error
		if seen[t], err = g.in(t).catchUpIn(ctx, f.OfCluster); err == nil {
			continue
		} else if f.choosesOther() && t == f.Targets[0] {
			return err
		}
		g[0].Feedback.Warnf("the failover does without target %s: %v", t.Name, err)
	}
	if f.choosesOther() && len(f.Targets) == 0 {
		return fault.Invalidf("the disks of cluster %.64s can't be imported without their target", f.OfCluster)
	}
	if err := g.in(nil).settle(ctx, f); err != nil {
		return err
	}

	name, promoted := switchName(timeline.Promoted), g.standbys()
	snapshots := make([]Snapshot, len(promoted))
	for i, s := range promoted {
		var err error
		if snapshots[i], err = s.Volume.Take(ctx, name); err != nil {
			return err
		}
	}
	if err := g.makePrimaries(ctx); err != nil {
		return err
	}
	for _, t := range slices.DeleteFunc(slices.Clone(f.Targets), func(t *Target) bool { return seen[t] == nil }) {
		soon, cancel := context.WithTimeoutCause(ctx, Patience, errSilent)
		for i, s := range promoted.in(t) {
			w := promoted.writerOfSwitch(s, snapshots[i], name)
			w.endsUntil = seen[t][s]
			if _, err := w.complete(soon, nil); err != nil {
				s.Feedback.Notef("target %s learns of the failover only with the next backup: %v", t.Name, err)
				break
			}
		}
		cancel()
	}
	return nil
}

func (f *Failover) choosesOther() bool {
	return f.OfCluster != "" && f.OfCluster != recovery.ThisCluster
}

// in gives the disks a target, or none.
func (g Guest) in(t *Target) Guest {
	for _, s := range g {
		s.Target = t
	}
	return g
}

// catchUpIn returns, for each disk, the number up to which the failover may end the other timelines.
func (g Guest) catchUpIn(ctx context.Context, cluster string) (seen map[*Site]int64, _ error) {
	t := g[0].Target
	soon, cancel := context.WithTimeoutCause(ctx, Patience, errSilent)
	defer cancel()
	if _, err := t.list(soon, g[0].series()); err != nil {
		return nil, cmp.Or(context.Cause(soon), err)
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	defer wait.Background(ctx, func(ctx context.Context) {
		for done := int64(-1); t.Progress.Done.Load() != done; _ = wait.Sleep(ctx, stallTime) {
			done = t.Progress.Done.Load()
		}
		stop(errSilent)
	})()

	isChosen := cluster != ""
	if cluster == recovery.ThisCluster {
		cluster = ""
	}
	ways, err := g.findWays(ctx, cluster)
	// Standbys that have given way would each go to any site that has their disk.
	keepsDisks := isChosen && cluster == "" && slices.ContainsFunc(g, func(s *Site) bool { return s.Record.Discard })
	if err == nil && !keepsDisks {
		_, err = follow(ctx, ways)
	}
	if err != nil && !errors.Is(err, ErrSplit) { // the records have the split
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	seen = map[*Site]int64{}
	for _, w := range ways {
		if cluster != "" && (err != nil || w.local.anchor().Name == "" || !w.hasChosen(ctx)) {
			return nil, cmp.Or(err, fault.Invalidf("cluster %.64s has no whole moment of the guest of %s", cluster,
				w.Description.Name))
		}
		// The later backups of the only head belong to no whole moment.
		if isChosen {
			seen[w.Site] = cmp.Or(w.runs.newest(), &run{}).number
		} else if err == nil && w.isSure && w.head != nil {
			seen[w.Site] = w.head.Number
		}
	}
	return seen, nil
}

// hasChosen reports whether the disk equals a backup of the chosen site.
func (w *way) hasChosen(ctx context.Context) bool {
	local, _ := w.history(ctx) // without it, the answer is no
	return w.steps.Last(func(b *openapi.Backup) bool { return b.Identity == local.anchor().identity() }) != nil
}

// settle rolls the disks back to their common moment. The job plans again, because it has locked the volumes, and its
// creator may not have planned at all.
func (g Guest) settle(ctx context.Context, f Failover) error {
	r := &recovery.Request{
		Action: openapi.RecoveryPromote, Force: true, MaxStepBackSeconds: int64(f.MaxStepBack / time.Second),
	}
	if f.OfCluster != "" {
		r.OfCluster = recovery.ThisCluster // the disks are the chosen ones by now
	}
	facts, locals, equals := &recovery.Facts{}, map[*Site]history{}, map[*Site]history{}
	for _, s := range g {
		var err error
		if locals[s], err = s.undo(ctx); err == nil {
			equals[s], err = s.equalShared(ctx, locals[s])
		}
		if err != nil {
			return err
		}
		d := &s.Description
		v := recovery.Volume{ID: d.VolumeID, Name: d.Name, Protection: s.Record, IsWritten: len(equals[s]) == 0}
		v.Protection.Standby = true // an earlier owner may have promoted some disks
		for _, snapshot := range locals[s] {
			v.Snapshots = append(v.Snapshots, recovery.Snapshot(snapshot))
		}
		r.Volumes, facts.Volumes = append(r.Volumes, v.ID), append(facts.Volumes, v)
		facts.Policies = append(facts.Policies, s.Policies...)
	}
	plan, err := recovery.Plan(r, facts)
	if err != nil {
		return err
	}

	moments := map[string]string{}
	var refusals []string
	for i := range plan.Items {
		v := &plan.Items[i]
		if moments[v.Series+v.Volume] = v.Snapshot; v.State == openapi.VerdictFailed && v.Reason != recovery.NoStandby {
			refusals = append(refusals, "volume "+v.Volume+" was not promoted: "+v.Detail)
		}
	}
	if len(refusals) > 0 {
		return fault.Invalidf("%s", strings.Join(refusals, "; "))
	}
	for _, s := range g.standbys() {
		at := locals[s].named(moments[s.series()+s.Description.Name])
		if err := s.settleAt(ctx, at, equals[s]); err != nil {
			return err
		}
	}
	return nil
}

// settleAt gives the disk the content of a snapshot, unless that is zero, and says how old the disk is.
func (s *Site) settleAt(ctx context.Context, at Snapshot, equal history) error {
	if at.Name == "" {
		return nil
	}
	if equal.position(at) < 0 {
		if err := s.Volume.RollBack(ctx, at); err != nil {
			return err
		}
	}
	if !at.isImported() {
		return nil
	}
	taken := s.timeOf(at)
	s.Feedback.Warnf("volume %s has the disk of %s, which is %v old (snapshot %s); it lacks all later writes",
		s.Description.Name, words.Time(taken), time.Since(taken).Round(time.Second), at.Name)
	has := s.recorded()
	if has.Snapshot != at.Name {
		has.Snapshot, has.Number, has.Moment = at.Name, 0, timeline.Named(has.ClusterID, at.Name)
	}
	return s.report(ctx, openapi.ReportProtectionRequest{Followed: new(at.identity()), Primary: &has})
}
