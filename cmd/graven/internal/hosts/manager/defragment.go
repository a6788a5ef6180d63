package manager

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	defragmentPause = time.Minute
	// leastFreed is the fewest bytes for which a member is defragmented.
	leastFreed = 16 << 20
	// fullRetry is how often a member of a full etcd is defragmented. Without writes, a member does not count what compaction has freed.
	fullRetry = 5 * time.Minute
)

// defragmenter keeps the files of etcd's members small.
type defragmenter struct {
	*service
	tried map[netip.Addr]time.Time
}

func (s *service) keepSmall(ctx context.Context) {
	s.repeat(ctx, "defragment etcd", defragmentPause, (&defragmenter{s, map[netip.Addr]time.Time{}}).step)
}

// isFragmented reports whether half of a member's file is unused, or a fifth of a file that nears its quota.
func isFragmented(m *clientv3.StatusResponse) bool {
	unused := m.DbSize - m.DbSizeInUse
	return unused >= leastFreed && (unused >= m.DbSize/2 || unused >= m.DbSize/5 && m.DbSize >= m.DbSizeQuota/4*3)
}

// step defragments one member, because that does not answer meanwhile. Only the leader's
// manager does so, while all voters are up. A leader first hands its lead over.
func (s *defragmenter) step(ctx context.Context) error {
	etcd, st := s.leading(ctx)
	if etcd == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	v, err := etcd.view(ctx)
	if err != nil {
		return err
	}
	var chosen *member
	hasRoom := true
	for _, m := range v.members {
		status, err := s.statusOf(ctx, m)
		if err != nil && m.Learner {
			continue // it may be stuck, and does not count for the majority
		}
		if err != nil {
			return nil //nolint:nilerr // an alarm tells of a member that is down
		}
		isFull := status.DbSize >= status.DbSizeQuota/10*9
		isStuck := isFull && strings.Contains(strings.Join(status.Errors, ""), "NOSPACE") && time.Since(s.tried[m.Address]) > s.paced(fullRetry)
		if hasRoom = hasRoom && !isFull; (isStuck || isFragmented(status)) && (chosen == nil || chosen.ID == st.Seat.ID) {
			chosen = &m
		}
	}
	if chosen != nil {
		s.tried[chosen.Address] = time.Now()
	}
	switch {
	case chosen == nil && hasRoom:
		return s.disarm(ctx, etcd)
	case chosen == nil:
		return nil
	case chosen.ID == st.Seat.ID && len(votersOf(v.members)) > 1:
		return handLeadOver(ctx, etcd, st, v.members)
	}
	other, err := s.dialEtcd(chosen.Address)
	if err != nil {
		return err
	}
	defer other.Close()
	if _, err := other.Defragment(ctx, other.endpoint); err != nil {
		return fmt.Errorf("member %s: %w", chosen.Name, err)
	}
	s.Logger.Info("defragmented a member of etcd", "host", chosen.Name)
	return nil
}

// disarm lets etcd take writes again after it was full.
func (s *service) disarm(ctx context.Context, etcd *registry) error {
	raised, err := etcd.AlarmList(ctx)
	if err != nil {
		return err
	}
	for _, alarm := range raised.Alarms {
		if alarm.Alarm == pb.AlarmType_NOSPACE {
			if _, err := etcd.AlarmDisarm(ctx, (*clientv3.AlarmMember)(alarm)); err != nil {
				return err
			}
			s.Logger.Info("etcd has room again, and takes writes")
		}
	}
	return nil
}
