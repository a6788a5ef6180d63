package manager

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/gravenio/graven/internal/hostreport"
)

const (
	reportPause = 10 * time.Second
	// maxProblemText keeps a report about all hosts below etcd's limit for a request.
	maxProblemText = 1000
)

// keepReporting tells the API servers what the managers fail to do. The leader's manager does so, and any
// other member's manager if the report has stayed unchanged. Asking all hosts also tells them of a restore.
func (s *service) keepReporting(ctx context.Context) {
	var seen, written int64 // revisions of the report
	var unchanged int
	s.repeat(ctx, "report the managers' problems", reportPause, func(ctx context.Context) error {
		etcd, _, err := s.registry()
		if err != nil {
			return nil //nolint:nilerr // only members report
		}
		ctx, cancel := context.WithTimeout(ctx, 2*etcdTimeout)
		defer cancel()
		last, revision, err := etcd.lastReport(ctx)
		if err != nil {
			return nil //nolint:nilerr // the rounds tell that etcd fails
		}
		if unchanged++; revision != seen {
			seen, unchanged = revision, 0
		}
		if leader, _ := s.leading(ctx); leader == nil && unchanged < 2 && revision != written {
			return nil
		}
		written, err = s.report(ctx, etcd, last)
		if errors.Is(err, rpctypes.ErrNoSpace) || errors.Is(err, rpctypes.ErrCorrupt) {
			return nil // these have their own alarms
		}
		return err
	})
}

func (r *registry) lastReport(ctx context.Context) (last hostreport.Report, revision int64, _ error) {
	got, err := r.Get(ctx, hostreport.Key)
	if err != nil || len(got.Kvs) == 0 {
		return last, 0, err
	}
	_ = json.Unmarshal(got.Kvs[0].Value, &last) // the next report replaces an invalid one
	return last, got.Kvs[0].ModRevision, nil
}

// report writes the report that follows the last one, and returns its revision.
func (s *service) report(ctx context.Context, etcd *registry, last hostreport.Report) (int64, error) {
	c, err := s.list(ctx, etcd, struct{}{})
	if err != nil {
		return 0, err
	}
	before := map[string]int{}
	for _, p := range last.Problems {
		before[p.Host] = p.Reports
	}
	var next hostreport.Report
	if err := s.reportKit(ctx, etcd, &last, &next); err != nil {
		return 0, err
	}
	for _, h := range c.Hosts {
		p := hostreport.Problem{Host: h.Name, Daemon: h.Daemon, Down: h.State == StateDown, Reports: before[h.Name] + 1}
		if !p.Down {
			p.Text = h.Problem[:min(len(h.Problem), maxProblemText)]
		}
		if p.Down || p.Text != "" {
			next.Problems = append(next.Problems, p)
		}
	}
	value, _ := json.Marshal(next) // plain types
	put, err := etcd.Put(ctx, hostreport.Key, string(value))
	if err != nil {
		return 0, err
	}
	return put.Header.Revision, nil
}
