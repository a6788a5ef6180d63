package manage

import (
	"errors"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies"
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
		r, found := &CheckResult{}, &volume.Checked{Gaps: []volume.Damage{{Object: "id/s/1"}}}
		report := &openapi.VolumeReport{UnstoredBytes: c.unstored}
		r.judgeGaps(&openapi.Volume{State: c.state, Stores: []openapi.VolumeStore{{}}, Report: report}, found)
		if len(found.Damaged) != c.damaged || len(r.Unchecked) != 1-c.damaged {
			t.Errorf("%+v: %+v, unchecked %q", c, found, r.Unchecked)
		}
	}
}

func TestUnreadCopyIsNotWell(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		state  openapi.VolumeCopyState
		why    error
		isWell bool
	}{
		"all were read":           {openapi.CopyOK, nil, true},
		"one does not answer":     {openapi.CopyOK, errors.New("connection refused"), false},
		"one is known to be down": {openapi.CopyDown, nil, false},
		"one has moved":           {openapi.CopyOK, copies.ErrNoCopy, true},
	} {
		r, found := &CheckResult{}, &volume.Checked{}
		if c.why != nil {
			found.Unread = []volume.UnreadCopy{{Daemon: "d2", Why: c.why}}
		}
		r.judgeUnread(&openapi.Volume{Copies: []openapi.VolumeCopy{{DaemonID: "d2", State: c.state}}}, found)
		if err := r.Err(); (err == nil) != c.isWell {
			t.Errorf("%s: the check ends with %v", name, err)
		}
	}
}

func hintOf(err error) string { return fault.Hint(err, func(error) string { return "" }) }
