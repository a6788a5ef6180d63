package store

import (
	"context"
	"errors"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/volume/hostlist"
)

// guard gives the cluster's record the version that its first clone would give it.
func guard(s *Store) error {
	s.view.mu.Lock()
	s.view.t.schema.guarded = true
	s.view.mu.Unlock()
	return s.changeSchema(context.Background())
}

// Each kind of record that a server without clones would mishandle asks for the guard, and what such a server writes itself does not.
func TestGuardedRecords(t *testing.T) {
	t.Parallel()
	v, one, two := current(), []VolumeStore{{URL: "a"}}, []VolumeStore{{URL: "a"}, {URL: "b"}}
	hosts := func(all ...hostlist.Entry) hostsRecord {
		return hostsRecord{version: v, List: hostlist.List{Entries: all}}
	}
	for _, c := range []struct {
		name, key string
		rec       any
		want      bool
	}{
		{"an origin", cloneKey("v", "c"), cloneRecord{version: v}, true},
		{"a clone", prefixVolumes + "v", volumeRecord{version: v, Stores: one, Origin: &VolumeOrigin{}}, true},
		{"a retired origin", prefixRetired + "v", retiredRecord{version: v}, true},
		{"a snapshot", prefixSnapshots + "v", snapshotsRecord{version: v, Snapshots: []Snapshot{{}}}, true},
		{"copies", prefixCopies + "v", copySetRecord{version: v}, true},
		{"a move", prefixVolumes + "v", volumeRecord{version: v, Stores: two}, true},
		{"a former store", prefixVolumes + "v", volumeRecord{version: v, Stores: one, Former: []FormerStore{{}}}, true},
		{"a pin", prefixHosts + "v", hosts(hostlist.Entry{Pinned: true}), true},
		{"a migration", prefixHosts + "v", hosts(hostlist.Entry{}, hostlist.Entry{}), true},
		{"a replaced log", prefixLogs + "l", logRecord{version: v, EpochsFrom: 7}, true},
		{"a log", prefixLogs + "l", logRecord{version: v}, false},
		{"a volume of format 2", prefixVolumes + "v", volumeRecord{version: v, Stores: one, InitialFormat: 2}, false},
		{"a resized volume", prefixSnapshots + "v", snapshotsRecord{version: v}, false},
		{"a gateway's own entry", prefixHosts + "v", hosts(hostlist.Entry{}), false},
	} {
		all := newTables()
		if err := all.set(entry{key: c.key, value: []byte(encode(c.rec)), mod: 1}, time.Now()); err != nil || all.schema.guarded != c.want {
			t.Errorf("%s: guarded is %t: %v", c.name, all.schema.guarded, err)
		}
	}
}

// The version follows the records and the servers that run, and no change of it begins a cluster generation.
func TestSchemaFollowsServers(t *testing.T) {
	t.Parallel()
	e, ctx := own(t, t.TempDir()), t.Context()
	do := func(op clientv3.Op) {
		t.Helper()
		if err := handed(e.Client.Do(ctx, op)); err != nil {
			t.Fatal(err)
		}
	}
	run := func(o Options) (*Store, func()) {
		t.Helper()
		s, stop, err := start(e, o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(stop)
		return s, stop
	}
	do(put(prefixRetired+"v", retiredRecord{version: current()})) // by the previous release
	s, _ := run(Options{})
	becomes := func(when string, want int) {
		t.Helper()
		eventually(t, when, func() bool { return recordedCluster(t, s).V == want })
	}
	becomes("after the upgrade", guardedSchema)
	do(put(prefixServers+"previous", serverRecord{current(), clonesLevel}))
	becomes("beside the previous release", schema)
	do(clientv3.OpPut(keyElection+"/older", "h2:4711"))
	becomes("beside that and one without clones", guardedSchema)
	do(clientv3.OpDelete(keyElection + "/older"))
	becomes("when that has gone", schema)
	do(clientv3.OpDelete(prefixServers + "previous"))
	becomes("when both have gone", guardedSchema)
	_, stop := run(Options{AllowDowngrade: true})
	becomes("before a downgrade", schema)
	stop()
	becomes("when that is called off", guardedSchema)

	rec := recordedCluster(t, s)
	if rec.Life != 0 || rec.ClusterID != s.ClusterID() {
		t.Errorf("the cluster's record is %+v", rec)
	}
	rec.V++
	if _, err := decode[clusterRecord](keyCluster, []byte(encode(rec))); err == nil {
		t.Error("the record of a later release was read")
	}
}

// dueGuard has two servers without loops see a cluster that lacks its guard.
func dueGuard(t *testing.T) (edge, other *Store) {
	t.Helper()
	edge, other = freshPair(t)
	err := errors.Join(loaded(other.loadIdentity(t.Context(), newGeneration{})),
		handed(other.client.Do(t.Context(), put(prefixRetired+"v", retiredRecord{version: current()}))))
	for _, s := range []*Store{edge, other} {
		_, failed := s.fillView(t.Context(), nil)
		err = errors.Join(err, failed)
	}
	if err != nil {
		t.Fatal(err)
	}
	return edge, other
}

func schemaRaces() []race {
	return []race{
		{"change schema", "a new generation", tableCluster, func(t *testing.T, p *plan) error {
			edge, other := dueGuard(t)
			p.before = func() error { return loaded(other.loadIdentity(t.Context(), newGeneration{least: 1})) }
			return errors.Join(edge.changeSchema(p.in(t.Context())), equal("life", recordedCluster(t, other).Life, 1))
		}},
		{"change schema", "a server of the previous release starts", tableServers, func(t *testing.T, p *plan) error {
			edge, other := dueGuard(t)
			p.before = func() error {
				return handed(other.client.Do(t.Context(), put(prefixServers+"previous", serverRecord{current(), clonesLevel})))
			}
			return errors.Join(edge.changeSchema(p.in(t.Context())), equal("version", recordedCluster(t, other).V, schema))
		}},
	}
}

func lostOfSchema() []lostAnswer {
	return []lostAnswer{{action: "change schema", servers: dueGuard, stage: func(t *testing.T, s *Store) (lostCall, func() error) {
		before := versionOf(t, s, keyCluster)
		return func(ctx context.Context, s *Store) (any, error) { return nil, s.changeSchema(ctx) }, func() error {
			return errors.Join(equal("version", recordedCluster(t, s).V, guardedSchema), equal("writes", versionOf(t, s, keyCluster), before+1))
		}
	}}}
}
