package store

import (
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// raiseFormat returns the change that gives a volume format 3, if this open is that of the volume's first gateway, or
// of an upgrade.
func raiseFormat(o *opening, l *records.Log, v *records.Volume) []clientv3.Op {
	if v == nil || !o.req.Volume || v.Rec.IsStaged() || !v.Rec.UsesStoreDisks() {
		return nil
	}
	if isFirst := l.Rec.Unserved && o.host != nil; !isFirst && !o.req.Upgrades {
		return nil
	}
	rec := v.Rec
	rec.SetFormat(schema.StagedFormat)
	return []clientv3.Op{txn.Put(v.Entry.Key, rec)}
}
