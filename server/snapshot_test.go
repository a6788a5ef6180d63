package server

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/testseed"
)

// The incrementally updated snapshot equals one computed from scratch after random changes
// of daemons and logs.
func TestSnapshotEqualsOneFromScratch(t *testing.T) {
	t.Parallel()
	seed := testseed.New(t)
	r := rand.New(rand.NewPCG(seed, 1))
	all := store.Changed{Anew: true, Daemons: make(map[string]*store.Daemon), Logs: make(map[string]*store.Log)}
	var kept snapshots
	kept.apply(all)
	for step := range 1000 {
		now := store.Changed{Revision: int64(step), Life: 1, Daemons: make(map[string]*store.Daemon), Logs: make(map[string]*store.Log)}
		for range r.IntN(4) {
			id := fmt.Sprint("x", r.IntN(12))
			now.Daemons[id], now.Logs[id] = randomDaemon(r, id), randomLog(r, id)
		}
		for id := range now.Daemons {
			all.Daemons[id], all.Logs[id] = now.Daemons[id], now.Logs[id]
		}
		all.Revision, all.Life = now.Revision, now.Life
		var fresh snapshots
		kept.apply(now)
		fresh.apply(all)
		if got, want := kept.copy(), fresh.copy(); !reflect.DeepEqual(got, want) {
			t.Fatalf("step %d:\n%+v\nnot\n%+v", step, got, want)
		}
		comparePages(t, r, &kept, &all)
	}
}

// comparePages checks a page of daemons and one of logs, each with random filters, against all
// daemons and logs.
func comparePages(t *testing.T, r *rand.Rand, kept *snapshots, all *store.Changed) {
	t.Helper()
	n, last := 1+r.IntN(5), fmt.Sprint("x", r.IntN(12))
	state, media, transport := pickOne(r, openapi.DaemonUp, openapi.DaemonDown), pickOne(r, openapi.MediaFile, openapi.MediaVolatile), openapi.TransportTCP
	var p openapi.ListDaemonsParams
	if r.IntN(2) == 0 {
		p.State = &state
	}
	if r.IntN(2) == 0 {
		p.Media = &media
	}
	if r.IntN(2) == 0 {
		p.Transport = &transport
	}
	var labels map[string]string
	if r.IntN(2) == 0 {
		labels = map[string]string{"zone": fmt.Sprint(r.IntN(3))}
	}
	var daemons []store.Daemon
	for _, id := range slices.Sorted(maps.Keys(all.Daemons)) {
		d := all.Daemons[id]
		if d == nil || id <= last || p.State != nil && string(state) != string(d.State) || p.Media != nil && string(media) != d.Media ||
			p.Transport != nil && !slices.Contains(d.Transports, string(transport)) || labels != nil && d.Labels["zone"] != labels["zone"] {
			continue
		}
		daemons = append(daemons, *d)
	}
	daemons = daemons[:min(n, len(daemons))]
	if got := kept.daemonPage(last, n, daemonFilters(&p, labels), narrowing{}); !slices.EqualFunc(got, daemons, same) {
		t.Fatalf("%d daemons after %s with %+v, %v:\n%+v\nnot\n%+v", n, last, p, labels, got, daemons)
	}

	q := openapi.ListLogsParams{}
	if r.IntN(2) == 0 {
		state := pickOne(r, openapi.LogOpen, openapi.LogClosed, openapi.LogDegraded)
		q.State = &state
	}
	if r.IntN(2) == 0 {
		daemon := fmt.Sprint("d", r.IntN(5))
		q.Daemon = &daemon
	}
	last = fmt.Sprint("n", r.IntN(100))
	var logs []store.Log
	for _, l := range all.Logs {
		if l == nil || l.Name <= last || q.State != nil && string(*q.State) != string(l.State) ||
			q.Daemon != nil && !slices.ContainsFunc(l.Replicas, func(r store.Replica) bool { return r.DaemonID == *q.Daemon }) {
			continue
		}
		logs = append(logs, *l)
	}
	slices.SortFunc(logs, func(a, b store.Log) int { return strings.Compare(a.Name, b.Name) })
	logs = logs[:min(n, len(logs))]
	if got := kept.logPage(last, n, logFilters(&q), narrowing{}); !slices.EqualFunc(got, logs, same) {
		t.Fatalf("%d logs after %s with %+v:\n%+v\nnot\n%+v", n, last, q, got, logs)
	}
}

func same[T any](a, b T) bool { return reflect.DeepEqual(a, b) }

func pickOne[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// randomDaemon is nil for one that is gone.
func randomDaemon(r *rand.Rand, id string) *store.Daemon {
	if r.IntN(4) == 0 {
		return nil
	}
	states := []store.DaemonState{store.DaemonUp, store.DaemonDown, store.DaemonDraining}
	d := &store.Daemon{
		DaemonID: id, State: states[r.IntN(3)], CapacityBytes: r.Int64N(100), FreeBytes: r.Int64N(100), ReservedBytes: r.Int64N(100),
		QuarantinedBytes: r.Int64N(100), Condemned: r.IntN(3), CondemnedBytes: r.Int64N(100), Media: "file", DownSince: time.Unix(1, 0),
		Labels: map[string]string{"zone": fmt.Sprint(r.IntN(3))}, Transports: []string{"tcp", "rdma"}[r.IntN(2):],
	}
	if r.IntN(3) == 0 {
		d.Media, d.Health, d.Quarantined = "volatile", store.Health{Status: "degraded"}, []string{"r"}
	}
	return d
}

func randomLog(r *rand.Rand, id string) *store.Log {
	if r.IntN(4) == 0 {
		return nil
	}
	states := []store.LogState{store.LogClosed, store.LogOpen, store.LogDegraded, store.LogRecovering, store.LogUnavailable}
	l := &store.Log{LogID: id, Name: fmt.Sprint("n", r.IntN(100), id), State: states[r.IntN(5)], AckQuorum: 2}
	for i := range 3 {
		rep := store.Replica{ReplicaID: fmt.Sprint(id, i), DaemonID: fmt.Sprint("d", i+r.IntN(3)), State: store.ReplicaPresent, Missing: r.IntN(9) == 0}
		if r.IntN(4) == 0 {
			rep.Lacks = store.LackDaemon
		}
		if i == 2 && r.IntN(4) == 0 {
			rep.State = store.ReplicaLearner
		}
		l.Replicas = append(l.Replicas, rep)
	}
	return l
}
