package store

import (
	"cmp"
	"fmt"
	"strconv"
)

// Difference is a fact in which a volume's object store contradicts the volume's records.
type Difference struct {
	// Kind is name, deleted, store, block-size, owner, flattened or clone.
	Kind string
	// Stored is the store's name, block size or owners, or the clone's ID; otherwise "".
	Stored string
	// Detail states both values, and how to end the difference.
	Detail string
}

func renamed(recorded, stored string) Difference {
	return Difference{"name", stored, fmt.Sprintf("volume %s is called %s in its store, so it was probably renamed after etcd's backup: "+
		"`graven volume rename %[1]s %[2]s` repeats that, and `graven volume rename %[1]s %[1]s` keeps the name", recorded, stored)}
}

// differences returns the open differences of a volume, the name first.
func (t *tables) differences(v *volumeRow) (all []Difference) {
	r, name := t.reconciliation(v), v.rec.Name
	add := func(kind, stored, format string, args ...any) {
		all = append(all, Difference{kind, stored, fmt.Sprintf(format, args...)})
	}
	if r.Name != "" {
		all = append(all, renamed(name, r.Name))
	}
	if r.Deleted {
		add("deleted", "", "volume %s was deleted after etcd's backup, and its store has only what its clones need: repeat `graven volume rm %[1]s`", name)
	}
	if r.MovedFrom == v.rec.Stores[0].StoreID {
		add("store", "", "volume %s was moved away from %s after etcd's backup; nothing is lost: `graven volume set %[1]s --store` records where it is now", name, v.rec.Stores[0].URL)
	}
	if r.BlockSize != 0 {
		add("block-size", strconv.Itoa(r.BlockSize), "volume %s has blocks of %d bytes in its store, and of %d in the restored etcd: choose with `graven volume set %[1]s --block-size`",
			name, r.BlockSize, cmp.Or(v.blockSize, VolumeBlock))
	}
	if r.Owners != "" {
		add("owner", r.Owners, "volume %s has %s in its store, and others in the restored etcd: choose with `graven volume set %[1]s --owner`", name, r.Owners)
	}
	if r.Flattened && v.rec.Origin != nil {
		add("flattened", "", "volume %s is listed as a clone, but was flattened after etcd's backup: repeat `graven volume flatten %[1]s`, which copies nothing", name)
	}
	for _, id := range t.unknownClones(v) {
		add("clone", id, "%s@%s has a clone that the cluster does not know: `graven volume adopt %s --store '%s'` takes it back; if it no longer exists, run `graven volume reconcile %[1]s`",
			name, v.clones[id].Snapshot, id, v.rec.Stores[0].URL)
	}
	return all
}
