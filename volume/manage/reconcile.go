package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/internal/move"
	"github.com/gravenio/graven/volume/manage/adoption"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// reconcileWait is how long a volume's gateway has to register again and to reconcile the
	// volume. A lease that the restore has revived expires sooner.
	reconcileWait = 20 * time.Second
	// reconcileTime limits the attempt of an operation that must also work on a volume that can't be opened.
	reconcileTime = 40 * time.Second
)

// Reconcile compares a volume's records with its log and its store, after etcd was restored from a
// backup. It brings the size and the list of snapshots up to date. The result's record lists the
// other differences, which the user settles by repeating the operations that etcd has forgotten.
//
// Gateways and the other operations reconcile a volume before they use it.
func (m *Manager) Reconcile(ctx context.Context, name string) (_ *RecordResult, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := c.Find(ctx, name)
	if err == nil {
		err = reconcileAgain(ctx, c, &v)
	}
	if err != nil {
		return nil, err
	}
	return &RecordResult{resultOf(c, &v), v}, nil
}

// findCurrent returns the record of a volume for an operation that relies on the record.
func findCurrent(ctx context.Context, c *gateway.Cluster, name string) (openapi.Volume, error) {
	v, err := c.Find(ctx, name)
	if err == nil {
		err = reconcile(ctx, c, &v)
	}
	if err == nil {
		err = gateway.RefuseDifferences(&v, openapi.DifferenceName, openapi.DifferenceDeleted)
	}
	return v, err
}

// reconcile reconciles a volume if that is due, and updates v. It leaves the work to the volume's gateway, if there is one.
func reconcile(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) error {
	if !v.Unreconciled {
		return nil
	}
	defer c.Feedback.TrackText(feedback.Wait, "etcd was restored: comparing volume "+v.Name+" with its store")()
	for begun := time.Now(); v.Unreconciled; {
		var err error
		late, moved := time.Since(begun) > reconcileWait, gateway.RefuseDifferences(v, openapi.DifferenceStore)
		switch {
		case v.State != openapi.VolumeServed:
			err = c.Use(ctx, v.VolumeID, gateway.Options{Mode: gateway.Command}, func(g *gateway.Gateway) error { return g.Close(context.WithoutCancel(ctx)) })
		case moved != nil:
			return fault.Mark(moved, move.ErrElsewhere)
		case late: // its gateway is slow
			return reconcileBesideGateway(ctx, c, v)
		}
		if err != nil && (late || !gateway.IsTakenOver(err)) {
			return err
		}
		if err := wait.Sleep(ctx, wait.PollPause(begun)); err != nil {
			return err
		}
		now, err := c.Find(ctx, v.VolumeID)
		if err != nil {
			return err
		}
		*v = now
	}
	return nil
}

// reconcileAgain is reconcile, and also looks whether the volume's unknown clones still exist.
func reconcileAgain(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) error {
	if !v.Unreconciled && gateway.RefuseDifferences(v, openapi.DifferenceClone) != nil {
		return reconcileByStore(ctx, c, v)
	}
	return reconcile(ctx, c, v)
}

// reconcileIfPossible precedes a change that destroys nothing, and that needs neither log nor store.
func reconcileIfPossible(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) {
	ctx, cancel := context.WithTimeout(ctx, reconcileTime)
	defer cancel()
	if err := reconcile(ctx, c, v); err != nil {
		c.Feedback.Notef("volume %s has not been compared with its store since etcd was restored: %v", v.Name, err)
	}
}

// reconcileByStore reconciles a volume without opening its log, and updates v.
func reconcileByStore(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) error {
	return withSurvey(ctx, c, v, func(store objects.Store, found *adoption.Volume) (err error) {
		*v, err = c.Reconcile(ctx, v, store, openapi.ReconcileVolumeRequest{Holds: found.Holds(), Checkpoint: found.Checkpoint})
		return err
	})
}

// reconcileBesideGateway is reconcileByStore for a served volume. Only the gateway can correct the list of
// snapshots, and clients trust the list of a reconciled volume.
func reconcileBesideGateway(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) error {
	return withSurvey(ctx, c, v, func(store objects.Store, found *adoption.Volume) error {
		list, err := (&target{Cluster: c, volume: *v}).listSnapshots(ctx)
		if err != nil {
			return err
		}
		for _, id := range found.SnapshotIDs {
			if !slices.ContainsFunc(list, func(s openapi.Snapshot) bool { return s.SnapshotID == id }) {
				err = fmt.Errorf("etcd was restored, so the snapshots of volume %s are not known yet", v.Name)
				return fault.WithHint(fault.Mark(err, ErrUnavailable), "repeat the command, or restart its gateway")
			}
		}
		r := openapi.ReconcileVolumeRequest{Holds: found.Holds(), Checkpoint: found.Checkpoint}
		*v, err = c.Reconcile(ctx, v, store, r)
		return err
	})
}

