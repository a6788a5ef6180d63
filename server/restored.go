package server

import (
	"context"
	"fmt"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ReconcileVolume implements api.StrictServerInterface.
func (s *Server) ReconcileVolume(
	ctx context.Context, r api.ReconcileVolumeRequestObject,
) (api.ReconcileVolumeResponseObject, error) {
	b := r.Body
	found := store.StoredVolume{
		Moved: b.Moved, Name: b.Name, BlockSize: int(b.BlockSizeBytes), Ownership: store.Ownership{Owner: b.Owner, Groups: b.Groups}, IsClone: b.IsClone, Deleted: b.Deleted, Checkpoint: b.Checkpoint,
		Copies: int(b.Copies),
	}
	for _, h := range b.Holds {
		found.Holds = append(found.Holds, store.Hold{CloneID: h.CloneID, SnapshotID: h.SnapshotID, Snapshot: h.Snapshot, OriginID: h.OriginID})
	}
	if err := s.store.ReconcileVolume(ctx, r.Volume, found); err != nil {
		return nil, err
	}
	v, ok := s.store.View().Volume(r.Volume)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	return api.ReconcileVolume200JSONResponse(volumeWithClones(s.store.View(), &v)), nil
}

func differences(in []store.Difference) (out []openapi.Difference) {
	for _, d := range in {
		out = append(out, openapi.Difference{Kind: openapi.DifferenceKind(d.Kind), Stored: d.Stored, Detail: d.Detail})
	}
	return out
}

// restoreAlarms returns the alarms about a volume whose records are, or may be, older than its store.
func restoreAlarms(v *store.Volume) (out []alarm) {
	for _, d := range v.Differences {
		out = append(out, logAlarm(openapi.AlarmRecordOutdated, &v.Log, "", d.Detail))
	}
	switch {
	case !v.Unreconciled, len(out) > 0:
	case isLogMissing(&v.Log):
		out = append(out, volumeAlarm(openapi.AlarmRecordOutdated, v,
			"too few daemons have its log: start all agents; if it was deleted or got a new log after etcd's backup, repeat `graven volume rm %s` or `graven volume recover %[1]s --new-log`", v.Name))
	default:
		out = append(out, volumeAlarm(openapi.AlarmVolumeUnreconciled, v, "etcd was restored, so its name, size, snapshots and clones may be out of date: run `graven volume reconcile %s`", v.Name))
	}
	return out
}

// isLogMissing reports whether running daemons lack so many replicas that the others can't open
// the log. Then neither an agent nor `graven volume reconcile` can compare its volume.
func isLogMissing(l *store.Log) bool {
	_, members := l.Copies()
	left := members
	for _, r := range l.Replicas {
		if r.Missing && r.State != store.ReplicaLearner {
			left--
		}
	}
	return left < max(members-l.AckQuorum+1, l.AckQuorum)
}

// unknownWriterAlarms returns the alarms about writers that a restored etcd does not know.
func unknownWriterAlarms(view *store.View) (out []alarm) {
	for _, w := range view.UnknownWriters() {
		if l, ok := view.Log(w.LogID); ok {
			out = append(out, logAlarm(openapi.AlarmRecordOutdated, &l, "", fmt.Sprintf(
				"%s has a writer that started after etcd's backup, and is connected to %s: restart it, unless it registers within seconds", titleOf(&l), strings.Join(w.Daemons, ", "))))
		}
	}
	return out
}
