package agent

import (
	"sync"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/promise"
)

// promises are those of one replica; see package promise.
type promises struct {
	mu       sync.Mutex
	given    *promise.Given
	returned chan struct{} // closed and replaced when a promise is returned
}

func newPromises(poolOpened time.Time, fenced format.Term) *promises {
	given := promise.NewGiven(promise.Length, poolOpened, fenced.Epoch > 0)
	return &promises{given: given, returned: make(chan struct{})}
}

// await returns when a term's fence may be answered. Only the promises from before the fence count, since it has ended
// the earlier terms: a later term's writer may renew its own for ever.
func (p *promises) await(term format.Term, report *format.Report) (hasWaited bool) {
	for latest := time.Now().Add(promise.Length); ; hasWaited = true {
		p.mu.Lock()
		until, returned := p.given.HoldsBack(term, report), p.returned
		p.mu.Unlock()
		left := min(time.Until(until), time.Until(latest))
		if left <= 0 {
			return hasWaited
		}
		select {
		case <-time.After(left):
		case <-returned:
		}
	}
}

var _ rdmaio.Promiser = (*target)(nil)

// BeginPromises implements [rdmaio.Promiser].
func (t *target) BeginPromises() { t.promises.Store(true) }

// EndPromises implements [rdmaio.Promiser].
func (t *target) EndPromises() {
	p := t.hosted.promises
	p.mu.Lock()
	defer p.mu.Unlock()
	t.promises.Store(false)
	p.given.Return(t)
	close(p.returned)
	p.returned = make(chan struct{})
}

// promise comes before the call that checks the session. In the other order, a fence between the two would miss it.
func (t *target) promise() {
	if !t.promises.Load() {
		return
	}
	p := t.hosted.promises
	p.mu.Lock()
	defer p.mu.Unlock()
	p.given.Give(t, t.term, time.Now())
}
