package manager

import (
	"context"
	"encoding/json"
	"slices"
)

// A new kit replaces the older ones, unless the cluster has lost a key that they have. So etcd lists the keys of all
// kits, and a removal strikes its key from that list. A name does not stand for a key there: after a loss or a removal,
// the operator may give the name to a new one. A removal that misses the list causes only a needless warning.

// kitFilesKey has a list of kitKeyEntry.
const kitFilesKey = "/graven-cluster/kit-files"

// UnlistedKeys stands for the keys of a kit of 0.11.0. That release has recorded nothing of a file that only one host
// had, so any later kit may lack one.
const UnlistedKeys Secret = "kit/0.11.0"

// kitKeyEntry is a target's key or a master key that a kit has.
type kitKeyEntry struct {
	Secret Secret `json:"secret"`
	Key    string `json:"key_sha256"` // see keyIn
	// IsLost says that a later kit has warned of its loss.
	IsLost bool `json:"lost,omitempty"`
}

func (e kitKeyEntry) hasKeyOf(o kitKeyEntry) bool { return e.Key == o.Key }

func (k *Kit) keys() (all []kitKeyEntry) {
	for _, secret := range k.Secrets() {
		if key, err := secret.keyIn(k.c.Files[secret]); err == nil && key != "" {
			all = append(all, kitKeyEntry{Secret: secret, Key: key})
		}
	}
	return all
}

// allKeys returns the list for kitFilesKey, once this kit is the newest.
func (k *Kit) allKeys() []kitKeyEntry {
	all := k.keys()
	for _, e := range k.c.Lost {
		e.IsLost = true
		all = append(all, e)
	}
	return all
}

func (r *registry) kitKeys(ctx context.Context) (all []kitKeyEntry, _ error) {
	got, err := r.Get(ctx, kitFilesKey)
	if err != nil || len(got.Kvs) == 0 {
		return nil, err
	}
	err = json.Unmarshal(got.Kvs[0].Value, &all)
	return all, err
}

func encodeKitKeys(all []kitKeyEntry) string {
	value, _ := json.Marshal(all) // strings
	return string(value)
}

func (r *registry) putKitKeys(ctx context.Context, all []kitKeyEntry) error {
	_, err := r.Put(ctx, kitFilesKey, encodeKitKeys(all))
	return err
}

// strikeKitKey is for a key that a command has removed on purpose.
func (r *registry) strikeKitKey(ctx context.Context, removed Secret, key string) error {
	all, err := r.kitKeys(ctx)
	i := slices.IndexFunc(all, func(e kitKeyEntry) bool { return e.Secret == removed && e.Key == key })
	if err != nil || i < 0 {
		return err
	}
	return r.putKitKeys(ctx, slices.Delete(all, i, i+1))
}

// addKitKeys is for a restored etcd, which may be older or newer than the kit. A key that one of them shares, and that
// the other has changed since, counts only if that other lists it.
func (r *registry) addKitKeys(ctx context.Context, k *Kit, ofEtcd editions) error {
	all, err := r.kitKeys(ctx)
	if err != nil {
		return err
	}
	isOutdated := func(e kitKeyEntry, own, other editions) bool {
		return own[e.Secret].Key == e.Key && other[e.Secret].Changes > own[e.Secret].Changes
	}
	ofKit := k.c.Access.Secrets
	all = slices.DeleteFunc(all, func(e kitKeyEntry) bool { return isOutdated(e, ofEtcd, ofKit) })
	for _, e := range k.allKeys() {
		if !isOutdated(e, ofKit, ofEtcd) && !slices.ContainsFunc(all, e.hasKeyOf) {
			all = append(all, e)
		}
	}
	return r.putKitKeys(ctx, all)
}

// lostKeys returns the keys of older kits that a new one lacks, and that no command has removed.
func (h *Host) lostKeys(ctx context.Context, k *Kit) (former []kitKeyEntry, _ error) {
	err := h.onMember(ctx, func(ctx context.Context, etcd *registry) (err error) {
		if former, err = etcd.kitKeys(ctx); err == nil && former == nil {
			former, err = etcd.unlistedKeys(ctx)
		}
		return err
	})
	kept := k.keys()
	return slices.DeleteFunc(former, func(e kitKeyEntry) bool { return slices.ContainsFunc(kept, e.hasKeyOf) }), err
}

// unlistedKeys returns an entry for UnlistedKeys if the recorded kit is of 0.11.0.
func (r *registry) unlistedKeys(ctx context.Context) ([]kitKeyEntry, error) {
	listed, err := r.Get(ctx, kitFilesKey)
	if err != nil || len(listed.Kvs) > 0 {
		return nil, err
	}
	got, err := r.Get(ctx, kitKey)
	if err != nil || len(got.Kvs) == 0 {
		return nil, err
	}
	return []kitKeyEntry{{Secret: UnlistedKeys, Key: string(UnlistedKeys)}}, nil
}

// Dropped returns the targets and master keys whose keys only older kits have, as after the loss of a host with their
// only files, and perhaps UnlistedKeys. This kit may have another key under such a name.
func (k *Kit) Dropped() (names []Secret) {
	for _, e := range k.c.Lost {
		names = append(names, e.Secret)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// ForgetDropped keeps later kits from reporting the lost keys of a name, once this kit is recorded. It takes only keys
// of which an earlier kit has warned, and reports whether there were any.
func (k *Kit) ForgetDropped(name string) bool {
	before := len(k.c.Lost)
	k.c.Lost = slices.DeleteFunc(k.c.Lost, func(e kitKeyEntry) bool {
		_, own := e.Secret.split()
		return e.IsLost && own == name
	})
	return len(k.c.Lost) < before
}
