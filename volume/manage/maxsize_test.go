package manage_test

import (
	"testing"

	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/volume/format"
)

func TestLargestSizeIsTheFormats(t *testing.T) {
	t.Parallel()
	if err := limits.CheckVolumeSize("size", format.MaxSize); err != nil {
		t.Errorf("the format's largest size is refused: %v", err)
	}
	if limits.CheckVolumeSize("size", format.MaxSize+4096) == nil {
		t.Error("a size above the format's largest is accepted")
	}
}
