package agent

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/promise"
	"github.com/gravenio/graven/test/await"
)

// promised is an agent with a writer that has asked for a promise.
type promised struct {
	*running
	c       *cluster
	log     *openapi.Log
	hello   rdmaio.Hello
	session rdmaio.Session
	asked   time.Time
}

func newPromised(t *testing.T, ev rdmaio.Events) *promised {
	t.Helper()
	p := &promised{c: newCluster(t)}
	p.running = start(t, p.c.options("d1"))
	p.c.untilState(p.ID(), openapi.DaemonUp)
	p.log = p.c.createLog("l", 1)
	p.hello = hello(t, p.c.open(p.log), 0)
	s, welcome, err := dial(p.Addr(), p.hello, ev)
	if err != nil || welcome.Promise != promise.Length {
		t.Fatalf("the agent promises %v: %v", welcome.Promise, err)
	}
	t.Cleanup(func() { _ = s.Close() })
	if _, err := s.Fence(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.session, p.asked = s, time.Now()
	if _, err := s.Info(t.Context()); err != nil {
		t.Fatal(err)
	}
	return p
}

// owes reports whether the agent has a promise that was not returned. It may have run out.
func (p *promised) owes() bool {
	given := p.catalog.served(p.hello.Replica).promises
	given.mu.Lock()
	defer given.mu.Unlock()
	return !given.given.HoldsBack(format.Term{}, &format.Report{}).IsZero()
}

func TestFenceWaitsForAWriterThatHangs(t *testing.T) {
	t.Parallel()
	resume := make(chan struct{})
	p := newPromised(t, rdmaio.Events{ForgetPromises: func() { <-resume }})
	defer close(resume)
	write(t, p.Addr(), hello(t, p.c.open(p.log), 0), nil)
	if left := (promise.Held{Asked: p.asked, Length: promise.Length}).Left(time.Now()); left > 0 {
		t.Errorf("a successor has opened the log while the former writer may read for %v", left)
	}
}

func TestWriterReturnsItsPromises(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*promised){
		"closed": func(p *promised) { _ = p.session.Close() },
		"fenced": func(p *promised) { write(t, p.Addr(), hello(t, p.c.open(p.log), 0), nil) },
	} {
		var hasForgotten atomic.Bool
		p := newPromised(t, rdmaio.Events{ForgetPromises: func() { hasForgotten.Store(true) }})
		if !p.owes() {
			t.Fatal("the agent has recorded no promise")
		}
		end(p)
		await.Until(t, "a "+name+" session has returned its promise", func() bool { return !p.owes() })
		if !hasForgotten.Load() {
			t.Errorf("a %s session has returned a promise on which its writer still counts", name)
		}
	}
}

// A writer that reconnects may ask before it fences, and so get promises while an earlier fence is still held back.
func TestFenceDoesNotWaitForALaterWriter(t *testing.T) {
	t.Parallel()
	resume := make(chan struct{})
	p := newPromised(t, rdmaio.Events{ForgetPromises: func() { <-resume }})
	defer close(resume)
	var sessions [2]rdmaio.Session
	for i := range sessions {
		s, _, err := dial(p.Addr(), hello(t, p.c.open(p.log), 0), rdmaio.Events{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		sessions[i] = s
	}
	var fenced error
	var isAnswered atomic.Bool
	go func() {
		_, fenced = sessions[0].Fence(t.Context())
		isAnswered.Store(true)
	}()
	await.Until(t, "the fence is answered, although the later writer goes on reading", func() bool {
		if _, err := sessions[1].Info(t.Context()); err != nil {
			t.Fatal(err)
		}
		return isAnswered.Load()
	})
	if fenced != nil {
		t.Error(fenced)
	}
}
