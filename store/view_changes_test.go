package store

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/test/testseed"
)

// randomKeys are an etcd with a few daemons and logs, changed at random.
type randomKeys struct {
	*rand.Rand
	values map[string]string
	rev    int64
}

func (k *randomKeys) one(of ...string) string { return of[k.IntN(len(of))] }

func (k *randomKeys) daemon() string { return fmt.Sprint("d", k.IntN(6)) }

// event sets or removes a key as the servers do.
func (k *randomKeys) event() *clientv3.Event {
	log := fmt.Sprint("log", k.IntN(8))
	key, rec := "", any(nil)
	switch k.IntN(9) {
	case 0:
		key = schema.PrefixDaemons + k.daemon()
		rec = schema.DaemonRecord{Header: schema.NewHeader(), CapacityBytes: 1 << 30, Draining: k.IntN(3) == 0, Media: "file"}
	case 1, 2:
		d := k.daemon()
		live := schema.LiveRecord{Header: schema.NewHeader(), FreeBytes: k.Int64N(1 << 30), Health: Health{Status: k.one("ok", "ok", "read-only", "unreachable")}}
		for i := range 8 {
			r := fmt.Sprint("log", i, "-", k.IntN(3))
			if k.IntN(6) == 0 {
				live.Missing = append(live.Missing, r)
			}
			live.Replicas = append(live.Replicas, ReplicaSummary{ReplicaID: r, Epoch: k.Uint64N(2), DurableLSN: k.Uint64N(3), Suspect: k.IntN(9) == 0})
		}
		key, rec = schema.PrefixLive+d, live
	case 3:
		key, rec = schema.PrefixSpace+k.daemon(), schema.SpaceRecord{Header: schema.NewHeader(), ReservedBytes: k.Int64N(1 << 20)}
	case 4, 5:
		l := schema.LogRecord{Header: schema.NewHeader(), Name: "name of " + log, AckQuorum: 2, Epoch: k.Uint64N(3), ClosedEpoch: k.Uint64N(3)}
		for i, d := range k.Perm(6)[:3] {
			l.Replicas = append(l.Replicas, schema.ReplicaRecord{
				ReplicaID: fmt.Sprint(log, "-", i), DaemonID: fmt.Sprint("d", d), State: ReplicaState(k.one("present", "present", "allocated", "learner")),
			})
		}
		key, rec = schema.PrefixLogs+log, l
	case 6:
		key, rec = schema.PrefixWriters+log, schema.WriterRecord{Header: schema.NewHeader(), Writer: Writer{WriterID: log, Recovering: k.IntN(2) == 0}}
	case 7:
		d := k.daemon()
		key, rec = schema.PrefixCondemned+d+"/"+log+"-"+d, schema.CondemnedRecord{Header: schema.NewHeader(), LogID: log, Bytes: k.Int64N(1 << 20)}
	case 8:
		o := Operator{Kind: planner.Recover, State: planner.State(k.one("planned", "running", "done")), DaemonID: k.daemon(), LogID: log}
		key, rec = schema.PrefixTasks+"recover-"+log, schema.TaskRecord{Header: schema.NewHeader(), Operator: o}
	}
	k.rev++
	ev := &clientv3.Event{Type: mvccpb.PUT, Kv: &mvccpb.KeyValue{Key: []byte(key), ModRevision: k.rev}}
	if _, is := k.values[key]; is && k.IntN(3) == 0 {
		ev.Type = mvccpb.DELETE
		delete(k.values, key)
		return ev
	}
	k.values[key] = schema.Encode(rec)
	ev.Kv.Value = []byte(k.values[key])
	return ev
}

