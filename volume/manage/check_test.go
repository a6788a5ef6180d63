package manage

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/internal/gateway"
)

// A gateway whose newest checkpoint is lost must not be stopped. That of an old snapshot does not matter to it.
func TestDamagedHint(t *testing.T) {
	t.Parallel()
	v := &openapi.Volume{Name: "v1", State: openapi.VolumeServed, Report: &openapi.VolumeReport{Checkpoint: "2-1-a"}}
	for object, want := range map[string]string{"id/c/2-1-a": "don't stop", "id/d/2-1-a": "don't stop", "id/c/1-1-a": "put them back", "id/s/2-1-a": "put them back"} {
		if hint := hintOf(damagedHint(v, []DamagedObject{{Object: object, Place: "/" + object}})); !strings.Contains(hint, want) || !strings.Contains(hint, "/"+object) {
			t.Errorf("%s: %s; want %s", object, hint, want)
		}
	}
}

// A segment that is missing before a later segment is damage only if the log has nothing that the store lacks.
func TestJudgeGaps(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		state    openapi.VolumeState
		unstored int64
		damaged  int
	}{{openapi.VolumeIdle, 0, 1}, {openapi.VolumeIdle, 1, 0}, {openapi.VolumeServed, 0, 0}} {
		cluster, found := &gateway.Cluster{Feedback: &feedback.Sink{}}, &volume.Checked{Gaps: []volume.Damage{{Object: "id/s/1"}}}
		judgeGaps(cluster, &openapi.Volume{State: c.state, Stores: []openapi.VolumeStore{{}}, Report: &openapi.VolumeReport{UnstoredBytes: c.unstored}}, found)
		if said := strings.Join(cluster.Feedback.Warnings(), "\n"); len(found.Damaged) != c.damaged || strings.Contains(said, "id/s/1") != (c.damaged == 0) {
			t.Errorf("%+v: %+v, %s", c, found, said)
		}
	}
}

func hintOf(err error) string { return fault.Hint(err, func(error) string { return "" }) }
