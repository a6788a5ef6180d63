package store

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
)

// give makes a client the owner of a volume.
func give(t *testing.T, s *Store, v *Volume, owner string) {
	t.Helper()
	if err := s.SetLogOwner(t.Context(), v.Log.LogID, Ownership{Owner: owner}, 0); err != nil {
		t.Fatal(err)
	}
}

// servedBy opens a volume as a client's gateway.
func servedBy(ctx context.Context, t *testing.T, s *Store, v *Volume) WriterRef {
	t.Helper()
	a, err := s.OpenLog(ctx, OpenLogRequest{Log: v.Log.LogID, Volume: true, Clone: true, LeaseTTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return ref(a)
}

// retire deletes a volume of Alice's before its clones.
func retire(t *testing.T, s *Store, v *Volume) {
	t.Helper()
	give(t, s, v, "alice")
	if _, err := s.RetireVolume(t.Context(), v.VolumeID, 0); err != nil {
		t.Fatal(err)
	}
}

// refusedCopies checks that a client gets neither a grant for a deleted volume's copies nor a change of their list, with or without a gateway.
func refusedCopies(ctx context.Context, t *testing.T, s *Store, what string, v *Volume, w WriterRef) {
	t.Helper()
	before, _ := recordIn[schema.CopySetRecord](t, s, schema.PrefixCopies+v.VolumeID)
	last := []string{before.Copies[len(before.Copies)-1].CopyID}
	for name, r := range map[string]ChangeCopiesRequest{
		"a grant": {}, "add": {Add: true}, "adopt": {Adopt: []string{uuid.NewString()}}, "complete": {Complete: last}, "incomplete": {Incomplete: last}, "remove": {Remove: last},
	} {
		for _, r.Writer = range []WriterRef{{}, w} {
			r.Number = before.Number
			if _, err := s.ChangeCopies(ctx, v.VolumeID, r); !errors.Is(err, ErrForeignLog) {
				t.Errorf("%s, %s, writer %q: %v", what, name, r.Writer.WriterID, err)
			}
		}
	}
	if after, _ := recordIn[schema.CopySetRecord](t, s, schema.PrefixCopies+v.VolumeID); after.Number != before.Number {
		t.Errorf("%s: the list has changed: %+v", what, after)
	}
}

// The owner of a clone can't use the copies of the deleted origin as its own: not while there are other clones, not with the last one, and not while
// that is being deleted. The copies are freed nevertheless.
func TestCloneOwnerCannotChangeDeletedOrigin(t *testing.T) {
	t.Parallel()
	s := shared.store
	alice, bob := as(t, "alice", caller.RoleClient), as(t, "bob", caller.RoleClient)
	ds := withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	if err := s.ReportSnapshots(t.Context(), v.VolumeID, r.Writer, listed(1, snapshot("monday"))); err != nil {
		t.Fatal(err)
	}
	c1, c2 := heldClone(t, s, v, r.Writer), heldClone(t, s, v, r.Writer)
	if err := s.CloseLog(t.Context(), r.Writer); err != nil {
		t.Fatal(err)
	}
	give(t, s, c1, "bob")
	give(t, s, c2, "alice")
	retire(t, s, v)
	bobs, alices := servedBy(bob, t, s, c1), servedBy(alice, t, s, c2)
	refusedCopies(bob, t, s, "beside another clone", v, bobs)
	refusedCopies(bob, t, s, "with the writer of the other clone", v, alices)
	if set, err := s.ChangeCopies(alice, v.VolumeID, ChangeCopiesRequest{Writer: alices}); err != nil || len(claims(t, s, set).Write) != 2 {
		t.Errorf("the gateway of the origin's owner: %v", err)
	}
	if err := errors.Join(s.CloseLog(alice, alices), endVolume(alice, s, c2)); err != nil {
		t.Fatal(err)
	}
	refusedCopies(bob, t, s, "with the last clone", v, bobs)
	if err := errors.Join(s.CloseLog(bob, bobs), s.DeleteVolume(bob, c1.VolumeID, 0, false)); err != nil {
		t.Fatal(err)
	}
	refusedCopies(bob, t, s, "while the last clone is being deleted", v, WriterRef{})
	if err := errors.Join(s.DropOrigin(bob, c1.VolumeID, v.VolumeID, 0), s.DeleteVolume(bob, c1.VolumeID, 0, true)); err != nil {
		t.Fatal(err)
	}
	if tasks := report(t, s, ds[0]); !slices.Contains(tasks.Remove, v.Copies[0].CopyID) {
		t.Errorf("the origin's daemon has to remove %v", tasks.Remove)
	}
}

// To own a deleted volume in the middle of a chain gives no right on the one before it. Neither does it help to open a clone as an agent does.
func TestChainOfDeletedOrigins(t *testing.T) {
	t.Parallel()
	s := shared.store
	bob := as(t, "bob", caller.RoleClient)
	v, middle, _ := clonedOnDisks(t, s)
	retire(t, s, v)
	give(t, s, middle, "bob")
	w := servedBy(bob, t, s, middle)
	if err := s.ReportSnapshots(bob, middle.VolumeID, w, listed(1, snapshot("monday"))); err != nil {
		t.Fatal(err)
	}
	last := heldClone(t, s, middle, w)
	give(t, s, last, "bob")
	err := s.CloseLog(bob, w)
	if _, rerr := s.RetireVolume(bob, middle.VolumeID, 0); err != nil || rerr != nil {
		t.Fatal(err, rerr)
	}
	a, err := s.OpenLog(bob, OpenLogRequest{Log: last.Log.LogID, Volume: true, Clone: true, Recovering: true, LeaseTTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	refusedCopies(bob, t, s, "two steps away", v, ref(a))
	set, err := s.ChangeCopies(bob, middle.VolumeID, ChangeCopiesRequest{Writer: ref(a)})
	if err != nil {
		t.Fatal(err)
	}
	if c := claims(t, s, set); !equalSets(c.Write, copies.IDsOfCopies(middle.Copies)) ||
		!equalSets(c.Read, copies.IDsOfCopies(v.Copies)) {
		t.Errorf("for the volume that he has deleted, Bob gets %+v", c)
	}
}

// A daemon with a copy of a deleted volume repairs it, also while another client's gateway serves its only clone. Other daemons can't.
func TestDaemonTendsDeletedOrigin(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	var ds []ReportDiskRequest
	daemonCtx := func(i int) context.Context { return as(t, "cert-"+ds[i].DaemonID, caller.RoleDaemon) }
	for i := range 3 {
		r := daemonReq(t)
		ds = append(ds, disk(r))
		if _, err := s.Register(daemonCtx(i), r); err != nil {
			t.Fatal(err)
		}
		report(t, s, ds[i])
	}
	v, r := diskVolume(t, s, ds[:2]...)
	if err := s.ReportSnapshots(t.Context(), v.VolumeID, r.Writer, listed(1, snapshot("monday"))); err != nil {
		t.Fatal(err)
	}
	clone := heldClone(t, s, v, r.Writer)
	if err := s.CloseLog(t.Context(), r.Writer); err != nil {
		t.Fatal(err)
	}
	give(t, s, clone, "bob")
	retire(t, s, v)
	servedBy(as(t, "bob", caller.RoleClient), t, s, clone)
	tended := func(what string, want ...int) {
		t.Helper()
		var by []int
		for i, d := range ds {
			d.Copies = []StoredCopy{{CopyID: v.Copies[i%2].CopyID, VolumeID: v.VolumeID}}[:1-i/2]
			if slices.Contains(report(t, s, d).Tend, v.VolumeID) {
				by = append(by, i)
			}
		}
		if !slices.Equal(by, want) {
			t.Errorf("%s: tended by %v, want %v", what, by, want)
		}
	}
	tended("both copies are complete")
	if err := drain(t.Context(), s, ds[0].DaemonID, true, 0); err != nil {
		t.Fatal(err)
	}
	tended("one copy has to move", 1)
	refusedCopies(daemonCtx(2), t, s, "a daemon without a copy", v, WriterRef{})
	set, err := s.ChangeCopies(daemonCtx(1), v.VolumeID, ChangeCopiesRequest{Number: r.Number, Add: true})
	if err != nil || len(claims(t, s, set).Write) != 3 {
		t.Fatalf("a daemon with a copy: %+v, %v", set, err)
	}
	done := ChangeCopiesRequest{Number: set.Number, Complete: []string{set.Copies[2].CopyID}, Remove: []string{set.Copies[0].CopyID}}
	if _, err := s.ChangeCopies(daemonCtx(1), v.VolumeID, done); err != nil {
		t.Fatal(err)
	}
	if tasks := report(t, s, ds[0]); len(tasks.Tend) > 0 || !slices.Contains(tasks.Remove, v.Copies[0].CopyID) {
		t.Errorf("after the move: %+v", tasks)
	}
}

// A grant limits each volume from which a clone descends to the snapshot through which it does, whether that volume exists or was deleted.
func TestGrantNamesTheSnapshotOfEachOrigin(t *testing.T) {
	t.Parallel()
	s := shared.store
	v, middle, _ := clonedOnDisks(t, s)
	w, second := servedBy(t.Context(), t, s, middle), snapshot("monday")
	second.SnapshotID = uuid.NewString()
	if err := s.ReportSnapshots(t.Context(), middle.VolumeID, w, listed(1, second)); err != nil {
		t.Fatal(err)
	}
	last := heldClone(t, s, middle, w)
	want := map[string]string{v.VolumeID: middle.ClonedFrom.SnapshotID, middle.VolumeID: second.SnapshotID}
	limited := func(what string, of *Volume, r ChangeCopiesRequest, origins int) {
		t.Helper()
		set := changed(t, s, of, r)
		c := claims(t, s, set)
		for _, o := range set.Origins {
			if got := c.Snapshot(o.CopyID); got != want[o.VolumeID] || c.Allows(o.CopyID, true) {
				t.Errorf("%s: a copy of an origin is limited to %q, want %s", what, got, want[o.VolumeID])
			}
		}
		if len(set.Origins) != origins || c.Snapshot(set.Copies[0].CopyID) != "" {
			t.Errorf("%s: %+v", what, c)
		}
	}
	gateway := ChangeCopiesRequest{Writer: servedBy(t.Context(), t, s, last)}
	limited("a reader", last, ChangeCopiesRequest{}, 4)
	limited("the gateway", last, gateway, 4)
	if err := s.CloseLog(t.Context(), w); err != nil {
		t.Fatal(err)
	}
	retire(t, s, middle)
	retire(t, s, v)
	limited("after the origins' deletion", last, gateway, 4)
	limited("who repairs the deleted clone", middle, ChangeCopiesRequest{}, 2)
}

// By a grant's owners, a daemon can tell whether the volume was given away after another grant: also after its deletion, and after a restore of etcd.
func TestGrantNamesTheOwners(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	v, _, _ := clonedOnDisks(t, s)
	last := claims(t, s, changed(t, s, v, ChangeCopiesRequest{})).Owners
	for _, step := range []struct {
		what   string
		do     func() error
		others bool
	}{
		{"another owner", func() error { return s.SetLogOwner(t.Context(), v.Log.LogID, Ownership{Owner: "alice"}, 0) }, true},
		{"a group", func() error { return s.SetLogOwner(t.Context(), v.Log.LogID, Ownership{Groups: []string{"g"}}, 0) }, true},
		{"a gateway", func() error { return s.CloseLog(t.Context(), servedBy(t.Context(), t, s, v)) }, false},
		{"the deletion", func() error { _, err := s.RetireVolume(t.Context(), v.VolumeID, 0); return err }, false},
		{"a restore", func() error { setBack(t, "other", s); return nil }, false},
	} {
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
		now := claims(t, s, changed(t, s, v, ChangeCopiesRequest{})).Owners
		if !now.After(last) || (now.Digest != last.Digest) != step.others {
			t.Errorf("after %s: %+v, before: %+v", step.what, now, last)
		}
		last = now
	}
}

// After a restore of etcd, all copies of a deleted volume may be on daemons that its list does not name, and those in the list may be gone. No clone's
// gateway has to find them.
func TestDaemonFindsMovedCopiesOfDeletedOrigin(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	v, _, ds := clonedOnDisks(t, s)
	retire(t, s, v)
	setBack(t, "other", s)
	for _, d := range ds {
		expire(t, s, schema.PrefixLive+d.DaemonID)
	}
	r := daemonReq(t)
	ctx, d := as(t, "cert-"+r.DaemonID, caller.RoleDaemon), disk(r)
	if _, err := s.Register(ctx, r); err != nil {
		t.Fatal(err)
	}
	report(t, s, d)
	refusedCopies(ctx, t, s, "before the daemon has reported a copy", v, WriterRef{})
	d.Copies = []StoredCopy{{CopyID: uuid.NewString(), VolumeID: v.VolumeID}}
	if tasks := report(t, s, d); !slices.Equal(tasks.Tend, []string{v.VolumeID}) {
		t.Errorf("the daemon tends %v", tasks.Tend)
	}
	if set, err := s.ChangeCopies(ctx, v.VolumeID, ChangeCopiesRequest{}); err != nil ||
		!slices.Contains(copies.IDsOfCopies(set.Copies), d.Copies[0].CopyID) {
		t.Errorf("the daemon gets %+v, %v", set, err)
	}
}
