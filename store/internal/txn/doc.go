// Package txn is the transaction with which the control plane changes etcd.
//
// # What it promises
//
// [DB.Run] gives a change its deadline, and repeats it after a conflict. Each attempt gets a new [Txn]. The
// attempt reads, decides, adds comparisons and writes, and commits:
//
//	err := db.Run(ctx, "drain "+id, func(ctx context.Context, tx *txn.Txn) error {
//		d, err := txn.Get[schema.DaemonRecord](ctx, db, schema.PrefixDaemons+id)
//		if err != nil || d.Rec.Draining {
//			return err
//		}
//		d.Rec.Draining = true
//		tx.If(d.Unchanged())
//		tx.Put(d.Key, d.Rec)
//		tx.Journal(schema.JournalEntry{Kind: kind, DaemonID: id})
//		return tx.Commit(ctx)
//	})
//
// A read adds no comparison, and only Commit writes. So the code names each comparison, and a test can remove it.
// Reads are linearizable. The writes and their journal entries take effect together, and at most once.
//
// # What it assumes
//
// An attempt changes nothing outside of its transaction before it has committed, or can repeat that change.
//
// # Concurrency
//
// A DB is safe for concurrent use. A Txn belongs to one goroutine.
//
// # On the wire
//
// The records of package schema.
package txn
