package control

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

// CopiesAPI is the part of the generated client that Copies uses.
type CopiesAPI interface {
	ChangeCopiesWithResponse(ctx context.Context, volume openapi.VolumeRef, body openapi.ChangeCopiesJSONRequestBody, edit ...openapi.RequestEditorFn) (*openapi.ChangeCopiesResponse, error)
}

// Copies has the control plane change the copies of a volume. Make it with NewCopies.
type Copies struct {
	api       CopiesAPI
	volume    string
	clientKey string
	gateway   atomic.Pointer[Gateway]
}

var _ mirror.Control = (*Copies)(nil)

// NewCopies returns the control of a volume's copies. The key is what grants for this program name; "" without TLS. Before Serve, copies can only be used.
func NewCopies(api CopiesAPI, volumeID, clientKey string) *Copies {
	return &Copies{api: api, volume: volumeID, clientKey: clientKey}
}

// Serve says that this program is the volume's gateway, and may change the list of its copies.
func (c *Copies) Serve(g Gateway) { c.gateway.Store(&g) }

// Change implements [mirror.Control].
func (c *Copies) Change(ctx context.Context, change mirror.Change) (*mirror.State, error) {
	req := openapi.ChangeCopiesRequest{
		ClientKey: c.clientKey, Incomplete: texts(change.Incomplete), Complete: texts(change.Complete), Remove: texts(change.Remove), Adopt: texts(change.Adopt), Add: change.Add,
		Part: change.Part, Parts: change.Parts, Create: change.Create, FullDisks: texts(change.FullDisks), Abandon: change.Abandon, Discover: change.Discover,
		ClientLevel: release.ClientLevel,
	}
	if g := c.gateway.Load(); g != nil {
		req.WriterID, req.Epoch, req.Nonce = g.WriterID, int64(g.Epoch), g.Nonce
	}
	if !change.IsEmpty() {
		req.Number = int64(change.Number)
	} else {
		ctx = apiclient.Repeatable(ctx)
	}
	rsp, err := c.api.ChangeCopiesWithResponse(ctx, c.volume, req)
	if err == nil {
		err = openapi.Check(rsp)
	}
	switch {
	case openapi.IsProblem(err, openapi.ProblemConflict):
		return nil, fmt.Errorf("%w: %w", mirror.ErrChanged, err)
	case err != nil:
		return nil, err
	case rsp.JSON200 == nil:
		return nil, fmt.Errorf("the copies of volume %s: the server answered %s without them", c.volume, rsp.Status())
	}
	return stateOf(rsp.JSON200)
}

func texts(ids []format.ID) (out []string) {
	for _, id := range ids {
		out = append(out, id.String())
	}
	return out
}

func stateOf(s *openapi.CopySet) (*mirror.State, error) {
	out := &mirror.State{Number: uint64(s.Number), Wanted: int(s.WantedCopies), MinCopies: int(s.MinCopies), PartBytes: s.PartBytes, NoDisk: s.NoDisk, Grant: s.Grant}
	var err error
	if out.Copies, err = copiesOf(s.Copies); err == nil {
		out.Origins, err = copiesOf(s.Origins)
	}
	for _, p := range s.Parts {
		volume, _ := format.ParseID(p.VolumeID) // its copies repeat it
		copies, failed := copiesOf(p.Copies)
		out.Parts = append(out.Parts, mirror.Part{Volume: volume, ID: p.PartID, Number: uint64(p.Number), Pending: p.Pending, Copies: copies, Grant: p.Grant})
		err = cmp.Or(err, failed)
	}
	if err == nil && s.Retired != nil {
		out.Deleted, err = deletedOf(s.Retired)
	}
	return out, err
}

func deletedOf(r *openapi.RetiredVolume) (*mirror.Deleted, error) {
	at, ok := format.ParseNumber(r.Checkpoint)
	if !ok {
		return nil, fmt.Errorf("the server names the checkpoint %.100q, which is no name of an object", r.Checkpoint)
	}
	out := &mirror.Deleted{Checkpoint: at}
	for _, text := range r.Clones {
		id, ok := format.ParseID(text)
		if !ok {
			return nil, fmt.Errorf("the server names a clone %.100q, which is no UUID", text)
		}
		out.Clones = append(out.Clones, id)
	}
	return out, nil
}

func copiesOf(all []openapi.VolumeCopy) (out []mirror.Copy, err error) {
	for i := range all {
		c := &all[i]
		id, ok1 := format.ParseID(c.CopyID)
		volume, ok2 := format.ParseID(c.VolumeID)
		disk, ok3 := format.ParseID(c.DiskID)
		if !ok1 || !ok2 || !ok3 {
			return nil, fmt.Errorf("the server names a copy %q of volume %q on disk %q: one is no UUID", c.CopyID, c.VolumeID, c.DiskID)
		}
		out = append(out, mirror.Copy{
			ID: id, Volume: volume, Disk: disk, Daemon: c.DaemonID, Complete: c.Complete, Condition: mirror.Condition(c.State),
			Away: time.Duration(c.AwaySeconds * float64(time.Second)), Address: c.Address, Dir: c.Dir, Retired: c.Retired, Postponed: c.Postponed,
		})
	}
	return out, nil
}
