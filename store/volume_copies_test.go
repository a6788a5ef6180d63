package store

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/test/await"
)

// disk returns the report of a daemon's new disk.
func disk(r RegisterRequest) ReportDiskRequest {
	return ReportDiskRequest{
		DaemonID: r.DaemonID, Incarnation: r.Incarnation,
		Disk: Disk{DiskID: uuid.NewString(), Address: "127.0.0.1:7072", SizeBytes: 1 << 40, FreeBytes: 1 << 40},
	}
}

func report(t *testing.T, s *Store, r ReportDiskRequest) *DiskTasks {
	t.Helper()
	tasks, err := s.ReportDisk(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return tasks
}

// withDisks registers daemons, each with a disk.
func withDisks(t *testing.T, s *Store, n int, edit ...func(*RegisterRequest)) (ds []ReportDiskRequest) {
	t.Helper()
	for range n {
		d := disk(daemon(t, s, edit...))
		report(t, s, d)
		ds = append(ds, d)
	}
	return ds
}

func onDisks(t *testing.T, s *Store) CreateVolumeRequest {
	r := volumeReq(t, s)
	r.Stores[0].URL = ClusterStore
	attractCopies(t, s, r.Log.Daemons...)
	return r
}

// attractCopies gives disks to the daemons of a volume's log in the shared etcd. The volume's
// copies are then placed there, and not on the disks of other tests, which may count their copies
// or delete their daemons.
func attractCopies(t *testing.T, s *Store, daemonIDs ...string) {
	t.Helper()
	if s != shared.store {
		return
	}
	for _, id := range daemonIDs {
		report(t, s, disk(RegisterRequest{DaemonID: id, Incarnation: 1}))
	}
}

// diskVolume returns a served volume with a copy on each of the disks. All copies are complete. The volume is created on other
// disks, and then its record is changed.
func diskVolume(t *testing.T, s *Store, ds ...ReportDiskRequest) (*Volume, ChangeCopiesRequest) {
	t.Helper()
	r := onDisks(t, s)
	v, err := s.CreateVolume(t.Context(), r)
	if errors.As(err, new(*NoDiskError)) {
		withDisks(t, s, schema.DefaultCopies)
		v, err = s.CreateVolume(t.Context(), r)
	}
	if err != nil {
		t.Fatal(err)
	}
	set, _ := recordIn[schema.CopySetRecord](t, s, schema.PrefixCopies+v.VolumeID)
	set.Copies = nil
	for _, d := range ds {
		set.Copies = append(set.Copies, schema.CopyRecord{CopyID: uuid.NewString(), DaemonID: d.DaemonID, DiskID: d.DiskID, Complete: true})
	}
	if _, err := plant(t.Context(), s, txn.Put(schema.PrefixCopies+v.VolumeID, set)); err != nil {
		t.Fatal(err)
	}
	w := ref(open(t, s, v.Log.LogID, asGateway))
	seen, _ := s.View().Volume(v.VolumeID)
	return &seen, ChangeCopiesRequest{Writer: w, Number: set.Number}
}

func changed(t *testing.T, s *Store, v *Volume, r ChangeCopiesRequest) *CopySet {
	t.Helper()
	set, err := s.ChangeCopies(t.Context(), v.VolumeID, r)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// A volume gets two copies on different hosts, and its gateway says when they are complete.
func TestVolumeOnDisks(t *testing.T) {
	t.Parallel()
	e := own(t, t.TempDir())
	s, stop, err := start(e, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	refused := func(what string, text string) {
		t.Helper()
		var none *NoDiskError
		if _, err := s.CreateVolume(t.Context(), onDisks(t, s)); !errors.As(err, &none) || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v", what, err)
		}
	}
	refused("without disks", "no agent offers a disk")
	sameHost := func(r *RegisterRequest) { r.Labels = map[string]string{"host": "one"} }
	first := withDisks(t, s, 1, sameHost)[0]
	refused("with one disk", "only the agent "+first.DaemonID)
	second := withDisks(t, s, 1, sameHost)[0]
	refused("on one host", "start an agent on another host")
	if s.View().HasDisks() {
		t.Error("two disks on one host are enough")
	}
	far := withDisks(t, s, 1)[0]
	if !s.View().HasDisks() {
		t.Error("two hosts with disks are not enough")
	}
	v, err := s.CreateVolume(t.Context(), onDisks(t, s))
	if err != nil {
		t.Fatal(err)
	}
	if len(v.Copies) != 2 || v.Copies[0].DaemonID != far.DaemonID && v.Copies[1].DaemonID != far.DaemonID {
		t.Fatalf("copies: %+v", v.Copies)
	}
	for _, c := range v.Copies {
		if c.Complete || c.State != CopyOK || c.Address != "127.0.0.1:7072" || c.VolumeID != v.VolumeID {
			t.Errorf("a new copy: %+v", c)
		}
	}

	w := ref(open(t, s, v.Log.LogID, asGateway))
	ids := copies.IDsOfCopies(v.Copies)
	set := changed(t, s, v, ChangeCopiesRequest{Writer: w, Number: 1, Complete: ids})
	if set.Number != 2 || !set.Copies[0].Complete || !set.Copies[1].Complete || set.MinCopies != 1 || set.Grant == "" {
		t.Errorf("completed: %+v", set)
	}
	// There is no third host, so no copy is added, but the rest of the change is made.
	set = changed(t, s, v, ChangeCopiesRequest{Writer: w, Number: 2, Incomplete: ids[:1], Add: true})
	if set.Number != 3 || set.Copies[0].Complete || len(set.Copies) != 2 || !strings.Contains(set.NoDisk, "another host") {
		t.Errorf("no third host: %+v", set)
	}
	third := withDisks(t, s, 1)[0]
	set = changed(t, s, v, ChangeCopiesRequest{Writer: w, Number: 3, Add: true})
	if len(set.Copies) != 3 || set.Copies[2].DaemonID != third.DaemonID || set.Copies[2].Complete || set.NoDisk != "" {
		t.Errorf("a third host: %+v", set)
	}
	set = changed(t, s, v, ChangeCopiesRequest{Writer: w, Number: 4, Remove: ids[:1]})
	if len(set.Copies) != 2 {
		t.Errorf("removed: %+v", set)
	}
	for _, d := range []ReportDiskRequest{first, second, far} {
		want := 0
		if d.DaemonID == v.Copies[0].DaemonID {
			want = 1
		}
		if tasks := report(t, s, d); len(tasks.Remove) != want {
			t.Errorf("%s has to remove %v", d.DaemonID, tasks.Remove)
		}
	}
	if got := changed(t, s, v, ChangeCopiesRequest{}); !slices.Equal(got.Copies, set.Copies) || got.Number != 5 {
		t.Errorf("as a reader: %+v", got)
	}
}

func TestChangeCopiesGuards(t *testing.T) {
	t.Parallel()
	s := shared.store
	v, now := diskVolume(t, s, withDisks(t, s, 2)...)
	a, b := v.Copies[0].CopyID, v.Copies[1].CopyID
	for what, c := range map[string]struct {
		edit func(r *ChangeCopiesRequest)
		want error
	}{
		"another number":            {func(r *ChangeCopiesRequest) { r.Number++; r.Incomplete = []string{a} }, ErrConflict},
		"the last ones incomplete":  {func(r *ChangeCopiesRequest) { r.Incomplete = []string{a, b} }, ErrConflict},
		"the last ones removed":     {func(r *ChangeCopiesRequest) { r.Remove = []string{a, b} }, ErrConflict},
		"the last complete removed": {func(r *ChangeCopiesRequest) { r.Incomplete = []string{a}; r.Remove = []string{b} }, ErrConflict},
		"an unknown copy":           {func(r *ChangeCopiesRequest) { r.Complete = []string{uuid.NewString()} }, ErrConflict},
		"no writer":                 {func(r *ChangeCopiesRequest) { r.Writer = WriterRef{}; r.Add = true }, ErrInvalid},
		"another writer":            {func(r *ChangeCopiesRequest) { r.Writer.WriterID = uuid.NewString() }, ErrSuperseded},
		"no UUID":                   {func(r *ChangeCopiesRequest) { r.Remove = []string{"x"} }, ErrInvalid},
	} {
		r := now
		c.edit(&r)
		if _, err := s.ChangeCopies(t.Context(), v.VolumeID, r); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if set := changed(t, s, v, now); set.Number != now.Number || !set.Copies[0].Complete || !set.Copies[1].Complete {
		t.Errorf("after refusals: %+v", set)
	}
	if _, err := s.ChangeCopies(t.Context(), makeVolume(t, s).VolumeID, ChangeCopiesRequest{}); !errors.Is(err, ErrNotFound) {
		t.Errorf("a volume whose store is elsewhere: %v", err)
	}
	// To call it incomplete again ends the validity of all that was decided before.
	now.Incomplete = []string{a}
	for range 2 {
		now.Number = changed(t, s, v, now).Number
	}
	late := now
	late.Number, late.Incomplete, late.Complete = now.Number-1, nil, []string{a}
	if _, err := s.ChangeCopies(t.Context(), v.VolumeID, late); !errors.Is(err, ErrConflict) {
		t.Errorf("an earlier word: %v", err)
	}
}

// The state of a copy follows from its daemon and its disk.
func TestCopyStates(t *testing.T) {
	t.Parallel()
	s := shared.store
	ds := withDisks(t, s, 2)
	v, now := diskVolume(t, s, ds...)
	state := func() CopyState { return changed(t, s, v, now).Copies[0].State }
	want := func(what string, want CopyState) {
		t.Helper()
		if got := state(); got != want {
			t.Errorf("%s: %s, want %s", what, got, want)
		}
	}
	want("at first", CopyOK)
	if err := drain(t.Context(), s, ds[0].DaemonID, true, 0); err != nil {
		t.Fatal(err)
	}
	want("draining", CopyDraining)
	broken := ds[0]
	broken.Error = "input/output error"
	report(t, s, broken)
	want("a broken disk", CopyFailed)
	report(t, s, ds[0])
	want("it works again", CopyDraining)

	// The disk is put into another host.
	expire(t, s, schema.PrefixLive+ds[0].DaemonID)
	want("down", CopyDown)
	moved := disk(daemon(t, s))
	moved.DiskID = ds[0].DiskID
	report(t, s, moved)
	want("elsewhere", CopyOK)
	moved.DiskID = uuid.NewString()
	report(t, s, moved)
	want("with the first daemon again", CopyDown)
}

// found puts a copy of the volume on the disk, which its list does not have, and returns the ID.
func found(t *testing.T, s *Store, v *Volume, d ReportDiskRequest) string {
	t.Helper()
	id := uuid.NewString()
	d.Copies = append(d.Copies, StoredCopy{CopyID: id, VolumeID: v.VolumeID})
	report(t, s, d)
	return id
}

// needed says that a daemon has a record if it has a copy of the volume.
func needed(t *testing.T, v *Volume, daemonID string) error {
	t.Helper()
	d, _ := recordOf[schema.DaemonRecord](t, schema.PrefixDaemons+daemonID)
	set, _ := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+v.VolumeID)
	on := slices.ContainsFunc(set.Copies, func(c schema.CopyRecord) bool { return c.DaemonID == daemonID })
	return equal("a copy on a daemon that was deleted", on && d == nil, false)
}

func copyRaces() []race {
	s := shared.store
	deletes := func(lost bool) func(t *testing.T, p *plan) error {
		return func(t *testing.T, p *plan) error {
			ds := withDisks(t, s, 3)
			v, r := diskVolume(t, s, ds[:2]...)
			id := found(t, s, v, ds[2])
			expire(t, s, schema.PrefixLive+ds[2].DaemonID)
			await.Until(t, "the leading server notes that the daemon is down, which would be another change", func() bool {
				rec, _ := recordOf[schema.DaemonRecord](t, schema.PrefixDaemons+ds[2].DaemonID)
				return rec != nil && !rec.DownSince.IsZero()
			})
			p.before = func() error {
				r.Adopt = []string{id}
				set, err := s.ChangeCopies(t.Context(), v.VolumeID, r)
				if err != nil || !lost {
					return err
				}
				_, err = s.ChangeCopies(t.Context(), v.VolumeID, ChangeCopiesRequest{
					Writer: r.Writer, Number: set.Number, Complete: []string{id},
					Incomplete: copies.IDsOfCopies(v.Copies),
				})
				return err
			}
			want := ErrDaemonBusy
			if lost {
				want = ErrLastCopies
			}
			return errors.Join(answered(shared.edges.DeleteDaemon(p.in(t.Context()), ds[2].DaemonID, lost, 0), want), needed(t, v, ds[2].DaemonID))
		}
	}
	orphans := func(t *testing.T, v *Volume, daemonID, id string) error {
		set, _ := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+v.VolumeID)
		left, _ := recordOf[schema.UnneededRecord](t, schema.UnneededKey(daemonID, id))
		return errors.Join(equal("list", set != nil, false), equal("to be removed", left != nil, true))
	}
	change := func(t *testing.T, p *plan, v *Volume, r ChangeCopiesRequest) error {
		_, err := shared.edges.ChangeCopies(p.in(t.Context()), v.VolumeID, r)
		return err
	}
	return []race{
		{"ReportDisk", "a later process has registered meanwhile", schema.TableLive, func(t *testing.T, p *plan) error {
			r := daemon(t, s)
			d := disk(r)
			r.Incarnation++
			p.before = func() error { return reg(t.Context(), r) }
			_, err := shared.edges.ReportDisk(p.in(t.Context()), d)
			return answered(err, ErrStaleIncarnation)
		}},
		{"DeleteDaemon", "a copy found on it meanwhile", schema.TableCopies, deletes(false)},
		{"GiveUpDaemon", "the last complete copy found on it meanwhile", schema.TableCopies, deletes(true)},
		{"DeleteLog", "with a volume whose last gateway is late with a change of its copies", schema.TableCopies, func(t *testing.T, p *plan) error {
			ds := withDisks(t, s, 3)
			v, r := diskVolume(t, s, ds[:2]...)
			r.Adopt = []string{found(t, s, v, ds[2])}
			expire(t, s, schema.PrefixWriters+v.Log.LogID)
			if err := s.DeleteVolume(t.Context(), v.VolumeID, 0, false); err != nil {
				return err
			}
			p.before = func() error {
				_, err := s.ChangeCopies(t.Context(), v.VolumeID, r)
				return err
			}
			err := shared.edges.DeleteVolume(p.in(t.Context()), v.VolumeID, 0, true)
			return errors.Join(err, orphans(t, v, ds[2].DaemonID, r.Adopt[0]))
		}},
		{"DropOrigin", "its copies changed meanwhile", schema.TableCopies, func(t *testing.T, p *plan) error {
			v, clone, ds := retiredOnDisks(t, s)
			late := schema.CopyRecord{CopyID: uuid.NewString(), DaemonID: ds[0].DaemonID, DiskID: ds[0].DiskID}
			p.before = func() error {
				set, _ := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+v.VolumeID)
				set.Copies = append(set.Copies, late)
				return byHand(t.Context(), schema.PrefixCopies+v.VolumeID, *set)
			}
			err := shared.edges.DropOrigin(p.in(t.Context()), clone.VolumeID, v.VolumeID, 0)
			return errors.Join(err, orphans(t, v, late.DaemonID, late.CopyID))
		}},
		{"DropOrigin", "a daemon with a copy deleted meanwhile", schema.TableDaemons, func(t *testing.T, p *plan) error {
			v, clone, ds := retiredOnDisks(t, s)
			expire(t, s, schema.PrefixLive+ds[0].DaemonID)
			p.before = func() error { return gone(t.Context(), schema.PrefixDaemons+ds[0].DaemonID) }
			err := shared.edges.DropOrigin(p.in(t.Context()), clone.VolumeID, v.VolumeID, 0)
			left, _ := recordOf[schema.UnneededRecord](t, schema.UnneededKey(ds[0].DaemonID, v.Copies[0].CopyID))
			return errors.Join(err, equal("to be removed there", left != nil, false))
		}},
		{"ChangeCopies", "taken over meanwhile", schema.TableLogs, func(t *testing.T, p *plan) error {
			v, r := diskVolume(t, s, withDisks(t, s, 2)...)
			r.Incomplete = []string{v.Copies[0].CopyID}
			p.before = opened(t, v.Log.LogID, asGateway, takeover)
			return answered(change(t, p, v, r), ErrSuperseded)
		}},
		{"ChangeCopies", "called incomplete meanwhile", schema.TableCopies, func(t *testing.T, p *plan) error {
			v, r := diskVolume(t, s, withDisks(t, s, 2)...)
			other := r
			r.Complete, r.Incomplete, other.Incomplete = []string{v.Copies[0].CopyID}, []string{v.Copies[1].CopyID}, []string{v.Copies[0].CopyID}
			p.before = func() error {
				_, err := s.ChangeCopies(t.Context(), v.VolumeID, other)
				return err
			}
			return answered(change(t, p, v, r), ErrConflict)
		}},
		{"ChangeCopies", "the daemon of a removed copy deleted meanwhile", schema.TableDaemons, func(t *testing.T, p *plan) error {
			ds := withDisks(t, s, 2)
			v, r := diskVolume(t, s, ds...)
			r.Remove = []string{v.Copies[0].CopyID}
			expire(t, s, schema.PrefixLive+ds[0].DaemonID)
			p.before = func() error { return gone(t.Context(), schema.PrefixDaemons+ds[0].DaemonID) }
			err := change(t, p, v, r)
			left, _ := recordOf[schema.UnneededRecord](t, schema.UnneededKey(ds[0].DaemonID, r.Remove[0]))
			return errors.Join(answered(err, nil), equal("to be removed there", left != nil, false))
		}},
	}
}

