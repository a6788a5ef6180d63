package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"net/netip"

	"github.com/gravenio/graven/internal/volumes/datakeys"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

func plaintextOf(v *store.Volume) openapi.Plaintext {
	switch {
	case v.Keys == nil:
		return ""
	case v.PartlyPlain == nil:
		return openapi.PlaintextUnknown
	case *v.PartlyPlain:
		return openapi.PlaintextSome
	}
	return openapi.PlaintextNone
}

func (s *Server) keysForNewVolume(
	ctx context.Context, b openapi.CreateVolumeRequest, id string, origin store.OriginKeys,
) (_ *store.VolumeKeys, err error) {
	if b.MasterKey, err = s.store.MasterKeyFor(ctx, b.MasterKey); err != nil {
		return nil, err
	}
	return s.masterKeys.forNewVolume(ctx, &b, id, origin)
}

// forNewVolume returns the keys of a new volume, or nil if it is plain.
func (m *masterKeys) forNewVolume(
	ctx context.Context, b *openapi.CreateVolumeRequest, id string, origin store.OriginKeys,
) (_ *store.VolumeKeys, err error) {
	plain, inherits := b.Encrypt != nil && !*b.Encrypt, origin != store.OriginKeys{}
	switch {
	case b.Adopt != nil:
		return m.forAdoption(ctx, b)
	case plain && b.MasterKey != "":
		return nil, invalid("master_key", "is only for an encrypted volume")
	case plain && inherits:
		return nil, invalid("encrypt", "can't be false for a clone of an encrypted volume: export and import it")
	case plain, b.Encrypt == nil && b.MasterKey == "" && !inherits && !m.encrypt:
		return nil, nil
	}
	var keys []byte
	if inherits {
		if keys, err = m.unwrap(ctx, origin.VolumeID, origin.VolumeKeys); err != nil {
			return nil, err
		}
	}
	if len(keys) >= datakeys.Max*datakeys.Size {
		return nil, invalid("from", "has the keys of %d generations of clones, which is the maximum: "+
			"export and import it", datakeys.Max)
	}
	own := make([]byte, datakeys.Size)
	rand.Read(own) // never fails
	return m.wrap(ctx, cmp.Or(b.MasterKey, origin.MasterKey, m.usual), id, append(keys, own...))
}

// forAdoption refuses a volume that this cluster could not read.
func (m *masterKeys) forAdoption(ctx context.Context, b *openapi.CreateVolumeRequest) (_ *store.VolumeKeys, err error) {
	if b.Encrypt != nil || b.MasterKey != "" {
		return nil, invalid("adopt", "must be without encrypt and master_key: an adopted volume keeps its keys")
	}
	keys := (*store.VolumeKeys)(b.Adopt.Keys)
	if keys != nil {
		_, err = m.unwrap(ctx, b.Adopt.VolumeID, *keys)
	}
	return keys, err
}

// confidential refuses a request whose answer others could read on the network.
func (s *Server) confidential(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if from, _ := netip.ParseAddrPort(r.RemoteAddr); r.TLS == nil && !from.Addr().IsLoopback() {
			s.fail(w, r, contentErrorf(openapi.ProblemForbidden,
				"keys are sent only over TLS or loopback: give the API server --tls-cert and --tls-key"))
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		next(w, r)
	}
}

// unwrapForOwner returns a volume's ID and its data keys. Those of another volume can't be unwrapped with that ID.
func (s *Server) unwrapForOwner(ctx context.Context, volume string, k openapi.WrappedKeys) (string, []byte, error) {
	v, err := s.store.OwnVolume(ctx, volume)
	if err != nil {
		return "", nil, err
	}
	keys, err := s.masterKeys.unwrap(ctx, v.VolumeID, store.VolumeKeys(k))
	return v.VolumeID, keys, err
}

// keysForDownload returns the data keys for the agent that reads a volume, which has no right to ask for them.
func (s *Server) keysForDownload(ctx context.Context, volumeID string) ([]byte, error) {
	if v, _ := s.store.View().Volume(volumeID); v.Keys != nil {
		return s.masterKeys.unwrap(ctx, volumeID, *v.Keys)
	}
	return nil, nil
}

// UnwrapVolumeKeys implements api.StrictServerInterface.
func (s *Server) UnwrapVolumeKeys(
	ctx context.Context, r api.UnwrapVolumeKeysRequestObject,
) (api.UnwrapVolumeKeysResponseObject, error) {
	_, keys, err := s.unwrapForOwner(ctx, r.Volume, r.Body.Keys)
	if err != nil {
		return nil, err
	}
	return api.UnwrapVolumeKeys200JSONResponse{DataKeys: keys}, nil
}

// RewrapVolumeKeys implements api.StrictServerInterface.
func (s *Server) RewrapVolumeKeys(
	ctx context.Context, r api.RewrapVolumeKeysRequestObject,
) (api.RewrapVolumeKeysResponseObject, error) {
	b := r.Body
	id, keys, err := s.unwrapForOwner(ctx, r.Volume, b.Keys)
	if err != nil {
		return nil, err
	}
	next, err := s.masterKeys.wrap(ctx, b.MasterKey, id, keys)
	if err != nil {
		return nil, err
	}
	w := store.WriterRef{WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce}
	if err := s.store.SetVolumeKeys(ctx, id, w, *next, true); err != nil {
		return nil, err
	}
	return api.RewrapVolumeKeys200JSONResponse(*next), nil
}

// RecordVolumeKeys implements api.StrictServerInterface.
func (s *Server) RecordVolumeKeys(
	ctx context.Context, r api.RecordVolumeKeysRequestObject,
) (api.RecordVolumeKeysResponseObject, error) {
	b := r.Body
	w := store.WriterRef{WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce}
	var err error
	if b.Plaintext == "" {
		err = s.store.SetVolumeKeys(ctx, r.Volume, w, store.VolumeKeys(b.Keys), false)
	} else {
		err = s.store.SetPartlyPlain(ctx, r.Volume, w, b.Plaintext != openapi.PlaintextNone)
	}
	if err != nil {
		return nil, err
	}
	return api.RecordVolumeKeys204Response{}, nil
}
