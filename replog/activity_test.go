package replog

import (
	"context"
	"testing"

	"github.com/gravenio/graven/test/await"
)

func (c *cluster) reported() (all Activity) {
	c.set(func(c *cluster) {
		for _, a := range c.activity {
			all = Activity{all.Appends + a.Appends, all.Bytes + a.Bytes, all.Took + a.Took, all.During + a.During}
		}
	})
	return all
}

// Each append is reported once: also those from while the control plane was away, and those since the last renewal.
func TestActivityIsReported(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	w := c.open(OpenRequest{})
	begun := w.Commit()
	c.set(func(c *cluster) { c.deaf = true })
	appendRecords(t, w, 0, 10)
	renews := c.get(func(c *cluster) int { return c.renews })
	await.Until(t, "renewals in vain", func() bool { return c.get(func(c *cluster) int { return c.renews }) > renews+1 })
	c.set(func(c *cluster) { c.deaf = false })
	await.Until(t, "a report", func() bool { return c.reported().Appends > 0 })
	appendRecords(t, w, 10, 15)
	bytes := w.Commit() - begun
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if all := c.reported(); all.Appends != 15 || all.Bytes != bytes || all.Took <= 0 || all.During < all.Took {
		t.Errorf("%+v for %d bytes", all, bytes)
	}
}

// lateAnswer answers a report of appends only when their writer has ended.
type lateAnswer struct {
	*cluster
	writer chan *Writer
}

func (l lateAnswer) Renew(ctx context.Context, g Grant) (Renewed, error) {
	answer, err := l.cluster.Renew(ctx, g)
	if g.Activity.Appends > 0 {
		<-(<-l.writer).Done()
	}
	return answer, err
}

func TestCloseDoesNotRepeatARunningReport(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	control := lateAnswer{c, make(chan *Writer, 1)}
	w, err := Open(testContext(t), control, OpenRequest{Log: c.log.Name}, c.options())
	if err != nil {
		t.Fatal(err)
	}
	control.writer <- w
	appendRecords(t, w, 0, 1)
	await.Until(t, "a report", func() bool { return c.reported().Appends > 0 })
	if err := w.Close(); err != nil || c.reported().Appends != 1 {
		t.Errorf("%+v for one append; close: %v", c.reported(), err)
	}
}
