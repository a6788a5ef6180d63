package server

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
)

// keyFor returns the idempotency key for one part of a request, or "" if the request has none.
func (p preference) keyFor(part string) string {
	if p.key == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(p.key))
	return part + ":" + hex.EncodeToString(sum[:])
}

// once makes a change that neither one job nor one transaction covers. With an idempotency key, a repetition gets
// the ID that find has returned first, because the name may belong to another object by then. After the change has
// succeeded, a repetition does nothing. once returns the ID.
func (s *Server) once(
	ctx context.Context, request any, find func() (string, error), change func(id string) error,
) (string, error) {
	id, refusal := find()
	p, hash := preferenceIn(ctx), string(encoded(request))
	if p.key != "" {
		var err error
		if id, err = s.store.NoteOnce(ctx, p.keyFor("target"), hash, id); err != nil || id == "" {
			return "", cmp.Or(err, refusal)
		}
		if done, err := s.store.NoteOnce(ctx, p.keyFor("done"), hash, ""); err != nil || done != "" {
			return id, err
		}
	} else if refusal != nil {
		return "", refusal
	}
	err := change(id)
	if err == nil && p.key != "" {
		_, err = s.store.NoteOnce(context.WithoutCancel(ctx), p.keyFor("done"), hash, id)
	}
	return id, err
}

// volumeID returns once's function that finds one of the caller's volumes.
func (s *Server) volumeID(ctx context.Context, idOrName string) func() (string, error) {
	return func() (string, error) {
		v, err := s.store.OwnVolume(ctx, idOrName)
		if err != nil {
			return "", err
		}
		return v.VolumeID, nil
	}
}

// snapshotID is volumeID for a snapshot. Without a key, it leaves the search to the change.
func (s *Server) snapshotID(ctx context.Context, volume, idOrName string) func() (string, error) {
	return func() (string, error) {
		if preferenceIn(ctx).key == "" {
			return idOrName, nil
		}
		want, _, err := s.findContent(ctx, volume, idOrName, "")
		return want.SnapshotID, err
	}
}
