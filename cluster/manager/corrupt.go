package manager

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The members are compared after comparePause, and a second later for each comparedPerSecond bytes of their files.
const (
	comparePause      = 10 * time.Second
	comparedPerSecond = 4 << 20
)

var errUndecided = errors.New("the members' data differs, and no majority agrees: " +
	"see docs/operate/troubleshooting.md#etcd-corrupt")

func (s *service) watchCorruption(ctx context.Context) {
	var next time.Time
	s.repeat(ctx, "keep etcd's members equal", comparePause, func(ctx context.Context) error {
		etcd, st := s.leading(ctx)
		if etcd == nil || time.Now().Before(next) {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, startTimeout)
		defer cancel()
		if err := s.dropCorrupt(ctx, etcd, st); err != nil {
			return err
		}
		if status, err := etcd.Status(ctx, etcd.endpoint); err == nil {
			next = time.Now().Add(s.paced(time.Duration(status.DbSizeInUse/comparedPerSecond) * time.Second))
		}
		return nil
	})
}

// dropCorrupt removes a member whose data differs from the majority's. Its host then sets the data aside, and
// gets a new seat. It reads no record, since those may be what is damaged.
func (s *service) dropCorrupt(ctx context.Context, etcd *registry, st *state) error {
	members, err := etcd.members(ctx, &records{})
	if err != nil {
		return err
	}
	corrupt, err := s.differing(ctx, members)
	if err != nil {
		return err
	}
	if len(corrupt) == 0 {
		if corrupt, err = s.alarmed(ctx, etcd, members); err != nil || len(corrupt) == 0 {
			return err
		}
	}
	m := corrupt[0]
	if m.ID == st.Seat.ID {
		err = handLeadOver(ctx, etcd, st, members) // the next leader removes this member
	} else if _, err = etcd.MemberRemove(ctx, m.ID); err == nil {
		s.Logger.Warn("removed a member of etcd whose data differs; check that host's disk and memory", "host", m.Name)
		_, err = s.alarmed(ctx, etcd, slices.DeleteFunc(members, func(other member) bool { return other == m }))
	}
	if err != nil {
		return fmt.Errorf("rebuild the member on %s, whose data differs: %w", m.Name, err)
	}
	return nil
}

// alarmed returns the members that etcd itself has found corrupt, and disarms the alarms of former members.
func (s *service) alarmed(ctx context.Context, etcd *registry, members []member) (corrupt []member, _ error) {
	raised, err := etcd.AlarmList(ctx)
	if err != nil {
		return nil, err
	}
	for _, alarm := range raised.Alarms {
		switch i := slices.IndexFunc(members, func(m member) bool { return m.ID == alarm.MemberID }); {
		case alarm.Alarm != pb.AlarmType_CORRUPT:
			continue
		case i >= 0:
			corrupt = append(corrupt, members[i])
			continue
		case alarm.MemberID == 0 && !s.allAgree(ctx, members):
			return nil, errUndecided
		}
		if _, err := etcd.AlarmDisarm(ctx, (*clientv3.AlarmMember)(alarm)); err != nil {
			return nil, err
		}
		s.Logger.Info("etcd no longer has the member whose data differed, and takes writes")
	}
	return corrupt, nil
}

// allAgree reports whether all voters answer, and have the same data.
func (h *Host) allAgree(ctx context.Context, members []member) bool {
	groups := h.byHash(ctx, members)
	return len(groups) == 1 && len(groups[0]) == len(votersOf(members))
}

// differing returns the voters whose data differs from that of a majority, in two comparisons in a row.
func (h *Host) differing(ctx context.Context, members []member) ([]member, error) {
	if len(votersOf(members)) == 1 || len(h.byHash(ctx, members)) < 2 {
		return nil, nil
	}
	switch groups := h.byHash(ctx, members); {
	case len(groups) < 2:
		return nil, nil
	case 2*len(groups[0]) > len(votersOf(members)):
		return slices.Concat(groups[1:]...), nil
	}
	return nil, errUndecided
}

// byHash groups the voters that answer by the hash of their data at one revision, the largest group first.
// It returns nothing while a compaction makes the hashes incomparable.
func (h *Host) byHash(ctx context.Context, members []member) (groups [][]member) {
	var up []member
	var revisions []int64
	for _, m := range members {
		if m.Learner {
			continue
		}
		if status, err := h.statusOf(ctx, m); err == nil && status.Leader != 0 {
			up, revisions = append(up, m), append(revisions, status.Header.Revision)
		}
	}
	found, compacted := map[uint32][]member{}, map[int64]bool{}
	for _, m := range up {
		if got, err := h.hashOf(ctx, m, slices.Min(revisions)); err == nil {
			found[got.Hash], compacted[got.CompactRevision] = append(found[got.Hash], m), true
		}
	}
	if len(compacted) > 1 {
		return nil
	}
	return slices.SortedFunc(maps.Values(found), func(a, b []member) int { return len(b) - len(a) })
}

func (h *Host) hashOf(ctx context.Context, m member, revision int64) (*clientv3.HashKVResponse, error) {
	etcd, err := h.dialEtcd(m.Address)
	if err != nil {
		return nil, err
	}
	defer etcd.Close()
	ctx, cancel := context.WithTimeout(ctx, 3*callTimeout)
	defer cancel()
	return etcd.HashKV(ctx, etcd.endpoint, revision)
}

// checkOwnData returns an error if the data of the host's member may be wrong.
func (h *Host) checkOwnData(ctx context.Context, st *state, members []member) error {
	corrupt, err := h.differing(ctx, members)
	if _, isOwn := memberAt(corrupt, st.Self.Address); isOwn {
		return errors.New("the data of its member differs from that of the majority")
	}
	return err
}
