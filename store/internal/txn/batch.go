package txn

import (
	"context"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
)

// A batch joins the transactions of several calls. Each call reads, decides and commits as it does alone, but its
// commit only adds its comparisons and writes to the batch. Two calls may rewrite one record. So a read returns the
// value that the batch is going to write, with the revision that etcd has: the later write contains the earlier
// change and replaces it, and the comparisons of both calls name the same revision.
//
// A later call does not see that the batch creates or deletes a key, and the view shows nothing of the batch.

type batchKey struct{}

// Batch returns a context whose transactions become part of tx. The caller commits tx with its own context.
func (tx *Txn) Batch(ctx context.Context) context.Context {
	return context.WithValue(ctx, batchKey{}, tx)
}

// InBatch reports whether a context's transactions become part of a batch.
func (db *DB) InBatch(ctx context.Context) bool { return db.batchIn(ctx) != nil }

// batchIn returns the batch that a call belongs to, or nil. The answer to a rollback has another DB, and stays apart.
func (db *DB) batchIn(ctx context.Context) *Txn {
	if batch, _ := ctx.Value(batchKey{}).(*Txn); batch != nil && batch.db == db {
		return batch
	}
	return nil
}

// absorb adds a call's transaction to the batch.
func (tx *Txn) absorb(part *Txn) {
	tx.If(part.cmps...)
	for _, op := range part.ops {
		tx.ops = append(slices.DeleteFunc(tx.ops, puts(string(op.KeyBytes()))), op)
	}
	tx.shared = append(tx.shared, part.shared...)
	tx.journal = append(tx.journal, part.journal...)
}

// overlay gives entries the values that the batch writes. A write without a value only raises the revision.
func (tx *Txn) overlay(entries []etcd.Entry) {
	for i, e := range entries {
		if at := slices.IndexFunc(tx.ops, puts(e.Key)); at >= 0 && len(tx.ops[at].ValueBytes()) > 0 {
			entries[i].Value = tx.ops[at].ValueBytes()
		}
	}
}

func puts(key string) func(clientv3.Op) bool {
	return func(op clientv3.Op) bool { return op.IsPut() && string(op.KeyBytes()) == key }
}
