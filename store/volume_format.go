package store

import (
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Releases before 0.10.0 can't read volumes of format 3. A volume gets that format in the transaction that
// opens its log, so that no such release ever fences its gateway. The version of the volume's record stops their
// servers, and this release's servers refuse their gateways and the disks of their agents.

// raiseFormat returns the change that gives a volume format 3, if this open is that of the volume's first gateway, or of an
// upgrade. A volume that an older gateway serves first keeps format 2, also after newer commands have opened it.
func (s *Store) raiseFormat(o *opening, l *records.Log, v *records.Volume) []clientv3.Op {
	if v == nil || !o.req.Volume || v.Rec.IsStaged() || !v.Rec.UsesStoreDisks() ||
		o.req.ClientLevel < schema.StagedLevel {
		return nil
	}
	if isFirst := l.Rec.Unserved && o.host != nil; !isFirst && !o.req.Upgrades ||
		!s.view.copies.AllReadStaged() {
		return nil
	}
	rec := v.Rec
	rec.SetFormat(schema.StagedFormat)
	return []clientv3.Op{txn.Put(v.Entry.Key, rec)}
}
