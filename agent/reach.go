package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/tcp"
)

// Before it registers, the daemon dials the address that it is about to register, so that
// writers never get an address that can't be dialled. If only its own host can't dial it, such as
// behind a NAT, the daemon learns so from others: the control plane has them try. All send only a
// Hello there.

const (
	reachTimeout = 3 * time.Second // for one attempt
	reachFirst   = time.Second     // after one that has failed
	reachSlowest = time.Minute
)

// reach knows whether the daemon answers at the address that it registers.
type reach struct {
	a     *Agent
	tried chan struct{}                // closed after the first attempt
	wake  wait.Signal                  // somebody has connected: no more attempts are needed
	dials chan []openapi.UntriedDaemon // for tryOthers; capacity 1

	mu    sync.Mutex
	heard bool  // a Hello has arrived, from this daemon, another one or a client
	err   error // why writers can't dial the daemon; nil if no reason is known
}

func newReach(a *Agent) *reach {
	return &reach{
		a: a, tried: make(chan struct{}), wake: wait.NewSignal(),
		dials: make(chan []openapi.UntriedDaemon, 1),
	}
}

// run retries until the daemon has received a Hello.
func (r *reach) run(ctx context.Context) error {
	if !r.a.opts.AdvertiseUntried {
		r.look(ctx)
	}
	close(r.tried)
	pause := &backoff.ExponentialBackOff{InitialInterval: reachFirst, RandomizationFactor: 0.3, Multiplier: 2, MaxInterval: reachSlowest}
	for r.failure() != nil && r.wake.Sleep(ctx, pause.NextBackOff()) == nil {
		r.look(ctx)
	}
	return nil
}

// look tries once, and sends a heartbeat if the result has changed.
func (r *reach) look(ctx context.Context) {
	err := r.try(ctx)
	if ctx.Err() != nil {
		return
	}
	r.mu.Lock()
	was := r.err
	r.err = err
	r.mu.Unlock()
	switch {
	case err != nil && was == nil:
		r.a.log.Error("the advertised address can't be dialled; no replicas are placed here until it can (see --advertise)", "addr", r.address(), "err", err)
	case err == nil && was != nil:
		r.a.log.Info("the advertised address can be dialled again", "addr", r.address())
		r.a.news.Notify()
	}
}

// try dials the address, and returns why the daemon did not receive its own Hello.
func (r *reach) try(ctx context.Context) error {
	if r.hasHeard() {
		return nil
	}
	err := r.dial(ctx, r.a.id, r.address())
	switch {
	case r.hasHeard():
		return nil
	case err == nil, errors.Is(err, rdmaio.ErrUnknownLog), errors.Is(err, rdmaio.ErrGrant):
		return fmt.Errorf("another daemon answers at %s", r.address())
	}
	return err
}

// dial sends a daemon the Hello that tests its address. The daemon refuses it.
func (r *reach) dial(ctx context.Context, daemon, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	how := r.a.opts.TCP
	how.TLS = nil // this is for serving; DialTLS is for dialling
	h := rdmaio.Hello{Cluster: r.a.pool.Identity().Cluster, Replica: testID(daemon), ReadOnly: true, Daemon: daemon}
	conn, _, err := tcp.Dial(ctx, addr, h, rdmaio.Events{}, how)
	if err == nil {
		_ = conn.Close() // another daemon has accepted this Hello
	}
	return err
}

// testID is the replica ID in a Hello that tests the address of a daemon. No replica has it, and other daemons don't know it.
func testID(daemon string) format.ID {
	return format.ID(uuid.NewSHA1(uuid.NameSpaceURL, []byte("graven:test-address:"+daemon)))
}

// others has daemons dialled that can't dial themselves, unless the last ones are still being dialled.
func (r *reach) others(ds []openapi.UntriedDaemon) {
	if len(ds) == 0 {
		return
	}
	select {
	case r.dials <- ds:
	default:
	}
}

// tryOthers dials other daemons until ctx ends. Those that receive it know that they can be dialled; so nothing is reported.
func (r *reach) tryOthers(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case ds := <-r.dials:
			for _, d := range ds {
				if err := r.dial(ctx, d.DaemonID, net.JoinHostPort(d.TCPAddr, strconv.Itoa(int(d.TCPPort)))); err != nil {
					r.a.log.Debug("dialled another daemon, to test its address", "daemon", d.DaemonID, "answer", err)
				}
			}
		}
	}
}

func (r *reach) address() string {
	host, port := r.a.advertised()
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// test reports whether a Hello only tests the daemon's address, and records that it has arrived.
func (r *reach) test(h *rdmaio.Hello) bool {
	if h.Replica != testID(r.a.id) {
		return false
	}
	r.served()
	return true
}

// served records that somebody has connected: the address works, even if this host can't
// dial it.
func (r *reach) served() {
	r.mu.Lock()
	first := !r.heard
	r.heard = true
	r.mu.Unlock()
	if first {
		r.wake.Notify()
	}
}

func (r *reach) hasHeard() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.heard
}

// failure returns why writers can't dial the daemon, or nil.
func (r *reach) failure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}
