package recovery

import (
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

// TestDisorder mixes the facts of several sites and times, as half-finished runs, restored etcds and older releases
// can. Whatever the facts are, the planner must not panic, and must give each series a verdict with a reason.
func TestDisorder(t *testing.T) {
	t.Parallel()
	worlds := 2000
	if testing.Short() {
		worlds = 300
	}
	for seed := range mutate.Seeds(testseed.New(t), worlds) {
		c := &checker{t: t, world: newWorld(seed), seed: seed}
		f := c.disorder()
		for _, r := range []Request{
			{Action: openapi.RecoveryRestore, Target: "offsite", Standby: c.IntN(4) == 0},
			{Action: openapi.RecoveryRestore, Target: "offsite", At: night(1 + c.IntN(9)), InPlace: c.IntN(2) == 0},
			{Action: openapi.RecoveryFollow, Policy: "nightly"},
			{Action: openapi.RecoveryPromote, Force: c.IntN(4) > 0},
			{Action: openapi.RecoveryDrill, End: c.IntN(4) == 0},
			{Action: openapi.RecoveryDemote, Discard: c.IntN(2) == 0},
		} {
			c.drawRequest(r)
			plan, err := Plan(c.request, f)
			if err != nil { // such as an exception that names nothing
				continue
			}
			for _, v := range plan.Items {
				c.want(v.State != "" && v.Reason != "" && v.Detail != "", &volume{id: v.Series}, "it has a verdict")
			}
		}
	}
}

func (c *checker) disorder() *Facts {
	f, standbys := c.facts([]string{"aaaa", "cccc"}[c.IntN(2)]), c.standbys("aaaa")
	f.Policies, f.Volumes = standbys.Policies, append(f.Volumes, standbys.Volumes...)
	for _, b := range slices.Clone(f.Backups) {
		d, copied := c.where(func(d *volume) bool { return d.id == b.Series })[0], Volume{ID: "copy-" + b.Series}
		switch c.IntN(12) {
		case 0, 1:
			copied.Name, copied.Snapshots = b.Volume, []Snapshot{d.snapshot(b.TakenAt.Day())}
			copied.Snapshots[0].Time, copied.Protection.Together = b.TakenAt.Add(100*time.Hour), b.Together
			f.Volumes = append(f.Volumes, copied)
		case 2:
			request := openapi.JobRequest{Backup: b.Series + "@" + b.BackupID, Standby: c.IntN(4) == 0}
			job := openapi.Job{JobID: "j", Kind: openapi.JobRestore, Volume: b.Volume, Request: request}
			f.Jobs = append(f.Jobs, job)
		}
	}
	for i := range f.Backups {
		switch b := &f.Backups[i]; c.IntN(30) {
		case 0:
			b.Snapshot = "" // its manifest is damaged
		case 1:
			b.Snapshot, b.Partners, b.BackedUp = "own", nil, &[]string{}
		case 2:
			b.Snapshot, b.Final, b.Discarded = timeline.Demoted+"x", true, c.IntN(2) == 0
		case 3:
			b.VolumeID, b.ClusterID, b.Followed = "of-"+b.Series, "cccc", f.Backups[c.IntN(i+1)].Identity
		case 4:
			b.Ended, b.DiscardNumber = true, b.Number*c.Int64N(2)
		}
	}

	c.Shuffle(len(f.Volumes), func(i, j int) { f.Volumes[i], f.Volumes[j] = f.Volumes[j], f.Volumes[i] })
	isTaken := map[string]bool{}
	f.Volumes = slices.DeleteFunc(f.Volumes, func(v Volume) bool {
		isLeftOut := isTaken[v.Name] || isTaken[v.ID] || c.IntN(2) == 0
		isTaken[v.Name], isTaken[v.ID] = true, true
		return isLeftOut
	})
	for i := range f.Volumes {
		switch v := &f.Volumes[i]; c.IntN(15) {
		case 0:
			v.Protection.Primary = nil
		case 1:
			v.Snapshots = nil
		case 2:
			v.Snapshots = append(v.Snapshots, Snapshot{Name: BeforeRestore + "x", Time: night(5)})
		case 3:
			v.Protection.Standby = false
		}
	}
	return f
}
