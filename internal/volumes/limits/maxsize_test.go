package limits

import (
	"testing"

	"github.com/gravenio/graven/volume/format"
)

func TestMaxSizeIsTheFormats(t *testing.T) {
	t.Parallel()
	if maxSize != format.MaxSize {
		t.Errorf("got %d, want %d", maxSize, int64(format.MaxSize))
	}
}
