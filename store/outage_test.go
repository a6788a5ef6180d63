package store

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/history"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/test/await"
)

func tellingsOfOutages() (all []telling) {
	for test, kinds := range map[string][]JournalKind{
		"TestOutageAcrossLeaders": {JournalDaemonDown, JournalDaemonUp, JournalQuorumLost, JournalQuorumBack},
		"TestLostGateway":         {JournalGatewayLost, JournalGatewayBack, JournalStoreFailing, JournalStoreBack},
		"TestFlapping":            {JournalDaemonRestarted},
	} {
		for _, kind := range kinds {
			all = append(all, telling{kind: kind, in: [2]string{"outage_test.go", test}})
		}
	}
	return all
}

// leading runs a server that tells outages.
func leading(t *testing.T, e *Embedded, gather time.Duration) (*Store, func()) {
	t.Helper()
	s, stop, err := start(e, Options{ServerName: planning, GatherOutages: gather, RecoverAfter: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return s, stop
}

// awaitEntry waits until the journal has n entries of a kind, and returns the newest, whose text must match.
func awaitEntry(t *testing.T, s *Store, kind JournalKind, n int, pattern string) JournalEntry {
	t.Helper()
	var all []JournalEntry
	await.Until(t, string(kind), func() bool {
		all, _ = s.view.Journal(JournalFilter{Kinds: []JournalKind{kind}})
		return len(all) >= n
	})
	if len(all) != n || !regexp.MustCompile(pattern).MatchString(all[0].Detail) {
		t.Fatalf("want %d entries, the newest like %s: %+v", n, pattern, all)
	}
	return all[0]
}

func awaitNoOutages(t *testing.T, s *Store) {
	t.Helper()
	await.Until(t, "no outage on record", func() bool {
		s.view.core.RLock()
		defer s.view.core.RUnlock()
		return len(s.view.t.outages.rows)+len(s.view.t.outages.since) == 0
	})
}

// The next leader tells what happened without one, and the end of what the last one has told.
func TestOutageAcrossLeaders(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for time-outs and elections of etcd")
	}
	t.Parallel()
	e := own(t, t.TempDir())
	silent, stopSilent := leading(t, e, time.Hour)
	var ds []RegisterRequest
	for _, id := range []string{"d1", "d2", "d3", "d4"} {
		ds = append(ds, daemon(t, silent, func(r *RegisterRequest) { r.DaemonID = id }))
	}
	const logs = recordSubjects + 10
	for i := range logs {
		if _, err := silent.CreateLog(t.Context(), CreateLogRequest{Name: fmt.Sprintf("l%03d", i), Daemons: []string{"d1", "d2", "d3"}, AckQuorum: 2, CapacityBytes: 1 << 20}); err != nil {
			t.Fatal(err)
		}
	}
	expire(t, silent, schema.PrefixLive+"d2")
	expire(t, silent, schema.PrefixLive+"d3")
	if err := silent.Leave(t.Context(), "d4", 1); err != nil {
		t.Fatal(err)
	}
	stopSilent()

	s, stop := leading(t, e, time.Second)
	down := awaitEntry(t, s, JournalDaemonDown, 1, `^3 daemons \(d2, d3, d4\) are down: no heartbeat; stopped$`)
	lost := awaitEntry(t, s, JournalQuorumLost, 1, `^260 logs \(l000, l001, l002, l003, l004 and 255 more\) can't be written: 1 of 3 replicas are complete$`)
	if down.Place() > lost.Place() || len(lost.Logs) != maxSubjects {
		t.Errorf("the cause does not come first, or the entry is not bounded: %+v, %+v", down, lost)
	}
	for _, f := range []JournalFilter{{Daemon: "d3"}, {Log: "l007"}} {
		f.Kinds = []JournalKind{JournalDaemonDown, JournalQuorumLost}
		if found, _ := s.view.Journal(f); len(found) != 1 {
			t.Errorf("%+v finds %d entries", f, len(found))
		}
	}
	if l, _ := s.view.Log("l000"); s.view.UnavailableSince(l.LogID).IsZero() {
		t.Error("it is not known since when the log is unavailable")
	}
	stop()

	s, _ = leading(t, e, time.Second)
	back := func(r RegisterRequest) {
		t.Helper()
		r.Incarnation++
		if _, err := s.Register(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	back(ds[1])
	if up := awaitEntry(t, s, JournalDaemonUp, 1, `^daemon d2 is back after \d+s$`); up.DaemonID != "d2" {
		t.Errorf("%+v", up)
	}
	awaitEntry(t, s, JournalQuorumBack, 1, `^260 logs .* can be written again after \d+s: 2 of 3 replicas are complete$`)
	if err := s.DeleteDaemon(t.Context(), "d4", false, 0); err != nil {
		t.Fatal(err)
	}
	back(ds[2])
	awaitNoOutages(t, s)
	awaitEntry(t, s, JournalDaemonUp, 2, `^daemon d3 is back`)
	awaitEntry(t, s, JournalDaemonDown, 1, "")
}

// toldOutage is a daemon that is on record as away, and is back.
type toldOutage struct {
	back []*outage
	rows map[string]outageRow
}

func newToldOutage(t *testing.T) *toldOutage {
	t.Helper()
	id, key := daemonReq(t).DaemonID, schema.PrefixOutages+uuid.NewString()
	if err := byHand(t.Context(), key, schema.OutageRecord{Header: schema.NewHeader(), Kind: schema.OutageDaemon, Since: map[string]int64{id: 1}}); err != nil {
		t.Fatal(err)
	}
	rec, e := recordOf[schema.OutageRecord](t, key)
	is := resourceState{name: id}
	return &toldOutage{[]*outage{{resource: resource{schema.OutageDaemon, id}, resourceState: is, after: is}}, map[string]outageRow{key: {rec, e.ModRevision}}}
}

// entries checks how many the journal has about it.
func (o *toldOutage) entries(t *testing.T, want int) error {
	t.Helper()
	s := shared.store
	if err := s.view.WaitRevision(t.Context(), etcdRevision(t, s)); err != nil {
		return err
	}
	all, _ := s.view.Journal(JournalFilter{Daemon: o.back[0].id})
	return equal("entries", len(all), want)
}

func outageRaces() []race {
	return []race{
		{"tell outages", "told meanwhile", schema.TableOutages, func(t *testing.T, p *plan) error {
			rev := etcdRevision(t, shared.store)
			o := newToldOutage(t)
			return errors.Join(answered((&leader{s: shared.edges}).recordOutageStarts(p.in(t.Context()), o.back, rev), nil), o.entries(t, 0))
		}},
		{"tell outages", "ended meanwhile", schema.TableOutages, func(t *testing.T, p *plan) error {
			o := newToldOutage(t)
			p.before = func() error { return (&leader{s: shared.store}).recordOutageEnds(t.Context(), o.back, o.rows) }
			return errors.Join(answered((&leader{s: shared.edges}).recordOutageEnds(p.in(t.Context()), o.back, o.rows), nil), o.entries(t, 1))
		}},
		{"tell outages", "another leader", schema.TableElection, func(t *testing.T, p *plan) error {
			o, lead := newToldOutage(t), elected(t)
			p.before = lead.deposed(t)
			return errors.Join(answered(lead.recordOutageEnds(p.in(t.Context()), o.back, o.rows), nil), o.entries(t, 0))
		}},
	}
}

func lostOfOutages() []lostAnswer {
	return []lostAnswer{{action: "tell outages", stage: func(t *testing.T, _ *Store) (lostCall, func() error) {
		o := newToldOutage(t)
		return led(elected(t), func(ctx context.Context, l *leader) error { return l.recordOutageEnds(ctx, o.back, o.rows) }), func() error { return o.entries(t, 1) }
	}}}
}

func TestLostGateway(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for time-outs")
	}
	t.Parallel()
	s, _ := leading(t, own(t, t.TempDir()), time.Second)
	v, ctx := makeVolume(t, s), t.Context()
	entry := listHost(t, s, v, HostEnter, "h2")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	isLost := func(when string, want bool) {
		t.Helper()
		now, _ := s.view.Volume(v.Name)
		if g := now.LostGateway; (g != nil) != want || want && (g.Host != "h2" || len(s.view.SumVolumes().Notable) != 1) {
			t.Fatalf("%s: %+v", when, g)
		}
	}
	isLost("before its first gateway", false)
	must(s.CloseLog(ctx, ref(open(t, s, v.Log.LogID, onHost("h2", entry, false)))))
	isLost("after one was stopped", false)

	o := open(t, s, v.Log.LogID, onHost("h2", entry, false))
	must(s.ReportVolume(ctx, v.Name, ref(o), VolumeReport{StoreError: "no route to the store"}))
	awaitEntry(t, s, JournalStoreFailing, 1, "^volume "+v.Name+" can't use its store: no route to the store$")
	must(s.ReportVolume(ctx, v.Name, ref(o), VolumeReport{}))
	awaitEntry(t, s, JournalStoreBack, 1, `can use its store again after \d+s$`)
	isLost("while it is served", false)

	expire(t, s, schema.PrefixWriters+v.Log.LogID)
	isLost("after its lease", true)
	if e := awaitEntry(t, s, JournalGatewayLost, 1, "has lost its gateway: no renewal from host h2$"); e.Volume != v.Name {
		t.Errorf("%+v", e)
	}
	for _, other := range []func(*OpenLogRequest){func(r *OpenLogRequest) { r.Recovering = true }, func(r *OpenLogRequest) { r.Volume, r.Name = true, "volume command" }} {
		o := open(t, s, v.Log.LogID, other)
		isLost("while another process has it", true)
		must(s.CloseLog(ctx, ref(o)))
		isLost("after another process", true)
	}
	o = open(t, s, v.Log.LogID, onHost("h2", entry, false))
	awaitEntry(t, s, JournalGatewayBack, 1, `no longer lacks a gateway after \d+s: served on host h2$`)
	must(s.CloseLog(ctx, ref(o)))
	isLost("after the next one was stopped", false)

	must(s.AnnounceGateway(ctx, v.Name, entry, HostGateway{}, true))
	isLost("after it was stopped under its clients", true)
	must(s.ReleaseHost(ctx, v.Name, entry))
	isLost("after its release", false)
	awaitNoOutages(t, s)
}

func TestFlapping(t *testing.T) {
	t.Parallel()
	s := shared.store
	r := daemon(t, s)
	register := func(restarted, flapping bool) {
		t.Helper()
		if restarted {
			r.Incarnation++
		}
		if _, err := s.Register(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		if d, _ := s.view.Daemon(r.DaemonID); d.Flapping(time.Now()) != flapping || d.Flapping(time.Now().Add(FlapWindow)) || len(d.Returns) > FlapReturns {
			t.Fatalf("incarnation %d: %v", r.Incarnation, d.Returns)
		}
	}
	for range FlapReturns { // neither is a return
		register(false, false)
		if err := s.Leave(t.Context(), r.DaemonID, r.Incarnation); err != nil {
			t.Fatal(err)
		}
		register(true, false)
	}
	expire(t, s, schema.PrefixLive+r.DaemonID)
	register(false, false)
	register(true, false)
	for range 5 {
		register(true, true)
	}
	if all, _ := s.view.Journal(JournalFilter{Daemon: r.DaemonID, Kinds: []JournalKind{JournalDaemonRestarted}}); len(all) != 2 || !strings.Contains(all[0].Detail, "is flapping") {
		t.Errorf("%+v", all)
	}
}

// What a writer reports to one server is in the history of another.
func TestActivityIsShared(t *testing.T) {
	t.Parallel()
	const step = 100 * time.Millisecond
	e := own(t, t.TempDir())
	var servers []*Store
	for _, name := range []string{"a", "b"} {
		s, stop, err := start(e, Options{ServerName: name, HistoryStep: step})
		if err != nil {
			t.Fatal(err)
		}
		defer stop()
		servers = append(servers, s)
	}
	s := servers[0]
	l := makeLog(t, s)
	w := ref(open(t, s, l.LogID))
	w.Log, w.Activity = l.Name, history.Activity{Appends: 100, Bytes: 1000, Took: time.Second, During: time.Millisecond}
	if _, err := s.Renew(t.Context(), w); err != nil {
		t.Fatal(err)
	}
	if err := s.CloseLog(t.Context(), w); err != nil {
		t.Fatal(err)
	}
	for _, s := range servers {
		await.Until(t, "200 appends of 10 ms", func() bool {
			points, _ := s.view.History(s.view.LogIDs(l.Replicas[0].DaemonID), history.Steps)
			sum := 0.0
			for _, p := range points {
				if p.Latency.Round(time.Millisecond) == 10*time.Millisecond {
					sum += p.Appends * step.Seconds()
				}
			}
			return sum > 199 && sum < 201
		})
	}
}

// A write has a bounded number of logs, and the others are not lost.
func TestActivityOfManyLogs(t *testing.T) {
	t.Parallel()
	var a activity
	var ids []string
	now := time.Now()
	for i := range maxShared + 5 {
		ids = append(ids, uuid.NewString())
		a.add(ids[i], history.Activity{Appends: 1 << 30, Bytes: 1 << 40, Took: time.Hour}, history.GuestActivity{}, now.Add(time.Duration(i)))
	}
	first, second := a.take(now), a.take(now)
	if len(first.Logs) != maxShared || len(schema.Encode(first)) > 256<<10 || slices.ContainsFunc(ids[maxShared:], func(id string) bool { return second.Logs[id][0] == 0 }) {
		t.Errorf("%d logs in %d bytes, then %d", len(first.Logs), len(schema.Encode(first)), len(second.Logs))
	}
}
