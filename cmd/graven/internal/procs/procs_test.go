package procs

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/test/await"
)

func TestPolicy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		from int
		idle float64
		used []float64 // in periods of 400 ms
		want []int
	}{
		"a quiet process keeps one":           {1, 20, []float64{0, 0.3, 0.5}, []int{1, 1, 1}},
		"a saturated process doubles":         {1, 20, []float64{1, 2, 4, 8, 16, 30}, []int{2, 4, 8, 16, 30, 30}},
		"also on a busy host":                 {1, 0, []float64{0.9, 1.8}, []int{2, 4}},
		"half a load takes an idle CPU":       {1, 1, []float64{0.6, 0.7}, []int{2, 2}},
		"but no CPU that others use":          {1, 0.5, []float64{0.6, 0.8}, []int{1, 1}},
		"a calm second leaves its peak":       {30, 20, []float64{0, 1.4, 0, 0, 0, 0}, []int{30, 30, 3, 3, 3, 1}},
		"a short pause takes nothing":         {2, 20, []float64{0, 0, 0.9, 0, 0, 0.9}, []int{2, 2, 2, 2, 2, 2}},
		"a busy host takes the spare one too": {2, 0, []float64{0.7, 0.7, 0.7}, []int{2, 2, 1}},
	} {
		p, got := policy{n: c.from}, []int(nil)
		for _, used := range c.used {
			got = append(got, p.next(load{period: 400 * time.Millisecond, used: used, idle: c.idle}, 30))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v processors, want %v", name, got, c.want)
		}
	}
}

func TestProcessWithoutAIOHasAllProcessors(t *testing.T) {
	t.Parallel()
	p := policy{n: 1}
	if n := p.next(load{period: calmFor, blocks: true}, 30); n != 30 {
		t.Errorf("%d processors, want 30", n)
	}
}

func TestIdleTime(t *testing.T) {
	t.Parallel()
	for stat, want := range map[string]time.Duration{
		"cpu  1 2 3 400 50 6 7 8 0 0\ncpu0 1 2 3 9 9 6\n": 4500 * time.Millisecond,
		"cpu  1 2 3 400\n": 0,
		"":                 0,
	} {
		if got := idleTime([]byte(stat)); got != want {
			t.Errorf("%q: %v, want %v", stat, got, want)
		}
	}
}

func TestMeterSeesWork(t *testing.T) {
	t.Parallel()
	var m meter
	m.read()
	const work = 20 * time.Millisecond
	for begun := processTime(); processTime()-begun < work; {
		runtime.Gosched()
	}
	if l := m.read(); l.used*float64(l.period) < 0.99*float64(work) {
		t.Errorf("%+v after %v of work", l, work)
	}
}

// The test plays the load, because other programs may leave it less than a CPU.
func TestProcessorsFollowTheLoad(t *testing.T) { // not parallel: it sets GOMAXPROCS
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	t.Setenv("GOMAXPROCS", "")
	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)
	var mu sync.Mutex
	share := 0.1
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		govern(ctx, func() load {
			mu.Lock()
			defer mu.Unlock()
			return load{period: calmFor, used: share * float64(runtime.GOMAXPROCS(0))}
		})
	})
	for _, step := range []struct {
		share float64
		want  int
	}{{0.1, 1}, {1, all}, {0.1, 1}} {
		mu.Lock()
		share = step.share
		mu.Unlock()
		await.Until(t, "the processors follow the load", func() bool { return runtime.GOMAXPROCS(0) == step.want })
	}
	stop()
	running.Wait()
	if n := runtime.GOMAXPROCS(0); n != all {
		t.Errorf("%d processors afterwards, want %d", n, all)
	}
}

func TestExplicitSettingIsObeyed(t *testing.T) {
	t.Setenv("GOMAXPROCS", "3")
	ctx, stop := context.WithCancel(t.Context())
	govern(ctx, func() load {
		t.Error("the load was measured")
		stop()
		return load{}
	})
	stop()
}
