package etcd

import (
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Entry is a key and its value as read from etcd. The key does not exist if ModRevision is 0.
type Entry struct {
	Key            string
	Value          []byte
	ModRevision    int64
	Lease          clientv3.LeaseID
	CreateRevision int64 // the revision at which the key was created
}

// Exists reports whether the key existed when it was read.
func (e Entry) Exists() bool { return e.ModRevision != 0 }

// Unchanged compares that the key has not changed since it was read, or still does not exist.
func (e Entry) Unchanged() clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(e.Key), "=", e.ModRevision)
}

// NotRecreated compares only that the key was neither created nor deleted since.
func (e Entry) NotRecreated() clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(e.Key), "=", e.CreateRevision)
}

// EntryOf converts a key and value from a response of etcd.
func EntryOf(kv *mvccpb.KeyValue) Entry {
	return Entry{Key: string(kv.Key), Value: kv.Value, ModRevision: kv.ModRevision, CreateRevision: kv.CreateRevision, Lease: clientv3.LeaseID(kv.Lease)}
}
