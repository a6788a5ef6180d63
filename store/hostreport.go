package store

import (
	"context"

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
