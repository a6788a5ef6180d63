package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
)

func snapshot(name string) Snapshot {
	return Snapshot{SnapshotID: uuid.NewString(), Name: name, CreatedAt: time.Now().UTC(), SizeBytes: 1 << 30}
}

// listed is a report of a list.
func listed(number int64, all ...Snapshot) SnapshotReport {
	return SnapshotReport{Number: number, Snapshots: append([]Snapshot{}, all...)}
}

func namesOf(s *Store, v *Volume) string {
	var names []string
	all, _ := s.View().Snapshots(v.VolumeID)
	for _, one := range all {
		names = append(names, one.Name)
	}
	return strings.Join(names, " ")
}

// fakeGateway carries out the tasks of a volume until the test ends, as answer says, and reports through a server of its own.
func fakeGateway(t *testing.T, s *Store, v *Volume, w WriterRef, answer func(*SnapshotTask) SnapshotTaskResult) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	go func() {
		defer close(ended)
		var all []Snapshot
		for n := int64(1); ; n++ {
			task := s.View().NextSnapshotTask(ctx, v.VolumeID, true)
			if task == nil {
				return
			}
			result := answer(task)
			result.TaskID = task.TaskID
			if old := records.FindSnapshot(all, task.SnapshotID); task.Kind == VolumeResize {
				result.Error = "" // the report has its size
			} else if task.Kind == SnapshotDelete {
				all = nil
			} else if old == nil && result == (SnapshotTaskResult{TaskID: task.TaskID}) {
				made := snapshot(task.Name)
				made.SnapshotID = task.SnapshotID
				all = append(all, made)
			}
			r := listed(n, all...)
			r.SizeBytes = task.SizeBytes
			r.Result = &result
			if err := s.ReportSnapshots(ctx, v.VolumeID, w, r); err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		}
	}()
}

// A client's server and the gateway's are two, and a snapshot is taken once, however often the client repeats its request.
func TestSnapshots(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	if _, err := s.CreateSnapshot(ctx, v.Name, "monday", ""); !errors.Is(err, ErrNotServed) {
		t.Errorf("without a gateway: %v", err)
	}
	a := open(t, s, v.Log.LogID, asGateway)
	fakeGateway(t, shared.edges, v, ref(a), func(task *SnapshotTask) SnapshotTaskResult {
		switch task.Name {
		case "taken":
			return SnapshotTaskResult{NameTaken: true}
		case "full":
			return SnapshotTaskResult{Error: "the volume has 1024"}
		}
		return SnapshotTaskResult{}
	})
	ann := caller.With(ctx, caller.Principal{Name: "ann", Roles: []caller.Role{caller.RoleAdmin}})
	one, err := s.CreateSnapshot(ann, v.Name, "monday", "k")
	if err != nil || one.Name != "monday" || one.SizeBytes != 1<<30 {
		t.Fatalf("%+v, %v", one, err)
	}
	if again, err := s.CreateSnapshot(ann, v.Name, "monday", "k"); err != nil || again.SnapshotID != one.SnapshotID {
		t.Errorf("repeated: %+v, %v", again, err)
	}
	if _, err := s.CreateSnapshot(ann, v.Name, "tuesday", "k"); !errors.Is(err, ErrIdempotencyMismatch) {
		t.Errorf("another request under the key: %v", err)
	}
	if _, err := s.CreateSnapshot(ctx, v.Name, "taken", ""); !errors.Is(err, ErrNameTaken) {
		t.Errorf("name taken: %v", err)
	}
	if _, err := s.CreateSnapshot(ctx, v.Name, "full", ""); !errors.Is(err, ErrConflict) || !strings.Contains(err.Error(), "the volume has 1024") {
		t.Errorf("the gateway can't: %v", err)
	}
	if seen, _ := s.View().Volume(v.Name); seen.Snapshots != 1 || namesOf(s, v) != "monday" {
		t.Errorf("the volume has %d snapshots, %q", seen.Snapshots, namesOf(s, v))
	}
	if err := s.DeleteSnapshot(ctx, v.Name, "sunday"); !errors.Is(err, ErrNotFound) {
		t.Errorf("delete none: %v", err)
	}
	if err := s.DeleteSnapshot(ctx, v.Name, one.SnapshotID); err != nil || namesOf(s, v) != "" {
		t.Errorf("deleted: %v, left are %q", err, namesOf(s, v))
	}
	told := ""
	for _, e := range journalOf(s, v.Log.LogID) {
		told += fmt.Sprintf("%s %s by %q\n", e.Kind, e.Detail, e.Who)
	}
	if want := "volume-snapshot-deleted monday by \"\"\nvolume-snapshot-created monday by \"ann\"\n"; !strings.HasPrefix(told, want) {
		t.Errorf("the journal has\n%s", told)
	}
}

