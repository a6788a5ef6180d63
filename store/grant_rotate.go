package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Key is the public half of a grant key.
type Key struct {
	KeyID     string
	State     KeyState
	Public    string // base64
	CreatedAt time.Time
}

// KeyRing has the keys that sign and verify grants.
type KeyRing struct {
	KeysVersion uint64
	Keys        []Key // the newest last
	// Waiting has the IDs of the running daemons that have not confirmed the published key; empty
	// if there is none.
	Waiting []string
}

// KeyRing returns the grant keys.
//
// Errors: ErrUnavailable.
func (s *Store) KeyRing(ctx context.Context) (*KeyRing, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	r, err := s.readRing(ctx)
	if err != nil {
		return nil, err
	}
	return s.describe(ctx, r)
}

// ringEntry is the key ring as read from etcd.
type ringEntry struct {
	schema.KeyRingRecord
	entry etcd.Entry
	rev   int64
}

func (s *Store) readRing(ctx context.Context) (*ringEntry, error) {
	row := txn.Raw(schema.KeyGrantKeys)
	at, err := s.db.Load(ctx, row)
	if err != nil {
		return nil, err
	}
	if !row.Exists() {
		return nil, fmt.Errorf("%w: the grant keys have not been read yet", ErrUnavailable)
	}
	ring, err := schema.DecodeKeyRing(row.Key, row.Value)
	return &ringEntry{ring, row.Entry, at.Revision}, err
}

func (s *Store) describe(ctx context.Context, r *ringEntry) (*KeyRing, error) {
	if err := s.view.WaitRevision(ctx, r.rev); err != nil {
		return nil, err
	}
	out := &KeyRing{KeysVersion: r.KeysVersion}
	keys, retired := view.PublicKeys(&r.KeyRingRecord)
	for _, k := range r.Keys {
		public := keys[k.ID]
		if k.State == KeyRetired {
			public = retired[k.ID]
		}
		out.Keys = append(out.Keys, Key{KeyID: k.ID, State: k.State, Public: public, CreatedAt: k.CreatedAt})
	}
	if p := r.Newest(KeyPublished); p != nil {
		out.Waiting, _ = s.view.withoutKeys(p.Since)
	}
	return out, nil
}

// withoutKeys returns the running daemons that have not confirmed this version of the key ring or a
// later one, and the view's revision. Versions above the newest one are ignored: otherwise such a
// daemon would seem to have all future keys.
func (v *View) withoutKeys(keysVersion uint64) ([]string, int64) {
	v.core.RLock()
	defer v.core.RUnlock()
	var ids []string
	for id, d := range v.t.Daemons {
		if d.Live != nil && (d.Live.Rec.KeysVersion < keysVersion ||
			v.t.Ring != nil && d.Live.Rec.KeysVersion > v.t.Ring.KeysVersion) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids, v.core.At
}

// RotateKeys publishes a new key, unless there is a published one, and makes it the signing key if
// all running daemons have it. Otherwise the heartbeat of the last daemon does so; no clock is
// involved.
//
// Errors: ErrKeyInUse (there are MaxKeys keys and none is retired), ErrConflict (retry),
// ErrUnavailable.
func (s *Store) RotateKeys(ctx context.Context) (*KeyRing, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	if err := s.changeRing(ctx, func(r *schema.KeyRingRecord, generation uint64) (bool, error) {
		if r.Newest(KeyPublished) != nil {
			return false, nil
		}
		return true, publishKey(r, generation)
	}); err != nil {
		return nil, err
	}
	if err := s.promoteKey(ctx); err != nil && !errors.Is(err, ErrConflict) {
		return nil, err
	}
	r, err := s.readRing(ctx)
	if err != nil {
		return nil, err
	}
	return s.describe(ctx, r)
}

// RetireKey retires a key that no longer signs. Its grants are then accepted only to reconnect.
//
// Errors: ErrNotFound, ErrKeyInUse as a KeyError (it signs or will sign), ErrConflict (retry),
// ErrUnavailable.
func (s *Store) RetireKey(ctx context.Context, id string) (*KeyRing, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	if err := s.changeRing(ctx, func(r *schema.KeyRingRecord, generation uint64) (bool, error) { return retireKey(r, id, generation) }); err != nil {
		return nil, err
	}
	r, err := s.readRing(ctx)
	if err != nil {
		return nil, err
	}
	return s.describe(ctx, r)
}

// changeRing applies a change to the key ring, if the cluster generation is still the same.
func (s *Store) changeRing(ctx context.Context, change func(r *schema.KeyRingRecord, generation uint64) (bool, error)) error {
	return s.db.Run(ctx, "change the grant keys", func(ctx context.Context, tx *txn.Txn) error {
		r, err := s.readRing(ctx)
		if err != nil {
			return err
		}
		ident, err := s.rollback.Require() // as of that read
		if err != nil {
			return err
		}
		next := r.Clone()
		if changed, err := change(&next, ident.Generation); err != nil || !changed {
			return err
		}
		journalKeyRing(tx, &r.KeyRingRecord, &next)
		tx.If(r.entry.Unchanged())
		tx.Put(schema.KeyGrantKeys, next)
		return tx.Commit(ctx)
	})
}

// promoteKey makes the published key the signing key, if there is one and all running daemons have
// it. The transaction compares the key ring, and that no daemon has registered or changed since the
// view's revision. A daemon that registers later gets the key then.
func (s *Store) promoteKey(ctx context.Context) error {
	return s.db.Run(ctx, "promote the published key", func(ctx context.Context, tx *txn.Txn) error {
		r, err := s.readRing(ctx)
		if err != nil {
			return err
		}
		p := r.Newest(KeyPublished)
		if p == nil {
			return nil
		}
		if err := s.view.WaitRevision(ctx, r.rev); err != nil {
			return err
		}
		waiting, seen := s.view.withoutKeys(p.Since)
		if len(waiting) > 0 {
			return nil
		}
		ident, err := s.rollback.Require()
		if err != nil {
			return err
		}
		next := r.Clone()
		promotePublishedKey(&next, ident.Generation)
		journalKeyRing(tx, &r.KeyRingRecord, &next)
		tx.If(r.promotion(seen)...)
		tx.Put(schema.KeyGrantKeys, next)
		if err := tx.Commit(ctx); err != nil {
			return err
		}
		s.log.Info("grants are signed with a new key", "key", p.ID, "keys_version", next.KeysVersion)
		return nil
	})
}

// promotion returns the comparisons for promoteKey: the key ring is as it was read, and no daemon
// has registered or changed since this revision.
func (r *ringEntry) promotion(seen int64) []clientv3.Cmp {
	return []clientv3.Cmp{
		r.entry.Unchanged(),
		txn.NothingNewer(schema.PrefixLive, seen),
	}
}

// onKeysConfirmed is called when a daemon has confirmed its keys. A published key may have waited
// for this daemon.
func (s *Store) onKeysConfirmed(ctx context.Context, keysVersion uint64) {
	p := s.view.publishedKey()
	if p == nil || keysVersion < p.Since {
		return
	}
	if waiting, _ := s.view.withoutKeys(p.Since); len(waiting) > 0 {
		return
	}
	if err := s.promoteKey(ctx); err != nil {
		s.log.Debug("could not make a published key the signing key; the next heartbeat retries", "key", p.ID, "error", err)
	}
}

func (v *View) publishedKey() *schema.RingKey {
	v.core.RLock()
	defer v.core.RUnlock()
	if v.t.Ring == nil {
		return nil
	}
	return v.t.Ring.Newest(KeyPublished)
}
