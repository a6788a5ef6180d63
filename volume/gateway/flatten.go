package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/objects"
)

// releaseTime is how long a flatten waits until the holds of the volume's former clones are released.
const releaseTime = 30 * time.Second

// NeedsFlatten reports whether a volume is a clone, or is encrypted and may have plain blocks.
func NeedsFlatten(v *openapi.Volume) bool {
	return v.ClonedFrom != nil || v.Plaintext == openapi.PlaintextSome || v.Plaintext == openapi.PlaintextUnknown
}

// MayFlatten returns an error if a volume has clones that read what a flatten would replace.
func MayFlatten(v *openapi.Volume) error {
	if v.ClonedFrom == nil && v.Plaintext == openapi.PlaintextSome && len(v.Clones) > 0 {
		err := fmt.Errorf("volume %s keeps its plain blocks, because its clone %s reads them", v.Name, v.Clones[0].Name)
		return fault.WithHint(fault.Mark(err, volume.ErrHasClones), "flatten or delete its clones first")
	}
	if v.ClonedFrom == nil || len(v.Clones) == 0 {
		return nil
	}
	return fault.WithHint(fault.Mark(fmt.Errorf("volume %s can't be flattened, because its clone %s reads the objects of its origins", v.Name, v.Clones[0].Name), volume.ErrHasClones),
		"flatten or delete its clones first; `graven volume show %s` lists them", v.Name)
}

// Flatten copies the objects that the open volume shares with its origins, and then releases the
// origins. It succeeds at once unless [NeedsFlatten]. It can be repeated after any
// error. The gateway's tasks must be running; see [Gateway.RunTasks]. say takes the notes.
func (g *Gateway) Flatten(ctx context.Context, o volume.FlattenOptions, say *feedback.Sink) error {
	checkpoint, err := g.unshare(ctx, o)
	if err != nil || checkpoint == "" {
		return err
	}
	if err := g.Reporter.Record(ctx); err != nil {
		return err
	}
	v, err := g.Find(ctx, g.Record.VolumeID) // the origin may have been deleted meanwhile
	if err != nil {
		return err
	}
	if err := g.correctPlaintext(ctx, &v); err != nil || v.ClonedFrom == nil {
		return err
	}
	if folder, ok := g.store.Current().Store.(*objects.Folder); ok {
		folder.ForgetAll() // else the origins' files would keep their space until the gateway ends
	}
	if err := g.releaseOrigins(ctx, checkpoint, say); err != nil {
		return err
	}
	g.origins.stop()
	g.pruneOrigin(ctx, &v, say)
	g.describeFlat(ctx, v)
	return nil
}

// describeFlat removes the origin from the volume's description.
func (g *Gateway) describeFlat(ctx context.Context, v openapi.Volume) {
	place := g.store.Current()
	v.ClonedFrom, v.SizeBytes = nil, int64(g.Volume.Size())
	if place.Kept || description.IsNewerThan(&v) {
		g.Describe(ctx, &v)
		return
	}
	if err := PutDescription(ctx, place.Store, description.Of(&v)); err != nil {
		g.Logger.Info("the volume's description in its store still names its origin; the next gateway updates it", "err", err)
	}
}

// unshare returns a checkpoint that shares nothing, or "" if the volume needs no flatten.
func (g *Gateway) unshare(ctx context.Context, o volume.FlattenOptions) (checkpoint string, err error) {
	for begun := time.Now(); ; {
		v, err := g.Find(ctx, g.Record.VolumeID)
		if err != nil || !NeedsFlatten(&v) {
			return "", err
		}
		if err := MayFlatten(&v); err != nil {
			return "", err
		}
		checkpoint, err = g.Volume.Flatten(ctx, o)
		if !errors.Is(err, volume.ErrHasClones) || time.Since(begun) > releaseTime {
			return checkpoint, explainFlatten(&v, err)
		}
		if err := wait.Sleep(ctx, wait.PollPause(begun)); err != nil {
			return "", err
		}
	}
}

func explainFlatten(v *openapi.Volume, err error) error {
	switch {
	case errors.Is(err, volume.ErrHasClones):
		return fault.WithHint(fault.Mark(fmt.Errorf("volume %s can't be flattened: it keeps a snapshot for a clone that the control plane does not list", v.Name), err),
			"if the clone was just deleted, repeat the command; after a restore of etcd, `graven volume adopt` finds the clone")
	case errors.Is(err, volume.ErrDamaged):
		return fault.WithHint(fmt.Errorf("flatten volume %s: %w", v.Name, err),
			"`graven volume check %s` lists the damage; restore the object, or overwrite its blocks and delete the snapshots that have them; then repeat the command", v.Name)
	case errors.Is(err, volume.ErrFull):
		return fault.WithHint(fmt.Errorf("flatten volume %s: %w", v.Name, err), "free space in its store, and repeat the command, which keeps what was copied")
	}
	return err
}

// releaseOrigins has the control plane record that the volume is no longer a clone. It removes the
// objects of each deleted origin that has no other clone.
func (g *Gateway) releaseOrigins(ctx context.Context, checkpoint string, say *feedback.Sink) error {
	r := openapi.VolumeFlattenedRequest{WriterID: g.who.WriterID, Epoch: int64(g.who.Epoch), Nonce: g.who.Nonce, Checkpoint: checkpoint}
	for {
		rsp, err := apicall.Checked(g.API.VolumeFlattenedWithResponse(apiclient.Repeatable(ctx), g.Record.VolumeID, r))
		if err != nil {
			return err
		}
		if r.EmptiedOrigin = rsp.JSON200.EmptyOrigin; r.EmptiedOrigin == "" {
			return nil
		}
		place := g.store.Current()
		if place.Kept { // the daemons remove their copies themselves
			continue
		}
		err = objects.RemoveAll(ctx, place.Store, r.EmptiedOrigin, func() {})
		if errors.As(err, new(*objects.KeptError)) {
			say.Notef("%v", err)
		} else if err != nil {
			return fault.WithHint(fmt.Errorf("remove the objects of the deleted origin %s: %w", r.EmptiedOrigin, err), "volume %s no longer needs them; repeat the command", g.Record.Name)
		}
	}
}

// pruneOrigin removes the objects of a deleted origin that only this volume needed, if other clones
// remain. v is the record from before the release. A failure costs only space.
func (g *Gateway) pruneOrigin(ctx context.Context, v *openapi.Volume, say *feedback.Sink) {
	left := v.ClonedFrom.Retired
	if left == nil || len(left.Clones) < 2 {
		return
	}
	r := volume.Retired{Checkpoint: left.Checkpoint}
	r.Volume, _ = format.ParseID(v.ClonedFrom.VolumeID)
	r.Gone, _ = format.ParseID(v.VolumeID)
	for _, text := range left.Clones {
		if id, ok := format.ParseID(text); ok && id != r.Gone {
			r.Clones = append(r.Clones, id)
		}
	}
	if err := g.prune(ctx, &r); err != nil {
		say.Notef("the store keeps more of the deleted volume %s than its other clones need, until the last one is flattened or deleted: %v", v.ClonedFrom.Volume, err)
	}
}

func (g *Gateway) prune(ctx context.Context, r *volume.Retired) error {
	if place := g.store.Current(); !place.Kept {
		return r.Prune(ctx, place.Store, func() {})
	}
	store, _, err := g.openCopies(ctx, r.Volume.String(), mirror.Options{})
	if err != nil {
		return err
	}
	defer func() { _ = store.Close() }() // what was removed is gone
	return r.Prune(ctx, store, func() {})
}
