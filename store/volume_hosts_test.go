package store

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

func hostReq(action HostAction, host string) ListHostRequest {
	return ListHostRequest{Action: action, EntryID: uuid.NewString(), Host: host, Wanted: true}
}

// listHost returns the ID of the entry.
func listHost(t *testing.T, s *Store, v *Volume, action HostAction, host string) string {
	t.Helper()
	r := hostReq(action, host)
	if _, err := s.ListHost(t.Context(), v.Name, r); err != nil {
		t.Fatal(err)
	}
	return r.EntryID
}

func onHost(host, entry string, writes bool) func(*OpenLogRequest) {
	return func(r *OpenLogRequest) {
		r.Volume, r.Name, r.Host, r.HostEntry, r.Writes = true, view.GatewayName, host, entry, writes
	}
}

func openOn(ctx context.Context, s *Store, v *Volume, edit func(*OpenLogRequest)) error {
	r := OpenLogRequest{Log: v.Log.LogID}
	edit(&r)
	_, err := s.OpenLog(ctx, r)
	return err
}

func hasHosts(t *testing.T, s *Store, v *Volume, want string) error {
	t.Helper()
	h, err := s.VolumeHosts(t.Context(), v.VolumeID, "", nil)
	if err != nil {
		return err
	}
	var names []string
	for _, e := range h.Entries {
		names = append(names, e.Host)
	}
	return equal("hosts", strings.Join(names, " "), want)
}

// A volume migrates, is taken over and released, and the journal tells that in order.
func TestVolumeHosts(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	refused := func(r ListHostRequest, want error) error {
		_, err := s.ListHost(ctx, v.Name, r)
		return answered(err, want)
	}
	h1 := listHost(t, s, v, HostEnter, "h1")
	must(refused(hostReq(HostJoin, "h2"), ErrNotServed), openOn(ctx, s, v, onHost("h1", h1, false)))
	h2 := listHost(t, s, v, HostJoin, "h2")
	must(refused(hostReq(HostJoin, "h3"), ErrOtherHost), answered(openOn(ctx, s, v, onHost("h2", h2, false)), ErrLogInUse))
	expire(t, s, schema.GatewayKey(v.VolumeID, h2))
	h3 := listHost(t, s, v, HostJoin, "h3")
	if seen, _ := s.View().Volume(v.Name); len(seen.Hosts) != 2 || seen.Hosts[1].ID != h3 {
		t.Errorf("the view has %+v", seen.Hosts)
	}
	must(answered(openOn(ctx, s, v, onHost("h2", h2, true)), ErrOtherHost), openOn(ctx, s, v, onHost("h3", h3, true)), hasHosts(t, s, v, "h3"))
	must(answered(openOn(ctx, s, v, onHost("h1", h1, true)), ErrOtherHost))
	again := listHost(t, s, v, HostTakeover, "h1")
	must(openOn(ctx, s, v, onHost("h1", again, false)), s.ReleaseHost(ctx, v.Name, h1), hasHosts(t, s, v, "h1"))
	must(s.ReleaseHost(ctx, v.Name, again), hasHosts(t, s, v, ""))

	var story []string
	for _, e := range slices.Backward(journalOf(s, v.Log.LogID)) {
		if e.Kind == JournalVolumeHosts || e.Kind == JournalVolumeTakenOver {
			story = append(story, e.Detail)
		} else {
			story = append(story, string(e.Kind))
		}
	}
	must(equal("the journal", strings.Join(story, "\n"), `volume-created
host h1 has the volume
log-opened
host h2 joins h1 for a live migration
host h3 joins h1 for a live migration, in the place of h2, which has no gateway
log-opened
host h1 leaves; the volume is on h3
host h1 takes the volume over from h3
log-taken-over
host h1 leaves; the volume has no host`))
}

