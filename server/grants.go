package server

import (
	"context"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// clientKey returns the key that a grant must name: the one in the request, or else that of
// the client's connection. Accepting any key in the request gives the client no additional
// rights, because it could let another process use its connection as well.
func clientKey(ctx context.Context, named string) string {
	if named != "" {
		return named
	}
	return identity.From(ctx).Key
}

// GrantRead implements api.StrictServerInterface.
func (s *Server) GrantRead(ctx context.Context, r api.GrantReadRequestObject) (api.GrantReadResponseObject, error) {
	got, err := s.store.GrantRead(ctx, r.Log, clientKey(ctx, r.Body.ClientKey))
	if err != nil {
		return nil, err
	}
	return api.GrantRead200JSONResponse{Grant: got.Grant, GoodSeconds: got.GoodFor.Seconds()}, nil
}

// ListKeys implements api.StrictServerInterface.
func (s *Server) ListKeys(ctx context.Context, _ api.ListKeysRequestObject) (api.ListKeysResponseObject, error) {
	got, err := s.store.KeyRing(ctx)
	if err != nil {
		return nil, err
	}
	return api.ListKeys200JSONResponse(keyRing(got)), nil
}

// RotateKeys implements api.StrictServerInterface.
func (s *Server) RotateKeys(ctx context.Context, _ api.RotateKeysRequestObject) (api.RotateKeysResponseObject, error) {
	got, err := s.store.RotateKeys(ctx)
	if err != nil {
		return nil, err
	}
	return api.RotateKeys200JSONResponse(keyRing(got)), nil
}

// RetireKey implements api.StrictServerInterface.
func (s *Server) RetireKey(ctx context.Context, r api.RetireKeyRequestObject) (api.RetireKeyResponseObject, error) {
	got, err := s.store.RetireKey(ctx, r.KeyID)
	if err != nil {
		return nil, err
	}
	return api.RetireKey200JSONResponse(keyRing(got)), nil
}

func keyRing(r *store.KeyRing) openapi.KeyRing {
	out := openapi.KeyRing{
		KeysVersion: int64(r.KeysVersion), Items: make([]openapi.GrantKey, len(r.Keys)), Waiting: convert[string](r.Waiting),
	}
	for i, k := range r.Keys {
		out.Items[i] = openapi.GrantKey{
			KeyID: k.KeyID, State: openapi.GrantKeyState(k.State), PublicKey: k.Public, CreatedAt: k.CreatedAt.UTC(),
		}
	}
	return out
}

func grantRules(r *store.GrantRules) openapi.GrantRules {
	return openapi.GrantRules{
		KeysVersion: int64(r.KeysVersion), Keys: r.Keys, Retired: r.Retired,
		Period: int64(r.Period), PeriodSeconds: r.PeriodLength.Seconds(),
	}
}