func TestSnapshotNames(t *testing.T) {
	t.Parallel()
	v := makeVolume(t, shared.store)
	for name, want := range map[string]error{
		"": ErrInvalid, "-a": ErrInvalid, "a b": ErrInvalid, "é": ErrInvalid, strings.Repeat("a", 64): ErrInvalid, uuid.NewString(): ErrInvalid,
		strings.Repeat("a", 63): ErrNotServed, "2026-03-02T06:00+01": ErrNotServed, "A_.b": ErrNotServed,
	} {
		if _, err := shared.store.CreateSnapshot(t.Context(), v.Name, name, ""); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", name, err, want)
		}
	}
}

// A client that has given up leaves no task, so that a gateway which comes back later takes no snapshot that nobody expects.
func TestSnapshotGivenUp(t *testing.T) {
	t.Parallel()
	s := shared.store
	v := makeVolume(t, s)
	a := open(t, s, v.Log.LogID, asGateway)
	ctx, cancel := context.WithCancel(t.Context())
	failed := make(chan error, 1)
	go func() {
		_, err := s.CreateSnapshot(ctx, v.Name, "monday", "")
		failed <- err
	}()
	task := s.View().NextSnapshotTask(t.Context(), v.VolumeID, true)
	cancel()
	if err := <-failed; !errors.Is(err, ErrGatewaySilent) {
		t.Errorf("no answer: %v", err)
	}
	if rec, _ := recordOf[schema.SnapshotTaskRecord](t, schema.SnapshotTaskKey(v.VolumeID, task.TaskID)); rec != nil {
		t.Errorf("the task is left: %+v", rec)
	}
	r := listed(1)
	r.Result = &SnapshotTaskResult{TaskID: task.TaskID}
	if err := s.ReportSnapshots(t.Context(), v.VolumeID, ref(a), r); err != nil {
		t.Errorf("its result: %v", err)
	}

	// A client learns at once that the gateway has ended.
	go func() {
		_, err := s.CreateSnapshot(t.Context(), v.Name, "monday", "")
		failed <- err
	}()
	s.View().NextSnapshotTask(t.Context(), v.VolumeID, true)
	if err := s.CloseLog(t.Context(), ref(a)); err != nil {
		t.Fatal(err)
	}
	if err := <-failed; !errors.Is(err, ErrNotServed) {
		t.Errorf("the gateway has ended: %v", err)
	}
}

