package gateway

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/objects"
)

func TestOwnerOutlastsTheSearchForMissingObjects(t *testing.T) {
	t.Parallel()
	missing := func(n int) error { return fmt.Errorf("object %d: %w", n, objects.ErrNotExist) }
	const never = 1000
	for name, c := range map[string]struct {
		errorAt func(second int) error
		want    int
	}{
		"an outage":                     {func(int) error { return errors.New("no answer") }, 61},
		"objects that are found lost":   {func(second int) error { return missing(second / 65) }, never},
		"an object that is never found": {func(int) error { return missing(0) }, 121},
	} {
		begun, second := time.Now(), 0
		seen := outage{since: begun}
		for second < never && !seen.isTooLong(c.errorAt(second), begun.Add(time.Duration(second)*time.Second)) {
			second++
		}
		if second != c.want {
			t.Errorf("%s: the owner gives up after %d s, want %d", name, second, c.want)
		}
	}
}
