package agent

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

func TestLargeInventoriesAreSentRarely(t *testing.T) {
	t.Parallel()
	const beats, every = 60, 4 * time.Second
	write := func(in *inventory, _ int) { in.replicas[1].DurableLSN++ }
	for name, tc := range map[string]struct {
		replicas int
		change   func(in *inventory, beat int)
		sent     int
	}{
		"nothing changes":         {4096, func(*inventory, int) {}, 0},
		"a writer, few replicas":  {300, write, beats},
		"a writer, many replicas": {4096, write, beats / 5},
		"one write is repeated":   {4096, func(in *inventory, _ int) { in.replicas[1].DurableLSN = 9 }, 4},
		"without a writer":        {4096, func(in *inventory, _ int) { in.replicas[2].DurableLSN++ }, beats},
		"new epochs":              {4096, func(in *inventory, _ int) { in.replicas[1].Epoch++ }, beats},
		"damage":                  {4096, func(in *inventory, i int) { in.replicas[1].Suspect = i%2 == 0 }, beats},
		"other writers":           {4096, func(in *inventory, i int) { in.connected = []int32{int32(i)} }, beats},
		"removals":                {4096, func(in *inventory, _ int) { in.replicas = in.replicas[1:] }, beats},
	} {
		var r reportedInventory
		in, now, sent := inventory{make([]openapi.ReplicaSummary, tc.replicas), []int32{1}}, time.Now(), 0
		r.taken(in, now)
		for i := range beats {
			in.replicas, now = slices.Clone(in.replicas), now.Add(every)
			if tc.change(&in, i); r.isDue(in, now) {
				r.taken(in, now)
				sent++
			}
		}
		if sent != tc.sent {
			t.Errorf("%s: sent %d times, want %d", name, sent, tc.sent)
		}
	}
}

// News waits for its pause, but the renewal of the lease does not.
func TestNewsIsCollected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for replicas, want := range map[int]time.Duration{0: 0, 1000: time.Second, 4096: 3 * time.Second} {
			var r reportedInventory
			news, now := wait.NewSignal(), time.Now()
			r.taken(inventory{replicas: make([]openapi.ReplicaSummary, replicas)}, now)
			news.Notify()
			if err := sleepAtLeast(context.Background(), r.newsWait(now), 3*time.Second, news); err != nil || time.Since(now) != want {
				t.Errorf("%d replicas: the next heartbeat is sent after %v; %v", replicas, time.Since(now), err)
			}
		}
	})
}
