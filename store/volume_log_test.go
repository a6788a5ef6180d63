package store

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

func newLogReq(t *testing.T, s *Store) CreateLogRequest {
	t.Helper()
	return CreateLogRequest{Daemons: daemons(t, s, 3), AckQuorum: 2, CapacityBytes: MinVolumeLog}
}

// lostGateway returns a volume whose gateway has crashed.
func lostGateway(t *testing.T, s *Store) (*Volume, *OpenAnswer) {
	t.Helper()
	v := makeVolume(t, s)
	open(t, s, v.Log.LogID, asGateway)
	a := open(t, s, v.Log.LogID, asGateway, takeover)
	expire(t, s, schema.PrefixWriters+v.Log.LogID)
	return v, a
}

// A volume goes on with a new log: under the old name, with higher epochs, and without whoever had the old one.
func TestReplaceVolumeLog(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, old := lostGateway(t, s)
	if err := s.ReportVolume(ctx, v.Name, ref(old), VolumeReport{Checkpoint: "0a-1"}); err != nil {
		t.Fatal(err)
	}
	now, err := s.ReplaceVolumeLog(ctx, v.Name, v.Log.LogID, newLogReq(t, s))
	if err != nil {
		t.Fatal(err)
	}
	if now.VolumeID != v.VolumeID || now.Log.Name != v.Log.Name || now.Log.LogID == v.Log.LogID || now.State != VolumeIdle {
		t.Errorf("now %+v", now)
	}
	if seen, _ := s.View().Volume(v.Name); seen.Log.LogID != now.Log.LogID || seen.Log.Volume != v.Name || seen.Report == nil || seen.Report.Checkpoint != "0a-1" {
		t.Errorf("view: %+v", seen)
	}
	if l, ok := s.View().Log(v.Log.Name); !ok || l.LogID != now.Log.LogID {
		t.Errorf("the log by its name: %+v", l)
	}
	if _, ok := s.View().Log(v.Log.LogID); ok {
		t.Error("the old log is still there")
	}
	for _, r := range v.Log.Replicas {
		if rec, _ := recordOf[schema.CondemnedRecord](t, schema.CondemnedKey(r.DaemonID, r.ReplicaID)); rec == nil {
			t.Errorf("the old replica on %s is not condemned", r.DaemonID)
		}
	}

	// The old gateway learns that it has ended, whatever it calls, and before the new log is opened as well as after.
	refused := func(when string) {
		t.Helper()
		byName := ref(old)
		byName.Log = v.Log.Name
		loss := lossOf(old)
		loss.Writer.Log = v.Log.Name
		_, renewed := s.Renew(ctx, ref(old))
		_, renewedByName := s.Renew(ctx, byName)
		for what, got := range map[string]struct{ err, want error }{
			"report":           {s.ReportVolume(ctx, v.Name, ref(old), VolumeReport{}), ErrSuperseded},
			"snapshots":        {s.ReportSnapshots(ctx, v.Name, ref(old), SnapshotReport{}), ErrSuperseded},
			"renewal":          {renewed, ErrNotFound},
			"renewal by name":  {renewedByName, ErrSuperseded},
			"close":            {s.CloseLog(ctx, ref(old)), ErrNotFound},
			"close by name":    {s.CloseLog(ctx, byName), ErrSuperseded},
			"recorded by name": {s.RecordLogEvent(ctx, loss), ErrSuperseded},
		} {
			if !errors.Is(got.err, got.want) {
				t.Errorf("%s of the old gateway, %s: %v", what, when, got.err)
			}
		}
	}
	refused("before the next one")
	next := open(t, s, v.Log.Name, asGateway)
	if next.LogID != now.Log.LogID || next.Epoch != old.Epoch+1 {
		t.Errorf("opened %+v after epoch %d", next, old.Epoch)
	}
	refused("after the next one")

	// Once more: nobody opens the third log before the fourth.
	expire(t, s, schema.PrefixWriters+next.LogID)
	for range 2 {
		if now, err = s.ReplaceVolumeLog(ctx, v.Name, now.Log.LogID, newLogReq(t, s)); err != nil {
			t.Fatal(err)
		}
	}
	if last := open(t, s, v.Log.Name, asGateway); last.Epoch != next.Epoch+1 {
		t.Errorf("epoch %d after %d", last.Epoch, next.Epoch)
	}
}

