package store

import (
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// raiseFormat returns the change that records format 3 for a stored volume of an earlier format. The open of its disk
// gives it that format.
func raiseFormat(o *opening, v *records.Volume) []clientv3.Op {
	if v == nil || !o.req.Volume || v.Rec.IsStaged() {
		return nil
	}
	rec := v.Rec
	rec.SetFormat(schema.StagedFormat)
	return []clientv3.Op{txn.Put(v.Entry.Key, rec)}
}
