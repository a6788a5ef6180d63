package manager

import (
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/test/await"
)

// addBroken adds a host whose etcd fails to start, until the test repairs it.
func (s *site) addBroken(by *testHost, name string) *testHost {
	s.t.Helper()
	h := s.machine(name)
	h.brokenEtcd.Store(true)
	must(s.t, h.join(by.token(name)))
	return h
}

func (h *testHost) awaitListed(name, what string, is func(Listed) bool) {
	h.t.Helper()
	await.Until(h.t, name+" "+what, func() bool {
		c, _ := h.List(h.t.Context())
		l, found := c.Find(name)
		return found && is(l)
	})
}

// withStuckLearner returns three hosts, of which the second has got its vote although the third is stuck.
func withStuckLearner(s *site) []*testHost {
	s.startLimit = time.Second
	h := s.cluster(2, Policy{})
	h = append(h, s.addBroken(h[0], "h3"))
	h[0].awaitListed("h2", "votes", func(l Listed) bool { return l.Seat == seats.Voter })
	h[1].awaitListed("h3", "is a learner with a problem", func(l Listed) bool { return l.Seat == seats.Learner && l.Problem != "" })
	return h
}

func TestAnotherHostTakesTheSeatOfAStuckLearner(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	h := withStuckLearner(s)
	h = append(h, s.add(h[0], "h4"))
	h[0].awaitVoters(h[0], h[1], h[3])
	h[1].awaitListed("h3", "has no seat, for a reason", func(l Listed) bool { return l.Seat == seats.None && l.Problem != "" })
	await.Until(t, "h3 has stopped its etcd", func() bool { return !h[2].IsEnabled(machine.EtcdUnit) })
	for _, one := range h {
		one.ahead.Store(int64(stuckRetry))
	}
	h[0].awaitListed("h3", "may get a seat again", func(l Listed) bool { return l.Problem == "" })
}

func TestRepairedLearnerGetsItsVote(t *testing.T) {
	skipShort(t)
	h := withStuckLearner(newSite(t))
	if starts := h[2].Starts(machine.EtcdUnit); starts != 1 {
		t.Errorf("the manager has enabled the learner's service %d times", starts)
	}
	h[2].brokenEtcd.Store(false)
	h[0].awaitVoters(h...)
	h[0].awaitListed("h3", "has no problem", func(l Listed) bool { return l.Problem == "" })
}

// etcd would promote it, and then lack a majority.
func TestLearnerWhoseEtcdHasEndedIsNotReady(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	h := s.cluster(2, Policy{})
	s.addBroken(h[0], "h3")
	leader := &seating{service: &service{Host: h[0].Host, client: h[0].newClient(h[0].ownTrust(), h[0].address, false)}}
	defer leader.close()
	etcd := h[0].etcdClient()
	probed := func(ready bool) func() bool {
		return func() bool {
			v, err := etcd.view(t.Context())
			if err != nil {
				return false
			}
			h2 := leader.probe(t.Context(), h[0].state(), v)[1]
			return h2.Seat == seats.Learner && h2.Up && h2.Ready == ready
		}
	}
	await.Until(t, "h2 is a ready learner", probed(true))
	h[1].brokenEtcd.Store(true) // in case its manager starts it once more
	must(t, h[1].Stop(t.Context(), machine.EtcdUnit))
	await.Until(t, "h2 is not ready", probed(false))
}
