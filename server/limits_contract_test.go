package server_test

import (
	"testing"

	"github.com/gravenio/graven/store"
)

func TestLargestDiskIsTheContracts(t *testing.T) {
	t.Parallel()
	if most := contractDocument(t).Components.Schemas["VolumeSize"].Value.Max; most == nil || *most != store.MaxVolumeBytes {
		t.Errorf("the contract does not allow disks of up to %d bytes, and no larger ones", int64(store.MaxVolumeBytes))
	}
}
