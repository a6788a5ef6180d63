package store

import (
	"testing"
	"time"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// FuzzTables: whatever is in etcd, the view either shows it or refuses it; it
// does not panic, and taking everything out again leaves nothing.
func FuzzTables(f *testing.F) {
	for _, seed := range []struct{ key, value string }{
		{"daemons/d1", `{"v":1,"pool_id":"p","incarnation":1,"capacity_bytes":100,"media":"file"}`},
		{"live/d1", `{"v":1,"incarnation":1,"free_bytes":50,"replicas":[{"replica_id":"r1"}],"missing":["r1"]}`},
		{"space/d1", `{"v":1,"reserved_bytes":9223372036854775807}`},
		{"logs/l1", `{"v":1,"name":"n","replicas":[{"replica_id":"r1","daemon_id":"d1","state":"present"},{"replica_id":"r1","daemon_id":"d2"}]}`},
		{"logs/l2", `{"v":1,"name":"n","replicas":[{"replica_id":"r1","daemon_id":"d1","state":"learner","replaces":"r2"}]}`},
		{"writers/l1", `{"v":1,"writer_id":"w","epoch":1}`},
		{"events/e1", `{"v":1,"kind":"replacement-done"}`},
		{"condemned/d1/r1", `{"v":1,"bytes":-1}`},
		{"condemned/d1", `{"v":1}`},
		{"daemons/", `{"v":2}`},
		{"daemons/d1", `[]`},
		{"", ``},
	} {
		f.Add(seed.key, seed.value)
	}
	f.Fuzz(func(t *testing.T, key, value string) {
		v, now := newView(time.Second), time.Now()
		keys := []string{schema.Prefix + key}
		for _, e := range []etcd.Entry{
			{Key: schema.Prefix + key, Value: []byte(value), ModRevision: 5},
			{Key: schema.PrefixDaemons + "d1", Value: []byte(`{"v":1,"pool_id":"p","capacity_bytes":1}`), ModRevision: 6},
			{Key: schema.PrefixLive + "d1", Value: []byte(`{"v":1}`), ModRevision: 7},
			{Key: schema.PrefixLogs + "l1", Value: []byte(`{"v":1,"name":"n","replicas":[{"replica_id":"r1","daemon_id":"d1","state":"present"}]}`), ModRevision: 8},
			{Key: schema.Prefix + key, Value: []byte(value), ModRevision: 9},
		} {
			if err := v.t.set(e, now); err != nil && e.ModRevision != 5 && e.ModRevision != 9 {
				t.Fatalf("%s: %v", e.Key, err)
			}
			keys = append(keys, e.Key)
		}
		v.Daemons()
		v.Logs()
		v.Condemned()
		v.t.tasksOf("d1", 0)
		v.t.reconcile("d1", []ReplicaSummary{{ReplicaID: "r1", LogID: "l1"}})
		v.unmarked()
		for _, k := range keys {
			v.t.remove(k, now)
		}
		if n := len(v.t.Daemons) + len(v.t.Logs) + len(v.t.names) + len(v.t.unmarked) + v.t.index.Len(); n != 0 {
			t.Fatalf("%d rows are left: %+v", n, v.t)
		}
	})
}
