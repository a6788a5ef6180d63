package promise

import (
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
)

// adjtimex lets the tick differ by a tenth, and the frequency by a further 500 ppm.
func TestPromiseOutlastsOppositeSlews(t *testing.T) {
	t.Parallel()
	const slew = 0.1005
	begun := time.Unix(1, 0)
	given := NewGiven(Length, begun, false)
	given.Give(nil, format.Term{Epoch: 1}, begun)
	onFastAgent := given.HoldsBack(format.Term{Epoch: 2}, &format.Report{}).Sub(begun)
	onSlowWriter := time.Duration(float64(onFastAgent) / (1 + slew) * (1 - slew))
	if left := (Held{Asked: begun, Length: Counted(Length)}).Left(begun.Add(onSlowWriter)); left > 0 {
		t.Errorf("when the agent answers a successor, the writer still reads for %v", left)
	}
}
