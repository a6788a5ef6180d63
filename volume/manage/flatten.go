package manage

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// flattenTidy is how long the copies of a flatten are compacted before the volume is closed.
const flattenTidy = 30 * time.Second

// sweepTime is how long a flatten that has failed or was interrupted removes its unused copies.
const sweepTime = 10 * time.Second

// ErrHasClones means that a clone can't be flattened, because it has clones of its own.
var ErrHasClones = volume.ErrHasClones

// FlattenOptions configure [Manager.Flatten].
type FlattenOptions struct {
	// Rate is how many bytes a second are copied at most: 1 MiB or more, and 64 MiB if zero.
	Rate int64
}

func (o FlattenOptions) check() error {
	if o.Rate != 0 && o.Rate < minRate {
		return fault.Invalidf("the rate of a flatten is %d bytes a second: must be 1MiB or more", o.Rate)
	}
	return nil
}

// FlattenResult is the result of [Manager.Flatten].
type FlattenResult struct {
	Result
	Copied int64 // bytes that this call has copied
}

// Flatten makes an idle clone and its snapshots independent of its origins: it copies the objects
// that they share. It encrypts the plain blocks of an encrypted volume, and succeeds at once if
// there is nothing to do. For a served volume, the error is ErrInUse: its gateway flattens it as a job.
//
// A gateway or another operation can take the volume over at any time, and the error is then
// ErrFenced. The volume's deletion ends the flatten with ErrNotFound. After any other error the volume is
// usable, and the next flatten keeps what was copied.
func (m *Manager) Flatten(ctx context.Context, name string, o FlattenOptions) (_ *FlattenResult, err error) {
	defer classify(ctx, &err)
	if err := o.check(); err != nil {
		return nil, err
	}
	c := m.begin()
	v, err := findCurrent(ctx, c, name)
	if err != nil {
		return nil, err
	}
	if err := gateway.MayFlatten(&v); err != nil {
		return nil, err
	}
	r := &FlattenResult{}
	if gateway.NeedsFlatten(&v) {
		ctx, stopWatch := untilDeleted(ctx, c, v.VolumeID)
		defer stopWatch()
		var failed error // of the flatten itself
		err = c.Use(ctx, v.VolumeID, gateway.Options{Mode: gateway.Background, Writer: "volume flatten"}, func(g *gateway.Gateway) error {
			stop := g.RunTasks(ctx)
			r.Copied, failed = flatten(ctx, g, o.Rate, c.Feedback)
			if stop(); failed == nil {
				g.Tidy(ctx, flattenTidy)
			}
			return errors.Join(failed, g.Close(context.WithoutCancel(ctx)))
		})
		if failed != nil && !gateway.IsTakenOver(err) && !errors.Is(err, gateway.ErrDeleting) && !errors.Is(err, gateway.ErrStalled) {
			sweep(ctx, c, v.VolumeID)
		}
	}
	if err != nil {
		return nil, err
	}
	r.Result = resultOf(c, &v)
	return r, nil
}

// sweep removes the copies that a failed flatten has stored, and that no checkpoint names. Only a later writer of the
// log can do so: the same writer might store them again, under the same names.
func sweep(ctx context.Context, c *gateway.Cluster, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sweepTime)
	defer cancel()
	err := c.Use(ctx, id, gateway.Options{Mode: gateway.Background, Writer: "volume flatten"}, func(g *gateway.Gateway) error {
		g.Tidy(ctx, sweepTime)
		return g.Close(context.WithoutCancel(ctx))
	})
	if err != nil {
		c.Logger.Info("the store may keep the last copies of the flatten until the volume is next opened", "err", err)
	}
}

// wantRoom returns an error if the store is known to lack room for a flatten, whose copies can't be taken back.
func wantRoom(ctx context.Context, g *gateway.Gateway, bytes int64) error {
	room, known := roomForJob(ctx, g.Cluster, &g.Record, g.Volume.Stats().Freeing)
	if !known || room.most >= uint64(bytes) {
		return nil
	}
	err := fmt.Errorf("it has to copy %s, and %s has room for %s", words.Size(bytes), room.place, words.Size(room.most))
	return fault.Mark(err, volume.ErrFull)
}

// flatten flattens an open volume with feedback, and returns how many bytes it has copied.
func flatten(ctx context.Context, g *gateway.Gateway, rate int64, say *feedback.Sink) (int64, error) {
	var done, total atomic.Int64
	defer say.Track(feedback.Flatten, func() feedback.Progress {
		p := feedback.Progress{Text: "flattening " + g.Record.Name, Done: done.Load()}
		if p.Left = max(0, total.Load()-p.Done); p.Left > 0 {
			p.Text += ": " + words.Size(p.Left) + " left"
		}
		return p
	})()
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	err := g.Flatten(ctx, volume.FlattenOptions{Rate: rate, Progress: func(n, of int64) {
		if n == 0 && of > 0 {
			if err := wantRoom(ctx, g, of); err != nil {
				refuse(err)
			}
		}
		total.Store(of)
		done.Store(n)
	}}, say)
	if n := done.Load(); err != nil && n > 0 && n < total.Load() && !errors.Is(err, gateway.ErrDeleting) {
		err = fault.AddHint(err, fmt.Sprintf("the clone keeps the copies that a checkpoint names, and only `graven volume rm %s` frees them", g.Record.Name))
	}
	return done.Load(), err
}
