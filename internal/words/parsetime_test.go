package words

import (
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	t.Parallel()
	zone, now := time.FixedZone("here", 3600), time.Date(2027, 1, 4, 13, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2027-01-04 08:00": "07:00:00", " 2027-01-04  08:00:30 ": "07:00:30", "2027-01-04t08:00z": "08:00:00",
		"2027-01-04T08:00:00+02:00": "06:00:00", "2027-01-04 08:00:00 UTC": "08:00:00", "20270104T080000Z": "08:00:00",
		"2027-01-04": "22:59:59", "now": "13:00:00", "6h": "07:00:00", "90m ago": "11:30:00",
		Time(now): "13:00:00", TimeIn(now, zone): "13:00:00",
	} {
		if got, err := ParseTime(text, now, zone); err != nil || got.UTC().Format(time.DateTime) != "2027-01-04 "+want {
			t.Errorf("%q is %v, %v; want %s", text, got.UTC(), err, want)
		}
	}
	for _, text := range []string{"", "monday", "08:00", "2027-13-01", "-6h"} {
		if got, err := ParseTime(text, now, zone); err == nil {
			t.Errorf("%q is %v, want an error", text, got)
		}
	}
}
