package await

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

type recorder struct{ failure string }

func (*recorder) Helper()                             {}
func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, begun := &recorder{}, time.Now()
		Until(r, "a state that passes", func() bool { return time.Since(begun).Truncate(5*time.Millisecond) == 10*time.Second })
		if r.failure != "" {
			t.Error(r.failure)
		}
		looks := 0
		NoError(r, func() error { looks++; time.Sleep(100 * time.Millisecond); return errors.New("not yet") })
		if r.failure != "waited 2m0s in vain: not yet" || looks > 200 {
			t.Errorf("after %d costly looks, the failure is %q", looks, r.failure)
		}
	})
}
