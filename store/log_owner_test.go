package store

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	caller "github.com/gravenio/graven/internal/auth/identity"
)

// TestLogChangesHands: only the owner and admins give a log away. The new owner and groups have all rights, the former ones none.
func TestLogChangesHands(t *testing.T) {
	t.Parallel()
	s := shared.store
	l, ids := ownedLog(t, s) // alice's, and that of the group team
	alice, bob, root := as(t, "alice", caller.RoleClient), as(t, "bob", caller.RoleClient), as(t, "root", caller.RoleAdmin)
	for name, ctx := range map[string]context.Context{
		"a stranger": bob, "one of the group": as(t, "carol", caller.RoleClient, "team"), "a viewer of the owner's name": as(t, "alice", caller.RoleViewer),
		"a daemon with a replica": as(t, "cert-"+ids[0], caller.RoleDaemon),
	} {
		if err := s.SetLogOwner(ctx, l.Name, Ownership{Owner: "bob"}, 0); !errors.Is(err, ErrForeignLog) {
			t.Errorf("%s: %v, want ErrForeignLog", name, err)
		}
	}
	open := func(ctx context.Context) error {
		t.Helper()
		a, err := s.OpenLog(ctx, OpenLogRequest{Log: l.Name, Takeover: true})
		if err != nil {
			return err
		}
		return s.CloseLog(ctx, ref(a))
	}
	for _, step := range []struct {
		by     context.Context
		to     Ownership
		owner  string
		groups []string
	}{
		{alice, Ownership{Groups: []string{"hosts", "admins", "hosts"}}, "alice", []string{"admins", "hosts"}},
		{alice, Ownership{Owner: "bob"}, "bob", []string{"admins", "hosts"}},
		{bob, Ownership{Owner: "bob", Groups: []string{}}, "bob", nil},
		{root, Ownership{Owner: "alice", Groups: []string{"team"}}, "alice", []string{"team"}},
	} {
		if err := s.SetLogOwner(step.by, l.Name, step.to, 0); err != nil {
			t.Fatalf("%+v: %v", step.to, err)
		}
		seen, _ := s.View().Log(l.LogID)
		if seen.Owner != step.owner || !slices.Equal(seen.Groups, step.groups) {
			t.Errorf("%+v: it is %q's and %q's, want %q and %q", step.to, seen.Owner, seen.Groups, step.owner, step.groups)
		}
		if err := open(as(t, step.owner, caller.RoleClient)); err != nil {
			t.Errorf("%+v: the owner can't open it: %v", step.to, err)
		}
		if err := open(as(t, "host", caller.RoleClient, "hosts")); (err == nil) != slices.Contains(step.groups, "hosts") {
			t.Errorf("%+v: a member of the group hosts: %v", step.to, err)
		}
	}
	if err := open(bob); !errors.Is(err, ErrForeignLog) {
		t.Errorf("the former owner opens it: %v", err)
	}
	entries, _ := s.View().Journal(JournalFilter{Log: l.Name, Kinds: []JournalKind{JournalLogOwnerChanged}})
	if len(entries) != 4 || entries[0].Who != "root" || !strings.Contains(entries[0].Detail, `to owner "alice", groups ["team"]; before: owner "bob", groups []`) {
		t.Errorf("the journal has %+v", entries)
	}
}

// A log that is open can be shared with more clients, but not taken from those who may have it open: their writer could not renew its
// lease, and would go on writing.
func TestLogChangesHandsWhileOpen(t *testing.T) {
	t.Parallel()
	s := shared.store
	l, _ := ownedLog(t, s)
	open(t, s, l.Name)
	for _, to := range []Ownership{{Owner: "bob"}, {Groups: []string{}}, {Groups: []string{"others"}}} {
		if err := s.SetLogOwner(t.Context(), l.Name, to, 0); !errors.Is(err, ErrLogInUse) {
			t.Errorf("%+v: %v, want ErrLogInUse", to, err)
		}
	}
	if err := s.SetLogOwner(t.Context(), l.Name, Ownership{Groups: []string{"team", "others"}}, 0); err != nil {
		t.Errorf("one group more: %v", err)
	}
}

func TestOwnersThatCannotBe(t *testing.T) {
	t.Parallel()
	s := shared.store
	l, _ := ownedLog(t, s)
	for name, to := range map[string]Ownership{
		"nothing": {}, "a space": {Owner: "a b"}, "too long": {Owner: strings.Repeat("a", 129)}, "an empty group": {Groups: []string{""}},
		"too many groups": {Groups: slices.Repeat([]string{"g"}, 33)},
	} {
		if err := s.SetLogOwner(t.Context(), l.Name, to, 0); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v, want ErrInvalid", name, err)
		}
	}
	if err := s.SetLogOwner(t.Context(), "none", Ownership{Owner: "bob"}, 0); !errors.Is(err, ErrNotFound) {
		t.Errorf("no such log: %v", err)
	}
	if err := s.SetLogOwner(t.Context(), l.Name, Ownership{Owner: "bob"}, 1); !errors.Is(err, ErrPrecondition) {
		t.Errorf("another version: %v", err)
	}
}
