package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/objects"
)

// deletion is the deletion of a volume. The objects of an origin that was deleted before its clones
// are removed with the last clone.
type deletion struct {
	*gateway.Cluster
	v     *openapi.Volume
	store objects.Store // nil if the objects stay in the store
	waits time.Time     // since when the deletion waits for an agent
}

// waitsForAgent reports whether a request was refused because an agent repairs the volume, and is to be repeated now.
func (d *deletion) waitsForAgent(ctx context.Context, err error) bool {
	return apicall.IsHeldByAgent(err) && d.pause(ctx)
}

// pause waits a moment for the writer of the volume's log. It reports whether the deletion goes on waiting.
func (d *deletion) pause(ctx context.Context) bool {
	if d.waits.IsZero() {
		d.waits = time.Now()
		d.Feedback.Waiting("an agent repairs volume " + d.v.Name + "; waiting until it has closed it")
	}
	return time.Since(d.waits) < apicall.AgentTime && wait.Sleep(ctx, apicall.AgentPoll) == nil
}

// awaitClose returns when the log has no writer. Objects that a writer stores after the removal would
// stay in a folder or a bucket for ever.
func (d *deletion) awaitClose(ctx context.Context) error {
	for d.store != nil {
		now, err := d.Find(ctx, d.v.VolumeID)
		switch {
		case openapi.IsProblem(err, openapi.ProblemNotFound): // another command has finished it
			return nil
		case err != nil, now.Log.Writer == nil:
			return err
		case !d.pause(ctx):
			err = gateway.InUsef("volume %s is still open in %s", now.Name, apicall.WriterName(now.Log.Writer))
			return fault.WithHint(err, "repeat the command: the volume can't be used any more, but has its objects")
		}
	}
	return nil
}

// deletionPoll is how often long work on an idle volume looks whether the volume is being deleted.
const deletionPoll = 2 * time.Second

// untilDeleted returns a context that ends when the deletion of a volume has begun. The deletion waits
// for the writer of the log, and can't end work that has no job.
func untilDeleted(ctx context.Context, c *gateway.Cluster, id string) (_ context.Context, stop func()) {
	ctx, end := context.WithCancelCause(ctx)
	stopPolls := wait.Background(ctx, func(ctx context.Context) {
		for wait.Sleep(ctx, deletionPoll) == nil {
			v, err := c.Find(ctx, id)
			if openapi.IsProblem(err, openapi.ProblemNotFound) {
				end(err)
			} else if err == nil && v.State == openapi.VolumeDeleting {
				end(fault.Mark(fmt.Errorf("volume %s is being deleted", v.Name), gateway.ErrDeleting))
			}
		}
	})
	return ctx, func() { stopPolls(); end(nil) }
}

// retire deletes a volume that has clones, and removes the objects that they don't need.
func (d *deletion) retire(ctx context.Context) error {
	left, err := apicall.Answer[openapi.RetiredVolume](
		d.API.RetireVolumeWithResponse(apiclient.Repeatable(ctx), d.v.VolumeID, nil))
	for d.waitsForAgent(ctx, err) {
		left, err = apicall.Answer[openapi.RetiredVolume](
			d.API.RetireVolumeWithResponse(apiclient.Repeatable(ctx), d.v.VolumeID, nil))
	}
	if i := slices.IndexFunc(d.v.Clones, func(c openapi.Clone) bool { return !c.Held }); i >= 0 && openapi.IsProblem(err, openapi.ProblemConflict) {
		return fault.WithHint(err, "`graven volume serve %s` makes its disk, and `graven volume rm %s` deletes it; then repeat the command", d.v.Clones[i].Name, d.v.Clones[i].Name)
	}
	if err != nil {
		return err
	}
	d.describeDeleted(ctx)
	return d.prune(ctx, d.v.VolumeID, &left, "")
}

