package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ListDaemons implements api.StrictServerInterface.
func (s *Server) ListDaemons(_ context.Context, r api.ListDaemonsRequestObject) (api.ListDaemonsResponseObject, error) {
	want, err := selectors(r.Params.Label)
	if err != nil {
		return nil, err
	}
	last, n, err := pageStart(r.Params.Limit, r.Params.Continue)
	if err != nil {
		return nil, err
	}
	items, rev := s.snapshots.daemonsAfter(s.store.View(), last, n+1, daemonFilters(&r.Params, want), s.narrowing(r.Params.Search, r.Params.Troubled))
	items, next := cut(items, n, func(d *store.Daemon) string { return d.DaemonID })
	body := openapi.DaemonList{Items: make([]openapi.Daemon, len(items)), Continue: next}
	for i := range items {
		body.Items[i] = daemon(&items[i])
	}
	return api.ListDaemons200JSONResponse{
		Body:    body,
		Headers: api.ListDaemons200ResponseHeaders{GravenRevision: s.generation().encode(rev)},
	}, nil
}

// daemonTags returns what a daemon can be filtered by.
func daemonTags(d *store.Daemon) []string {
	tags := []string{all, tagState + string(d.State), tagMedia + d.Media}
	for _, t := range d.Transports {
		tags = append(tags, tagTransport+t)
	}
	for k, v := range d.Labels {
		tags = append(tags, tagLabel+k+"="+v)
	}
	return tags
}

// daemonFilters returns the tags that a daemon must have to pass the request's filters.
func daemonFilters(p *openapi.ListDaemonsParams, labels map[string]string) []string {
	var tags []string
	if p.State != nil {
		tags = append(tags, tagState+string(*p.State))
	}
	if p.Media != nil {
		tags = append(tags, tagMedia+string(*p.Media))
	}
	if p.Transport != nil {
		tags = append(tags, tagTransport+string(*p.Transport))
	}
	for k, v := range labels {
		tags = append(tags, tagLabel+k+"="+v)
	}
	return tags
}

// RegisterDaemon implements api.StrictServerInterface.
func (s *Server) RegisterDaemon(
	ctx context.Context, r api.RegisterDaemonRequestObject,
) (api.RegisterDaemonResponseObject, error) {
	b := r.Body
	ttl, err := leaseTTL(b.LeaseTTLSeconds)
	if err != nil {
		return nil, err
	}
	transports := b.Transports
	if transports == nil {
		transports = []openapi.Transport{openapi.TransportTCP}
	}
	got, err := s.store.Register(ctx, store.RegisterRequest{
		DaemonID: r.DaemonID, PoolID: b.PoolID, Incarnation: uint64(b.Incarnation),
		Addresses: store.Addresses{
			TCPAddr: b.TCPAddr, TCPPort: int(b.TCPPort), RNICAddr: b.RNICAddr, RNICPort: int(b.RNICPort),
		},
		Capacity: b.CapacityBytes, Free: b.FreeBytes,
		ThinBytes: b.ThinPoolBytes,
		Media:     string(b.Media), Transports: convert[string](transports), FlushModes: convert[string](b.FlushModes),
		Labels: b.Labels, Version: b.Version, Health: storeHealth(b.Health),
		Replicas: storeSummaries(b.Replicas, b.Connected), Seals: storeSeals(b.Seals), LeaseTTL: ttl, KeysVersion: uint64(b.KeysVersion),
		Mark: storeMark(b.EtcdMark),
	})
	if err != nil {
		return nil, err
	}
	verdicts := make([]openapi.ReplicaVerdict, len(got.Replicas))
	for i, v := range got.Replicas {
		verdicts[i] = openapi.ReplicaVerdict{
			ReplicaID: v.ReplicaID, LogID: v.LogID, Action: openapi.ReplicaVerdictAction(v.Verdict), SetVersion: int64(v.SetVersion),
		}
	}
	return api.RegisterDaemon200JSONResponse{
		LeaseTTLSeconds: wholeSeconds(got.LeaseTTL), RenewEverySeconds: got.RenewEvery.Seconds(),
		ClusterID: got.ClusterID, Grants: grantRules(&got.Grants), EtcdMark: etcdMark(got.Mark),
		Replicas: verdicts, Missing: convert[string](got.Missing),
	}, nil
}

// HeartbeatDaemon implements api.StrictServerInterface.
func (s *Server) HeartbeatDaemon(
	ctx context.Context, r api.HeartbeatDaemonRequestObject,
) (api.HeartbeatDaemonResponseObject, error) {
	b := r.Body
	got, err := s.store.Heartbeat(ctx, store.HeartbeatRequest{
		DaemonID: r.DaemonID, Incarnation: uint64(b.Incarnation), Free: b.FreeBytes,
		Health: storeHealth(b.Health),
		Addresses: store.Addresses{
			TCPAddr: b.TCPAddr, TCPPort: int(b.TCPPort), RNICAddr: b.RNICAddr, RNICPort: int(b.RNICPort),
		},
		Replicas: storeSummaries(b.Replicas, b.Connected), Results: storeResults(b.Results), KeysVersion: uint64(b.KeysVersion),
		Mark: storeMark(b.EtcdMark),
	})
	if err != nil {
		return nil, err
	}
	answer := api.HeartbeatDaemon200JSONResponse{
		LeaseTTLSeconds: wholeSeconds(got.LeaseTTL), RenewEverySeconds: got.RenewEvery.Seconds(),
		Operators: assignments(got.Steps), NewReplicas: newReplicas(got.NewReplicas), Grants: grantRules(&got.Grants), EtcdMark: etcdMark(got.Mark),
		Untried: untried(got.Untried), AuditRound: got.AuditRound,
	}
	if !b.Leaving {
		return answer, nil
	}
	if err := s.store.Leave(ctx, r.DaemonID, uint64(b.Incarnation)); err != nil {
		return nil, err
	}
	return api.HeartbeatDaemon200JSONResponse{Operators: []openapi.Operator{}}, nil
}