// tables are made of the keys as a new view's are.
func (k *randomKeys) tables(t *testing.T) *tables {
	t.Helper()
	out := newTables()
	for _, key := range slices.Sorted(maps.Keys(k.values)) {
		if err := out.set(etcd.Entry{Key: key, Value: []byte(k.values[key]), ModRevision: k.rev}, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// Everything that is updated incrementally equals the same computed from scratch, while
// daemons register, change and are lost, logs are created, opened, closed and deleted, and
// etcd is restored from a backup.
func TestIncrementalUpdatesEqualTheWhole(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	k := &randomKeys{Rand: rand.New(rand.NewPCG(seed, 1)), values: make(map[string]string)}
	v := newView(time.Hour)
	kept := keptDaemonsAndLogs{changes: v.Changes()}
	plans := planCache{changes: v.Changes()}
	copied := maps.Clone(k.values)
	for step := range 3000 {
		resp := &clientv3.WatchResponse{}
		for range 1 + k.IntN(4) {
			resp.Events = append(resp.Events, k.event())
		}
		if err := v.apply(resp); err != nil {
			t.Fatal(err)
		}
		switch k.IntN(300) {
		case 0:
			copied = maps.Clone(k.values)
		case 1:
			k.values = maps.Clone(copied)
			v.replace(k.tables(t), k.rev, v.core.End())
		}
		if k.IntN(3) > 0 {
			continue
		}
		kept.update()
		kept.compare(t, v)
		got, want := plans.update(v.t), v.t.planView()
		if !slices.EqualFunc(got.Daemons, want.Daemons, same) || !slices.EqualFunc(got.Logs, want.Logs, same) {
			t.Fatalf("step %d: the planner view is\n%+v\nnot\n%+v", step, got, want)
		}
		if got, want := v.Brake(),
			planner.Brake(want.Daemons, view.PlannerLimits(&v.t.Planner.Limits, 0)); got != want {
			t.Fatalf("step %d: brake %q, not %q", step, got, want)
		}
	}
}

func same[T any](a, b T) bool { return reflect.DeepEqual(a, b) }

// keptDaemonsAndLogs are kept by what Changes tells.
type keptDaemonsAndLogs struct {
	changes *Changes
	daemons map[string]*Daemon
	logs    map[string]*Log
}

func (k *keptDaemonsAndLogs) update() {
	now := k.changes.Next()
	if now.Anew {
		k.daemons, k.logs = make(map[string]*Daemon), make(map[string]*Log)
	}
	maps.Copy(k.daemons, now.Daemons)
	maps.Copy(k.logs, now.Logs)
	maps.DeleteFunc(k.daemons, func(_ string, d *Daemon) bool { return d == nil })
	maps.DeleteFunc(k.logs, func(_ string, l *Log) bool { return l == nil })
}

func (k *keptDaemonsAndLogs) compare(t *testing.T, v *View) {
	t.Helper()
	daemons, _ := v.Daemons()
	logs, _ := v.Logs()
	if len(daemons) != len(k.daemons) || len(logs) != len(k.logs) {
		t.Fatalf("%d daemons and %d logs are kept, not %d and %d", len(k.daemons), len(k.logs), len(daemons), len(logs))
	}
	for i := range daemons {
		if d := &daemons[i]; !same(d, k.daemons[d.DaemonID]) {
			t.Fatalf("daemon\n%+v is kept as\n%+v", d, k.daemons[d.DaemonID])
		}
	}
	for i := range logs {
		if l := &logs[i]; !same(l, k.logs[l.LogID]) {
			t.Fatalf("log\n%+v is kept as\n%+v", l, k.logs[l.LogID])
		}
	}
	operators, _ := v.Operators()
	want := len(v.t.Tasks) + len(v.Condemned())
	for _, o := range operators {
		if one, is := v.Operator(o.OperatorID); !is || one != o {
			t.Fatalf("operator %+v is also %+v", o, one)
		}
	}
	if len(operators) != want || !slices.IsSortedFunc(operators, func(a, b Operator) int { return strings.Compare(a.OperatorID, b.OperatorID) }) {
		t.Fatalf("%d operators are listed, not %d: %+v", len(operators), want, operators)
	}
}
