package manager

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	defragmentPause = 10 * time.Second
	// leastFreed is the fewest bytes for which a member is defragmented.
	leastFreed = 16 << 20
	// fullRetry is how often a member of a full etcd is defragmented. Without writes, a member does not count what compaction has freed.
	fullRetry = 5 * time.Minute
)

// defragmenter keeps the files of etcd's members small.
type defragmenter struct {
	*service
	tried map[netip.Addr]time.Time // since etcd is full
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
// manager does so, while all voters are up, and it first hands its own lead over. A full etcd
// takes no writes anyway, so it waits for neither.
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
	stopped, err := compactIfFull(ctx, etcd)
	if err != nil {
		return err
	}
	var chosen *member
	var up []member
	hasRoom := true
	for _, m := range v.members {
		status, err := s.statusOf(ctx, m)
		if err != nil && (m.Learner || stopped) {
			continue // a learner does not count for the majority, and a lost host can't be removed without a write
		}
		if err != nil {
			return nil //nolint:nilerr // an alarm tells of a member that is down
		}
		up = append(up, m)
		isFull := status.DbSize >= status.DbSizeQuota/10*9
		last, wasTried := s.tried[m.Address]
		isStuck := stopped && (!wasTried || isFull && time.Since(last) > s.paced(fullRetry))
		if hasRoom = hasRoom && !isFull; (isStuck || isFragmented(status)) && (chosen == nil || chosen.ID == st.Seat.ID) {
			chosen = &m
		}
	}
	if chosen != nil && stopped {
		s.tried[chosen.Address] = time.Now()
	}
	switch {
	case chosen == nil && hasRoom:
		clear(s.tried)
		return s.disarm(ctx, etcd)
	case chosen == nil && stopped:
		return errors.New("etcd is still full: raise its quota, as in docs/operate/troubleshooting.md#etcd-is-full")
	case chosen == nil:
		return nil
	case chosen.ID == st.Seat.ID && len(votersOf(up)) > 1 && !stopped:
		return handLeadOver(ctx, etcd, st, up)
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

// compactIfFull reports whether etcd refuses writes for lack of space, and then discards its history.
func compactIfFull(ctx context.Context, etcd *registry) (bool, error) {
	status, err := etcd.Status(ctx, etcd.endpoint)
	if err != nil || !strings.Contains(strings.Join(status.Errors, ""), "NOSPACE") {
		return false, err
	}
	_, err = etcd.Compact(ctx, status.Header.Revision, clientv3.WithCompactPhysical())
	if err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return true, fmt.Errorf("compact: %w", err)
	}
	return true, nil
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
