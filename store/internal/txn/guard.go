package txn

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
)

// HasRevision compares that a key still has the ModRevision that the view has shown.
func HasRevision(key string, mod int64) clientv3.Cmp {
	return etcd.Entry{Key: key, ModRevision: mod}.Unchanged()
}

// Absent compares that a key does not exist.
func Absent(key string) clientv3.Cmp { return etcd.Entry{Key: key}.NotRecreated() }

// NothingNewer compares that no key with a prefix was written after a revision.
func NothingNewer(prefix string, seen int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(prefix), "<", seen+1).WithPrefix()
}

// hold is a key on which all of a caller's transactions depend.
type hold struct {
	etcd.Entry
	lost error
}

type holdKey struct{}

// While returns a context whose transactions fail with lost once the key has changed.
func While(ctx context.Context, held etcd.Entry, lost error) context.Context {
	return context.WithValue(ctx, holdKey{}, hold{held, lost})
}

func (h hold) check(ctx context.Context, db *DB) error {
	now := Raw(h.Key)
	if _, err := db.Load(ctx, now); err != nil || now.ModRevision == h.ModRevision {
		return err
	}
	return h.lost
}