func lostOfCopies() []lostAnswer {
	return []lostAnswer{
		{action: "ReportDisk", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			d := disk(daemon(t, s))
			return func(ctx context.Context, s *Store) (any, error) { return s.ReportDisk(ctx, d) }, func() error {
				rec, _ := recordIn[schema.DiskRecord](t, s, schema.PrefixDisks+d.DaemonID)
				return equal("disk", rec.DiskID, d.DiskID)
			}
		}},
		{action: "ChangeCopies", again: ErrConflict, stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v, r := diskVolume(t, s, withDisks(t, s, 2)...)
			r.Incomplete = []string{v.Copies[0].CopyID}
			return func(ctx context.Context, s *Store) (any, error) { return s.ChangeCopies(ctx, v.VolumeID, r) }, func() error {
				rec, _ := recordIn[schema.CopySetRecord](t, s, schema.PrefixCopies+v.VolumeID)
				return equal("number", rec.Number, r.Number+1)
			}
		}},
	}
}

func tellingsOfCopies() []telling {
	return []telling{{kind: JournalVolumeCopies, stage: func(t *testing.T, s *Store) (func(context.Context) error, string) {
		v, r := diskVolume(t, s, withDisks(t, s, 2)...)
		r.Incomplete = []string{v.Copies[0].CopyID}
		return func(ctx context.Context) error {
			_, err := s.ChangeCopies(ctx, v.VolumeID, r)
			return err
		}, v.Log.LogID
	}}}
}
