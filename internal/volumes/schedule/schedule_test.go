package schedule

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

func valid(t *testing.T, p Policy) *Schedule {
	t.Helper()
	p.Name = "p"
	s, err := New(p)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func keptOf(s *Schedule, times []time.Time, now time.Time) (left []time.Time) {
	for i, keep := range s.Kept(times, now) {
		if keep {
			left = append(left, times[i])
		}
	}
	return left
}

func dates(times []time.Time) string {
	var all []string
	for _, t := range times {
		all = append(all, t.Format("01-02"))
	}
	return strings.Join(all, " ")
}

// In these zones the times of day are skipped in spring, or repeated in autumn.
func TestAYearHasOneRunEachNight(t *testing.T) {
	t.Parallel()
	for zone, at := range map[string]string{
		"Europe/Berlin": "02:30", "America/New_York": "01:00", "Australia/Lord_Howe": "02:00",
		"America/Santiago": "00:00",
	} {
		s := valid(t, Policy{EverySeconds: 86400, At: at, Zone: zone, KeepDaily: 3, KeepWeekly: 3, KeepMonthly: 3})
		newest := time.Date(2026, time.December, 31, 12, 0, 0, 0, s.zone)
		var kept []time.Time
		runs := 0
		for now := newest; now.Year() < 2028; now = now.Add(5 * time.Minute) {
			if !s.IsDue("v", newest, now) {
				continue
			}
			if runs++; now.YearDay() != runs || now.Hour() > 3 {
				t.Fatalf("%s: run %d is at %v", zone, runs, now)
			}
			if next := s.Next("v", newest, newest); next.After(now) || now.Sub(next) >= 5*time.Minute {
				t.Fatalf("%s: the run at %v was announced for %v", zone, now, next)
			}
			newest, kept = now, keptOf(s, append(kept, now), now)
		}
		if got := dates(kept); runs != 365 || got != "10-31 11-30 12-19 12-26 12-29 12-30 12-31" {
			t.Errorf("%s: %d runs have left %s", zone, runs, got)
		}
	}
}

func TestHoursKeepTheirLength(t *testing.T) {
	t.Parallel()
	s := valid(t, Policy{EverySeconds: 3600, At: "00:15", Zone: "Europe/Berlin", KeepHourly: 48})
	all := []time.Time{time.Date(2027, time.October, 30, 12, 15, 0, 0, s.zone).Add(s.delay("v"))}
	for i := range 47 {
		if all = append(all, s.Next("v", all[i], all[i])); all[i+1].Sub(all[i]) != time.Hour {
			t.Fatalf("%v follows %v", all[i+1], all[i])
		}
	}
	if kept := keptOf(s, all, all[47]); len(kept) != 48 {
		t.Errorf("%d hours are kept", len(kept))
	}
}

func TestNothingExpiresByAgeOrByAWrongClock(t *testing.T) {
	t.Parallel()
	s := valid(t, Policy{EverySeconds: 86400, KeepDaily: 2})
	day := func(n int) time.Time { return time.Date(2027, time.March, n, 1, 0, 0, 0, time.UTC) }
	if got := dates(keptOf(s, []time.Time{day(1), day(2), day(3)}, day(400))); got != "03-02 03-03" {
		t.Errorf("a year later: %s", got)
	}
	if got := dates(keptOf(s, []time.Time{day(1), day(30), day(2), day(3)}, day(3))); got != "03-30 03-02 03-03" {
		t.Errorf("beside a snapshot from the future: %s", got)
	}
	if !s.IsDue("v", day(1), day(9)) || s.IsDue("v", day(9), day(9).Add(time.Hour)) {
		t.Error("missed runs are not made up exactly once")
	}
}

func TestVolumesStartAtDifferentTimes(t *testing.T) {
	t.Parallel()
	s, starts := valid(t, Policy{EverySeconds: 86400, At: "02:00", KeepLast: 1}), map[time.Time]int{}
	noon := time.Date(2027, time.March, 1, 12, 0, 0, 0, time.UTC)
	for i := range 1000 {
		at := s.Next(fmt.Sprint("volume ", i), noon, noon)
		if starts[at]++; starts[at] > 10 || at.Hour() != 2 || at.Minute() >= 10 {
			t.Fatalf("%d volumes start at %v", starts[at], at)
		}
	}
}

func TestInvalidPolicies(t *testing.T) {
	t.Parallel()
	for _, member := range []string{
		`"name":"a:b"`, `"every_seconds":1`, `"every_seconds":90000`, `"every_seconds":9223372036854775807`,
		`"at":"25:00"`,
		`"zone":"Local"`, `"zone":"../x"`, `"keep_last":0`, `"keep_last":-1`, `"keep_last":1001`, `"backup":"s3://b"`,
		`"refresh_seconds":600`,
	} {
		p := Policy{Name: "p", EverySeconds: 60, KeepLast: 1}
		if err := json.Unmarshal([]byte("{"+member+"}"), &p); err != nil {
			t.Fatal(err)
		}
		_, err := New(p)
		if e, ok := errors.AsType[*RuleError](err); !ok || !strings.HasPrefix(member, strconv.Quote(e.Member)) {
			t.Errorf("%s: %v", member, err)
		}
	}
}

func FuzzParseSnapshot(f *testing.F) {
	for _, name := range []string{
		"auto:p:20270102T020000Z", "auto:p:20270102T020000.5Z", "auto:p", "p:20270102T020000Z",
	} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if policy, at := ParseSnapshot(name); policy != "" && SnapshotName(policy, at) != name {
			t.Errorf("%q counts as a snapshot of %s at %v", name, policy, at)
		}
	})
}

func TestNormalized(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"2am": "02:00", "12 AM": "00:00", "2:30 p.m.": "14:30", "02:00:00": "02:00", "02:00:30": "02:00:30", "": "",
	} {
		if got := Normalized(Policy{At: typed}).At; got != want {
			t.Errorf("%q is %q, want %q", typed, got, want)
		}
	}
	for _, want := range []string{
		"Europe/Berlin", "UTC", "US/Eastern", "America/Port-au-Prince", "Antarctica/McMurdo", "Etc/GMT+1", "../utc", "",
	} {
		if got := Normalized(Policy{Zone: strings.ToLower(want)}).Zone; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
