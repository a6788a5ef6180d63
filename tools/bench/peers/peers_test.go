package main

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"
)

func TestMedianAndSpread(t *testing.T) {
	t.Parallel()
	rounds := []figures{{Rate: 3, P50: 100}, {Rate: 1, P50: 140}, {Rate: 2, P50: 110}}
	if m := median(rounds); m.Rate != 2 || m.P50 != 110 {
		t.Errorf("median %+v", m)
	}
	if s := spread(rounds); math.Abs(s-40.0/110) > 1e-9 {
		t.Errorf("spread %v", s)
	}
}

func TestDrive(t *testing.T) {
	t.Parallel()
	f, err := drive(t.Context(), 4, 50*time.Millisecond, nil, func(context.Context, int) error {
		time.Sleep(time.Millisecond)
		return nil
	})
	if err != nil || f.P50 < 1000 || f.Rate <= 0 || f.Rate > 4000 {
		t.Errorf("%+v, %v", f, err)
	}
	failed := errors.New("refused")
	if _, err := drive(t.Context(), 2, time.Minute, nil, func(context.Context, int) error { return failed }); !errors.Is(err, failed) {
		t.Errorf("a peer that refuses: %v", err)
	}
}

// A peer that can't be measured is left out with the reason; the others are measured.
func TestLeftOut(t *testing.T) {
	t.Parallel()
	good := peer{name: "good", measure: func(_ context.Context, _ string, depths []int, _ time.Duration) ([]figures, error) {
		return make([]figures, len(depths)), nil
	}}
	bad := bareExchange("/no/such/program")
	b := &bench{peers: []peer{bad, good}, depths: []int{1, 64}, duration: time.Millisecond, dir: t.TempDir(), results: map[string]*result{}}
	if err := b.run(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	if r := b.results["good"]; r.LeftOut != "" || len(r.Rounds[64]) != 2 {
		t.Errorf("good: %+v", r)
	}
	if r := b.results[bad.name]; r.LeftOut == "" {
		t.Errorf("bad: %+v", r)
	}
}
