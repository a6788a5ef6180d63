package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/adoption"
	"github.com/gravenio/graven/volume/objects"
)

// Two clusters that use one volume in a folder or a bucket delete each other's objects, and no etcd knows of both. So
// they meet in the store. A gateway keeps changing the volume's pulse, for which an adoption watches. An adoption marks
// the pulse before it changes anything else, and the former cluster then leaves the volume alone.

// errAdopted returns an error if another cluster than ours has adopted a volume.
func errAdopted(name string, p description.Pulse, ours string) error {
	if !p.Adopted || p.ClusterID == ours {
		return nil
	}
	err := InUsef("cluster %s has adopted volume %s", p.ClusterID, name)
	return fault.WithHint(fault.Mark(err, serving.ErrGone), // which ends a gateway instead of letting it wait
		"use the volume there; `graven volume rm %s` makes this cluster forget the volume, and keeps its objects", name)
}

// pulse returns a new pulse.
func (g *Gateway) pulse() description.Pulse {
	return description.Pulse{ClusterID: g.writer.Grant().Cluster.String(), Host: g.Hostname, Beat: uuid.NewString()}
}

// admit is the Admit of volume.Options. It refuses a volume that another cluster has adopted. For an adoption, it marks
// the pulse.
func (g *Gateway) admit(ctx context.Context) (final bool, err error) {
	place, own := g.store.Current(), g.pulse()
	switch {
	case len(g.Record.Stores) > 1: // a volume that is being moved may no longer need a store that does not answer
		for _, store := range g.outside {
			err = cmp.Or(err, g.errAdoptedIn(ctx, store))
		}
		return true, err
	case place.Kept:
		return true, nil
	case g.o.Adopt != nil:
		own.Adopted = true
		err := place.Store.Put(ctx, description.PulseObject(g.Record.VolumeID), own.Encode())
		if errors.Is(err, objects.ErrFull) {
			return true, fault.Mark(err, volume.ErrFull)
		}
		return false, err
	case g.Record.Adopting: // the open fails for that reason
		return true, nil
	}
	found, err := adoption.ReadPulse(ctx, place.Store, g.Record.VolumeID)
	if err != nil {
		return errors.Is(err, objects.ErrRefused), err
	}
	return true, errAdopted(g.Record.Name, found, own.ClusterID)
}

// errAdoptedIn is errAdopted by the pulse in a store that the volume does not depend on, if that answers.
func (g *Gateway) errAdoptedIn(ctx context.Context, store objects.Store) error {
	ctx, cancel := context.WithTimeout(ctx, hangTime)
	defer cancel()
	found, _ := adoption.ReadPulse(ctx, store, g.Record.VolumeID) // whatever else uses the store meets the error, too
	return errAdopted(g.Record.Name, found, g.pulse().ClusterID)
}

// RefuseAdopted returns an error if another cluster has adopted a volume from one of its stores.
func (c *Cluster) RefuseAdopted(ctx context.Context, v *openapi.Volume) error {
	for i := range v.Stores {
		if v.Stores[i].URL == apicall.ClusterStore || c.MayUse(v.Stores[i].URL) != nil {
			continue
		}
		store, err := OpenStoreAt(ctx, v, &v.Stores[i])
		if err != nil {
			continue // the volume's gateway reaches it, and looks itself
		}
		other, _ := c.AdoptedBy(ctx, store, v.VolumeID)
		_ = store.Close() // it was only read
		if other != "" {
			return errAdopted(v.Name, description.Pulse{ClusterID: other, Adopted: true}, "")
		}
	}
	return nil
}

// AdoptedBy returns the ID of the cluster that has adopted a volume from this cluster, or "".
func (c *Cluster) AdoptedBy(ctx context.Context, store objects.Store, volumeID string) (string, error) {
	found, err := adoption.ReadPulse(ctx, store, volumeID)
	if err != nil || !found.Adopted {
		return "", err
	}
	own, err := c.ID(ctx)
	if err != nil || own == found.ClusterID {
		return "", err
	}
	return found.ClusterID, nil
}

// MayBeTwin reports whether a volume's record may be that of a rehearsal. A cluster that was restored on spare hosts
// has the real cluster's records, and may reach the same folder or bucket. But it has no agent of the volume's log.
func MayBeTwin(v *openapi.Volume) bool {
	hasAgent := slices.ContainsFunc(v.Log.Replicas, func(r openapi.Replica) bool {
		return r.DaemonState != openapi.DaemonDown && r.Lacks != openapi.LacksDaemon
	})
	return v.Unreconciled && !apicall.InCluster(v) && !hasAgent
}

// refuseTwin keeps a rehearsal from giving a new log to a volume that the real cluster serves.
func (g *Gateway) refuseTwin(ctx context.Context) error {
	if !MayBeTwin(&g.Record) || len(g.outside) == 0 {
		return nil
	}
	defer g.Feedback.TrackText(feedback.Search,
		fmt.Sprint("watching for other users of the volume, for ", adoption.WatchTime))()
	err := adoption.WatchPulse(ctx, g.outside[0], g.Record.VolumeID)
	if !errors.Is(err, adoption.ErrAlive) {
		return err
	}
	err = InUsef("volume %s was not recovered, because %v", g.Record.Name, err)
	return fault.WithHint(fault.Mark(err, serving.ErrGone),
		"the cluster from whose backup of etcd this cluster was restored still runs; in a rehearsal, restore a backup")
}

// keepPulsing stores the pulse of the open volume until stop. If another cluster has adopted the volume, because this
// gateway was suspended or cut off from the store, the gateway ends.
func (g *Gateway) keepPulsing(ctx context.Context) (stop func()) {
	checked := g.store.Current().ID
	end := wait.Background(context.WithoutCancel(ctx), func(ctx context.Context) {
		level := slog.LevelWarn // for the first failure in a row
		for g.adopted.Load() == nil {
			if place := g.store.Current(); !place.Kept {
				if err := g.beat(ctx, place.Store, place.ID == checked); err != nil {
					g.Logger.Log(ctx, level, "the volume's pulse was not stored", "err", err)
					level = slog.LevelDebug
				} else {
					level = slog.LevelWarn
					checked = place.ID // a move takes over whatever pulse its new store had
				}
			}
			if wait.Sleep(ctx, wait.UntilBeat(description.PulseEvery)) != nil {
				return
			}
		}
	})
	return func() { _ = within(describeEvery, func() error { end(); return nil }) }
}

// beat stores one pulse. With check, it first looks whether the volume was adopted.
func (g *Gateway) beat(ctx context.Context, store objects.Store, check bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), description.PulseEvery)
	defer cancel()
	pulse := g.pulse()
	if check {
		found, err := adoption.ReadPulse(ctx, store, g.Record.VolumeID)
		if err != nil {
			return err
		}
		if err := errAdopted(g.Record.Name, found, pulse.ClusterID); err != nil {
			g.adopted.Store(&err)
			return err
		}
		pulse.Adopted = found.Adopted
	}
	return objects.Replace(ctx, store, description.PulseObject(g.Record.VolumeID), pulse.Encode())
}
