package adoption

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/volume/objects"
)

// beatingStore has a pulse that changes once, at a time.
type beatingStore struct {
	objects.Store
	beat time.Time
}

func (s beatingStore) Tail(context.Context, string, int64) ([]byte, error) {
	return description.Pulse{Beat: fmt.Sprint(time.Now().After(s.beat))}.Encode(), nil
}

func TestWatchPulseOutlastsTwoMissedPulses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for after, want := range map[time.Duration]error{3 * description.PulseEvery: ErrAlive, time.Hour: nil} {
			if err := WatchPulse(t.Context(), beatingStore{beat: time.Now().Add(after)}, "v"); !errors.Is(err, want) {
				t.Errorf("a pulse after %v: got %v, want %v", after, err, want)
			}
		}
	})
}