// Epochs that were used up go back in a log whose replicas know them. New replicas don't.
func TestANewLogNeverGoesBack(t *testing.T) {
	t.Parallel()
	const high = MaxLife<<view.GenerationShift + 7
	v := makeVolume(t, shared.store)
	atTheEnd(t, shared.store, v.Log.LogID, high)
	if _, err := shared.store.ReplaceVolumeLog(t.Context(), v.Name, v.Log.LogID, newLogReq(t, shared.store)); err != nil {
		t.Fatal(err)
	}
	if a := open(t, shared.store, v.Log.Name, asGateway); a.Epoch != high+1 {
		t.Errorf("epoch %d after %d", a.Epoch, high)
	}
}

// A request whose answer was lost finds what it has made, with a key. Without one, the old log's ID keeps it from replacing the new log.
func TestReplaceVolumeLogAgain(t *testing.T) {
	t.Parallel()
	s := shared.store
	v := makeVolume(t, s)
	r := newLogReq(t, s)
	r.IdempotencyKey, r.RequestHash = uuid.NewString(), "one"
	first, err := s.ReplaceVolumeLog(t.Context(), v.Name, v.Log.LogID, r)
	if err != nil {
		t.Fatal(err)
	}
	for what, again := range map[string]func() (*Volume, error){
		"asked":    func() (*Volume, error) { return s.CreatedVolume(t.Context(), r.IdempotencyKey, "one") },
		"replaced": func() (*Volume, error) { return s.ReplaceVolumeLog(t.Context(), v.Name, v.Log.LogID, r) },
	} {
		if got, err := again(); err != nil || got == nil || got.Log.LogID != first.Log.LogID {
			t.Errorf("%s again: %+v, %v", what, got, err)
		}
	}
	r.IdempotencyKey = ""
	if _, err := s.ReplaceVolumeLog(t.Context(), v.Name, v.Log.LogID, r); !errors.Is(err, ErrPrecondition) {
		t.Errorf("again without a key: %v", err)
	}
	if seen, _ := s.View().Volume(v.Name); seen.Log.LogID != first.Log.LogID {
		t.Errorf("the volume has %s, not %s", seen.Log.LogID, first.Log.LogID)
	}
}

func TestReplaceVolumeLogGuards(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	a, r := open(t, s, v.Log.LogID, asGateway), newLogReq(t, s)
	if _, err := s.ReplaceVolumeLog(ctx, v.Name, v.Log.LogID, r); !errors.Is(err, ErrLogInUse) {
		t.Errorf("while it is served: %v", err)
	}
	if err := s.CloseLog(ctx, ref(a)); err != nil {
		t.Fatal(err)
	}
	small := r
	small.CapacityBytes = MinVolumeLog / 2
	if _, err := s.ReplaceVolumeLog(ctx, v.Name, v.Log.LogID, small); !errors.Is(err, ErrInvalid) {
		t.Errorf("a small log: %v", err)
	}
	if err := s.DeleteVolume(ctx, v.Name, 0, false); err != nil {
		t.Fatal(err)
	}
	if _, err := s.ReplaceVolumeLog(ctx, v.Name, v.Log.LogID, r); !errors.Is(err, ErrConflict) {
		t.Errorf("while it is being deleted: %v", err)
	}
	if _, err := s.ReplaceVolumeLog(ctx, "no-volume", v.Log.LogID, r); !errors.Is(err, ErrNotFound) {
		t.Errorf("another volume: %v", err)
	}
	if n := reserved(t, s, r.Daemons[0]); n != 0 {
		t.Errorf("%d bytes are reserved for nothing", n)
	}
}