// withSurvey calls f with what the store has of a volume, and with that store unless it is the daemons' disks.
func withSurvey(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, f func(objects.Store, *adoption.Volume) error) error {
	if v.Stores[0].URL == apicall.ClusterStore {
		newest := &adoption.Volume{}
		err := c.EachCopy(ctx, v.VolumeID, func(one *copies.Client) error {
			found, err := adoption.Survey(ctx, one, v.VolumeID)
			if err == nil && found.Checkpoint > newest.Checkpoint {
				newest = found
			}
			return err
		})
		if err != nil {
			return err
		}
		return f(nil, newest)
	}
	first := *v
	first.Stores = v.Stores[:1] // a volume that is being moved has no clones
	store, err := c.OpenStore(ctx, &first)
	if err != nil {
		return err
	}
	defer func() { _ = store.Close() }() // it was only read
	found, err := adoption.Survey(ctx, store, v.VolumeID)
	if err != nil {
		return err
	}
	return f(store, found)
}

// reconcileForDeletion returns an error if the deletion could destroy something that a restored
// etcd does not know. The volume may have been deleted already, so its store decides if it can't be opened.
func reconcileForDeletion(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, o *DeleteOptions) error {
	if err := refuseTwin(v, o); err != nil {
		return err
	}
	opening, cancel := context.WithTimeout(ctx, reconcileTime)
	defer cancel()
	err := reconcileAgain(opening, c, v)
	if gateway.IsTakenOver(err) || errors.Is(err, move.ErrElsewhere) && !o.KeepObjects {
		return err
	}
	if err != nil {
		if err := reconcileUnopened(ctx, c, v, o); err != nil {
			return err
		}
	}
	if gateway.IsLogGone(&v.Log) || gateway.RefuseDifferences(v, openapi.DifferenceDeleted) != nil {
		// A clone can be adopted only after the deletion, which keeps its objects.
		if err := gateway.RefuseDifferences(v, openapi.DifferenceClone); err != nil {
			c.Feedback.Notef("%v", err)
		}
		return gateway.RefuseDifferences(v, openapi.DifferenceName)
	}
	return gateway.RefuseDifferences(v, openapi.DifferenceName, openapi.DifferenceClone)
}

func reconcileUnopened(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, o *DeleteOptions) error {
	err := withSurvey(ctx, c, v, func(store objects.Store, found *adoption.Volume) (err error) {
		if found.Snapshots > 0 && !o.Snapshots {
			return fault.WithHint(losesDataf("the store has snapshots of volume %s, which would be deleted with it", v.Name), "to delete them, too, add --snapshots")
		}
		*v, err = c.Reconcile(ctx, v, store, openapi.ReconcileVolumeRequest{Holds: found.Holds(), Checkpoint: found.Checkpoint})
		return err
	})
	switch {
	case err == nil, errors.Is(err, ErrLosesData):
		return err
	case o.KeepObjects:
		*v, err = c.SendFindings(ctx, v, openapi.ReconcileVolumeRequest{})
		return err
	}
	return fault.WithHint(fmt.Errorf("etcd was restored, and only the store of volume %s shows whether clones need it: %w", v.Name, err),
		"nothing was deleted; make the store reachable, or add --keep-objects if its data are gone")
}

// reconcileForMove reconciles a volume. If a move that etcd has forgotten has brought the volume to the store, it records that.
func reconcileForMove(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, store string) error {
	err := reconcileAgain(ctx, c, v)
	if errors.Is(err, move.ErrElsewhere) {
		if serr := setStore(ctx, c, v, store); serr != nil {
			return errors.Join(err, serr)
		}
		if *v, err = c.Find(ctx, v.VolumeID); err == nil {
			err = reconcile(ctx, c, v)
		}
	}
	if err != nil {
		return err
	}
	return gateway.RefuseDifferences(v, openapi.DifferenceName, openapi.DifferenceClone)
}

// isStored reports whether a change only gives the record the value that the volume's store, and so its guests, have already.
func isStored(v *openapi.Volume, kind openapi.DifferenceKind, value string) bool {
	return slices.ContainsFunc(v.Differences, func(d openapi.Difference) bool { return d.Kind == kind && d.Stored == value })
}

// settled removes a difference from a record, as the control plane has just done.
func settled(v *openapi.Volume, kind openapi.DifferenceKind) {
	v.Differences = slices.DeleteFunc(v.Differences, func(d openapi.Difference) bool { return d.Kind == kind })
}

// refuseTwin keeps a rehearsal from removing the real cluster's objects.
func refuseTwin(v *openapi.Volume, o *DeleteOptions) error {
	if o.KeepObjects || !gateway.MayBeTwin(v) {
		return nil
	}
	return fault.WithHint(losesDataf("etcd was restored, and no replica of the log of volume %s is available, "+
		"so another cluster may still use its objects", v.Name), "start the volume's agents, or add --keep-objects")
}
