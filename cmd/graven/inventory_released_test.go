package main

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/release"
)

func TestLastReleaseReadsCompressedInventories(t *testing.T) {
	skipShort(t)
	s := newSite(t, 0)
	h := &copiesLoad{&torture{site: s}}
	h.addAgent(false)
	s.up()
	const logs = 130
	for i := range logs {
		s.graven("log", "create", fmt.Sprint("l", i), "--replicas", "1", "--capacity", "1MiB")
		s.append(fmt.Sprint("l", i), "a record")
	}
	isReported := func() bool {
		return s.show().log(fmt.Sprint("l", logs-1)).Replicas[0].Reported != nil
	}
	s.until("the last replica is reported", isReported)
	etcd := s.etcdClient()
	h.serves(s.Servers()[1], releasedProgram(t, release.Last().Version))
	s.api = s.URLs()[1]
	all, err := etcd.Get(s.ctx(), "", clientv3.WithPrefix())
	s.ok(err)
	packed := false
	for _, kv := range all.Kvs {
		packed = packed || strings.Contains(string(kv.Value), `"packed":`)
	}
	if !packed || !isReported() {
		t.Errorf("compressed: %v; the last release knows the replica: %v", packed, isReported())
	}
}
