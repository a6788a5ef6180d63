package protection

import (
	"maps"
	"slices"
	"strings"

	"github.com/gravenio/graven/store/internal/refuse"
)

// TargetProblems says, for each backup target that agents can't use, which agents and why.
func (v *View) TargetProblems() (all []string) {
	v.RLock()
	defer v.RUnlock()
	written, filled := v.t.targetsInUse()
	agents, texts := map[string][]string{}, map[string]string{}
	for _, e := range v.t.jobs.TargetErrors() {
		if !v.t.jobs.IsOffered(e.Target) { // such as a removable disk; the next loop has those that are needed
			continue
		}
		if !e.Readable || written[e.Target] { // restores and standbys need no right to write
			agents[e.Target] = append(agents[e.Target], e.DaemonID)
			texts[e.Target] = "fails on " + refuse.ListNames(agents[e.Target]) + ": " +
				strings.TrimPrefix(e.Detail, "target "+e.Target+": ")
		}
	}
	for name := range filled {
		if !v.t.jobs.IsOffered(name) {
			texts[name] = "has no agent: give the hosts its file, and mount its folder if it has one"
		}
	}

	for _, name := range slices.Sorted(maps.Keys(texts)) {
		all = append(all, "target "+name+" "+texts[name])
	}
	for _, name := range slices.Sorted(maps.Keys(v.t.policies)) {
		if p := v.t.policies[name]; p.followError != "" {
			all = append(all, "policy "+name+" can't follow target "+p.Backup+": "+p.followError)
		}
	}
	return all
}

// targetsInUse returns the targets to which policies back up, and those in which their volumes have backups.
func (t *Table) targetsInUse() (written, filled map[string]bool) {
	written, filled = map[string]bool{}, map[string]bool{}
	for v := range t.all {
		for _, p := range t.policiesOf(v) {
			if !v.Rec.Standby {
				written[p.Backup] = true
			}
			if !v.Targets[p.Backup].TakenAt.IsZero() {
				filled[p.Backup] = true
			}
		}
	}
	return written, filled
}
