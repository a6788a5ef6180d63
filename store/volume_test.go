package store

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
)

func volumeReq(t *testing.T, s *Store) CreateVolumeRequest {
	t.Helper()
	return CreateVolumeRequest{
		Name: logName(t), SizeBytes: 1 << 30, Stores: []VolumeStore{{StoreID: uuid.NewString(), URL: "file:///srv/volumes"}},
		Log: CreateLogRequest{Daemons: daemons(t, s, 3), AckQuorum: 2, CapacityBytes: MinVolumeLog},
	}
}

func makeVolume(t *testing.T, s *Store) *Volume {
	t.Helper()
	v, err := s.CreateVolume(t.Context(), volumeReq(t, s))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func asGateway(r *OpenLogRequest) { r.Volume, r.Clone = true, true }

func TestVolume(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	sub, err := s.Events(ctx, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close()
	v := makeVolume(t, shared.store)
	if v.State != VolumeIdle || v.Log.Name != "v-"+v.VolumeID || v.Report != nil || v.ModRevision == 0 {
		t.Errorf("created %+v", v)
	}
	if ev := next(t, sub, v.VolumeID); ev.Kind != EventVolume || ev.Volume == nil || ev.Volume.Name != v.Name {
		t.Errorf("event %+v", ev)
	}
	seen, ok := s.View().Volume(v.Name)
	if !ok || seen.Log.Volume != v.Name {
		t.Errorf("view: %+v", seen)
	}
	seen.Log.Volume = v.Log.Volume
	if !reflect.DeepEqual(seen, *v) {
		t.Errorf("view:\n%+v, created:\n%+v", seen, *v)
	}

	// Only a gateway can open the log, and nobody can delete it alone.
	var of *VolumeLogError
	if _, err := s.OpenLog(ctx, OpenLogRequest{Log: v.Log.Name}); !errors.As(err, &of) || of.Volume != v.Name {
		t.Errorf("open by a client: %v", err)
	}
	if err := s.DeleteLog(ctx, v.Log.LogID, 0); !errors.Is(err, ErrVolumeLog) {
		t.Errorf("delete the log: %v", err)
	}
	if _, err := s.OpenLog(ctx, OpenLogRequest{Log: makeLog(t, s).LogID, Volume: true}); !errors.Is(err, ErrInvalid) {
		t.Errorf("another log opened as a volume's: %v", err)
	}
	a := open(t, s, v.Log.LogID, asGateway)
	if seen, _ = s.View().Volume(v.VolumeID); seen.State != VolumeServed {
		t.Errorf("served: %+v", seen)
	}
	report := VolumeReport{UsedBytes: 4096, StoredBytes: 8192, StoreError: "connection refused"}
	if err := s.ReportVolume(ctx, v.Name, ref(a), report); err != nil {
		t.Fatal(err)
	}
	seen, _ = s.View().Volume(v.VolumeID)
	if r := seen.Report; r == nil || r.StoreError != report.StoreError || r.UsedBytes != 4096 || r.At.IsZero() {
		t.Errorf("reported: %+v", r)
	}
	troubled := func() (found bool) {
		for _, one := range s.View().TroubledVolumes() {
			found = found || one.VolumeID == v.VolumeID
		}
		return found
	}
	if !troubled() {
		t.Error("a volume that can't reach its store is in no trouble")
	}
	if err := s.ReportVolume(ctx, v.Name, ref(a), VolumeReport{}); err != nil || troubled() {
		t.Errorf("its store is back: %v", err)
	}

	// It is deleted in two steps, and not while it is served.
	if err := s.DeleteVolume(ctx, v.Name, 0, false); !errors.Is(err, ErrLogInUse) {
		t.Errorf("delete a served volume: %v", err)
	}
	if err := s.CloseLog(ctx, ref(a)); err != nil {
		t.Fatal(err)
	}
	if err := s.DeleteVolume(ctx, v.Name, 0, true); !errors.Is(err, ErrConflict) {
		t.Errorf("emptied before its deletion began: %v", err)
	}
	if err := s.DeleteVolume(ctx, v.Name, v.ModRevision+1, false); !errors.Is(err, ErrPrecondition) {
		t.Errorf("another revision: %v", err)
	}
	for range 2 {
		if err := s.DeleteVolume(ctx, v.Name, 0, false); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.OpenLog(ctx, OpenLogRequest{Log: v.Log.Name, Volume: true}); !errors.Is(err, ErrConflict) {
		t.Errorf("open a volume that is being deleted: %v", err)
	}
	if err := s.DeleteVolume(ctx, v.Name, 0, true); err != nil {
		t.Fatal(err)
	}
	if _, ok := s.View().Volume(v.Name); ok {
		t.Error("the volume is still there")
	}
	if _, ok := s.View().Log(v.Log.LogID); ok {
		t.Error("its log is still there")
	}
	if err := s.DeleteVolume(ctx, v.Name, 0, false); !errors.Is(err, ErrNotFound) {
		t.Errorf("deleted again: %v", err)
	}
	es, _, err := s.db.Read(ctx, schema.PrefixVolumes+v.VolumeID, schema.PrefixVolumeNames+v.Name,
		schema.PrefixVolumeReports+v.VolumeID)
	for _, e := range es {
		if err != nil || e.Exists() {
			t.Errorf("%s is left, %v", e.Key, err)
		}
	}
	var kinds []string
	for _, e := range journalOf(s, v.Log.LogID) {
		if e.Volume != v.Name {
			t.Errorf("journal: %+v", e)
		}
		kinds = append(kinds, string(e.Kind))
	}
	if got := strings.Join(kinds, " "); got != "volume-deleted volume-deleting log-opened volume-created" {
		t.Errorf("journal: %s", got)
	}
}

func journalOf(s *Store, logID string) []JournalEntry {
	es, _ := s.View().JournalAfter("", 100, JournalFilter{Log: logID})
	return es
}

func TestCreateVolumeGuards(t *testing.T) {
	t.Parallel()
	taken := makeVolume(t, shared.store)
	for what, edit := range map[string]func(r *CreateVolumeRequest){
		"size_bytes: 0":                  func(r *CreateVolumeRequest) { r.SizeBytes = 0 },
		"size_bytes: half a block":       func(r *CreateVolumeRequest) { r.SizeBytes += 512 },
		"size_bytes: too large":          func(r *CreateVolumeRequest) { r.SizeBytes = MaxVolumeBytes + VolumeBlock },
		"log_capacity_bytes: too small":  func(r *CreateVolumeRequest) { r.Log.CapacityBytes = 1 << 20 },
		"stores: none":                   func(r *CreateVolumeRequest) { r.Stores = nil },
		"stores.store_id: no UUID":       func(r *CreateVolumeRequest) { r.Stores[0].StoreID = "x" },
		"stores.url: none":               func(r *CreateVolumeRequest) { r.Stores[0].URL = "" },
		"name: one that reads as an ID":  func(r *CreateVolumeRequest) { r.Name = uuid.NewString() },
		"name: with a slash":             func(r *CreateVolumeRequest) { r.Name = "a/b" },
		"ack_quorum: beyond the daemons": func(r *CreateVolumeRequest) { r.Log.AckQuorum = 4 },
	} {
		r := volumeReq(t, shared.store)
		edit(&r)
		_, err := shared.store.CreateVolume(t.Context(), r)
		field, _, _ := strings.Cut(what, ":")
		var invalid *InvalidError
		if !errors.As(err, &invalid) || invalid.Field != field {
			t.Errorf("%s: %v", what, err)
		}
	}
	r := volumeReq(t, shared.store)
	r.Name = taken.Name
	if _, err := shared.store.CreateVolume(t.Context(), r); !errors.Is(err, ErrNameTaken) {
		t.Errorf("name taken: %v", err)
	}
	if n := reserved(t, shared.store, r.Log.Daemons[0]); n != 0 {
		t.Errorf("%d bytes are reserved for it", n)
	}
}

// A create whose answer was lost finds its volume, and makes no other.
func TestCreateVolumeAgain(t *testing.T) {
	t.Parallel()
	r := volumeReq(t, shared.store)
	r.Log.IdempotencyKey, r.Log.RequestHash = uuid.NewString(), "one"
	first, err := shared.store.CreateVolume(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	for what, again := range map[string]func() (*Volume, error){
		"asked":   func() (*Volume, error) { return shared.store.CreatedVolume(t.Context(), r.Log.IdempotencyKey, "one") },
		"created": func() (*Volume, error) { return shared.store.CreateVolume(t.Context(), r) },
	} {
		if got, err := again(); err != nil || got == nil || got.VolumeID != first.VolumeID {
			t.Errorf("%s again: %+v, %v", what, got, err)
		}
	}
	if _, err := shared.store.CreatedVolume(t.Context(), r.Log.IdempotencyKey, "two"); !errors.Is(err, ErrIdempotencyMismatch) {
		t.Errorf("another request: %v", err)
	}
}

// A gateway takes its volume over from one writer, and from no other.
func TestTakeoverFrom(t *testing.T) {
	t.Parallel()
	v := makeVolume(t, shared.store)
	a := open(t, shared.store, v.Log.LogID, asGateway)
	r := OpenLogRequest{Log: v.Log.LogID, Volume: true, TakeoverFrom: uuid.NewString()}
	if _, err := shared.store.OpenLog(t.Context(), r); !errors.Is(err, ErrLogInUse) {
		t.Errorf("from another writer: %v", err)
	}
	r.TakeoverFrom = a.WriterID
	if b, err := shared.store.OpenLog(t.Context(), r); err != nil || b.Epoch != a.Epoch+1 {
		t.Errorf("from its own predecessor: %+v, %v", b, err)
	}
}

func TestVolumePages(t *testing.T) {
	t.Parallel()
	want := map[string]bool{}
	for range 3 {
		want[makeVolume(t, shared.store).Name] = true
	}
	last, found := "", 0
	for {
		page, _ := shared.store.View().VolumesAfter(last, 2)
		for i := range page {
			if page[i].Name <= last {
				t.Fatalf("%s after %s", page[i].Name, last)
			}
			last = page[i].Name
			if want[last] {
				found++
			}
		}
		if len(page) < 2 {
			break
		}
	}
	if found != 3 {
		t.Errorf("%d of 3 volumes are listed", found)
	}
}

func volumeRaces() []race {
	s := shared.store
	deleted := func(t *testing.T, v *Volume, emptied bool) func() error {
		return func() error {
			err := s.DeleteVolume(t.Context(), v.VolumeID, 0, false)
			if emptied {
				err = errors.Join(err, s.DeleteVolume(t.Context(), v.VolumeID, 0, true))
			}
			return err
		}
	}
	exists := func(t *testing.T, v *Volume) bool {
		rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
		return rec != nil
	}
	asVolume := func(ctx context.Context, v *Volume) error {
		_, err := shared.edges.OpenLog(ctx, OpenLogRequest{Log: v.Log.LogID, Volume: true})
		return err
	}
	return []race{
		{"CreateLog", "the name of its volume taken", schema.TableVolumeNames, func(t *testing.T, p *plan) error {
			r, other := volumeReq(t, s), volumeReq(t, shared.store)
			other.Name = r.Name
			p.before = func() error {
				_, err := s.CreateVolume(t.Context(), other)
				return err
			}
			_, err := shared.edges.CreateVolume(p.in(t.Context()), r)
			return errors.Join(answered(err, ErrNameTaken), equal("reserved bytes", reserved(t, s, r.Log.Daemons[0]), 0))
		}},
		{"OpenLog", "the deletion of its volume begun", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := makeVolume(t, shared.store)
			p.before = deleted(t, v, false)
			return answered(asVolume(p.in(t.Context()), v), ErrConflict)
		}},
		{"DeleteVolume", "deleted meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := makeVolume(t, shared.store)
			p.before = deleted(t, v, true)
			err := shared.edges.DeleteVolume(p.in(t.Context()), v.VolumeID, 0, false)
			return errors.Join(answered(err, ErrNotFound), equal("there", exists(t, v), false))
		}},
		{"DeleteVolume", "opened meanwhile", schema.TableWriters, func(t *testing.T, p *plan) error {
			v := makeVolume(t, shared.store)
			p.before = opened(t, v.Log.LogID, asGateway)
			return answered(shared.edges.DeleteVolume(p.in(t.Context()), v.VolumeID, 0, false), ErrLogInUse)
		}},
		{"ReportVolume", "taken over meanwhile", schema.TableLogs, func(t *testing.T, p *plan) error {
			v := makeVolume(t, shared.store)
			a := open(t, s, v.Log.LogID, asGateway)
			p.before = opened(t, v.Log.LogID, asGateway, takeover)
			return answered(shared.edges.ReportVolume(p.in(t.Context()), v.VolumeID, ref(a), VolumeReport{}), ErrSuperseded)
		}},
	}
}

func lostOfVolumes() []lostAnswer {
	exists := func(t *testing.T, v *Volume) error {
		rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
		return equal("there", rec != nil, true)
	}
	return []lostAnswer{
		{action: "CreateLog", how: "with a volume and a key", same: true, stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			r := volumeReq(t, s)
			r.Log.IdempotencyKey = uuid.NewString()
			r.Log.RequestHash = "one"
			return func(ctx context.Context, s *Store) (any, error) { return s.CreateVolume(ctx, r) },
				func() error { return books(t, s, r.Log.Daemons[0], MinVolumeLog+ReplicaOverheadBytes) }
		}},
		{action: "DeleteVolume", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v := makeVolume(t, s)
			return func(ctx context.Context, s *Store) (any, error) {
					return nil, s.DeleteVolume(ctx, v.VolumeID, 0, false)
				},
				func() error { return exists(t, v) }
		}},
		{action: "ReportVolume", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v := makeVolume(t, s)
			a := open(t, s, v.Log.LogID, asGateway)
			return func(ctx context.Context, s *Store) (any, error) {
				return nil, s.ReportVolume(ctx, v.VolumeID, ref(a), VolumeReport{})
			}, func() error { return exists(t, v) }
		}},
	}
}