func newLogRaces() []race {
	s := shared.store
	replace := func(ctx context.Context, t *testing.T, v *Volume) error {
		t.Helper()
		_, err := shared.edges.ReplaceVolumeLog(ctx, v.VolumeID, v.Log.LogID, newLogReq(t, s))
		return err
	}
	keeps := func(t *testing.T, v *Volume) error {
		rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
		return equal("the volume's log", rec.LogID, v.Log.LogID)
	}
	return []race{
		{"CreateLog", "for a volume that is opened meanwhile", "", func(t *testing.T, p *plan) error {
			v, _ := lostGateway(t, s)
			p.before = opened(t, v.Log.LogID, asGateway)
			return errors.Join(answered(replace(p.in(t.Context()), t, v), ErrLogInUse), keeps(t, v))
		}},
		{"CreateLog", "for a volume whose gateway is back", schema.TableWriters, func(t *testing.T, p *plan) error {
			v, a := lostGateway(t, s)
			p.before = restored(t, a)
			return errors.Join(answered(replace(p.in(t.Context()), t, v), ErrLogInUse), keeps(t, v))
		}},
		{"CreateLog", "for a volume whose deletion has begun", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			p.before = func() error { return s.DeleteVolume(t.Context(), v.VolumeID, 0, false) }
			return errors.Join(answered(replace(p.in(t.Context()), t, v), ErrConflict), keeps(t, v))
		}},
		{"CreateLog", "for a volume that got another one", "", func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			p.before = func() error {
				_, err := s.ReplaceVolumeLog(t.Context(), v.VolumeID, v.Log.LogID, newLogReq(t, s))
				return err
			}
			return answered(replace(p.in(t.Context()), t, v), ErrPrecondition)
		}},
		{"CreateLog", "for a volume whose log gets a replica", schema.TableLogs, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			var learner Replica
			p.before = func() error {
				l, err := s.StartReplacement(t.Context(), StartReplacementRequest{Log: v.Log.LogID, Replica: v.Log.Replicas[0].ReplicaID, To: daemon(t, s).DaemonID})
				if err == nil {
					learner = learnerOf(t, l)
				}
				return err
			}
			err := replace(p.in(t.Context()), t, v)
			rec, _ := recordOf[schema.CondemnedRecord](t, schema.CondemnedKey(learner.DaemonID, learner.ReplicaID))
			return errors.Join(answered(err, nil), equal("condemned", rec != nil, true))
		}},
	}
}

// The task that fills a replica of the old log ends with it.
func TestReplaceVolumeLogEndsTasks(t *testing.T) {
	t.Parallel()
	s := shared.store
	v := makeVolume(t, s)
	l, err := s.StartReplacement(t.Context(), StartReplacementRequest{Log: v.Log.LogID, Replica: v.Log.Replicas[0].ReplicaID, To: daemon(t, s).DaemonID})
	if err != nil {
		t.Fatal(err)
	}
	rec, _ := recordOf[schema.LogRecord](t, schema.PrefixLogs+v.Log.LogID)
	task := rec.Replica(learnerOf(t, l).ReplicaID).Operator
	if got := stateOf(t, task); got != planner.Running {
		t.Fatalf("the task is %q", got)
	}
	if _, err := s.ReplaceVolumeLog(t.Context(), v.VolumeID, v.Log.LogID, newLogReq(t, s)); err != nil {
		t.Fatal(err)
	}
	if got := stateOf(t, task); got != planner.Cancelled {
		t.Errorf("the task is %q", got)
	}
	e := journalOf(s, "")
	if i := slices.IndexFunc(e, func(e JournalEntry) bool { return e.Kind == JournalVolumeLogReplaced && e.Volume == v.Name }); i < 0 || !strings.Contains(e[i].Detail, v.Log.LogID) {
		t.Errorf("journal: %+v", e)
	}
}
