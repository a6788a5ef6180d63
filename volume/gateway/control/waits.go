package control

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume"
)

const (
	flowEvery   = time.Second
	waitsAfter  = 3 * time.Second // without a commit
	repeatEvery = time.Minute     // the log's line about writes that still wait or fail
)

// Waits notices when a volume's writes wait or fail, and logs that. Make it with NewWaits.
type Waits struct {
	flow    func() volume.Flow
	lacking func() (daemons map[string]error, stalled bool)
	log     *slog.Logger

	commit  uint64
	moved   time.Time // when writes last went on, or could have
	logged  time.Time
	resting bool // the last look has found no write, so the next may come later

	mu   sync.Mutex
	wait holdup
}

// holdup is why writes don't go on; the zero value if they do.
type holdup struct {
	since time.Time
	what  string // they wait for; "" if they fail
	fail  bool
}

// NewWaits returns an observer of flow, such as a volume's method of this name. lacking returns the daemons whose replicas don't work or lack the
// newest records, each with the reason or nil, and whether too few work. Then reads wait, too, and a guest may never get to its next write.
func NewWaits(flow func() volume.Flow, lacking func() (daemons map[string]error, stalled bool), log *slog.Logger) *Waits {
	return &Waits{flow: flow, lacking: lacking, log: log}
}

// Run observes until ctx ends.
func (w *Waits) Run(ctx context.Context) {
	defer w.set(holdup{})
	for w.moved = time.Now(); ; {
		every := flowEvery
		if w.resting {
			every = troubleEvery
		}
		select {
		case <-wait.Beat(every):
			w.look(time.Now())
		case <-ctx.Done():
			return
		}
	}
}

func (w *Waits) now() holdup {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.wait
}

func (w *Waits) set(now holdup) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wait = now
}

func (w *Waits) look(now time.Time) {
	f, before := w.flow(), w.now()
	lacking, stalled := w.lacking()
	f.Pending = f.Pending || stalled
	if w.resting {
		w.moved = now.Add(-flowEvery)
	}
	w.resting = f.Commit == w.commit && !f.Pending && !f.Full && !f.Refusing
	// In a full log, the heads of checkpoints are committed although writes wait.
	if f.Commit != w.commit && (!f.Full || before.since.IsZero()) || !f.Pending && !f.Full {
		w.moved = now
	}
	w.commit = f.Commit
	is, why := w.reason(f, lacking, now)
	if is != (holdup{}) {
		if is.since = before.since; is.since.IsZero() {
			is.since = w.moved
		}
	}
	w.set(is)
	switch {
	case is == before && (is.since.IsZero() || now.Sub(w.logged) < repeatEvery):
		return
	case is.since.IsZero():
		w.log.Info("writes go on", "after", now.Sub(before.since).Round(time.Second))
	case is.fail:
		w.log.Error("writes fail: the store and the log are full; free or add space in the store", "for", now.Sub(is.since).Round(time.Second))
	default:
		w.log.Warn("writes wait for "+is.what, append([]any{"for", now.Sub(is.since).Round(time.Second)}, why...)...)
	}
	w.logged = now
}

// reason returns why writes don't go on, without a time, and attributes for the log.
func (w *Waits) reason(f volume.Flow, lacking map[string]error, now time.Time) (is holdup, why []any) {
	switch {
	case f.Refusing:
		return holdup{fail: true}, nil
	case now.Sub(w.moved) < waitsAfter:
		return holdup{}, nil
	case !f.Pending:
		return holdup{what: "the store, because the log is full"}, nil
	}
	daemons := slices.Sorted(maps.Keys(lacking))
	for _, id := range daemons {
		if lacking[id] != nil {
			why = append(why, id, lacking[id])
		}
	}
	if len(daemons) == 0 {
		return holdup{what: "replicas of the log"}, nil
	}
	return holdup{what: fmt.Sprintf("replicas of the log (on %s)", strings.Join(daemons, ", "))}, why
}
