package manager

import (
	"context"
	"encoding/json"
	"slices"
)

// A new kit replaces the older ones, unless the cluster has lost a key that they have. So etcd lists the keys of all
// kits. A name does not stand for a key there: after a loss, the operator may give the name to a new one.

// kitFilesKey has a list of kitKeyEntry.
const kitFilesKey = "/graven-cluster/kit-files"

// kitKeyEntry is a target's key or a master key that a kit has.
type kitKeyEntry struct {
	Secret Secret `json:"secret"`
	Key    string `json:"key_sha256"` // see keyIn
	// IsLost says that a later kit has lacked it. A later removal of that name is then of another key.
	IsLost bool `json:"lost,omitempty"`
}

func (k *Kit) keys() (all []kitKeyEntry) {
	for _, secret := range k.Secrets() {
		if key, err := secret.keyIn(k.c.Files[secret]); err == nil && key != "" {
			all = append(all, kitKeyEntry{Secret: secret, Key: key})
		}
	}
	return all
}

// lostKeys returns the keys of older kits that a new one lacks, and that no command has removed.
func (h *Host) lostKeys(ctx context.Context, k *Kit) (lost []kitKeyEntry, _ error) {
	var former []kitKeyEntry
	err := h.onMember(ctx, func(ctx context.Context, etcd *registry) error {
		got, err := etcd.Get(ctx, kitFilesKey)
		if err != nil || len(got.Kvs) == 0 {
			return err
		}
		return json.Unmarshal(got.Kvs[0].Value, &former)
	})

	kept := k.keys()
	for _, e := range former {
		now, isListed := k.c.Access.Secrets[e.Secret]
		wasRemoved := isListed && now.SHA256 == "" && !e.IsLost
		if !wasRemoved && !slices.ContainsFunc(kept, func(o kitKeyEntry) bool { return o.Key == e.Key }) {
			e.IsLost = true
			lost = append(lost, e)
		}
	}
	return lost, err
}

// Dropped returns the targets and master keys whose keys only older kits have, as after the loss of a host with their
// only files. This kit may have another key under such a name.
func (k *Kit) Dropped() (names []Secret) {
	for _, e := range k.lost {
		names = append(names, e.Secret)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// ForgetDropped keeps later kits from reporting those keys, once this kit is recorded.
func (k *Kit) ForgetDropped() { k.lost = nil }
