package store

import (
	"context"
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	caller "github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// checkAgent returns an error if the caller is not this daemon. The daemon may have yet to register.
func (v *View) checkAgent(ctx context.Context, daemonID string) error {
	if p, ok := caller.In(ctx); ok && !p.Is(caller.RoleDaemon) {
		return &DaemonError{DaemonID: daemonID, Err: ErrForeignDaemon, Detail: "only the role daemon may claim jobs as an agent"}
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	if d := v.t.daemons[daemonID]; d != nil && d.rec != nil {
		_, err := boundName(ctx, d.rec, daemonID)
		return err
	}
	return nil
}

// announceAgent records which jobs an agent takes, so that all servers can say what a job waits for.
// It reports whether the agent may get a job now.
func (s *Store) announceAgent(ctx context.Context, r *ClaimJobRequest) (ready bool, err error) {
	if !s.view.isDaemonCaller(ctx, r.DaemonID) {
		return false, nil
	}
	s.view.mu.RLock()
	var lease clientv3.LeaseID
	if d := s.view.t.daemons[r.DaemonID]; d != nil && d.live != nil {
		lease, ready = d.live.lease, d.state() == DaemonUp && !r.Busy
	}
	known := s.view.t.jobs.agents[r.DaemonID]
	s.view.mu.RUnlock()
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
	if known.lease == lease && slices.Equal(next.Kinds, known.rec.Kinds) && slices.Equal(next.Stores, known.rec.Stores) {
		return ready, nil
	}
	tx := s.db.Begin()
	tx.Put(schema.PrefixJobAgents+r.DaemonID, next, clientv3.WithLease(lease))
	err = tx.Commit(ctx)
	if errors.Is(err, etcd.ErrLeaseLost) {
		return false, nil
	}
	return ready, err
}

// hasAgent reports whether an agent that is up takes a job.
func (t *tables) hasAgent(kind string, stores []string) bool {
	for id, a := range t.jobs.agents {
		if d := t.daemons[id]; d != nil && d.state() == DaemonUp && slices.Contains(a.rec.Kinds, kind) && reachesAll(a.rec.Stores, stores) {
			return true
		}
	}
	return false
}

// reachesAll reports whether each store is at or below one of an agent's places. The agent checks
// this again, by its own settings.
func reachesAll(places, stores []string) bool {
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
	v.mu.RLock()
	defer v.mu.RUnlock()
	return len(v.t.jobs.agents)
}
