package agent

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A log that can't be recovered is tried again, though it is asked for all the
// time, not before a pause that grows; one that is done backoffs, too, and one that
// is under way is not begun a second time. The clock is simulated.
func TestLaneRests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newRecoveryQueue()
		s := task{log: newID(), replica: newID()}
		again := func(err error, long time.Duration) (n int) {
			for begun := time.Now(); time.Since(begun) < long; time.Sleep(100 * time.Millisecond) {
				q.asked([]task{s})
				if next, ok := q.next(); ok {
					if next != s || !q.busy() {
						t.Errorf("got %+v, busy %v", next, q.busy())
					}
					q.asked([]task{s})
					if _, ok := q.next(); ok {
						t.Error("it is begun while it is under way")
					}
					q.finished(&s, err)
					n++
				}
			}
			return n
		}
		failed := errors.New("no")
		if n := again(failed, time.Minute); n < 4 || n > 8 {
			t.Errorf("tried %d times in the first minute", n)
		}
		if n := again(failed, time.Hour); n < 40 || n > 90 {
			t.Errorf("tried %d times in the hour after", n)
		}
		time.Sleep(2 * longestBackoff)
		if n := again(nil, doneBackoff); n != 1 {
			t.Errorf("begun %d times within the backoff of one that was done", n)
		}
	})
}

// What is no longer asked for leaves the queue, the rest keeps its order, and
// nothing grows without bound.
func TestLaneIsBounded(t *testing.T) {
	t.Parallel()
	q := newRecoveryQueue()
	var steps []task
	for range 2 * maxBackoffs {
		steps = append(steps, task{log: newID(), replica: newID()})
	}
	q.asked(steps)
	if len(q.waiting) != maxWaiting {
		t.Errorf("%d wait, at most %d", len(q.waiting), maxWaiting)
	}
	q.asked([]task{steps[5], steps[2]})
	for _, want := range []task{steps[2], steps[5]} {
		if got, ok := q.next(); !ok || got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	if s, ok := q.next(); ok {
		t.Errorf("%+v waits, and nobody asks for it", s)
	}
	for i := range steps {
		q.finished(&steps[i], errors.New("no"))
	}
	if len(q.backoffs) != maxBackoffs {
		t.Errorf("%d backoffs, at most %d", len(q.backoffs), maxBackoffs)
	}
}

func TestFailingVolumesStarveNoOthers(t *testing.T) {
	t.Parallel()
	q := newCopyRepairs()
	q.backoffs["a"] = retry{until: time.Now().Add(-time.Second)}
	q.backoffs["b"] = retry{until: time.Now().Add(-time.Minute)}
	if q.asked([]string{"a", "b", "c"}); !slices.Equal(q.waiting, []string{"c", "b", "a"}) {
		t.Errorf("the queue is %v", q.waiting)
	}
}
