package jobs

import (
	"context"
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// announceAgent records which jobs an agent takes, so that all servers can say what a job waits for.
// It reports whether the agent may get a job now.
func (s *Service) announceAgent(ctx context.Context, r *ClaimJobRequest) (ready bool, err error) {
	if !s.view.IsDaemonCaller(ctx, r.DaemonID) {
		return false, nil
	}
	s.view.RLock()
	var lease clientv3.LeaseID
	if d := s.view.t.Daemons[r.DaemonID]; d != nil && d.Live != nil {
		lease, ready = d.Live.Lease, d.State() == view.DaemonUp && !r.Busy
	}
	known := s.view.t.agents[r.DaemonID]
	s.view.RUnlock()
	if lease == 0 {
		return false, nil
	}
	// An agent leaves out the kinds for which it has no free slot.
	next := schema.JobAgentRecord{Header: schema.NewHeader(), Kinds: slices.Clone(r.Kinds), Stores: r.Stores}
	if known.lease == lease {
		next.Kinds = append(next.Kinds, known.rec.Kinds...)
	}
	slices.Sort(next.Kinds)
	next.Kinds = slices.Compact(next.Kinds)
	next.TargetErrors = r.TargetErrors
	if known.lease == lease && slices.Equal(next.Kinds, known.rec.Kinds) &&
		slices.Equal(next.Stores, known.rec.Stores) && slices.Equal(next.TargetErrors, known.rec.TargetErrors) {
		return ready, nil
	}
	tx := s.DB.Begin()
	tx.Put(schema.PrefixJobAgents+r.DaemonID, next, clientv3.WithLease(lease))
	err = tx.Commit(ctx)
	if errors.Is(err, etcd.ErrLeaseLost) {
		return false, nil
	}
	return ready, err
}

// hasAgent reports whether an agent that is up takes a job.
func (t *Table) hasAgent(kind string, stores []string) bool {
	for id := range t.agents {
		if t.takes(id, kind, stores) {
			return true
		}
	}
	return false
}

func (t *Table) takes(daemonID, kind string, stores []string) bool {
	d, a := t.Daemons[daemonID], t.agents[daemonID].rec
	return d != nil && d.State() == view.DaemonUp && slices.Contains(a.Kinds, kind) && ReachesAll(a.Stores, stores)
}

// ReachesAll reports whether each store is at or below one of an agent's places. The agent checks
// this again, by its own settings.
func ReachesAll(places, stores []string) bool {
	return !slices.ContainsFunc(stores, func(store string) bool {
		return !slices.ContainsFunc(places, func(place string) bool { return includesStore(place, store) })
	})
}

func includesStore(place, store string) bool {
	p, s := parseStore(place), parseStore(store)
	endpoint := s.Query().Get("endpoint")
	return p.Scheme == s.Scheme && p.Host == s.Host && (endpoint == "" || endpoint == p.Query().Get("endpoint")) &&
		strings.HasPrefix(path.Clean("/"+s.Path)+"/", strings.TrimSuffix(path.Clean("/"+p.Path), "/")+"/")
}

// parseStore takes what is no URL for the path of a folder.
func parseStore(text string) *url.URL {
	if u, err := url.Parse(text); err == nil && u.Scheme != "" {
		return u
	}
	return &url.URL{Scheme: "file", Path: text}
}

// JobAgents returns how many agents have offered to take jobs.
func (v *View) JobAgents() int {
	v.RLock()
	defer v.RUnlock()
	return len(v.t.agents)
}
