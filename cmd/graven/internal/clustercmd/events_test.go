package clustercmd

import (
	"testing"
	"time"
)

func TestPastTime(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	for in, want := range map[string]string{
		"90m": "2026-05-01T10:30:00Z", "0s": "2026-05-01T12:00:00Z", "2026-04-30T12:00:00+02:00": "2026-04-30T10:00:00Z",
		"-1h": "", "yesterday": "", "2026-04-30": "2026-04-30T00:00:00Z",
	} {
		at, err := pastTime(in, now)
		if (err == nil) != (want != "") || err == nil && at.Format(time.RFC3339) != want {
			t.Errorf("%q: %v, %v; want %s", in, at, err, want)
		}
	}
}
