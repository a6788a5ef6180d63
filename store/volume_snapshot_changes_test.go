package store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// longList is a volume with many snapshots, and its gateway.
type longList struct {
	t      *testing.T
	s      *Store
	v      *Volume
	w      WriterRef
	all    []Snapshot
	number int64
}

func newLongList(t *testing.T, s *Store, n int) *longList {
	t.Helper()
	l := &longList{t: t, s: s}
	l.v, l.w = servedVolume(t, s)
	for range n {
		l.take()
	}
	l.report()
	return l
}

func (l *longList) take() {
	l.number++
	l.all = append(l.all, snapshot(fmt.Sprintf("hourly-%d", l.number)))
}

func (l *longList) next(deleting ...string) SnapshotReport {
	l.number++
	r := listed(l.number, l.all...)
	r.Deleting, r.Waits = deleting, len(deleting) == 0
	return r
}

// report reports the list, and checks that the view has it.
func (l *longList) report(deleting ...string) {
	l.t.Helper()
	if err := l.s.ReportSnapshots(l.t.Context(), l.v.VolumeID, l.w, l.next(deleting...)); err != nil {
		l.t.Fatal(err)
	}
	l.isShownBy(l.s)
}

func (l *longList) isShownBy(s *Store) {
	l.t.Helper()
	if err := s.View().WaitRevision(l.t.Context(), etcdRevision(l.t, s)); err != nil {
		l.t.Fatal(err)
	}
	if got, _ := s.View().Snapshots(l.v.VolumeID); !slices.Equal(got, l.all) {
		l.t.Fatalf("after report %d, the view has %d snapshots that differ from the %d reported ones", l.number, len(got), len(l.all))
	}
}

// whole returns the list as servers of the previous release read it.
func (l *longList) whole() schema.SnapshotsRecord {
	l.t.Helper()
	es, _, err := l.s.db.Read(l.t.Context(), schema.PrefixSnapshots+l.v.VolumeID)
	rec, bad := txn.DecodeIf[schema.SnapshotsRecord](es[0])
	if err := errors.Join(err, bad); err != nil {
		l.t.Fatal(err)
	}
	return rec
}

func (l *longList) isWhole() bool {
	return slices.EqualFunc(l.whole().Snapshots, l.all, func(a, b Snapshot) bool { return a.SnapshotID == b.SnapshotID })
}

// written returns how many bytes about the volume's snapshots f adds to etcd's history.
func (l *longList) written(f func()) (n int) {
	l.t.Helper()
	ctx, end := l.t.Context(), schema.Prefix+"end/"+l.v.VolumeID
	from := etcdRevision(l.t, l.s) + 1
	f()
	if err := errors.Join(handed(l.s.client.Do(ctx, clientv3.OpPut(end, ""))), handed(l.s.client.Do(ctx, clientv3.OpDelete(end)))); err != nil {
		l.t.Fatal(err)
	}
	for got := range l.s.client.Watch(ctx, schema.Prefix, clientv3.WithPrefix(), clientv3.WithRev(from)) {
		for _, e := range got.Events {
			switch key := string(e.Kv.Key); {
			case key == end:
				return n
			case strings.HasSuffix(key, l.v.VolumeID):
				n += len(key) + len(e.Kv.Value)
			}
		}
	}
	l.t.Fatal("the watch has ended")
	return 0
}

