package mirror

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// watched tells of the requests to daemons.
type watched struct {
	*http.Transport
	seen func(*http.Request)
}

func (w *watched) RoundTrip(r *http.Request) (*http.Response, error) {
	w.seen(r)
	return w.Transport.RoundTrip(r)
}

// slowAnswer is a control plane that does something before it answers that a copy is complete, once.
type slowAnswer struct {
	*cluster
	first atomic.Pointer[func()]
}

func (s *slowAnswer) Change(ctx context.Context, ch Change) (*State, error) {
	state, err := s.cluster.Change(ctx, ch)
	if len(ch.Complete) > 0 && err == nil {
		if do := s.first.Swap(nil); do != nil {
			(*do)()
		}
	}
	return state, err
}

// A copy is complete for the control plane before the gateway hears of it. An object that it does not take then is stored only when the record says that the
// copy is incomplete.
func TestObjectWhileCopyBecomesComplete(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	control, o := &slowAnswer{cluster: c}, c.options()
	asked := make(chan struct{}, 100)
	o.Control, o.Transport = control, &watched{&http.Transport{}, func(r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/room") {
			select {
			case asked <- struct{}{}:
			default:
			}
		}
	}}
	s := c.gateway(o, nil)
	c.put(s, 1)
	n, b := c.object(2, 3)
	stored := make(chan error, 1)
	meanwhile := func() {
		c.hosts[2].stop()
		for len(asked) > 0 {
			<-asked
		}
		put := make(chan struct{})
		go func() {
			defer close(put)
			err := s.Put(t.Context(), n.String(), b)
			if names, _ := c.complete(); err == nil && strings.Contains(strings.Join(names, " "), "d3") {
				t.Errorf("the object is stored, and %v are called complete", names)
			}
			stored <- err
		}()
		select {
		case <-put:
		case <-asked: // the others are asked again, before the copy is called incomplete
		}
	}
	control.first.Store(&meanwhile)
	c.mu.Lock()
	c.hosts[0].draining = true // so that the third one gets a copy
	c.mu.Unlock()
	if err := <-stored; err != nil {
		t.Fatal(err)
	}
}

// After a restore of etcd, a gateway that is at work knows better than the newest head which copies are complete: that can be older.
func TestEtcdRestoredWhileServed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	control, o := &slowAnswer{cluster: c}, c.options()
	o.Control, o.Patience = control, 200*time.Millisecond
	s := c.gateway(o, nil)
	c.put(s, 1)
	s.registry.mu.Lock()
	s.heads.request = func() {} // the log takes no heads for a while
	s.registry.mu.Unlock()
	c.hosts[1].stop()
	n, b := c.put(s, 2)
	done := make(chan struct{})
	check := func() {
		defer close(done)
		if names, _ := c.complete(); !slices.Equal(names, []string{"d1"}) {
			t.Errorf("%v are called complete, and only d1 has object %v of %d bytes", names, n, len(b))
		}
	}
	control.first.Store(&check)
	c.mu.Lock()
	for i := range c.state.Copies {
		c.state.Copies[i].Complete = false
	}
	c.state.Number++
	c.mu.Unlock()
	<-done
}
