package store

import (
	"context"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
)

// notifyPrefix is outside the view: the records change every few seconds, and no transaction depends on them.
const notifyPrefix = "/graven-notify/"

// ReadNotifications calls found for each record about notifications whose key begins with a prefix.
//
// Errors: ErrUnavailable.
func (s *Store) ReadNotifications(
	ctx context.Context, prefix string, found func(key string, value []byte, revision int64),
) error {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	got, err := s.client.Get(ctx, notifyPrefix+prefix, clientv3.WithPrefix())
	if err != nil {
		return etcd.WrapError(ctx, "read the state of notifications", err)
	}
	for _, kv := range got.Kvs {
		found(strings.TrimPrefix(string(kv.Key), notifyPrefix), kv.Value, kv.ModRevision)
	}
	return nil
}

// SwapNotification replaces a record about notifications, or deletes it if the value is nil, unless the record has
// another revision. A negative revision matches any. It returns the new revision, or 0 if it has changed nothing.
//
// Errors: ErrUnavailable; ErrNoSpace.
func (s *Store) SwapNotification(ctx context.Context, key string, value []byte, revision int64) (int64, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	key = notifyPrefix + key
	write := clientv3.OpPut(key, string(value))
	if value == nil {
		write = clientv3.OpDelete(key)
	}
	tx := s.client.Txn(ctx)
	if revision >= 0 {
		tx = tx.If(clientv3.Compare(clientv3.ModRevision(key), "=", revision))
	}
	done, err := tx.Then(write).Commit()
	if err != nil {
		return 0, etcd.WrapError(ctx, "write the state of notifications", err)
	}
	if !done.Succeeded {
		return 0, nil
	}
	return done.Header.Revision, nil
}
