package store

import (
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// entry is a key and its value as read; the key does not exist if mod is 0.
type entry struct {
	key   string
	value []byte
	mod   int64
	lease clientv3.LeaseID
	made  int64 // the revision at which the key was created
}

func (e entry) exists() bool { return e.mod != 0 }

// unchanged compares that the key has not changed since it was read, or still does not exist.
func (e entry) unchanged() clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(e.key), "=", e.mod)
}

// notRecreated compares only that the key was neither created nor deleted since.
func (e entry) notRecreated() clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(e.key), "=", e.made)
}

func entryOf(kv *mvccpb.KeyValue) entry {
	return entry{key: string(kv.Key), value: kv.Value, mod: kv.ModRevision, made: kv.CreateRevision, lease: clientv3.LeaseID(kv.Lease)}
}
