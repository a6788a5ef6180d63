package jobs

import (
	"context"
	"sync"
)

// turns lets the calls of one server that would conflict in etcd run one after the other. It only
// saves retries: the transactions are safe without it. The zero value is ready for use.
type turns struct {
	mu   sync.Mutex
	busy map[string]chan struct{} // closed when the turn ends
}

// try begins a turn for the key. If another call has the turn, it returns that turn's channel instead.
func (t *turns) try(key string) (end func(), other <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.busy[key]; c != nil {
		return nil, c
	}
	if t.busy == nil {
		t.busy = make(map[string]chan struct{})
	}
	c := make(chan struct{})
	t.busy[key] = c
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.busy, key)
		close(c)
	}, nil
}

// take waits for a turn, or for the end of ctx.
func (t *turns) take(ctx context.Context, key string) (end func()) {
	for {
		end, other := t.try(key)
		if end != nil {
			return end
		}
		select {
		case <-other:
		case <-ctx.Done():
			return func() {}
		}
	}
}
