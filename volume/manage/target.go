package manage

import (
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// freeTime is how long an operation that has opened a volume collects garbage before it ends. A
// volume that only receives backups may never have a gateway that stays.
const freeTime = time.Second

// emptiedTime takes the place of freeTime for a disk of one block. Such a volume only keeps its
// snapshots, so no gateway will free the rest.
const emptiedTime = 10 * time.Minute

// target is the volume of an operation, which opens the volume if no gateway serves it.
type target struct {
	*gateway.Cluster
	volume openapi.Volume

	// These say how the volume is opened.
	rewrites  bool          // to change the disk's contents
	needsKeys bool          // to read or write blocks
	frees     time.Duration // garbage is collected for this time after a change, beyond freeTime
}

func findTarget(ctx context.Context, c *gateway.Cluster, name string) (*target, error) {
	v, err := findCurrent(ctx, c, name)
	if gateway.WasKilledHere(&v) { // an open takes the volume over
		v.State, v.Log.Writer = openapi.VolumeIdle, nil
	}
	return &target{Cluster: c, volume: v}, err
}

func (c *target) result() Result { return resultOf(c.Cluster, &c.volume) }

func (c *target) isServed() bool { return c.volume.State == openapi.VolumeServed }

// open opens the volume in this process for a change, and reports the new list of snapshots.
// rolledBackTo is for the journal.
func (c *target) open(ctx context.Context, rolledBackTo string, change func(*volume.Volume) error) error {
	return c.openGateway(ctx, rolledBackTo, func(g *gateway.Gateway) error { return change(g.Volume) })
}

func (c *target) openGateway(ctx context.Context, rolledBackTo string, change func(*gateway.Gateway) error) error {
	o := gateway.Options{Mode: gateway.Command, NeedsKeys: c.needsKeys}
	if c.rewrites {
		o.Mode = gateway.Rewrite
	}
	return c.Use(ctx, c.volume.VolumeID, o, func(g *gateway.Gateway) error {
		stop := wait.Background(ctx, g.Reporter.Run) // objects that a long import overwrites are deleted after its reports
		err := change(g)
		stop()
		if err == nil {
			if rerr := g.Snapshots.Report(ctx, rolledBackTo); rerr != nil && c.Owner != nil { // a job is done only when clients see its change
				err = rerr
			} else if rerr != nil {
				c.Logger.Warn("the control plane does not know of this yet; the volume's next gateway reports it", "err", rerr)
			}
		}
		if err == nil && g.Volume.Size() == BlockSize {
			g.Tidy(ctx, emptiedTime)
		} else if err == nil {
			g.Tidy(ctx, freeTime+c.frees)
		}
		return errors.Join(err, g.Close(context.WithoutCancel(ctx)))
	})
}

// pollTime is the pause between two requests for the record of a volume that an operation waits for.
const pollTime = 500 * time.Millisecond

// findAfterKilled returns a volume's record for an operation that does not begin with an open,
// which would take the volume over. It waits for the end of the lease of a command that was killed
// on this host.
func findAfterKilled(ctx context.Context, c *gateway.Cluster, name string) (openapi.Volume, error) {
	v, err := c.Find(ctx, name)
	if err == nil && gateway.WasKilledHere(&v) {
		defer c.Feedback.End(feedback.Wait)
	}
	for err == nil && gateway.WasKilledHere(&v) {
		c.Feedback.Report(feedback.Progress{Step: feedback.Wait, Text: "waiting for the end of the lease of a command that was killed"})
		if err = wait.Sleep(ctx, pollTime); err == nil {
			v, err = c.Find(ctx, name)
		}
	}
	return v, err
}
