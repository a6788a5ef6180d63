package agent

import (
	"context"
	"slices"
	"testing"
	"time"
)

func TestFailingVolumesStarveNoOthers(t *testing.T) {
	t.Parallel()
	q := newTends(&Agent{opts: Options{Tend: func(context.Context, string) error { return nil }}})
	q.backoffs["a"], q.backoffs["b"] = &retry{until: time.Now().Add(-time.Second)}, &retry{until: time.Now().Add(-time.Minute)}
	if q.asked([]string{"a", "b", "c"}); !slices.Equal(q.waiting, []string{"c", "b", "a"}) {
		t.Errorf("the queue is %v", q.waiting)
	}
}
