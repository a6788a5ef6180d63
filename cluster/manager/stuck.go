package manager

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/cluster/seats"
)

const (
	// stuckAfter is how long a learner may fail to be ready before it counts as stuck.
	stuckAfter = 2 * time.Minute
	// stuckRetry is how long a host gets no seat after its learner was stuck.
	stuckRetry = time.Hour
)

// markStuck records which hosts are stuck, and which no longer are.
func (s *seating) markStuck(ctx context.Context, etcd *registry, v view, hosts []seats.Host) error {
	now, before := s.now(), s.unready
	s.unready = map[uint64]time.Time{}
	for _, h := range hosts {
		one := v.byName[h.Name]
		mark := one.Stuck
		switch m, _ := memberAt(v.members, one.Self.Address); {
		case h.Seat == seats.Learner && h.Up && !h.Ready:
			s.unready[m.ID] = cmp.Or(before[m.ID], now)
			if now.Sub(s.unready[m.ID]) > cmp.Or(s.startLimit, stuckAfter) && now.Sub(mark) > stuckAfter {
				mark = now.UTC()
			}
		case h.Ready || h.Seat == seats.Voter || now.Sub(mark) > stuckRetry:
			mark = time.Time{}
		}
		if mark.Equal(one.Stuck) {
			continue
		}
		if _, err := etcd.update(ctx, func(all *records) (change, error) { return all.markStuck(h.Name, mark), nil }); err != nil {
			return fmt.Errorf("record whether the learner on %s is stuck: %w", h.Name, err)
		}
		if one.Stuck.IsZero() {
			s.Logger.Warn("a learner of etcd does not start", "host", h.Name)
		}
	}
	return nil
}

func (r *records) markStuck(name string, at time.Time) (c change) {
	if one := r.byName[name]; one.isHost() {
		one.Stuck = at
		c.put = []record{one}
	}
	return c
}

// stuckProblem says why a stuck host has no vote, and is "" for other hosts.
func stuckProblem(h seats.Host) string {
	const remedy = "; `journalctl -u graven-etcd` on that host shows why"
	switch {
	case !h.Stuck || h.Seat == seats.Voter:
		return ""
	case h.Seat == seats.Learner:
		return "can't run a member: its etcd does not start, and no other host can take its seat" + remedy
	}
	return "can't run a member: its etcd did not start, so it gets no seat for an hour" + remedy
}
