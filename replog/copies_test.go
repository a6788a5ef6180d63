package replog

import (
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/test/await"
)

// says waits until the writer has reported exactly these replicas as copies to the control
// plane.
func (c *cluster) says(w *Writer, replicas ...int) {
	c.t.Helper()
	var want []format.ID
	for _, i := range replicas {
		want = append(want, c.log.Replicas[i].ID)
	}
	await.Until(c.t, "the writer's word on its copies", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return slices.Equal(c.copies, want)
	})
	if got := w.Copies(); !slices.Equal(got, want) {
		c.t.Errorf("copies %v, want %v", got, want)
	}
}

// A writer reports which replicas hold everything that is committed, with its renewals and when
// it closes.
func TestAWriterTellsWhoHasWhatIsCommitted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	w := c.open(OpenRequest{})
	appendRecords(t, w, 0, 10)
	settle(t, w)
	c.says(w, 0, 1, 2)
	c.daemons[2].stop()
	appendRecords(t, w, 10, 20)
	c.says(w, 0, 1)
	c.daemons[2].start()
	settle(t, w)
	c.says(w, 0, 1, 2)
	c.daemons[1].stop()
	appendRecords(t, w, 20, 30)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if want := []format.ID{c.log.Replicas[0].ID, c.log.Replicas[2].ID}; !slices.Equal(c.copies, want) {
		t.Errorf("closed with copies %v, want %v", c.copies, want)
	}
}

// A replica that lacks only records under way is not reported as behind: a renewal reports on
// what was committed at the previous one.
func TestRecordsUnderWayLeaveNobodyBehind(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	c.renewEvery = time.Hour
	w := c.open(OpenRequest{})
	for i := range 50 {
		settle(t, w)
		var g Grant
		w.reportCopies(&g)
		if g.Untouched != (i == 0) {
			t.Errorf("untouched with %d records: %v", i, g.Untouched)
		}
		appendRecords(t, w, i, i+1) // two of three have it
		if w.reportCopies(&g); len(g.Copies) != 3 || g.Untouched {
			t.Fatalf("copies %v right behind record %d, untouched: %v", g.Copies, i, g.Untouched)
		}
	}
}

// A writer that has cut a slow replica fills it again at once. The replica is reported as
// behind only if that takes longer than a renewal. An unreachable replica is reported at once.
func TestAReplicaThatIsFilledIsNotBehindAtOnce(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{proxied: true})
	c.renewEvery = time.Hour
	w := c.open(OpenRequest{})
	settle(t, w)
	says := func(want int) {
		t.Helper()
		var g Grant
		if w.reportCopies(&g); len(g.Copies) != want {
			t.Errorf("%d copies, want %d", len(g.Copies), want)
		}
	}
	says(3)
	c.proxies[2].Hold(true) // it has a session, and nothing arrives
	appendRecords(t, w, 0, 3)
	says(3) // what was committed before is there
	says(3)
	says(2)
	c.proxies[2].Hold(false)
	settle(t, w)
	says(3)
	c.daemons[2].stop()
	appendRecords(t, w, 3, 6)
	await.Until(t, "the replica is away", func() bool { return w.Status()[2].Stage == "away" })
	says(3)
	says(2)
}
