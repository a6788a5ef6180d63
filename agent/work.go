package agent

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/rdmaio/tcp"
)

// work runs the parts of an agent, each in its own goroutine: sessions, the pool's worker, the
// creation of new replicas, recoveries, scrubs, monitoring of the medium, the lease, and metrics.
type work struct {
	a        *Agent
	listener *tcp.Listener
	http     net.Listener // nil for none
	gateways net.Listener // of the store disk; nil for none

	fatal chan error // the first one ends the agent
	wg    sync.WaitGroup
}

// newWork listens, but starts no goroutine.
func (a *Agent) newWork(ctx context.Context) (*work, error) {
	ln, err := listen("Listen", a.opts.Listen)
	if err != nil {
		return nil, err
	}
	w := &work{a: a, fatal: make(chan error, 1)}
	cards, how := a.opts.laneHost(a.log, &a.metrics.lanePosts), a.opts.TCP
	how.Lanes = lanes{cards, a.metrics}
	if w.listener, err = tcp.NewListener(ln, host{a}, how); err != nil {
		_ = ln.Close()
		return nil, fmt.Errorf("agent: TCP: %w", err)
	}
	if a.opts.MetricsListen != "" {
		if w.http, err = a.listenForReaders(); err != nil {
			_ = ln.Close()
			return nil, err
		}
		a.log.Info("metrics", "addr", w.http.Addr())
	}
	if a.store != nil {
		if w.gateways, err = a.listenForGateways(); err != nil {
			_ = ln.Close()
			if w.http != nil {
				_ = w.http.Close()
			}
			return nil, err
		}
	}
	if a.opts.TLS == nil {
		a.log.Warn("TLS is off: clients are not authenticated, and anyone who can connect can read, except for this "+
			"machine's other users", "addr", w.listener.Addr())
	}
	a.mu.Lock()
	a.addr = w.listener.Addr()
	if w.http != nil {
		a.observed = w.http.Addr()
	}
	a.mu.Unlock()
	if w.gateways != nil {
		a.store.address = a.storeAddress(w.gateways.Addr())
	}
	a.card = a.tryCard(ctx, cards)
	close(a.listening)
	if a.opts.OnListening != nil {
		a.opts.OnListening()
	}
	return w, nil
}

func listen(field, address string) (net.Listener, error) {
	ln, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("%w: %s %s: %w; choose another address, or port 0 for a free one", ErrListen, field, address, err)
	}
	return ln, nil
}

// run runs all parts until ctx ends or one of them fails, and then shuts down.
func (w *work) run(ctx context.Context) error {
	apart := context.WithoutCancel(ctx) // the parts are stopped in order, below
	serving, stopServing := context.WithCancel(apart)
	defer stopServing()
	telling, stopTelling := context.WithCancel(apart)
	defer stopTelling()

	served := w.start(func() error { return w.listener.Run(serving) })
	written := w.start(func() error { return w.a.poolWorker.run(serving) })
	created := w.start(func() error { return w.a.wanted.run(serving) })
	shrunk := w.start(func() error { return thinner{w.a}.run(serving) })
	recovered := w.start(func() error { return w.a.recoveries.run(serving, w.a.recoveries.carryOut) })
	scrubbed := w.start(func() error { return w.a.scrubs.run(serving) })
	probed := w.start(func() error { return w.a.monitor.probe(serving) })
	w.start(func() error { return w.a.monitor.tell(serving) })
	repaired := w.start(func() error { return w.a.copyRepairs.run(serving, w.a.repairCopies) })
	took := w.start(func() error {
		if take := w.a.opts.TakeJobs; take != nil {
			if err := take(serving, w.a.id); err != nil {
				w.a.log.Error("this agent takes no jobs of volumes", "err", err)
			}
		}
		return nil
	})
	published := w.start(func() error { return w.a.publish(serving) })
	stored := w.start(func() error {
		if w.gateways == nil {
			return nil
		}
		return w.a.store.run(serving, w.gateways)
	})
	reached := w.start(func() error { return w.a.reach.run(serving) })
	w.start(func() error { return w.a.reach.tryOthers(serving) })
	told := w.start(func() error {
		select {
		case <-w.a.reach.tried: // the address is tested before it is registered
		case <-telling.Done():
		}
		return newLease(w.a).run(telling)
	})
	if w.http != nil {
		w.start(func() error { return w.a.observe(telling, w.http) })
	}

	var err error
	select {
	case <-ctx.Done():
		w.a.log.Info("leaving")
	case err = <-w.fatal:
	}
	w.a.stopped.Store(true)
	stopServing()
	settled := w.start(func() error {
		<-served
		<-written
		<-created
		<-shrunk
		<-recovered
		<-scrubbed
		<-probed
		<-reached
		<-repaired
		<-took
		<-published
		<-stored
		w.a.settle()
		return nil
	})
	w.await(settled)
	stopTelling()
	<-told
	w.wg.Wait()
	w.a.keepWatermark() // from the last heartbeat
	return err
}

// start runs f in a goroutine. An error ends the agent. The channel is closed when f has
// returned.
func (w *work) start(f func() error) <-chan struct{} {
	done := make(chan struct{})
	w.wg.Go(func() {
		defer close(done)
		if err := f(); err != nil {
			select {
			case w.fatal <- err:
			default: // an earlier error ends the agent
			}
		}
	})
	return done
}

// await waits until all I/O has ended, up to LeaveTimeout: the daemon must deregister even if
// the medium hangs, or the lease of a recovered log can't be released.
func (w *work) await(settled <-chan struct{}) {
	t := time.NewTimer(w.a.opts.LeaveTimeout)
	defer t.Stop()
	select {
	case <-settled:
	case <-t.C:
		w.a.log.Error("the medium or the control plane does not respond; the process ends when the pending calls return", "waited", w.a.opts.LeaveTimeout)
	}
}

// settle persists all acknowledged watermarks. No session is left.
func (a *Agent) settle() {
	for _, h := range a.catalog.all() {
		h.hint.Stop()
		h.hint.Persist()
	}
}

func (a *Agent) publish(ctx context.Context) error {
	if a.opts.Publish == nil {
		return nil
	}
	return a.opts.Publish(apicall.WithWatermark(ctx, a.watermarks.highest), a.id)
}