func TestListHostGuards(t *testing.T) {
	t.Parallel()
	s, v := shared.store, makeVolume(t, shared.store)
	for _, r := range []ListHostRequest{
		hostReq("steal", "h1"), hostReq(HostEnter, ""), hostReq(HostEnter, "h\n1"), hostReq(HostEnter, strings.Repeat("h", maxHost+1)), {Action: HostEnter, Host: "h1"},
	} {
		if _, err := s.ListHost(t.Context(), v.Name, r); !errors.Is(err, ErrInvalid) {
			t.Errorf("%+v: %v", r, err)
		}
	}
	entry := listHost(t, s, v, HostEnter, "h1")
	bob := caller.With(t.Context(), caller.Principal{Name: "bob", Roles: []caller.Role{caller.RoleClient}})
	_, err := s.ListHost(bob, v.Name, hostReq(HostTakeover, "h2"))
	if err := errors.Join(answered(err, ErrForeignLog), answered(s.ReleaseHost(bob, v.Name, entry), ErrForeignLog),
		answered(s.AnnounceGateway(bob, v.Name, entry, HostGateway{}, false), ErrForeignLog), answered(s.RenameVolume(bob, v.Name, "bobs"), ErrForeignLog),
		answered(s.AnnounceGateway(t.Context(), v.Name, entry, HostGateway{Address: "h1:7100"}, false), ErrInvalid),
		answered(s.AnnounceGateway(t.Context(), v.Name, uuid.NewString(), HostGateway{}, false), ErrOtherHost),
	); err != nil {
		t.Error(err)
	}
	if err := errors.Join(s.DeleteVolume(t.Context(), v.Name, 0, false), s.DeleteVolume(t.Context(), v.Name, 0, true)); err != nil {
		t.Fatal(err)
	}
	if rec, _ := recordOf[schema.HostsRecord](t, schema.PrefixHosts+v.VolumeID); rec != nil {
		t.Errorf("a deleted volume has left %+v", rec)
	}
}

// A gateway that waits learns of each change that it has to obey.
func TestWaitForHosts(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	var h1 string
	gateway := HostGateway{Address: "127.0.0.1:7100", Key: strings.Repeat("a", 64)}
	for i, change := range []func(){
		func() { h1 = listHost(t, s, v, HostEnter, "h1") },
		func() { open(t, s, v.Log.LogID, onHost("h1", h1, false)) },
		func() { listHost(t, s, v, HostJoin, "h2") },
		func() { _ = s.AnnounceGateway(ctx, v.Name, h1, gateway, false) },
		func() { expire(t, s, schema.PrefixWriters+v.Log.LogID) },
	} {
		before, err := s.VolumeHosts(ctx, v.Name, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		woken := make(chan *VolumeHosts)
		go func() {
			now, _ := s.VolumeHosts(ctx, v.Name, before.Version, ctx.Done())
			woken <- now
		}()
		change()
		if now := <-woken; now == nil || now.Version == before.Version || i >= 3 && now.Gateways[h1] != gateway {
			t.Fatalf("after change %d: %+v", i, now)
		}
	}
}

// The guest may have moved since the backup.
func TestHostsAfterARestore(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	v := makeVolume(t, s)
	h1 := listHost(t, s, v, HostTakeover, "h1")
	setBack(t, "other", s)
	if err := errors.Join(hasHosts(t, s, v, ""), answered(openOn(t.Context(), s, v, onHost("h1", h1, false)), ErrOtherHost)); err != nil {
		t.Error(err)
	}
	idle := hostReq(HostEnter, "h2")
	idle.Wanted = false
	if _, err := s.ListHost(t.Context(), v.Name, idle); !errors.Is(err, ErrOtherHost) {
		t.Errorf("a gateway without a client: %v", err)
	}
	listHost(t, s, v, HostEnter, "h2")
	if err := hasHosts(t, s, v, "h2"); err != nil {
		t.Error(err)
	}
}

// Its clones and its origin show the new name, and the old one is free.
func TestRenameVolume(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, w := withSnapshot(t, s)
	r := volumeReq(t, s)
	list, _ := s.View().Snapshots(v.Name)
	r.From, r.SizeBytes, r.Stores = &SnapshotOf{Volume: v.Name, Snapshot: list[0].Name}, 0, nil
	clone, err := s.CreateVolume(ctx, r)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(
		answered(s.RenameVolume(ctx, v.Name, v.Name+"-new"), ErrLogInUse), s.CloseLog(ctx, w),
		answered(s.RenameVolume(ctx, v.Name, clone.Name), ErrNameTaken), answered(s.RenameVolume(ctx, v.Name, "Upper"), ErrInvalid),
		s.RenameVolume(ctx, v.Name, v.Name+"-new"), s.RenameVolume(ctx, clone.Name, clone.Name+"-new"), s.RenameVolume(ctx, clone.VolumeID, v.Name),
	); err != nil {
		t.Fatal(err)
	}
	now, _ := s.View().Volume(v.Name)
	clones, _ := s.View().Clones(v.VolumeID)
	if _, old := s.View().Volume(clone.Name); old || now.VolumeID != clone.VolumeID || now.ClonedFrom.Volume != v.Name+"-new" || clones[0].Name != v.Name {
		t.Errorf("the old name is known: %v; the clone is %+v, and %+v", old, now, clones)
	}
}

func hostRaces() []race {
	s := shared.store
	list := func(ctx context.Context, v *Volume, action HostAction, host string) error {
		_, err := shared.edges.ListHost(ctx, v.VolumeID, hostReq(action, host))
		return err
	}
	return []race{
		{"OpenLog", "its volume taken over by another host", schema.TableHosts, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			h1 := listHost(t, s, v, HostEnter, "h1")
			p.before = func() error { listHost(t, s, v, HostTakeover, "h2"); return nil }
			return errors.Join(answered(openOn(p.in(t.Context()), shared.edges, v, onHost("h1", h1, false)), ErrOtherHost), hasHosts(t, s, v, "h2"))
		}},
		{"change hosts", "joined by another host", schema.TableHosts, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			open(t, s, v.Log.LogID, onHost("h1", listHost(t, s, v, HostEnter, "h1"), false))
			p.before = func() error { listHost(t, s, v, HostJoin, "h2"); return nil }
			return errors.Join(answered(list(p.in(t.Context()), v, HostJoin, "h3"), ErrOtherHost), hasHosts(t, s, v, "h1 h2"))
		}},
		{"change hosts", "the gateway of the listed host is back", schema.TableWriters, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			a := open(t, s, v.Log.LogID, onHost("h1", listHost(t, s, v, HostEnter, "h1"), false))
			expire(t, s, schema.PrefixWriters+v.Log.LogID)
			p.before = restored(t, a)
			return errors.Join(answered(list(p.in(t.Context()), v, HostEnter, "h2"), ErrOtherHost), hasHosts(t, s, v, "h1"))
		}},
		{"change hosts", "deleted meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			p.before = func() error {
				return errors.Join(s.DeleteVolume(t.Context(), v.VolumeID, 0, false), s.DeleteVolume(t.Context(), v.VolumeID, 0, true))
			}
			return answered(list(p.in(t.Context()), v, HostTakeover, "h1"), ErrNotFound)
		}},
	}
}

