package etcd

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestHealthOfMembers(t *testing.T) {
	t.Parallel()
	answer := func(size, quota int64, errs ...string) *clientv3.StatusResponse {
		return (*clientv3.StatusResponse)(&pb.StatusResponse{DbSize: size, DbSizeQuota: quota, Errors: errs})
	}
	for _, c := range []struct {
		answers []*clientv3.StatusResponse
		want    Health
		nearly  bool
	}{
		{[]*clientv3.StatusResponse{answer(10, 100)}, Health{DBBytes: 10, QuotaBytes: 100}, false},
		{[]*clientv3.StatusResponse{answer(10, 100), answer(80, 100)}, Health{DBBytes: 80, QuotaBytes: 100}, true},
		{
			[]*clientv3.StatusResponse{answer(99, 100, "memberID:1 alarm:NOSPACE"), answer(1, 100)},
			Health{NoSpace: true, DBBytes: 99, QuotaBytes: 100},
			true,
		},
		{[]*clientv3.StatusResponse{answer(0, 0, "memberID:1 alarm:CORRUPT ")}, Health{Corrupt: true}, false},
	} {
		if got := healthOf(c.answers); got != c.want || got.NearlyFull() != c.nearly {
			t.Errorf("%+v: nearly full %v", got, got.NearlyFull())
		}
	}
}
