package store

import (
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/test/await"
)

// storeOn runs a store that knows only these endpoints of etcd.
func storeOn(t *testing.T, o DialOptions, endpoints ...string) *Store {
	t.Helper()
	o.Logger = quiet()
	x, err := Dial(t.Context(), endpoints, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { x.Close() })
	s, err := New(x.Client, Options{Lease: x.Lease, Logger: quiet(), CallTimeout: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(runOnly(t, s.Run))
	return s
}

func awaitMembers(t *testing.T, s *Store, want ...EtcdMemberState) {
	t.Helper()
	await.Until(t, "the members have their states", func() bool {
		return slices.EqualFunc(s.EtcdMembers(), want, func(m EtcdMember, state EtcdMemberState) bool { return m.State == state })
	})
}

// A server that follows the members outlives the only member that it was told about.
func TestServerFollowsMembers(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for time-outs and elections of etcd")
	}
	t.Parallel()
	_, endpoints, closers := cluster(t)
	following, fixed := storeOn(t, DialOptions{FollowEvery: 200 * time.Millisecond}, endpoints[0]), storeOn(t, DialOptions{}, endpoints[1])
	awaitMembers(t, fixed, EtcdMemberUnknown, EtcdMemberUp, EtcdMemberUnknown)
	awaitMembers(t, following, EtcdMemberUp, EtcdMemberUp, EtcdMemberUp)
	closers[0]()
	awaitMembers(t, following, EtcdMemberDown, EtcdMemberUp, EtcdMemberUp)
	await.Until(t, "the server is ready", func() bool { return following.Ready() == nil })
}

func TestMembersWithoutAMajority(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for members that are down")
	}
	t.Parallel()
	_, endpoints, closers := cluster(t)
	s := storeOn(t, DialOptions{}, endpoints...)
	awaitMembers(t, s, EtcdMemberUp, EtcdMemberUp, EtcdMemberUp)
	closers[0]()
	closers[1]()
	if now := s.ConfirmedEtcdMembers(t.Context()); now[0].State != EtcdMemberDown || now[1].State != EtcdMemberDown {
		t.Errorf("members that have ended are %+v", now)
	}
	awaitMembers(t, s, EtcdMemberDown, EtcdMemberDown, EtcdMemberLeaderless)
}
