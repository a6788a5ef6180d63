package manage

import (
	"errors"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// A volume that the operation has opened itself refuses snapshots in the format of release 0.2.0.
func TestSnapshotOfTheFirstFormat(t *testing.T) {
	t.Parallel()
	c := &target{volume: openapi.Volume{Name: "v1", Report: &openapi.VolumeReport{FormatVersion: format.Version1}}}
	if err := c.explain(volume.ErrSnapshots, "a"); !errors.Is(err, volume.ErrSnapshots) || !strings.Contains(hintOf(err), "volume upgrade v1") {
		t.Errorf("%v, with the hint %q", err, hintOf(err))
	}
}
