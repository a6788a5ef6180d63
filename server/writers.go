package server

import (
	"context"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// OpenLog implements api.StrictServerInterface.
func (s *Server) OpenLog(ctx context.Context, r api.OpenLogRequestObject) (api.OpenLogResponseObject, error) {
	request, err := openRequest(ctx, r.Log, r.Body)
	if err != nil {
		return nil, err
	}
	request.IdempotencyKey = deref(r.Params.IdempotencyKey)
	got, err := s.store.OpenLog(ctx, request)
	if err != nil {
		return nil, err
	}
	return api.OpenLog200JSONResponse{
		LogID: got.LogID, Name: got.Name, ClusterID: got.ClusterID, WriterID: got.WriterID,
		Epoch: int64(got.Epoch), Nonce: got.Nonce, SetVersion: int64(got.SetVersion),
		AckQuorum: int32(got.AckQuorum), CapacityBytes: got.CapacityBytes, Grant: got.Grant,
		Replicas:        s.endpoints(got.Replicas),
		LeaseTTLSeconds: wholeSeconds(got.LeaseTTL), RenewEverySeconds: got.RenewEvery.Seconds(), AfterClose: got.AfterClose,
	}, nil
}

func openRequest(ctx context.Context, log string, b *openapi.OpenLogRequest) (store.OpenLogRequest, error) {
	ttl, err := leaseTTL(b.LeaseTTLSeconds)
	return store.OpenLogRequest{
		Log: log, Name: b.Writer.Name, Host: b.Writer.Host, PID: int(b.Writer.PID), Role: b.Role,
		Takeover: b.Takeover, TakeoverFrom: b.TakeoverFrom, Volume: b.Volume, Clone: b.Clone, KeepsClones: b.KeepsClones, HostEntry: b.HostEntry, Writes: b.Writes,
		Socket: b.Socket, Holder: b.Holder, TenureEpoch: uint64(b.TenureEpoch), Rewrites: b.Rewrites,
		ClientLevel: int(b.ClientLevel), Recovering: b.Recovering, MinEpoch: uint64(b.MinEpoch),
		TakesJobs: strings.Join(deref(b.TakesJobs), ","), LeaseTTL: ttl, ClientKey: clientKey(ctx, b.ClientKey),
	}, err
}

// RenewLog implements api.StrictServerInterface.
func (s *Server) RenewLog(ctx context.Context, r api.RenewLogRequestObject) (api.RenewLogResponseObject, error) {
	if r.Body.OpenedAs != nil {
		opened, err := openRequest(ctx, r.Log, r.Body.OpenedAs)
		if err == nil {
			err = s.store.RegisterWriter(ctx, writerRef(r.Log, r.Body), opened)
		}
		if err != nil {
			return nil, err
		}
	}
	got, err := s.store.Renew(ctx, writerRef(r.Log, r.Body))
	if err != nil {
		return nil, err
	}
	return api.RenewLog200JSONResponse{
		LeaseTTLSeconds: wholeSeconds(got.LeaseTTL), RenewEverySeconds: got.RenewEvery.Seconds(),
		SetVersion: int64(got.SetVersion), Replicas: s.endpoints(got.Replicas), Operators: assignments(got.Steps),
		Grant: got.Grant,
	}, nil
}

// CloseLog implements api.StrictServerInterface.
func (s *Server) CloseLog(ctx context.Context, r api.CloseLogRequestObject) (api.CloseLogResponseObject, error) {
	if err := s.store.CloseLog(ctx, writerRef(r.Log, r.Body)); err != nil {
		return nil, err
	}
	return api.CloseLog204Response{}, nil
}

func writerRef(log string, b *openapi.WriterRequest) store.WriterRef {
	return store.WriterRef{
		Log: log, WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce, ClientKey: b.ClientKey, Copies: b.Copies, Untouched: b.Untouched, Activity: activity(b.Activity),
		Guest: guestActivity(b.Guest),
	}
}

// endpoints converts the replicas' endpoints and adds the daemons' state and media from the
// view. The addresses come from etcd, which is always current.
func (s *Server) endpoints(es []store.Endpoint) []openapi.Endpoint {
	view := s.store.View()
	out := make([]openapi.Endpoint, len(es))
	for i, e := range es {
		media, draining := view.DaemonTraits(e.DaemonID)
		out[i] = openapi.Endpoint{
			ReplicaID: e.ReplicaID, DaemonID: e.DaemonID, State: openapi.ReplicaState(e.State),
			Replaces: e.Replaces, DaemonState: endpointState(e.Live, draining), Media: openapi.Media(media), Postponed: e.Postponed,
			TCPAddr: e.TCPAddr, TCPPort: int32(e.TCPPort), RNICAddr: e.RNICAddr, RNICPort: int32(e.RNICPort),
		}
	}
	return out
}

func endpointState(live, draining bool) openapi.DaemonState {
	switch {
	case !live:
		return openapi.DaemonDown
	case draining:
		return openapi.DaemonDraining
	}
	return openapi.DaemonUp
}