// The longest list fits into etcd, the order of reports counts and not that of their arrival, and nothing is left of a volume.
func TestReportSnapshots(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	a := open(t, s, v.Log.LogID, asGateway)
	var all []Snapshot
	for i := range MaxSnapshots {
		one := snapshot(fmt.Sprintf("%063d", i))
		one.AloneBytes = MaxVolumeBytes
		all = append(all, one)
	}
	report := func(r SnapshotReport) {
		t.Helper()
		if err := s.ReportSnapshots(ctx, v.VolumeID, ref(a), r); err != nil {
			t.Fatal(err)
		}
	}
	report(listed(2, all...))
	es, _, err := s.db.Read(ctx, schema.PrefixSnapshots+v.VolumeID)
	if err != nil || len(es[0].Value) > 300<<10 {
		t.Errorf("the longest list has %d bytes, %v", len(es[0].Value), err)
	}
	report(listed(1))
	report(SnapshotReport{})
	if got, _ := s.View().Snapshots(v.Name); len(got) != MaxSnapshots {
		t.Errorf("%d snapshots are left after an older list", len(got))
	}
	if err := s.ReportSnapshots(ctx, v.VolumeID, ref(a), listed(3, append(all, snapshot("more"))...)); !errors.Is(err, ErrInvalid) {
		t.Errorf("one too many: %v", err)
	}
	if err := errors.Join(s.CloseLog(ctx, ref(a)), s.DeleteVolume(ctx, v.Name, 0, false), s.DeleteVolume(ctx, v.Name, 0, true)); err != nil {
		t.Fatal(err)
	}
	if es, _, err = s.db.Read(ctx, schema.PrefixSnapshots+v.VolumeID); err != nil || es[0].Exists() {
		t.Errorf("the list of a deleted volume is left, %v", err)
	}
	if _, ok := s.View().Snapshots(v.VolumeID); ok {
		t.Error("the view still has it")
	}
}

func servedVolume(t *testing.T, s *Store) (*Volume, WriterRef) {
	t.Helper()
	v := makeVolume(t, s)
	return v, ref(open(t, s, v.Log.LogID, asGateway))
}

// addTask adds a snapshot task, and does not wait for it.
func addTask(ctx context.Context, s *Store, v *Volume, id string) error {
	e, err := s.records.ReadForSnapshot(ctx, v.VolumeID)
	if err != nil {
		return err
	}
	return s.addSnapshotTask(ctx, e, &schema.SnapshotTaskRecord{Header: schema.NewHeader(), SnapshotTask: SnapshotTask{TaskID: id, SnapshotID: id}})
}

func snapshotRaces() []race {
	s := shared.store
	result := func(id string) SnapshotReport { return SnapshotReport{Result: &SnapshotTaskResult{TaskID: id}} }
	return []race{
		{"ReportSnapshots", "taken over meanwhile", schema.TableLogs, func(t *testing.T, p *plan) error {
			v, w := servedVolume(t, s)
			p.before = opened(t, v.Log.LogID, asGateway, takeover)
			return answered(shared.edges.ReportSnapshots(p.in(t.Context()), v.VolumeID, w, listed(1, snapshot("a"))), ErrSuperseded)
		}},
		{"ReportSnapshots", "a newer list arrives meanwhile", schema.TableSnapshots, func(t *testing.T, p *plan) error {
			v, w := servedVolume(t, s)
			p.before = func() error { return s.ReportSnapshots(t.Context(), v.VolumeID, w, listed(2, snapshot("b"))) }
			err := shared.edges.ReportSnapshots(p.in(t.Context()), v.VolumeID, w, listed(1, snapshot("a")))
			rec, _ := recordOf[schema.SnapshotsRecord](t, schema.PrefixSnapshots+v.VolumeID)
			return errors.Join(err, equal("number", rec.Number, 2))
		}},
		{"ReportSnapshots", "the store moved while the disk was resized", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, w := servedVolume(t, s)
			to := VolumeStore{StoreID: v.Stores[0].StoreID, URL: "file:///new"}
			p.before = func() error { return s.MoveVolumeStore(t.Context(), v.VolumeID, to, 0) }
			err := shared.edges.ReportSnapshots(p.in(t.Context()), v.VolumeID, w, sized(1, 2<<30))
			rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
			return errors.Join(err, equal("size", rec.SizeBytes, 2<<30), equal("store", rec.Stores[0], to))
		}},
		{"ReportSnapshots", "given up meanwhile", schema.TableSnapshotTasks, func(t *testing.T, p *plan) error {
			v, w := servedVolume(t, s)
			id := uuid.NewString()
			if err := addTask(t.Context(), s, v, id); err != nil {
				t.Fatal(err)
			}
			p.before = func() error {
				_, err := s.client.Delete(t.Context(), schema.SnapshotTaskKey(v.VolumeID, id))
				return err
			}
			err := shared.edges.ReportSnapshots(p.in(t.Context()), v.VolumeID, w, result(id))
			rec, _ := recordOf[schema.SnapshotTaskRecord](t, schema.SnapshotTaskKey(v.VolumeID, id))
			return errors.Join(err, equal("there", rec != nil, false))
		}},
		{"add snapshot task", "carried out for the same request", schema.TableSnapshotTasks, func(t *testing.T, p *plan) error {
			v, w := servedVolume(t, s)
			id := uuid.NewString()
			p.before = func() error {
				return errors.Join(addTask(t.Context(), s, v, id), s.ReportSnapshots(t.Context(), v.VolumeID, w, result(id)))
			}
			err := addTask(p.in(t.Context()), shared.edges, v, id)
			rec, _ := recordOf[schema.SnapshotTaskRecord](t, schema.SnapshotTaskKey(v.VolumeID, id))
			return errors.Join(err, equal("done", rec != nil && rec.Result != nil, true))
		}},
	}
}

