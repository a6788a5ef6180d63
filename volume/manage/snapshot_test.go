package manage

import (
	"errors"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// A gateway of 0.12.0 leaves a volume in format 1, which has no snapshots.
func TestSnapshotOfTheFirstFormat(t *testing.T) {
	t.Parallel()
	c := &target{volume: openapi.Volume{Name: "v1", Report: &openapi.VolumeReport{FormatVersion: format.Version1}}}
	if err := c.explain(volume.ErrSnapshots, "a"); !errors.Is(err, volume.ErrSnapshots) ||
		!strings.Contains(hintOf(err), "upgrade its gateway") {
		t.Errorf("%v, with the hint %q", err, hintOf(err))
	}
}
