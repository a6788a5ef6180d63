package csi

import (
	"strings"
	"testing"
)

func TestNewVolumeHasItsWarnings(t *testing.T) {
	t.Parallel()
	made := get(newDriver(t, optionsAt(t, api)).CreateVolume(t.Context(), newRequest()))(t).GetVolume()
	if !strings.Contains(made.GetVolumeContext()[warningsKey], "are in memory") {
		t.Errorf("a volume in volatile pools is %v", made)
	}
}