func lostOfSnapshots() []lostAnswer {
	return []lostAnswer{
		{action: "ReportSnapshots", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v, w := servedVolume(t, s)
			r := listed(1, snapshot("a"))
			return func(ctx context.Context, s *Store) (any, error) { return nil, s.ReportSnapshots(ctx, v.VolumeID, w, r) },
				func() error {
					told := journalUntil(t, s, JournalFilter{Log: v.Log.LogID}, func(es []JournalEntry) bool { return len(es) >= 3 })
					return errors.Join(equal("snapshots", namesOf(s, v), "a"), equal("entries of creation, open and snapshot", len(told), 3))
				}
		}},
		{action: "add snapshot task", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v, _ := servedVolume(t, s)
			id := uuid.NewString()
			return func(ctx context.Context, s *Store) (any, error) { return nil, addTask(ctx, s, v, id) },
				func() error {
					return equal("task", s.View().NextSnapshotTask(t.Context(), v.VolumeID, true).TaskID, id)
				}
		}},
	}
}

func tellingsOfSnapshots() []telling {
	type acts = func(context.Context) error
	reports := func(before []Snapshot, r SnapshotReport) func(t *testing.T, s *Store) (acts, string) {
		return func(t *testing.T, s *Store) (acts, string) {
			v := makeVolume(t, s)
			w := ref(open(t, s, v.Log.LogID, asGateway))
			if err := s.ReportSnapshots(t.Context(), v.VolumeID, w, listed(1, before...)); err != nil {
				t.Fatal(err)
			}
			return func(ctx context.Context) error { return s.ReportSnapshots(ctx, v.VolumeID, w, r) }, v.Name
		}
	}
	one := snapshot("monday")
	return []telling{
		{kind: JournalVolumeSnapshotCreated, stage: reports(nil, listed(2, one))},
		{kind: JournalVolumeSnapshotDeleted, stage: reports([]Snapshot{one}, listed(2))},
		{kind: JournalVolumeResized, stage: reports(nil, sized(2, 2<<30))},
		{kind: JournalVolumeRolledBack, stage: reports([]Snapshot{one}, SnapshotReport{RolledBackTo: one.Name})},
	}
}

// Of snapshots that were deleted, etcd keeps nothing but the results of their tasks, which expire.
func TestSnapshotsLeaveNothing(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, w := servedVolume(t, s)
	fakeGateway(t, s, v, w, func(*SnapshotTask) SnapshotTaskResult { return SnapshotTaskResult{} })
	var ids []string
	for i := range 3 {
		one, err := s.CreateSnapshot(ctx, v.Name, fmt.Sprint("s", i), uuid.NewString())
		if err == nil {
			ids, err = append(ids, one.SnapshotID), s.DeleteSnapshot(ctx, v.Name, one.SnapshotID)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	all, err := s.client.Get(ctx, "", clientv3.WithPrefix())
	if err != nil || len(all.Kvs) == 0 {
		t.Fatal(all, err)
	}
	for _, kv := range all.Kvs {
		if kv.Lease == 0 && slices.ContainsFunc(ids, func(id string) bool { return strings.Contains(kv.String(), id) }) {
			t.Errorf("%s is left: %s", kv.Key, kv.Value)
		}
	}
}
