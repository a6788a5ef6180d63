package store

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// announce publishes this server's level for the duration of the lease.
func (s *Store) announce(ctx context.Context, lease clientv3.LeaseID) error {
	rec := schema.ServerRecord{Header: schema.Header{V: schema.Version}, Level: view.ServerLevel}
	if s.opts.AllowDowngrade { // so that the other servers keep etcd readable, too
		rec.Level = view.ClonesLevel
	}
	_, err := s.client.Do(ctx,
		txn.Put(fmt.Sprintf("%s%x", schema.PrefixServers, int64(lease)), rec, clientv3.WithLease(lease)))
	return err
}

// OlderServers returns the names of the API servers that run a release without clones.
func (v *View) OlderServers() []string {
	v.core.RLock()
	defer v.core.RUnlock()
	return v.t.OlderServers()
}

// warnOfOlderServers logs each set of older servers once.
func (s *Store) warnOfOlderServers(before string) (now string) {
	now = strings.Join(s.view.OlderServers(), ", ")
	if now != "" && now != before {
		s.log.Warn("API servers older than 0.4.0 are running: upgrade them soon; a server of 0.1.0 lets commands for logs destroy volumes, and until the upgrade no volume can be cloned, or created on the cluster's own disks", "servers", now)
	}
	return now
}
