package copies

import (
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// A disk's last report is a base and the changes since; see schema.DiskChangesRecord.

const (
	// leastForChanges is the number of copies below which a whole report is hardly larger than its changes.
	leastForChanges = 8
	// changesPerBase times its size may be written as changes before the base is replaced. Changes only grow, and each
	// report repeats them.
	changesPerBase = 8
)

// storedReport is the two records of a disk. Either may be nil.
type storedReport struct {
	base    *schema.DiskRecord
	changes *schema.DiskChangesRecord

	baseMod, changesMod int64
}

// last returns the last report and its revision. There must be a base.
func (r *storedReport) last() (*schema.DiskRecord, int64) {
	if r.changes.AppliesTo(r.base) {
		return r.base.With(r.changes), max(r.baseMod, r.changesMod)
	}
	return r.base, r.baseMod
}

// changeReport applies the change of one of a disk's keys to the view.
func (t *Table) changeReport(name string, change func(*storedReport)) {
	r := t.reports[name]
	change(&r)
	if t.reports[name] = r; r.base == nil && r.changes == nil {
		delete(t.reports, name)
	}
	if r.base == nil {
		t.RemoveDisk(name)
		return
	}
	rec, mod := r.last()
	t.SetDisk(name, rec, mod)
}

// decodeReport decodes a disk's two keys. A missing key gives an empty record. To decode a long list takes
// milliseconds, so the view's base is used if it is the same.
func (v *View) decodeReport(name string, base, changes etcd.Entry) (storedReport, error) {
	v.RLock()
	r := v.t.reports[name]
	v.RUnlock()
	if r.base == nil || r.baseMod != base.ModRevision {
		rec, err := txn.DecodeIf[schema.DiskRecord](base)
		if err != nil {
			return r, err
		}
		r.base, r.baseMod = &rec, base.ModRevision
	}
	rec, err := txn.DecodeIf[schema.DiskChangesRecord](changes)
	r.changes, r.changesMod = &rec, changes.ModRevision
	return r, err
}

// write returns the operations that store the next report: as changes, unless a new base is cheaper.
func (r *storedReport) write(base, changes etcd.Entry, next *schema.DiskRecord) []clientv3.Op {
	if len(next.Copies) >= leastForChanges {
		c, ok := r.base.ChangesTo(next)
		if r.changes.AppliesTo(r.base) {
			c.Written = r.changes.Written + len(changes.Value)
		}
		if ok && c.Written < changesPerBase*len(base.Value) && len(c.Added) < len(next.Copies)/2 {
			return []clientv3.Op{txn.Put(changes.Key, c)}
		}
	}
	if changes.Exists() {
		return []clientv3.Op{txn.Put(base.Key, *next), clientv3.OpDelete(changes.Key)}
	}
	return []clientv3.Op{txn.Put(base.Key, *next)}
}