func tellingsOfVolumes() []telling {
	type acts = func(context.Context) error
	deletes := func(emptied bool) func(t *testing.T, s *Store) (acts, string) {
		return func(t *testing.T, s *Store) (acts, string) {
			v := makeVolume(t, s)
			if emptied {
				if err := s.DeleteVolume(t.Context(), v.VolumeID, 0, false); err != nil {
					t.Fatal(err)
				}
			}
			return func(ctx context.Context) error { return s.DeleteVolume(ctx, v.VolumeID, 0, emptied) }, v.Log.LogID
		}
	}
	return []telling{
		{kind: JournalVolumeCreated, stage: func(t *testing.T, s *Store) (acts, string) {
			r := volumeReq(t, s)
			r.Log.Daemons = r.Log.Daemons[:1]
			r.Log.AckQuorum = 1
			return func(ctx context.Context) error {
				_, err := s.CreateVolume(ctx, r)
				return err
			}, r.Name
		}},
		{kind: JournalVolumeDeleting, stage: deletes(false)},
		{kind: JournalVolumeDeleted, stage: deletes(true)},
		{kind: JournalVolumeStoreMoved, stage: func(t *testing.T, s *Store) (acts, string) {
			v := makeVolume(t, s)
			to := VolumeStore{StoreID: v.Stores[0].StoreID, URL: "file:///elsewhere"}
			return func(ctx context.Context) error { return s.MoveVolumeStore(ctx, v.VolumeID, to, 0) }, v.Log.LogID
		}},
		{kind: JournalVolumeReconfigured, stage: func(t *testing.T, s *Store) (acts, string) {
			h, next := preparedHandover(t, s)
			return func(ctx context.Context) error { return s.CommitHandover(ctx, h, next) }, next.Log
		}},
		{kind: JournalVolumeLogReplaced, stage: func(t *testing.T, s *Store) (acts, string) {
			v, r := makeVolume(t, s), newLogReq(t, s)
			return func(ctx context.Context) error {
				_, err := s.ReplaceVolumeLog(ctx, v.VolumeID, v.Log.LogID, r)
				return err
			}, v.Log.Name
		}},
	}
}
