package manager

import (
	"context"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func (s *service) watchCorruption(ctx context.Context) {
	s.repeat(ctx, "disarm etcd's alarm", defragmentPause, s.disarmCorrupt)
}

// disarmCorrupt lets etcd take writes again when the member whose data differs is gone, and until then names
// that member. Only the leader's manager does so.
func (s *service) disarmCorrupt(ctx context.Context) error {
	etcd, _ := s.leading(ctx)
	if etcd == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	raised, err := etcd.AlarmList(ctx)
	if err != nil {
		return err
	}
	v, err := etcd.view(ctx)
	if err != nil {
		return err
	}
	for _, alarm := range raised.Alarms {
		switch i := slices.IndexFunc(v.members, func(m member) bool { return m.ID == alarm.MemberID }); {
		case alarm.Alarm != pb.AlarmType_CORRUPT:
			continue
		case alarm.MemberID == 0:
			return errors.New("the members' data differs, and etcd can't tell which is right: see docs/operate/troubleshooting.md#etcd-corrupt")
		case i >= 0:
			return fmt.Errorf("the data of the member on %s differs: rebuild that member, as in docs/operate/cluster.md", v.members[i].Name)
		}
		if _, err := etcd.AlarmDisarm(ctx, (*clientv3.AlarmMember)(alarm)); err != nil {
			return err
		}
		s.Logger.Info("etcd no longer has the member whose data differed, and takes writes")
	}
	return nil
}
