package jobs

import (
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

func TestCancelledRestoreGivesNoAdviceAboutALaterImport(t *testing.T) {
	t.Parallel()
	ended := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	rec := &schema.JobRecord{Problem: problemCancelled, Attempts: 1, CreatedAt: ended, EndedAt: ended}
	rec.Kind, rec.Volumes = "restore_in_place", []schema.JobVolume{{VolumeID: "v", Name: "v"}}
	former := func(job string) schema.Snapshot {
		name := imported.OwnSnapshot(imported.BeforeRestore, job, ended)
		return schema.Snapshot{SnapshotID: uuid.NewString(), Name: name}
	}
	mark := func(after time.Duration) schema.Snapshot {
		id := uuid.UUID(imported.Mark(imported.Replaces))
		return schema.Snapshot{SnapshotID: id.String(), Name: "mark", CreatedAt: ended.Add(after)}
	}
	for name, c := range map[string]struct {
		snapshots []schema.Snapshot
		advises   bool
	}{
		"its own import":  {[]schema.Snapshot{former("past"), former("ours"), mark(0)}, true},
		"a later restore": {[]schema.Snapshot{former("ours"), former("next"), mark(0)}, false},
		"a later upload":  {[]schema.Snapshot{former("ours"), mark(time.Hour)}, false},
	} {
		v := &view.VolumeRow{Rec: &schema.VolumeRecord{}, Snapshots: c.snapshots}
		table := &Table{Tables: &view.Tables{Volumes: map[string]*view.VolumeRow{"v": v}}}
		if got := table.detailOf("ours", rec); strings.Contains(got, "only a part") != c.advises {
			t.Errorf("after %s, the job says %q", name, got)
		}
	}
}
