package jobs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// The kinds of jobs that policies create, and that use a backup target.
const (
	KindBackup = "backup"
	KindFollow = "follow"
	KindVerify = "verify"
)

// targetScheme begins the place by which an agent announces that it has the file of a backup target.
const targetScheme = "target://"

// placesOf returns the store and the target that a job names.
func placesOf(rec *schema.JobRecord) []string {
	if rec.Target == "" || needsUndo(rec) {
		return []string{rec.Store}
	}
	return []string{rec.Store, targetScheme + rec.Target}
}

// Targets returns, by the name of each backup target, the sorted IDs of the daemons whose agents have it.
func (v *View) Targets() map[string][]string {
	v.RLock()
	defer v.RUnlock()
	all := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(v.t.agents)) {
		for _, place := range v.t.agents[id].rec.Stores {
			if name, ok := strings.CutPrefix(place, targetScheme); ok {
				all[name] = append(all[name], id)
			}
		}
	}
	return all
}

// TargetErrors returns what the agents have reported, sorted by their IDs. Not each host needs a target's folder, so an
// agent that has not found the folder counts only if no agent has.
func (t *Table) TargetErrors() (all []schema.TargetError) {
	for _, id := range slices.Sorted(maps.Keys(t.agents)) {
		rec := t.agents[id].rec
		for _, e := range rec.TargetErrors {
			if slices.Contains(rec.Stores, targetScheme+e.Target) || !t.IsOffered(e.Target) {
				all = append(all, e)
			}
		}
	}
	return all
}

// TargetErrors is that of the table.
func (v *View) TargetErrors() []schema.TargetError {
	v.RLock()
	defer v.RUnlock()
	return v.t.TargetErrors()
}

// The degrees to which an agent can use a target.
const (
	unusable = iota
	readable
	writable
)

func accessTo(target string, failures []schema.TargetError) int {
	switch i := slices.IndexFunc(failures, func(e schema.TargetError) bool { return e.Target == target }); {
	case i < 0:
		return writable
	case failures[i].Readable:
		return readable
	}
	return unusable
}

// hasBetterAgent reports whether an agent with these errors should leave a job to another one. If all agents are
// alike, any gets the job: the error may have passed, and otherwise the job's creator learns of it.
func (t *Table) hasBetterAgent(failures []schema.TargetError, rec *schema.JobRecord, stores []string) bool {
	access := accessTo(rec.Target, failures)
	if access == writable || needsUndo(rec) {
		return false
	}
	for id, a := range t.agents {
		if t.takes(id, rec.Kind, stores) && accessTo(rec.Target, a.rec.TargetErrors) > access {
			return true
		}
	}
	return false
}

// leavesToGuestAgent reports whether an agent lacks the target that a job tries, or the kind jobkind.Guest, while
// another agent has both.
func (t *Table) leavesToGuestAgent(daemonID string, rec *schema.JobRecord, stores []string) bool {
	stores = append(slices.Clone(stores), targetScheme+rec.Tries)
	if rec.Tries == "" || t.takes(daemonID, jobkind.Guest, stores) {
		return false
	}
	for id, a := range t.agents {
		if t.takes(id, jobkind.Guest, stores) && accessTo(rec.Target, a.rec.TargetErrors) == writable {
			return true
		}
	}
	return false
}

// IsOffered reports whether any agent has the file of a backup target.
func (t *Table) IsOffered(name string) bool {
	for id := range t.agents {
		if t.HasTarget(id, name) {
			return true
		}
	}
	return false
}

// HasTarget reports whether a daemon's agent has the file of a backup target, and can read it unless no agent can.
func (t *Table) HasTarget(daemonID, name string) bool {
	a, ok := t.agents[daemonID]
	if !ok || !slices.Contains(a.rec.Stores, targetScheme+name) {
		return false
	}
	job := &schema.JobRecord{Kind: KindBackup, Target: name}
	return accessTo(name, a.rec.TargetErrors) != unusable ||
		!t.hasBetterAgent(a.rec.TargetErrors, job, []string{targetScheme + name})
}

// missingTarget says that no agent has a job's target, or returns "".
func (t *Table) missingTarget(rec *schema.JobRecord) string {
	if rec.Target == "" || needsUndo(rec) || t.hasAgent(rec.Kind, []string{targetScheme + rec.Target}) {
		return ""
	}
	return fmt.Sprintf(
		"no agent that is up has the target %s: give the hosts its file, and mount its folder if it has one",
		rec.Target)
}

// addTarget records the job's target, if its kind has one.
func (c *jobCreation) addTarget() error {
	if !c.kind.HasTarget {
		return nil
	}
	if name := c.req.Target; !schedule.IsName(name) && (name != "" || c.req.Kind != "promote") {
		return refuse.Invalid("target", "%s, not %q", schedule.NameRule, refuse.Clip(name))
	}
	c.rec.V, c.rec.Target, c.rec.Apart = schema.ProtectedVersion, c.req.Target, c.kind.Apart
	return nil
}

// addStoredVolume adds a volume whose backups may have outlasted it. The job's owner checks the creator's rights.
func (c *jobCreation) addStoredVolume(ctx context.Context) error {
	name := c.req.Volumes[0]
	to := schema.JobVolume{VolumeID: uuid.NewString(), Name: name}
	switch v, err := c.s.ReadOwnVolume(ctx, name); {
	case err == nil:
		to = schema.JobVolume{VolumeID: v.ID, Name: v.Rec.Name}
	case !errors.Is(err, refuse.ErrNotFound) && !errors.Is(err, refuse.ErrForeignLog):
		return err
	}
	c.rec.Volumes = []schema.JobVolume{to}
	return c.enqueue(ctx)
}

// admitBackup chooses the snapshot. Without one, the job's owner takes a snapshot.
func admitBackup(r *CreateJobRequest, v *records.OwnVolume, to *schema.JobVolume) error {
	if r.Snapshot == "" {
		return nil
	}
	return admitSnapshot(r, v, to)
}

func admitFollow(_ *CreateJobRequest, v *records.OwnVolume, _ *schema.JobVolume) error {
	if !v.Rec.Standby {
		return refuse.As(refuse.ErrConflict, "volume %s is no standby: `graven volume demote %[1]s` makes it one",
			v.Rec.Name)
	}
	return nil
}

// ChangesRole reports whether the caller owns a job that has locked a volume, and may change the volume's role.
func ChangesRole(ctx context.Context, volumeID string) bool {
	c := ClaimIn(ctx)
	if c == nil {
		return false
	}
	kind := jobkind.Of(c.Kind())
	return kind.HasTarget && kind.Exclusive && c.Changes(volumeID)
}