// finish deletes a volume whose objects have been removed. If it was the last clone of deleted origins, their objects are removed first: so the volume stays until all is
// done, and the command can be repeated.
func (d *deletion) finish(ctx context.Context) error {
	for {
		now, err := apicall.Checked(d.API.GetVolumeWithResponse(ctx, d.v.VolumeID))
		if openapi.IsProblem(err, openapi.ProblemNotFound) { // another command has finished it
			return nil
		}
		if err != nil {
			return err
		}
		from := now.JSON200.ClonedFrom
		isLast := from != nil && from.Retired != nil && slices.Equal(from.Retired.Clones, []string{d.v.VolumeID})
		switch {
		case isLast:
			if err := d.empty(ctx, from.VolumeID); err != nil {
				return err
			}
		case from != nil && from.Retired != nil:
			if err := d.prune(ctx, from.VolumeID, from.Retired, d.v.VolumeID); err != nil {
				return err
			}
		}
		params := openapi.DeleteVolumeParams{Emptied: !isLast}
		if isLast {
			params.EmptiedOrigin = &from.VolumeID
		}
		_, err = apicall.Checked(d.API.DeleteVolumeWithResponse(ctx, d.v.VolumeID, &params))
		switch {
		case openapi.IsProblem(err, openapi.ProblemNotFound):
			return nil
		case d.waitsForAgent(ctx, err):
		case err != nil && !isLast && d.isLastNow(ctx): // the others were deleted meanwhile
		case err != nil || !isLast:
			return err
		}
	}
}

// isLastNow reports whether the volume is the last clone of a deleted origin.
func (d *deletion) isLastNow(ctx context.Context) bool {
	now, err := d.Find(ctx, d.v.VolumeID)
	return err == nil && now.ClonedFrom != nil && now.ClonedFrom.Retired != nil && len(now.ClonedFrom.Retired.Clones) == 1
}

// empty removes all objects of a volume.
func (d *deletion) empty(ctx context.Context, id string) error {
	if d.store == nil {
		return nil
	}
	err := d.removing(func(removed func()) error { return objects.RemoveAll(ctx, d.store, id, removed) })
	if kept := (*objects.KeptError)(nil); errors.As(err, &kept) {
		d.Feedback.Notef("%v", err)
		return nil
	}
	if err != nil {
		return fault.WithHint(err, "repeat the command: the volume can't be used any more, but its objects are not all removed")
	}
	return nil
}

// prune removes the objects of a deleted volume that no clone needs, apart from the clone gone.
func (d *deletion) prune(ctx context.Context, id string, left *openapi.RetiredVolume, gone string) error {
	store := d.store
	if apicall.InCluster(d.v) {
		other := *d.v
		other.VolumeID = id
		var err error
		if store, err = d.OpenStore(ctx, &other); err != nil {
			d.Feedback.Notef("the store keeps more than the clones need until the last one is deleted: %v", err)
			return nil
		}
		defer func() { _ = store.Close() }() // the deletions are durable already
	}
	if store == nil {
		return nil
	}
	r := volume.Retired{Checkpoint: left.Checkpoint}
	r.Volume, _ = format.ParseID(id)
	r.Gone, _ = format.ParseID(gone)
	for _, c := range left.Clones {
		if other, ok := format.ParseID(c); ok && c != gone {
			r.Clones = append(r.Clones, other)
		}
	}
	err := d.removing(func(removed func()) error { return r.Prune(ctx, store, removed) })
	if err != nil && ctx.Err() == nil { // the clones have what they need
		d.Feedback.Notef("the store keeps more than the clones need until the last one is deleted: %v", err)
		return nil
	}
	return err
}

// removing reports how many objects f has removed.
func (d *deletion) removing(f func(removed func()) error) error {
	var removed atomic.Uint64
	defer d.Feedback.Track(feedback.Remove, func() feedback.Progress {
		n := removed.Load()
		return feedback.Progress{Text: words.Count(n, "object") + " removed", Done: int64(n)}
	})()
	return f(func() { removed.Add(1) })
}
