package jobs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// unavailableFor returns which disks or replicas an agent would have to wait for in a job, or "".
// Such a job gets no agent, whose slot it would keep from other jobs.
func (t *Table) unavailableFor(rec *schema.JobRecord) string {
	volumes := rec.Volumes
	switch kind := jobkind.Of(rec.Kind); {
	case rec.Origin != nil:
		volumes = []schema.JobVolume{*rec.Origin}
	case rec.Creates, kind.InTarget, rec.Kind == KindDelete, rec.Kind == "recover":
		return ""
	}
	for _, v := range volumes {
		l := t.VolumeLog(v.VolumeID)
		if l == nil || l.Writer != nil && view.IsGateway(l.Writer.Rec) {
			continue
		}
		for _, id := range append([]string{v.VolumeID}, t.OriginIDs(v.VolumeID)...) {
			if away := t.disksAway(id); len(away) > 0 {
				return fmt.Sprintf("a store disk with a complete copy of %s; unavailable are %s",
					t.copies.TitleOfVolume(id), strings.Join(away, ", "))
			}
		}
		if away := t.replicasAway(l.Rec); len(away) > 0 && rec.Kind != "check" {
			return fmt.Sprintf("the replicas of the log of volume %s; down are %s", v.Name, strings.Join(away, ", "))
		}
	}
	return ""
}

// disksAway returns the disks of a part of a volume that has complete copies, of which none is available.
func (t *Table) disksAway(volumeID string) []string {
	set := t.copies.UnreadablePart(volumeID)
	if set == nil {
		return nil
	}
	var away []string
	for i, on := range t.copies.HoldersOf(set) {
		if set.Copies[i].Complete {
			away = append(away, on)
		}
	}
	slices.Sort(away)
	return away
}

// replicasAway returns the daemons that are down, if too few replicas are left to open a log.
func (t *Table) replicasAway(l *schema.LogRecord) (away []string) {
	members := 0
	for _, r := range t.Endpoints(l.Replicas) {
		if r.State == schema.ReplicaLearner {
			continue
		}
		if members++; !r.Live {
			away = append(away, r.DaemonID)
		}
	}
	if len(away) < l.AckQuorum && members-len(away) >= l.AckQuorum {
		return nil
	}
	return away
}

// unavailableFor is that of the tables.
func (v *View) unavailableFor(rec *schema.JobRecord) string {
	v.RLock()
	defer v.RUnlock()
	return v.t.unavailableFor(rec)
}
