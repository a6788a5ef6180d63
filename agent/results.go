package agent

import (
	"maps"
	"slices"
	"sync"

	"github.com/gravenio/graven/openapi"
)

// Limits of unreported results.
const (
	maxResults   = 1024 // in one heartbeat
	maxErrorText = 512  // bytes
)

// results holds the results of tasks until a heartbeat has delivered them. The zero value is
// empty.
type results struct {
	mu sync.Mutex
	of map[string]openapi.OperatorResult // by operator ID
}

// result stores a result for the next heartbeat, which is sent at once after a success. A
// failure waits for its turn: the control plane would only request the task again.
func (a *Agent) result(op *openapi.Operator, err error) {
	r := openapi.OperatorResult{OperatorID: op.OperatorID, Kind: op.Kind, ReplicaID: op.ReplicaID, Ok: err == nil}
	if err != nil {
		r.Error = err.Error()
		r.Error = r.Error[:min(len(r.Error), maxErrorText)]
	}
	a.results.add(&r)
	if r.Ok {
		a.news.Notify()
	}
}

func (r *results) add(res *openapi.OperatorResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.of[res.OperatorID]; !known && len(r.of) >= maxResults {
		return // the control plane requests the task again
	}
	if r.of == nil {
		r.of = map[string]openapi.OperatorResult{}
	}
	r.of[res.OperatorID] = *res
}

// done reports whether a task has succeeded and this is not reported yet.
func (r *results) done(operator string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.of[operator].Ok
}

// unreported returns the results for the next heartbeat.
func (r *results) unreported() []openapi.OperatorResult {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.of))
}

// reported forgets results that a heartbeat has delivered.
func (r *results) reported(told []openapi.OperatorResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, res := range told {
		if r.of[res.OperatorID] == res {
			delete(r.of, res.OperatorID)
		}
	}
}
