package releases

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/openapi"
)

func TestOlderReleaseReadsCompressedInventories(t *testing.T) {
	e2e.Long(t)
	s := e2e.NewSite(t, e2e.ShortLease, 0)
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: s}}
	h.StartAgent(false)
	s.Up()
	const logs = 130
	api := s.Show().Client().API()
	for i := range logs {
		_, err := apicall.Checked(api.CreateLogWithResponse(s.Ctx(), nil, openapi.CreateLogRequest{Name: fmt.Sprint("l", i), Replicas: 1, CapacityBytes: 1 << 20}))
		s.OK(err)
		s.Append(fmt.Sprint("l", i), "a record")
	}
	isReported := func() bool {
		return s.Show().Log(fmt.Sprint("l", logs-1)).Replicas[0].Reported != nil
	}
	s.Until("the last replica is reported", isReported)
	etcd := s.EtcdClient()
	h.Serves(s.Servers()[1], e2e.ReleasedProgram(t, e2e.BeforeJobs))
	s.API = s.URLs()[1]
	all, err := etcd.Get(s.Ctx(), "", clientv3.WithPrefix())
	s.OK(err)
	packed := false
	for _, kv := range all.Kvs {
		packed = packed || strings.Contains(string(kv.Value), `"packed":`)
	}
	if !packed || !isReported() {
		t.Errorf("compressed: %v; the older release knows the replica: %v", packed, isReported())
	}
}
