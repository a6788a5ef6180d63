package control

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
)

// ArrivedAPI is the part of the generated client that Arrived uses.
type ArrivedAPI interface {
	VolumeArrivedWithResponse(ctx context.Context, volume openapi.VolumeRef, body openapi.VolumeArrivedJSONRequestBody, edit ...openapi.RequestEditorFn) (*openapi.VolumeArrivedResponse, error)
}

// Arrived has the volume's record name only the store with this ID, which has all of the volume. With emptied, it says that this former store has nothing of the
// volume any more.
func (g *Gateway) Arrived(ctx context.Context, api ArrivedAPI, store format.ID, emptied bool) error {
	r := openapi.VolumeArrivedRequest{WriterID: g.WriterID, Epoch: int64(g.Epoch), Nonce: g.Nonce, StoreID: store.String(), Emptied: emptied}
	ctx, cancel := context.WithTimeout(apiclient.Repeatable(ctx), answerTime)
	defer cancel()
	rsp, err := api.VolumeArrivedWithResponse(ctx, g.Volume, r)
	if err == nil {
		err = openapi.Check(rsp)
	}
	if err != nil {
		return fmt.Errorf("record where volume %s is, in store %v: %w", g.Volume, store, err)
	}
	return nil
}
