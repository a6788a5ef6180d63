package headroom

import "testing"

func TestForGuests(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		sizeMiB int64
		percent int
		wantMiB int64
	}{
		{1000 << 10, 90, 100 << 10},
		{1000 << 10, 95, 50 << 10},
		{1000 << 10, 100, 48}, // the reserve
		{720, 90, 72},
		{240, 90, 72},
		{64, 90, 24},
		{64, 100, 16},
	} {
		if got := ForGuests(c.sizeMiB<<20, c.percent); got != c.wantMiB<<20 {
			t.Errorf("%d MiB up to %d%%: %d bytes stay free, want %d MiB", c.sizeMiB, c.percent, got, c.wantMiB)
		}
	}
}
