package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

// wire is a gateway's connection to the agents and to the control plane. Requests and answers get lost, and some requests arrive late.
type wire struct {
	*cluster
	volume format.ID
	epoch  uint64
	calm   bool

	mu   sync.Mutex
	dead bool      // the gateway was killed
	cut  string    // the host that it can't reach
	heal time.Time // when it can
}

var errWire = errors.New("no answer")

func (w *wire) kill() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dead = true
}

func (w *wire) isDead() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.dead
}

// isFenced reports whether the volume has another gateway by now, or was deleted.
func (w *wire) isFenced() bool {
	w.cluster.mu.Lock()
	defer w.cluster.mu.Unlock()
	s := w.sets[w.volume]
	return s == nil || s.epoch != w.epoch
}

// confirm asks the replicas of the log, which no restore of etcd deceives.
func (w *wire) confirm(context.Context) error {
	if w.isFenced() {
		return errOther
	}
	return nil
}

// isCut reports whether the gateway can't reach a host, though others can. That begins at times, and ends.
func (w *wire) isCut(host string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.calm && time.Now().After(w.heal) && w.oneIn(200) {
		w.cut, w.heal = host, time.Now().Add(time.Duration(w.n(int(4*patience))))
	}
	return !w.calm && w.cut == host && time.Now().Before(w.heal)
}

// travel waits while a request or an answer is on its way.
func (w *wire) travel(ctx context.Context, most time.Duration) error {
	return wait.Sleep(ctx, time.Duration(w.n(int(most))))
}

// send has something happen at the other end, now, late or never. decides is for [cluster.deciding]. It returns nil if the gateway hears of it.
func (w *wire) send(ctx context.Context, most time.Duration, decides bool, happen func()) error {
	if w.isDead() {
		return errWire
	}
	if decides {
		w.deciding.Add(1)
		defer w.deciding.Add(-1)
	}
	err := w.travel(ctx, most)
	if err != nil || w.isDead() || !w.calm && w.oneIn(20) {
		if w.oneIn(2) {
			if decides {
				w.deciding.Add(1)
			}
			go func() {
				w.pause(3 * time.Second)
				happen()
				if decides {
					w.deciding.Add(-1)
				}
			}()
		}
		return errors.Join(errWire, err)
	}
	happen()
	err = w.travel(ctx, most)
	if err != nil || w.isDead() || !w.calm && w.oneIn(40) {
		return errors.Join(errWire, err)
	}
	return nil
}

// RoundTrip implements http.RoundTripper.
func (w *wire) RoundTrip(r *http.Request) (_ *http.Response, err error) {
	var body []byte
	if r.Body != nil {
		if body, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
	}
	if w.isCut(r.URL.Host) {
		_ = w.travel(r.Context(), patience)
		return nil, errWire
	}
	// A disk that is emptied by hand while a request to make a copy there is late gets an empty one, and nobody notices: no test of that.
	makes := r.Method == http.MethodPut && strings.Count(r.URL.Path, "/") == strings.Count("/v1/copies/ID", "/")
	var mu sync.Mutex
	var answer *http.Response // a late request sets it after the return
	if err := w.send(r.Context(), 5*time.Millisecond, makes || strings.HasSuffix(r.URL.Path, "/room"), func() {
		a := w.serve(r, body)
		if r.Method != http.MethodGet {
			w.cluster.mu.Lock()
			w.followLinks()
			w.cluster.mu.Unlock()
		}
		w.tell(r, a)
		mu.Lock()
		defer mu.Unlock()
		answer = a
	}); err != nil {
		return nil, err
	}
	mu.Lock()
	defer mu.Unlock()
	if answer == nil {
		return nil, errWire
	}
	return answer, nil
}

// tell adds a request to the story that changes something, or is refused.
func (w *wire) tell(r *http.Request, a *http.Response) {
	if r.Method == http.MethodGet && (a == nil || a.StatusCode < http.StatusBadRequest) {
		return
	}
	answer := "it is down"
	if a != nil {
		answer = a.Status + " " + a.Header.Get("Graven-Error")
	}
	w.cluster.mu.Lock()
	defer w.cluster.mu.Unlock()
	w.note("epoch %d of %x: %s %s at %s: %s", w.epoch, w.volume[:2], r.Method, strings.TrimPrefix(r.URL.Path, "/v1/copies/"), r.URL.Host, answer)
}

// serve has a host answer a request; nil if it is down.
func (c *cluster) serve(r *http.Request, body []byte) (answer *http.Response) {
	c.mu.Lock()
	var to http.Handler
	for _, h := range c.hosts {
		if h.name == r.URL.Host {
			to = h.serve
		}
	}
	c.mu.Unlock()
	if to == nil {
		return nil
	}
	in, out := r.Clone(context.Background()), httptest.NewRecorder()
	in.Body, in.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	defer func() {
		if e := recover(); e != nil && e != http.ErrAbortHandler { //nolint:errorlint // that is what a handler panics with
			panic(e)
		}
	}()
	to.ServeHTTP(out, in)
	answer = out.Result()
	c.scrubbed(r.URL.Path, answer)
	return answer
}

// Change implements mirror.Control.
func (w *wire) Change(ctx context.Context, ch mirror.Change) (*mirror.State, error) {
	var mu sync.Mutex
	var state *mirror.State // a late request sets these after the return
	var err error
	life := w.generation()
	if lost := w.send(ctx, patience/5, !ch.IsEmpty(), func() {
		if w.generation() != life {
			return // the request has ended with the servers that had it
		}
		s, e := w.change(w.volume, w.epoch, ch)
		mu.Lock()
		defer mu.Unlock()
		state, err = s, e
	}); lost != nil {
		return nil, lost
	}
	mu.Lock()
	defer mu.Unlock()
	if state == nil && err == nil {
		err = errAway
	}
	toFirst := w.partBytes == 0 || ch.Part == partid.First && !ch.IsEmpty() // any part may have polled
	if err == nil && w.volume == w.origin && w.epoch == w.epochOf(w.volume) {
		w.remember(state, toFirst)
	}
	return state, err
}
