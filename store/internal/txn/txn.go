package txn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// ViewTimeout is how long a commit waits for the view to show its change.
const ViewTimeout = time.Second

// Txn collects the comparisons and the writes of one attempt.
type Txn struct {
	db       *DB
	cmps     []clientv3.Cmp
	ops      []clientv3.Op
	shared   []sharedPut
	journal  []schema.JournalEntry
	revision int64
}

// sharedPut is a write whose lease is looked up at the commit.
type sharedPut struct {
	key, value string
	lease      *etcd.SharedLease
}

// Unguarded returns a Txn that can't be committed. It is for a caller that wants only the verdict of a check.
func Unguarded() *Txn { return &Txn{} }

// If adds comparisons that must hold at the commit.
func (tx *Txn) If(cmps ...clientv3.Cmp) { tx.cmps = append(tx.cmps, cmps...) }

// Comparisons returns what If has added.
func (tx *Txn) Comparisons() []clientv3.Cmp { return tx.cmps }

// Do adds writes.
func (tx *Txn) Do(ops ...clientv3.Op) { tx.ops = append(tx.ops, ops...) }

// Put writes a record, as it is now.
func (tx *Txn) Put(key string, rec any, opts ...clientv3.OpOption) { tx.Do(Put(key, rec, opts...)) }

// RaiseCluster writes the cluster's record. It may be called several times, although etcd refuses two writes of one
// key.
func (tx *Txn) RaiseCluster(rec schema.ClusterRecord) {
	tx.ops = slices.DeleteFunc(tx.ops, puts(schema.KeyCluster))
	tx.Put(schema.KeyCluster, rec)
}

// PutShared writes a record that expires with a shared lease.
func (tx *Txn) PutShared(key string, rec any, lease *etcd.SharedLease) {
	tx.shared = append(tx.shared, sharedPut{key, schema.Encode(rec), lease})
}

// Touch rewrites a key with the value that was read, so that other transactions' comparisons of it fail.
func (tx *Txn) Touch(e etcd.Entry) { tx.Do(clientv3.OpPut(e.Key, string(e.Value))) }

// Delete deletes a key.
func (tx *Txn) Delete(key string) { tx.Do(clientv3.OpDelete(key)) }

// DeleteBelow deletes all keys with a prefix.
func (tx *Txn) DeleteBelow(prefix string) { tx.Do(clientv3.OpDelete(prefix, clientv3.WithPrefix())) }

// IsEmpty reports whether the transaction writes nothing.
func (tx *Txn) IsEmpty() bool { return len(tx.ops)+len(tx.shared)+len(tx.journal) == 0 }

// Revision returns the revision of the change, or 0 unless Commit has written it.
func (tx *Txn) Revision() int64 { return tx.revision }

// Commit makes the writes if all comparisons hold, and waits until the view shows them. Otherwise it returns
// ErrAgain. An empty transaction succeeds without a request.
func (tx *Txn) Commit(ctx context.Context) error {
	if tx.IsEmpty() {
		return nil
	}
	db := tx.db
	if batch := db.batchIn(ctx); batch != nil {
		batch.absorb(tx)
		return nil
	}
	ctx, cancel := db.Deadline(ctx)
	defer cancel()
	ops, err := tx.writes(ctx)
	if err != nil {
		return err
	}
	held, isHeld := ctx.Value(holdKey{}).(hold)
	if isHeld = isHeld && db.isObserved; isHeld {
		tx.If(held.Unchanged())
	}
	check := db.observers.Expect()
	resp, made, err := db.etcd.WriteOnce(ctx, tx.cmps, ops)
	if err != nil {
		return db.etcd.WriteFailed(ctx, "write etcd", err)
	}
	switch err := check(ctx, resp.Header, etcd.Entry{}); {
	case err != nil:
		return err
	case made == 0 && isHeld:
		return cmp.Or(held.check(ctx, db), ErrAgain)
	case made == 0:
		return ErrAgain
	}
	tx.revision = made
	soon, stop := context.WithTimeout(ctx, ViewTimeout)
	defer stop()
	_ = db.observers.Await(soon, made) // the change was made even if the view does not show it in time
	return nil
}

// Try is Commit for a change that may as well be left to whoever has changed the compared keys.
func (tx *Txn) Try(ctx context.Context) error {
	if err := tx.Commit(ctx); !errors.Is(err, ErrAgain) {
		return err
	}
	return nil
}

func (tx *Txn) writes(ctx context.Context) ([]clientv3.Op, error) {
	ops := slices.Clip(tx.ops)
	for _, p := range append(tx.journalPuts(ctx), tx.shared...) {
		lease, err := p.lease.ID(ctx)
		if err != nil {
			return nil, err
		}
		ops = append(ops, clientv3.OpPut(p.key, p.value, clientv3.WithLease(lease)))
	}
	return ops, nil
}

// Put returns the write of a record.
func Put(key string, rec any, opts ...clientv3.OpOption) clientv3.Op {
	return clientv3.OpPut(key, schema.Encode(rec), opts...)
}
