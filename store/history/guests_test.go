package history

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestGuestsAndSpace(t *testing.T) {
	t.Parallel()
	second := func(n int64) time.Time { return time.Unix(n, 0) }
	table := NewTable(10*time.Second, second(0))
	table.AddGuest("b", second(30), GuestActivity{Reads: 10, ReadTime: 70 * time.Second, During: 10 * time.Second})
	table.AddGuest("a", second(25), GuestActivity{
		Reads: 80, Writes: 40, ReadBytes: 800, WrittenBytes: 4000, ReadTime: 80 * time.Second,
		WriteTime: 80 * time.Second, Throttled: 10 * time.Second, During: 20 * time.Second,
	})
	table.AddUsed("a", second(11), 5)
	table.AddUsed("a", second(12), 6)
	table.AddUsed("a", second(31), 7)
	half := GuestRates{2, 1, 20, 100, time.Second, 2 * time.Second, 0.25}
	want := []Point{
		{At: second(10), Guest: half},
		{At: second(20), Guest: GuestRates{4, 2, 40, 200, time.Second, 2 * time.Second, 0.5}, Used: 6},
		{At: second(30), Guest: half, Used: 6},
		{At: second(40), Used: 7},
	}
	if diff := cmp.Diff(want, table.Series([]string{"a"}, second(60), Steps)); diff != "" {
		t.Error(diff)
	}

	space := Space{DisksSize: 100, VolumesUsed: 9}
	table.AddSpace(second(15), space)
	table.Expire(second(60), func(string) bool { return false })
	half.Reads, half.ReadLatency = 3, 3*time.Second
	want = []Point{{At: second(30), Guest: half, Used: 9, Space: space, HasSpace: true}}
	if diff := cmp.Diff(want, table.ClusterSeries(nil, second(50), 1)); diff != "" {
		t.Errorf("the cluster, after its volumes were deleted: %s", diff)
	}
	if table.Expire(second(9000), nil); table.guests != nil {
		t.Errorf("old steps are kept: %v", table.guests)
	}
}

func TestNewest(t *testing.T) {
	t.Parallel()
	table := NewTable(15*time.Second, time.Unix(0, 0))
	for _, c := range []struct {
		why                    string
		end, during, reads, at int64
		want                   float64
	}{
		{"a renewal", 14, 2, 20, 14, 10},
		{"the shared sum that includes it", 15, 15, 20, 15, 10},
		{"the next sum", 30, 15, 30, 50, 2},
		{"no more reports", 45, 15, 30, 100, 0},
	} {
		a := GuestActivity{Reads: c.reads, During: time.Duration(c.during) * time.Second}
		table.SetNewest("a", time.Unix(c.end, 0), a)
		table.Expire(time.Unix(c.at, 0), func(string) bool { return true })
		if got := table.Newest("a", time.Unix(c.at, 0)).Reads; got != c.want {
			t.Errorf("%s: %v reads a second, want %v", c.why, got, c.want)
		}
	}
}
