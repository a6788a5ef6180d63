package logcmd

import (
	"slices"
	"testing"
)

func TestTrimSteps(t *testing.T) {
	t.Parallel()
	var s trimSteps
	s.last = 100
	s.mark(150, 100) // too near
	s.mark(200, 100)
	s.mark(299, 100)
	s.mark(420, 100)
	var got []uint64
	for lsn, ok := s.next(); ok; lsn, ok = s.next() {
		got = append(got, lsn)
	}
	if want := []uint64{200, 420}; !slices.Equal(got, want) {
		t.Errorf("steps %v, want %v", got, want)
	}
}
