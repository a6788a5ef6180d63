package store

import (
	"context"
	"encoding/json"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/hostreport"
	"github.com/gravenio/graven/store/internal/etcd"
)

// ManagersReport returns the JSON that the managers of `graven cluster` have written last, and its revision.
// The revision is 0 if there is no report.
//
// Errors: ErrUnavailable.
func (s *Store) ManagersReport(ctx context.Context) (value []byte, revision int64, _ error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	got, err := s.client.Get(ctx, hostreport.Key)
	if err != nil {
		return nil, 0, etcd.WrapError(ctx, "read the managers' report", err)
	}
	if len(got.Kvs) == 0 {
		return nil, 0, nil
	}
	return got.Kvs[0].Value, got.Kvs[0].ModRevision, nil
}

// HostOfDaemon returns the name of the host of `graven cluster` that has a daemon, or "".
//
// Errors: ErrUnavailable.
func (s *Store) HostOfDaemon(ctx context.Context, daemonID string) (string, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	got, err := s.client.Get(ctx, hostreport.HostKeys, clientv3.WithPrefix())
	if err != nil {
		return "", etcd.WrapError(ctx, "read the cluster's hosts", err)
	}
	for _, kv := range got.Kvs {
		var h hostreport.Host
		if json.Unmarshal(kv.Value, &h) == nil && h.HasDaemon(daemonID) { // the managers report a damaged record
			return h.Self.Name, nil
		}
	}
	return "", nil
}
