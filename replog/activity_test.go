package replog

import (
	"testing"

	"github.com/gravenio/graven/internal/test/await"
)

// Each append is reported once: also those from while the control plane was away, and those since the last renewal.
func TestActivityIsReported(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	w := c.open(OpenRequest{})
	begun := w.Commit()
	sum := func() (all Activity) {
		c.set(func(c *cluster) {
			for _, a := range c.activity {
				all = Activity{all.Appends + a.Appends, all.Bytes + a.Bytes, all.Took + a.Took, all.During + a.During}
			}
		})
		return all
	}
	c.set(func(c *cluster) { c.deaf = true })
	appendRecords(t, w, 0, 10)
	renews := c.get(func(c *cluster) int { return c.renews })
	await.Until(t, "renewals in vain", func() bool { return c.get(func(c *cluster) int { return c.renews }) > renews+1 })
	c.set(func(c *cluster) { c.deaf = false })
	await.Until(t, "a report", func() bool { return sum().Appends > 0 })
	appendRecords(t, w, 10, 15)
	bytes := w.Commit() - begun
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if all := sum(); all.Appends != 15 || all.Bytes != bytes || all.Took <= 0 || all.During < all.Took {
		t.Errorf("%+v for %d bytes", all, bytes)
	}
}