// guardedStore returns a server with an etcd of its own that refuses servers of the previous release, and a function that lets one come or go.
func guardedStore(t *testing.T) (s *Store, e *Embedded, previous func(runs bool)) {
	t.Helper()
	e = own(t, t.TempDir())
	s, stop, err := start(e, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	previous = func(runs bool) {
		t.Helper()
		op, want := clientv3.OpDelete(schema.PrefixServers+"previous"), schema.GuardedVersion
		if runs {
			op, want = txn.Put(schema.PrefixServers+"previous",
				schema.ServerRecord{Header: schema.NewHeader(), Level: view.ClonesLevel}), schema.Version
		}
		if err := handed(e.Client.Do(t.Context(), op)); err != nil {
			t.Fatal(err)
		}
		await.Until(t, "the schema changes", func() bool { return recordedCluster(t, s).V == want })
	}
	if err := handed(e.Client.Do(t.Context(),
		txn.Put(schema.PrefixRetired+"v", schema.RetiredRecord{Header: schema.NewHeader()}))); err != nil {
		t.Fatal(err)
	}
	previous(false)
	return s, e, previous
}

func TestLongListOfSnapshotsWritesLittle(t *testing.T) {
	t.Parallel()
	s, _, previous := guardedStore(t)
	l := newLongList(t, s, MaxSnapshots)
	list := len(schema.Encode(l.whole()))
	const reports = 20
	busy := func() {
		for range reports {
			l.all[len(l.all)-1].AloneBytes += 1 << 20
			l.report()
		}
	}
	if n := l.written(busy); n > reports*400 {
		t.Errorf("%d reports of a busy volume have written %d bytes", reports, n)
	}
	rotate := func() {
		for range 5 {
			l.report(l.all[0].SnapshotID)
			l.all = l.all[1:]
			l.report()
			l.take()
			l.report()
		}
	}
	if n := l.written(rotate); n > list/4 {
		t.Errorf("five snapshots in the place of the oldest have written %d bytes; the list has %d", n, list)
	}
	previous(true)
	if n := l.written(busy); n > reports*400 {
		t.Errorf("beside the previous release, %d reports have written %d bytes", reports, n)
	}
}

// Servers of the previous release know only the whole list.
func TestSnapshotsBesideThePreviousRelease(t *testing.T) {
	t.Parallel()
	s, e, previous := guardedStore(t)
	l := newLongList(t, s, 100)
	l.take()
	l.report()
	previous(true)
	if !l.isWhole() {
		t.Fatal("such a server is admitted, and does not see the newest snapshot")
	}
	l.all = l.all[1:]
	if l.report(); !l.isWhole() {
		t.Fatal("it does not see a deletion")
	}

	l.all[0].AloneBytes = 1
	l.report()
	l.take()
	l.all[0].AloneBytes = 2
	l.number++
	itsList := txn.Put(schema.PrefixSnapshots+l.v.VolumeID, schema.SnapshotsRecord{
		Header: schema.NewHeader(), Epoch: l.w.Epoch, Number: l.number, Snapshots: l.all,
	})
	if err := handed(e.Client.Do(t.Context(), itsList)); err != nil {
		t.Fatal(err)
	}
	l.isShownBy(s)
	l.all[1].AloneBytes = 3
	l.report()

	// It deletes the volume.
	for _, op := range (&records.Volume{
		ID:    l.v.VolumeID,
		Entry: etcd.Entry{Key: schema.PrefixVolumes + l.v.VolumeID},
	}).Records() {
		if table, _ := schema.SplitKey(string(op.KeyBytes())); table == schema.TableVolumes || table == schema.TableSnapshots {
			if err := handed(e.Client.Do(t.Context(), op)); err != nil {
				t.Fatal(err)
			}
		}
	}
	previous(false)
	if left, err := e.Client.Get(t.Context(), schema.Prefix+"snapshot", clientv3.WithPrefix()); err != nil || left.Count > 0 {
		t.Errorf("left of the deleted volume: %v, %v", left, err)
	}
}

// Whatever changes, the server and one that starts later show the last report, and no older one replaces it.
func TestChangesOfSnapshotsAddUp(t *testing.T) {
	t.Parallel()
	s, e, _ := guardedStore(t)
	l := newLongList(t, s, 60)
	rng := rand.New(rand.NewPCG(1, 2))
	for range 80 {
		late := l.next()
		switch i := rng.IntN(len(l.all)); rng.IntN(9) {
		case 0, 1:
			l.take()
		case 2:
			l.all = slices.Delete(l.all, i, i+1)
		case 3:
			l.all = l.all[:len(l.all)-1]
		case 4: // as after a recovery
			l.all[i], l.all[0] = l.all[0], l.all[i]
		default:
			l.all[i].AloneBytes = rng.Int64N(3)
		}
		l.report()
		if err := s.ReportSnapshots(t.Context(), l.v.VolumeID, l.w, late); err != nil {
			t.Fatal(err)
		}
		l.isShownBy(s)
	}
	later, stop, err := start(e, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	l.isShownBy(later)
}

// unsettled has two servers without loops see a list with changes, and a server of the previous release that waits to be admitted.
func unsettled(t *testing.T) (edge, other *Store) {
	t.Helper()
	edge, other = dueGuard(t)
	if err := other.changeSchema(t.Context()); err != nil {
		t.Fatal(err)
	}
	putAll(t, other,
		txn.Put(schema.PrefixServers+"previous", schema.ServerRecord{
			Header: schema.NewHeader(), Level: view.ClonesLevel,
		}),
		txn.Put(schema.PrefixSnapshots+"v", schema.SnapshotsRecord{
			Header: schema.NewHeader(), Number: 1,
			Snapshots: []Snapshot{snapshot("a")},
		}), added(2))
	return edge, other
}

// added writes changes of the list of unsettled.
func added(number int64) clientv3.Op {
	return txn.Put(schema.PrefixSnapshotChanges+"v", schema.SnapshotChangesRecord{
		Header: schema.NewHeader(), BaseNumber: 1, Number: number, Added: []Snapshot{snapshot("b")},
	})
}

func putAll(t *testing.T, s *Store, ops ...clientv3.Op) {
	t.Helper()
	if _, err := s.client.Txn(t.Context()).Then(ops...).Commit(); err != nil {
		t.Error(err)
	}
}

// hasList checks the number of the list of unsettled.
func hasList(t *testing.T, s *Store, number int64) error {
	t.Helper()
	es, _, err := s.db.Read(t.Context(), schema.PrefixSnapshots+"v", schema.PrefixSnapshotChanges+"v")
	if err != nil {
		return err
	}
	l, err := records.DecodeSnapshotList(es[0], es[1])
	if err != nil {
		return err
	}
	return equal("number", l.Number, number)
}

func snapshotChangeRaces() []race {
	s := shared.store
	settles := func(meanwhile ...clientv3.Op) func(*testing.T, *plan) error {
		return func(t *testing.T, p *plan) error {
			edge, other := unsettled(t)
			p.before = func() error { putAll(t, other, meanwhile...); return nil }
			return errors.Join(edge.mergeSnapshotChanges(p.in(t.Context()), "v"), hasList(t, other, 3))
		}
	}
	// announce writes what a report would, also while the shared etcd admits older servers.
	announce := func(t *testing.T, v *Volume, w WriterRef) func() error {
		return func() error {
			base, _ := recordOf[schema.SnapshotsRecord](t, schema.PrefixSnapshots+v.VolumeID)
			next := *base
			next.Epoch, next.Number, next.Deleting = w.Epoch, 9, []string{base.Snapshots[0].SnapshotID}
			return handed(s.client.Do(t.Context(),
				txn.Put(schema.PrefixSnapshotChanges+v.VolumeID, schema.DiffSnapshots(base, &next))))
		}
	}
	return []race{
		{"settle snapshots", "more changes", schema.TableSnapshotChanges, settles(added(3))},
		{
			"settle snapshots", "a list of an older server", schema.TableSnapshots,
			settles(txn.Put(schema.PrefixSnapshots+"v", schema.SnapshotsRecord{Header: schema.NewHeader(), Number: 3})),
		},
		{"change schema", "a snapshot is taken", schema.TableSnapshotChanges, func(t *testing.T, p *plan) error {
			edge, other := unsettled(t)
			putAll(t, other, clientv3.OpDelete(schema.PrefixSnapshotChanges+"v"))
			_, err := edge.fillView(t.Context(), nil)
			p.before = func() error { putAll(t, other, added(2)); return nil }
			return errors.Join(err, edge.changeSchema(p.in(t.Context())), equal("version", recordedCluster(t, other).V, schema.GuardedVersion))
		}},
		{"ReportSnapshots", "newer changes arrive meanwhile", schema.TableSnapshotChanges, func(t *testing.T, p *plan) error {
			v, w := withSnapshot(t, s)
			p.before = announce(t, v, w)
			err := shared.edges.ReportSnapshots(p.in(t.Context()), v.VolumeID, w, listed(2, snapshot("b")))
			rec, _ := recordOf[schema.SnapshotChangesRecord](t, schema.PrefixSnapshotChanges+v.VolumeID)
			return errors.Join(err, equal("kept", rec != nil, true))
		}},
		{"ReportSnapshots", "an older server is admitted meanwhile", schema.TableCluster, func(t *testing.T, p *plan) error {
			other, e, previous := guardedStore(t)
			l := newLongList(t, other, 60)
			edge, stop, err := startOn(edgeClient(e.Client, nil), e.Lease, Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer stop()
			p.at = schema.TableSnapshotChanges
			l.take()
			p.before = func() error { previous(true); return nil }
			return errors.Join(edge.ReportSnapshots(p.in(t.Context()), l.v.VolumeID, l.w, l.next()), equal("whole", l.isWhole(), true))
		}},
		{"CreateLog", "the deletion of its snapshot announced in a long list", schema.TableSnapshotChanges, func(t *testing.T, p *plan) error {
			v, w := withSnapshot(t, s)
			p.before = announce(t, v, w)
			return answered(cloning(p.in(t.Context()), shared.edges, cloneReq(t, s, v)), ErrConflict)
		}},
	}
}

func lostOfSnapshotChanges() []lostAnswer {
	return []lostAnswer{{action: "settle snapshots", servers: unsettled, stage: func(t *testing.T, s *Store) (lostCall, func() error) {
		return func(ctx context.Context, s *Store) (any, error) { return nil, s.mergeSnapshotChanges(ctx, "v") }, func() error {
			return errors.Join(hasList(t, s, 2), equal("writes", versionOf(t, s, schema.PrefixSnapshots+"v"), 2))
		}
	}}}
}
