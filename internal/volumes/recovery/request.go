package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// Request says what to plan.
type Request = openapi.PlanRecoveryParams

// ThisCluster may stand for the cluster's own ID in Request.OfCluster.
const ThisCluster = "this"

// RequestError names a member of a request, and the rule that it breaks.
type RequestError struct{ Member, Rule string }

func (e *RequestError) Error() string { return e.Member + " " + e.Rule }

// Check refuses a request that is incomplete, or has a member that its action would ignore.
func Check(r *Request) error {
	restores, follows := r.Action == openapi.RecoveryRestore, r.Action == openapi.RecoveryFollow
	promotes, isNamed := r.Action == openapi.RecoveryPromote, len(r.Volumes) > 0
	drills := r.Action == openapi.RecoveryDrill
	const onlyRestores = "is only for a restore"

	for _, c := range []struct {
		isBroken     bool
		member, rule string
	}{
		{!r.Action.Valid(), "action", "must be restore, follow, promote, demote or drill"},
		{isNamed && (usesTarget(r) || r.Of != ""), "volumes", "is only for a change of roles or a drill, without of"},
		{!isNamed && !schedule.Choice(r.Of).IsValid(), "of", "must be all, group:NAME or owner:NAME"},
		{restores && r.Target == "", "target", "is required for a restore"},
		{(follows || drills) && r.Target != "", "target", "is not for the actions follow and drill"},
		{r.Target != "" && !schedule.IsName(r.Target), "target", schedule.NameRule},
		{follows != (r.Policy != ""), "policy", "is required for the action follow, and for no other action"},
		{!restores && !promotes && r.OfCluster != "", "of_cluster", "is only for a restore or a promotion"},
		{promotes && !r.Force && r.OfCluster != "" && r.OfCluster != ThisCluster, "of_cluster", "needs force"},
		{!restores && r.TakeOver, "take_over", onlyRestores},
		{r.TakeOver && (r.InPlace || r.Standby), "take_over", "is neither for a restore in place nor for a standby"},
		{!drills && r.End, "end", "is only for a drill"},
		{!restores && !r.At.IsZero(), "at", onlyRestores},
		{!restores && r.NewerThanSeconds != 0, "newer_than_seconds", onlyRestores},
		{!restores && r.InPlace, "in_place", onlyRestores},
		{!restores && r.Standby, "standby", onlyRestores},
		{!restores && r.SkipDamage, "skip_damage", onlyRestores},
		{!promotes && r.Force, "force", "is only for a promotion"},
		{r.Action != openapi.RecoveryDemote && r.Discard, "discard", "is only for a demotion"},
		{follows && r.Apart, "apart", "is not for the action follow"},
		{
			!restores && !r.Force && !drills && r.MaxStepBackSeconds != 0, "max_step_back_seconds",
			"is only for a restore, a forced promotion or a drill",
		},
		{follows && len(r.Except) > 0, "except", "is not for the action follow, which the cluster continues"},
		{r.InPlace && r.Standby, "standby", "excludes in_place"},
		{r.SkipDamage && r.Standby, "skip_damage", "is not for a standby, whose disk must equal a backup"},
		{r.InPlace && r.At.IsZero(), "at", "is required with in_place, so that a repetition takes the same backups"},
		{r.NewerThanSeconds < 0, "newer_than_seconds", "must not be negative"},
		{r.MaxStepBackSeconds < 0, "max_step_back_seconds", "must not be negative"},
	} {
		if c.isBroken {
			return &RequestError{c.member, c.rule}
		}
	}
	return nil
}

// Plan returns the verdicts for a request that has passed [Check]. The error is a RequestError for a name or an ID
// that means nothing.
func Plan(r *Request, f *Facts) (*openapi.RecoveryPlan, error) {
	p := newPlanner(r, f)
	plan := p.planRoles
	if usesTarget(r) {
		plan = p.planRestore
	}
	if err := plan(); err != nil {
		return nil, err
	}

	// A mistyped exception would let a restore replace the disk that it should have spared.
	isKnown := map[string]bool{}
	for _, d := range p.all {
		isKnown[d.name], isKnown[d.series], isKnown[cmp.Or(d.volume, &Volume{}).ID] = true, true, true
		for _, series := range slices.Concat(d.newest().Partners, cmp.Or(d.volume, &Volume{}).recordedMates()) {
			isKnown[series] = true
		}
	}
	for _, name := range r.Except {
		if name == "" || (!isKnown[name] && p.byName[name] == nil) {
			return nil, &RequestError{"except", "names no volume or series: " + name}
		}
	}
	return p.result(), nil
}

func usesTarget(r *Request) bool {
	return r.Action == openapi.RecoveryRestore || r.Action == openapi.RecoveryFollow
}

func seconds(n int64) time.Duration { return time.Duration(n) * time.Second }