func renameRaces() []race {
	s := shared.store
	rename := func(t *testing.T, p *plan, v *Volume, want error) error {
		return answered(shared.edges.RenameVolume(p.in(t.Context()), v.VolumeID, v.Name+"-new"), want)
	}
	return []race{
		{"RenameVolume", "the name taken", schema.TableVolumeNames, func(t *testing.T, p *plan) error {
			v, other := makeVolume(t, s), makeVolume(t, s)
			p.before = func() error { return s.RenameVolume(t.Context(), other.Name, v.Name+"-new") }
			return rename(t, p, v, ErrNameTaken)
		}},
		{"RenameVolume", "opened meanwhile", schema.TableWriters, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			p.before = opened(t, v.Log.LogID, asGateway)
			return rename(t, p, v, ErrLogInUse)
		}},
		{"RenameVolume", "its deletion begun", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			p.before = func() error { return s.DeleteVolume(t.Context(), v.VolumeID, 0, false) }
			return rename(t, p, v, ErrConflict)
		}},
	}
}

func lostOfHosts() []lostAnswer {
	return []lostAnswer{
		{action: "change hosts", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v, r := makeVolume(t, s), hostReq(HostJoin, "h2")
			open(t, s, v.Log.LogID, onHost("h1", listHost(t, s, v, HostEnter, "h1"), false))
			return func(ctx context.Context, s *Store) (any, error) { return s.ListHost(ctx, v.VolumeID, r) }, func() error { return hasHosts(t, s, v, "h1 h2") }
		}},
		{action: "RenameVolume", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v := makeVolume(t, s)
			return func(ctx context.Context, s *Store) (any, error) {
					return nil, s.RenameVolume(ctx, v.VolumeID, v.Name+"-new")
				}, func() error {
					rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
					return equal("the name", rec.Name, v.Name+"-new")
				}
		}},
	}
}

func tellingsOfHosts() []telling {
	type acts = func(context.Context) error
	takesOver := func(from string) func(t *testing.T, s *Store) (acts, string) {
		return func(t *testing.T, s *Store) (acts, string) {
			v := makeVolume(t, s)
			if from != "" {
				listHost(t, s, v, HostEnter, from)
			}
			return func(ctx context.Context) error {
				_, err := s.ListHost(ctx, v.Name, hostReq(HostTakeover, "h2"))
				return err
			}, v.Name
		}
	}
	return []telling{
		{kind: JournalVolumeHosts, stage: takesOver("")},
		{kind: JournalVolumeTakenOver, stage: takesOver("h1")},
		{kind: JournalVolumeRenamed, stage: func(t *testing.T, s *Store) (acts, string) {
			v := makeVolume(t, s)
			return func(ctx context.Context) error { return s.RenameVolume(ctx, v.Name, v.Name+"-new") }, v.Name + "-new"
		}},
	}
}
