package replog

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/test/await"
)

// TestAnotherDaemonAtTheAddress: a daemon's address can be given to another process. Its answers
// count for nothing, though it takes the same Hello: the log's replica would then be where nobody
// looks for it.
func TestAnotherDaemonAtTheAddress(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{spares: 1})
	other := c.daemons[3]
	c.daemons[2].stop()
	c.daemons[2].addr = other.address()

	w := c.open(OpenRequest{})
	appendRecords(t, w, 0, 3)
	await.Until(t, "the writer names the daemon that answered", func() bool {
		for _, s := range w.Status() {
			if s.Reason != nil && strings.Contains(s.Reason.Error(), "daemon d3 answers there, not d2") {
				return true
			}
		}
		return false
	})
	l := c.view()
	for _, v := range openViews(testContext(t), l, w.opts) {
		if v.conn != nil {
			_ = v.conn.Close()
		}
		if want := v.Daemon == "d2"; want != (v.err != nil) {
			t.Errorf("a reader of the replica on %s: %v", v.Daemon, v.err)
		}
	}
}
