package soak

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/fleet"
)

// host is a place for an agent. When its agent is removed for good, a new one with another
// ID and an empty folder replaces it.
type host struct {
	run   *run
	fixed bool // the agent always uses the same port
	agent *fleet.Agent
	api   *session
}

// addHost starts an agent on a new host.
func (r *run) addHost(n int) (*host, error) {
	api, err := r.connect(n)
	if err != nil {
		return nil, err
	}
	h := &host{run: r, fixed: n%2 == 0, api: api} // the agents of the others return on another port
	return h, h.join()
}

// join starts a new daemon on the host.
func (h *host) join() error {
	h.run.mu.Lock()
	defer h.run.mu.Unlock()
	id := fmt.Sprintf("d%d", len(h.run.fleet.Agents())+1)
	a, err := h.run.fleet.AddAgent(id, poolBytes, h.fixed, "--ttl", leaseTTL.String(), "--scrub-every", "10s")
	if err != nil {
		return err
	}
	h.agent = a
	return a.Start()
}

// agents returns the agents that were not removed for good.
func (r *run) agents() []*fleet.Agent {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []*fleet.Agent
	for _, h := range r.hosts {
		out = append(out, h.agent)
	}
	return out
}

// How long an operator would wait.
const (
	goneTime  = 15 * time.Second // for a daemon to be down
	drainTime = 20 * time.Second // for a drained daemon to be empty
)

// lose simulates the loss of a host's pool: the daemon is removed as lost, and must be
// refused when it returns.
func (h *host) lose(ctx context.Context, rng *rand.Rand) error {
	if err := h.agent.Kill(); err != nil {
		return err
	}
	h.run.kills.add("host lost", 1)
	if !h.run.sees(ctx, goneTime, h.down) || !h.remove(true) {
		return h.agent.Start()
	}
	if rng.IntN(2) == 0 { // else a new daemon joins first
		if err := h.comeBack(h.agent); err != nil {
			return err
		}
		return h.join()
	}
	gone := h.agent
	if err := h.join(); err != nil {
		return err
	}
	return h.comeBack(gone)
}

// comeBack starts a daemon that was removed as lost. It must exit.
func (h *host) comeBack(a *fleet.Agent) error {
	if err := a.Start(); err != nil {
		return err
	}
	a.Expect()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := a.Wait(ctx); err != nil {
		h.run.differ("daemon %s was removed as lost, but runs again: %v", a.ID, err)
		return a.Kill()
	}
	log, err := os.ReadFile(a.Log())
	if err != nil {
		return fmt.Errorf("soak: %w", err)
	}
	if !bytes.Contains(log, []byte("daemon-gone")) {
		h.run.differ("daemon %s was removed as lost, but was not refused with that reason when it returned; see %s", a.ID, a.Log())
	}
	h.run.done.add("return refused", 1)
	return nil
}

// retire drains the daemon and removes it. If the drain takes too long, the daemon stays.
func (h *host) retire(ctx context.Context) error {
	id := h.agent.ID
	if !h.drain() {
		return nil
	}
	if !h.run.sees(ctx, drainTime, func(b *books) bool { return b.empty(id) }) {
		h.undrain()
		return nil
	}
	h.run.done.add("drained", 1)
	if err := h.agent.Stop(); err != nil {
		return err
	}
	if !h.run.sees(ctx, goneTime, h.down) || !h.remove(false) {
		h.undrain()
		return h.agent.Start()
	}
	return h.join()
}

// down says whether the daemon is registered but has no lease. A daemon that was killed
// before it has registered is not down, and can't be removed.
func (h *host) down(b *books) bool {
	_, known := b.daemons[h.agent.ID]
	_, live := b.live[h.agent.ID]
	return known && !live
}

// remove removes the daemon, and says whether that worked.
func (h *host) remove(lost bool) bool {
	what, params := "rm", &openapi.DeleteDaemonParams{}
	if lost {
		what, params.Lost = "rm lost", &lost
	}
	err, repeated := h.api.definite(what, func(ctx context.Context) (openapi.Response, error) {
		return answered(h.api.DeleteDaemonWithResponse(ctx, h.agent.ID, params))
	})
	return err == nil || repeated && openapi.IsProblem(err, openapi.ProblemNotFound)
}

func (h *host) drain() bool {
	err, _ := h.api.definite("drain", func(ctx context.Context) (openapi.Response, error) {
		return answered(h.api.DrainDaemonWithResponse(ctx, h.agent.ID, nil))
	})
	return err == nil
}

func (h *host) undrain() {
	_, _ = h.api.definite("undrain", func(ctx context.Context) (openapi.Response, error) {
		return answered(h.api.UndrainDaemonWithResponse(ctx, h.agent.ID, nil))
	})
}

// sees waits until the ledger's books fulfil a condition, and says whether they did in
// time.
func (r *run) sees(ctx context.Context, most time.Duration, shown func(*books) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	b, _ := r.book.until(ctx, func(b *books) []string {
		if shown(b) {
			return nil
		}
		return []string{"not yet"}
	})
	return b != nil
}
