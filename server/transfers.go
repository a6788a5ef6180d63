package server

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// contentError is a problem of a download or an upload.
type contentError struct {
	problem openapi.ProblemType
	detail  string
}

func (e *contentError) Error() string { return e.detail }

func contentErrorf(t openapi.ProblemType, format string, args ...any) error {
	return &contentError{t, fmt.Sprintf(format, args...)}
}

// ClaimTransfer implements api.StrictServerInterface.
func (s *Server) ClaimTransfer(
	ctx context.Context, r api.ClaimTransferRequestObject,
) (api.ClaimTransferResponseObject, error) {
	b := r.Body
	if err := checkHostedClaim(ctx, b.VolumeID, b.DaemonID); err != nil {
		return nil, err
	}
	by := store.TransferTaker{DaemonID: b.DaemonID, Stores: b.Stores, VolumeID: b.VolumeID, WriterID: b.WriterID}
	var offer *store.TransferOffer
	if a := b.Accept; a != nil {
		var err error
		if offer, err = s.store.AcceptTransfer(ctx, by, a.TransferID, a.Address, a.Key); err != nil {
			return nil, err
		}
	} else {
		ctx, cancel := s.held(ctx, time.Duration(b.WaitSeconds)*time.Second)
		defer cancel()
		offer = s.store.View().NextTransfer(ctx, by)
	}
	if offer == nil {
		return api.ClaimTransfer200JSONResponse{}, nil
	}
	return api.ClaimTransfer200JSONResponse{
		TransferID: offer.TransferID, Key: offer.Key,
		DaemonAddresses: offer.DaemonAddresses,
	}, nil
}

// connectOwner offers a transfer until offered ends, and connects to the owner that accepts. It returns no
// owner if there is none, and an owner with an error if the connection fails. The stream ends with ctx.
func (s *Server) connectOwner(ctx, offered context.Context, t store.Transfer) (*transfer.Stream, *store.TransferOwner, error) {
	key, err := transfer.NewKey()
	if err != nil {
		return nil, nil, err
	}
	t.Key = key.Name
	owner, err := s.store.OfferTransfer(offered, t)
	if owner == nil {
		return nil, nil, err
	}
	stream, err := key.Dial(ctx, owner.Address, owner.Key)
	if err != nil {
		return nil, owner, contentErrorf(openapi.ProblemStoreUnreachable,
			"this API server can't connect to %s at %s: %v; open that port, or name another address with an agent's --transfer-listen or a gateway's --migration-listen", owner.Name, owner.Address, err)
	}
	return stream, owner, nil
}

// agentRemedy says how a volume, or a new volume in a store, gets an agent that reaches its stores.
func (s *Server) agentRemedy(volumeID, newStore, inCluster string) string {
	v, _ := s.store.View().Volume(volumeID)
	for _, st := range append([]store.VolumeStore{{URL: newStore}}, v.Stores...) {
		if st.URL != "" && st.URL != store.ClusterStore {
			return "name the store " + st.URL + " in an agent's --job-store"
		}
	}
	return inCluster
}

var errStopping = fmt.Errorf("%w: the server stops", store.ErrUnavailable)

// whileRunning returns a context that ends when the server stops.
func (s *Server) whileRunning(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-s.stopping:
			cancel(errStopping)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// unhurried runs a handler that may take longer than Options.WriteTimeout before it answers.
func (s *Server) unhurried(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(maxTransferWait + s.o.WriteTimeout)) // ResponseWriters in tests may lack deadlines.
		next(w, r)
	}
}

// maxTransferWait is more than a download can wait for its owner's first bytes.
const maxTransferWait = 10 * time.Minute
