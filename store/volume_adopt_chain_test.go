package store

import (
	"errors"
	"testing"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
)

func TestAdoptCloneOfManyDeletedOrigins(t *testing.T) {
	t.Parallel()
	s := shared.store
	for name, n := range map[string]int{"disks": copies.MaxOrigins, "folder": 200} {
		t.Run(name, func(t *testing.T) {
			r := adoptionReq(t, s)
			ids := []string{r.Adopt.VolumeID}
			for range n {
				o := VolumeOrigin{VolumeID: uuid.NewString(), SnapshotID: uuid.NewString(), Volume: "origin", Snapshot: "monday"}
				r.Adopt.Origins, ids = append(r.Adopt.Origins, AdoptedOrigin{VolumeOrigin: o, Checkpoint: "last"}), append(ids, o.VolumeID)
			}
			if name == "disks" {
				r.Stores[0].URL = ClusterStore
				for _, d := range withDisks(t, s, schema.DefaultCopies+1) {
					for _, id := range ids {
						d.Copies = append(d.Copies, StoredCopy{CopyID: uuid.NewString(), VolumeID: id})
					}
					report(t, s, d)
				}
			}
			if _, err := s.CreateVolume(t.Context(), r); err != nil {
				t.Fatal(err)
			}
			for i, id := range ids[1:] {
				if got := retiredOn(t, &Volume{VolumeID: id}); !equalSets(got, ids[i:i+1]) {
					t.Errorf("origin %d is kept for %v, want %s", i, got, ids[i])
				}
			}
		})
	}
}

// A retry can't help a transaction that exceeds etcd's limits.
func TestTooLargeTransactionIsNoOutage(t *testing.T) {
	t.Parallel()
	var ops []clientv3.Op
	for range 129 {
		ops = append(ops, clientv3.OpDelete(uuid.NewString()))
	}
	if _, err := plant(t.Context(), shared.store, ops...); err == nil || errors.Is(err, ErrUnavailable) {
		t.Errorf("%v, want another error than ErrUnavailable", err)
	}
}