func untried(ds []store.UntriedDaemon) []openapi.UntriedDaemon {
	out := make([]openapi.UntriedDaemon, len(ds))
	for i, d := range ds {
		out[i] = openapi.UntriedDaemon{DaemonID: d.DaemonID, TCPAddr: d.TCPAddr, TCPPort: int32(d.TCPPort)}
	}
	return out
}

// GetDaemon implements api.StrictServerInterface.
func (s *Server) GetDaemon(_ context.Context, r api.GetDaemonRequestObject) (api.GetDaemonResponseObject, error) {
	view := s.store.View()
	rev := view.Revision()
	d, ok := view.Daemon(r.DaemonID)
	if !ok {
		return nil, &notFoundError{"daemon", r.DaemonID}
	}
	return api.GetDaemon200JSONResponse{
		Body: daemon(&d),
		Headers: api.GetDaemon200ResponseHeaders{
			ETag:           s.etag(d.ModRevision),
			GravenRevision: s.generation().encode(rev),
		},
	}, nil
}

// DeleteDaemon implements api.StrictServerInterface.
func (s *Server) DeleteDaemon(
	ctx context.Context, r api.DeleteDaemonRequestObject,
) (api.DeleteDaemonResponseObject, error) {
	if err := s.wantNoHost(ctx, r); err != nil {
		return nil, err
	}
	err := ifMatch(s.generation(), r.Params.IfMatch, func(version *int64) error {
		if !deref(r.Params.Lost) {
			return s.store.DeleteDaemon(ctx, r.DaemonID, false, written(version))
		}
		return s.store.GiveUpDaemon(ctx, r.DaemonID, store.GiveUp{IfMatch: written(version), AcceptLoss: deref(r.Params.AcceptDataLoss), Wait: s.o.GatewayTimeout})
	})
	if err != nil {
		return nil, err
	}
	return api.DeleteDaemon204Response{}, nil
}

var errDaemonOfHost = errors.New("its host would keep its certificates, and its seat in etcd")

// wantNoHost refuses to delete the daemon of a host that would stay in `graven cluster`.
func (s *Server) wantNoHost(ctx context.Context, r api.DeleteDaemonRequestObject) error {
	if deref(r.Params.RemovesHost) {
		return nil
	}
	host, err := s.store.HostOfDaemon(ctx, r.DaemonID)
	if err != nil || host == "" {
		return err
	}
	if deref(r.Params.Lost) {
		host += " --lost"
	}
	return fmt.Errorf("daemon %s was not removed, because %w: run `graven cluster remove %s` on another host",
		r.DaemonID, errDaemonOfHost, host)
}

// DrainDaemon implements api.StrictServerInterface.
func (s *Server) DrainDaemon(
	ctx context.Context, r api.DrainDaemonRequestObject,
) (api.DrainDaemonResponseObject, error) {
	d, err := s.setDraining(ctx, r.DaemonID, true, r.Params.IfMatch)
	if err != nil {
		return nil, err
	}
	return api.DrainDaemon200JSONResponse{
		Body: daemon(d), Headers: api.DrainDaemon200ResponseHeaders{ETag: s.etag(d.ModRevision)},
	}, nil
}

// UndrainDaemon implements api.StrictServerInterface.
func (s *Server) UndrainDaemon(
	ctx context.Context, r api.UndrainDaemonRequestObject,
) (api.UndrainDaemonResponseObject, error) {
	d, err := s.setDraining(ctx, r.DaemonID, false, r.Params.IfMatch)
	if err != nil {
		return nil, err
	}
	return api.UndrainDaemon200JSONResponse{
		Body: daemon(d), Headers: api.UndrainDaemon200ResponseHeaders{ETag: s.etag(d.ModRevision)},
	}, nil
}

func (s *Server) setDraining(ctx context.Context, id string, draining bool, tags *string) (d *store.Daemon, err error) {
	err = ifMatch(s.generation(), tags, func(version *int64) (err error) {
		d, err = s.store.SetDraining(ctx, id, draining, written(version))
		return err
	})
	return d, err
}

// leaseTTL returns the requested lease; for zero, the store chooses one.
func leaseTTL(seconds int64) (time.Duration, error) {
	ttl := time.Duration(seconds) * time.Second
	if seconds != 0 && ttl < store.MinLeaseTTL {
		return 0, &ttlError{ttl}
	}
	return ttl, nil
}
