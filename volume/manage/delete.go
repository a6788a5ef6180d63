package manage

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/gateway/socket"
	"github.com/gravenio/graven/volume/objects"
)

// DeleteOptions configure [Manager.Delete].
type DeleteOptions struct {
	// Snapshots allows the deletion of a volume that has snapshots.
	Snapshots bool
	// KeepObjects leaves the volume's objects in a folder or a bucket, which need not exist any more.
	KeepObjects bool
	// Confirm, unless nil, is called after all checks. Its error ends the operation.
	Confirm func(ctx context.Context, v *openapi.Volume) error
}

// Delete permanently deletes a volume, its log and its objects. Its clones stay: the store keeps
// the objects that they need until the last clone is deleted.
//
// Delete first ends the volume's jobs, or waits for short jobs that run. If a job rewrites the disk, the
// error is ErrInUse, and names that job.
func (m *Manager) Delete(ctx context.Context, name string, o DeleteOptions) (_ *Result, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := findAfterKilled(ctx, c, name)
	if openapi.IsProblem(err, openapi.ProblemNotFound) && c.Owner == nil {
		if ended, jerr := m.endCreation(ctx, c, name); !ended {
			return nil, cmp.Or(jerr, err)
		}
		if v, err = c.Find(ctx, name); openapi.IsProblem(err, openapi.ProblemNotFound) { // else the job was faster
			return new(resultOf(c, &openapi.Volume{Name: name})), nil
		}
	}
	if err == nil {
		err = reconcileForDeletion(ctx, c, &v, &o)
	}
	if err != nil {
		return nil, err
	}
	if v.UnfinishedImport != nil && v.SnapshotCount > 0 { // its mark
		v.SnapshotCount--
	}
	if n := uint64(v.SnapshotCount); n > 0 && !o.Snapshots && v.State != openapi.VolumeDeleting {
		return nil, fault.WithHint(losesDataf("volume %s has %s, which would be deleted with it", v.Name, words.Count(n, "snapshot")),
			"`graven volume snapshot ls %s` lists them; to delete them, too, add --snapshots", v.Name)
	}
	if err := c.Unused(&v); err != nil {
		return nil, err
	}
	if o.Confirm != nil {
		if err := o.Confirm(ctx, &v); err != nil {
			return nil, err
		}
		if now, err := c.Find(ctx, v.VolumeID); err == nil { // a guest may have started during the question
			if err := c.Unused(&now); err != nil {
				return nil, err
			}
		}
	}
	err = m.do(ctx, c, operation{
		request: openapi.JobRequest{Kind: openapi.JobDelete, Volume: v.VolumeID, WithSnapshots: o.Snapshots || v.UnfinishedImport != nil, KeepObjects: o.KeepObjects},
		work: func(ctx context.Context, _ *openapi.Job) (*openapi.JobResult, error) {
			return &openapi.JobResult{}, apicall.VolumeHint(deleteVolume(ctx, c, &v, o.KeepObjects))
		},
	})
	if openapi.IsProblem(err, openapi.ProblemJobConflict) {
		err = fault.Mark(err, ErrInUse)
	}
	if err != nil {
		return nil, err
	}
	socket.RemoveLockFile(&v, false)
	return new(resultOf(c, &v)), nil
}

// deleteVolume ends the volume's use, removes its objects, and deletes it. It keeps the objects that clones need.
func deleteVolume(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, keep bool) error {
	var store objects.Store
	outside := *v // the daemons remove their copies themselves
	outside.Stores = slices.DeleteFunc(slices.Clone(v.Stores), func(st openapi.VolumeStore) bool { return st.URL == apicall.ClusterStore })
	if !keep && len(outside.Stores) > 0 {
		var err error
		if store, err = c.OpenStore(ctx, &outside); err != nil {
			return fault.WithHint(err, "nothing was deleted; if the store has moved, `graven volume set %s --store` says where it is; add --keep-objects only if its data are gone", v.Name)
		}
		defer store.Close()
		other, err := c.AdoptedBy(ctx, store, v.VolumeID)
		if err != nil {
			return err
		}
		if other != "" {
			c.Feedback.Warnf("volume %s keeps its objects, because cluster %s has adopted it", v.Name, other)
			store, keep = nil, true
		}
	}
	d := &deletion{Cluster: c, v: v, store: store}
	if slices.ContainsFunc(v.Clones, func(clone openapi.Clone) bool { return clone.Held }) {
		return d.retire(ctx)
	}
	if _, err := apicall.Checked(c.API.DeleteVolumeWithResponse(ctx, v.VolumeID, nil, apicall.AsStep)); err != nil {
		now, ferr := c.Find(ctx, v.VolumeID) // it may have got clones since the user was asked, or a clone may wait for its snapshot
		if d.v = &now; ferr == nil && len(now.Clones) > 0 && openapi.IsProblem(err, openapi.ProblemConflict) {
			return d.retire(ctx)
		}
		return err
	}
	if err := d.awaitClose(ctx); err != nil {
		return err
	}
	if err := d.empty(ctx, v.VolumeID); err != nil {
		return err
	}
	if !keep {
		d.emptyFormer(ctx)
	}
	return d.finish(ctx)
}

// emptyFormer removes what a move has left in the stores where the volume was.
func (d *deletion) emptyFormer(ctx context.Context) {
	for i := range d.v.FormerStores {
		f := &d.v.FormerStores[i]
		if f.Emptied {
			continue
		}
		store, err := d.openFormer(ctx, f)
		if err == nil {
			var other string
			if other, err = d.AdoptedBy(ctx, store, d.v.VolumeID); err == nil && other == "" {
				err = objects.RemoveAll(ctx, store, d.v.VolumeID, func() {})
			}
			err = errors.Join(err, store.Close())
		}
		if err != nil {
			d.Feedback.Notef("%s, where the volume was before, still has objects in the folder %s: %v", f.URL, d.v.VolumeID, err)
		}
	}
}

func (d *deletion) openFormer(ctx context.Context, f *openapi.FormerStore) (objects.Store, error) {
	if err := d.MayUse(f.URL); err != nil {
		return nil, err
	}
	return gateway.OpenStoreAt(ctx, d.v, &openapi.VolumeStore{StoreID: f.StoreID, URL: f.URL})
}

// describeDeleted marks the objects of a volume that was deleted before its clones.
func (d *deletion) describeDeleted(ctx context.Context) {
	if apicall.InCluster(d.v) {
		d.AwaitDescribed(ctx, d.v.VolumeID, func(about *description.Description) bool { return about.Deleted })
	}
	if d.store == nil {
		return
	}
	about := description.Of(d.v)
	about.Deleted = true
	if err := gateway.PutDescription(ctx, d.store, about); err != nil {
		d.Feedback.Notef("the store does not say that volume %s was deleted, so `graven volume adopt` would offer it: %v", d.v.Name, err)
	}
}
