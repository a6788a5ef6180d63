package words

import (
	"testing"
	"time"
)

func TestDurations(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"0": 0, "0s": 0, "30s": 30 * time.Second, "1h30m": 90 * time.Minute, "1d": 24 * time.Hour, "1.5d": 36 * time.Hour, "1d12h": 36 * time.Hour,
		"-1s": -time.Second, "10 min": 10 * time.Minute, "50us": 50 * time.Microsecond, "50µs": 50 * time.Microsecond, " 2 days ": 48 * time.Hour,
		"1w": 168 * time.Hour, "2 weeks": 336 * time.Hour,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "-", "10", "s", "1M", "1y", "1,5h", "soon", "1d 3", "999999999d",
		"200000d200000d", "--1s",
	} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is %v, want an error", text, got)
		}
	}
}
