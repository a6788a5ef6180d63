package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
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

// whole returns the list without its delta.
func (l *longList) whole() schema.SnapshotsRecord {
	l.t.Helper()
	es, _, err := l.s.db.Read(l.t.Context(), schema.PrefixSnapshots+l.v.VolumeID)
	rec, bad := txn.DecodeIf[schema.SnapshotsRecord](es[0])
	if err := errors.Join(err, bad); err != nil {
		l.t.Fatal(err)
	}
	return rec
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

func TestLongListOfSnapshotsWritesLittle(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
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
}

// Stored data may have a delta whose base was replaced.
func TestObsoleteChangesOfSnapshotsAreIgnored(t *testing.T) {
	t.Parallel()
	e := own(t, t.TempDir())
	s := startOwn(t, e, Options{})
	l := newLongList(t, s, 100)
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
	l.isShownBy(s)
}

// Whatever changes, the server and one that starts later show the last report, and no older one replaces it.
func TestChangesOfSnapshotsAddUp(t *testing.T) {
	t.Parallel()
	e := own(t, t.TempDir())
	s := startOwn(t, e, Options{})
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

func putAll(t *testing.T, s *Store, ops ...clientv3.Op) {
	t.Helper()
	if _, err := s.client.Txn(t.Context()).Then(ops...).Commit(); err != nil {
		t.Error(err)
	}
}

func snapshotChangeRaces() []race {
	s := shared.store
	// announce writes what a report would for a long list.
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
		{"ReportSnapshots", "newer changes arrive meanwhile", schema.TableSnapshotChanges, func(t *testing.T, p *plan) error {
			v, w := withSnapshot(t, s)
			p.before = announce(t, v, w)
			err := shared.edges.ReportSnapshots(p.in(t.Context()), v.VolumeID, w, listed(2, snapshot("b")))
			rec, _ := recordOf[schema.SnapshotChangesRecord](t, schema.PrefixSnapshotChanges+v.VolumeID)
			return errors.Join(err, equal("kept", rec != nil, true))
		}},
		{"CreateLog", "the deletion of its snapshot announced in a long list", schema.TableSnapshotChanges, func(t *testing.T, p *plan) error {
			v, w := withSnapshot(t, s)
			p.before = announce(t, v, w)
			return answered(cloning(p.in(t.Context()), shared.edges, cloneReq(t, s, v)), ErrConflict)
		}},
	}
}
