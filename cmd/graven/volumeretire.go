package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// deletion is the deletion of a volume. The objects of volumes that were deleted before their clones go with the last of these.
type deletion struct {
	*app
	api   *openapi.ClientWithResponses
	v     *openapi.Volume
	store objects.Store // nil if the objects are to stay there

	waits time.Time // since when an agent is waited for
}

// agentTime is how long a deletion waits for an agent that has opened the volume to repair it.
const agentTime = time.Minute

// waitsForAgent reports whether a request was refused because of such an agent, and is to be repeated now.
func (d *deletion) waitsForAgent(ctx context.Context, err error) bool {
	if !isAgentsLog(err) {
		return false
	}
	if d.waits.IsZero() {
		d.waits = time.Now()
		note(d.err, "note: an agent repairs volume %s; waiting until it has closed it", d.v.Name)
	}
	return time.Since(d.waits) < agentTime && sleep(ctx, tendPoll/4) == nil
}

func isAgentsLog(err error) bool {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	return ok && p.Problem.Type == openapi.ProblemLogInUse && p.Problem.Writer != nil && p.Problem.Writer.Recovering
}

// retire deletes a volume that has clones, and removes the objects that they don't need.
func (d *deletion) retire(ctx context.Context) error {
	rsp, err := checked(d.api.RetireVolumeWithResponse(apiclient.Repeatable(ctx), d.v.VolumeID, nil))
	for d.waitsForAgent(ctx, err) {
		rsp, err = checked(d.api.RetireVolumeWithResponse(apiclient.Repeatable(ctx), d.v.VolumeID, nil))
	}
	if i := slices.IndexFunc(d.v.Clones, func(c openapi.Clone) bool { return !c.Held }); i >= 0 && openapi.IsProblem(err, openapi.ProblemConflict) {
		return withHint(err, "`graven volume serve %s` makes its disk, and `graven volume rm %s` deletes it; then repeat the command", d.v.Clones[i].Name, d.v.Clones[i].Name)
	}
	if err != nil {
		return olderServer(err)
	}
	left, err := decoded[openapi.RetiredVolume](rsp.Body)
	if err != nil {
		return err
	}
	d.describeDeleted(ctx)
	return d.prune(ctx, d.v.VolumeID, &left, "")
}

// finish deletes a volume whose objects have been removed. If it was the last clone of others, their objects go first: so the volume stays until all is
// done, and the command can be repeated.
func (d *deletion) finish(ctx context.Context) error {
	for {
		now, err := checked(d.api.GetVolumeWithResponse(ctx, d.v.VolumeID))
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
		_, err = checked(d.api.DeleteVolumeWithResponse(ctx, d.v.VolumeID, &params))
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

// isLastNow reports whether the volume is the last clone of a deleted one.
func (d *deletion) isLastNow(ctx context.Context) bool {
	now, err := findVolume(ctx, d.api, d.v.VolumeID)
	return err == nil && now.ClonedFrom != nil && now.ClonedFrom.Retired != nil && len(now.ClonedFrom.Retired.Clones) == 1
}

// empty removes all objects of a volume.
func (d *deletion) empty(ctx context.Context, id string) error {
	if d.store == nil {
		return nil
	}
	err := d.removing(func(removed func()) error { return objects.RemoveAll(ctx, d.store, id, removed) })
	if kept := (*objects.KeptError)(nil); errors.As(err, &kept) {
		note(d.err, "note: %v", err)
		return nil
	}
	if err != nil {
		return withHint(err, "repeat the command: the volume can't be used any more, but its objects are not all removed")
	}
	return nil
}

// prune removes the objects of a deleted volume that no clone needs but perhaps the one that is gone.
func (d *deletion) prune(ctx context.Context, id string, left *openapi.RetiredVolume, gone string) error {
	store := d.store
	if inCluster(d.v) {
		other := *d.v
		other.VolumeID = id
		var err error
		if store, err = d.openStore(ctx, d.api, &other); err != nil {
			note(d.err, "note: the store keeps more than the clones need until the last one is deleted: %v", err)
			return nil
		}
		defer func() { _ = store.Close() }() // what was removed is gone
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
		note(d.err, "note: the store keeps more than the clones need until the last one is deleted: %v", err)
		return nil
	}
	return err
}

// removing shows how many objects f has removed.
func (d *deletion) removing(f func(removed func()) error) error {
	var removed atomic.Uint64
	stop := d.showWhile(func() string { return count(removed.Load(), "object") + " removed" })
	defer stop()
	return f(func() { removed.Add(1) })
}

// cloneNames returns the names of a volume's clones.
func cloneNames(v *openapi.Volume) string {
	const most = 10
	names := make([]string, 0, most)
	for i := range v.Clones[:min(most, len(v.Clones))] {
		names = append(names, v.Clones[i].Name)
	}
	text := strings.Join(names, ", ")
	if more := len(v.Clones) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
