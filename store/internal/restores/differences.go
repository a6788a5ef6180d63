package restores

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/view"
)

// Differences returns the open differences of a volume, the name first.
func (t *Table) Differences(v *view.VolumeRow) (all []records.Difference) {
	r, name := t.Reconciliation(v), v.Rec.Name
	add := func(kind, stored, format string, args ...any) {
		all = append(all, records.Difference{Kind: kind, Stored: stored, Detail: fmt.Sprintf(format, args...)})
	}
	if r.Name != "" {
		all = append(all, records.Renamed(name, r.Name))
	}
	if r.Deleted {
		add("deleted", "", "volume %s was deleted after etcd's backup, and its store has only what its clones need: repeat `graven volume rm %[1]s`", name)
	}
	if r.MovedFrom == v.Rec.Stores[0].StoreID {
		add("store", "", "volume %s was moved away from %s after etcd's backup; nothing is lost: "+
			"`graven volume set %[1]s --store` records where it is now", name, v.Rec.Stores[0].URL)
	}
	if r.BlockSize != 0 {
		add("block-size", strconv.Itoa(r.BlockSize), "volume %s has blocks of %d bytes in its store, and of %d in the restored etcd: choose with `graven volume set %[1]s --block-size`",
			name, r.BlockSize, cmp.Or(v.BlockSize, refuse.VolumeBlock))
	}
	if r.Owners != "" {
		add("owner", r.Owners, "volume %s has %s in its store, and others in the restored etcd: choose with `graven volume set %[1]s --owner`", name, r.Owners)
	}
	if r.Flattened && v.Rec.Origin != nil {
		add("flattened", "", "volume %s is listed as a clone, but was flattened after etcd's backup: repeat `graven volume flatten %[1]s`, which copies nothing", name)
	}
	for _, id := range t.unknownClones(v) {
		add("clone", id, "%s@%s has a clone that the cluster does not know: `graven volume adopt %s --store '%s'` takes it back; if it no longer exists, run `graven volume reconcile %[1]s`",
			name, v.Clones[id].Snapshot, id, v.Rec.Stores[0].URL)
	}
	return all
}
