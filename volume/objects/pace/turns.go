package pace

import (
	"context"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// # Turns
//
// A disk has dozens of volumes. If each collected garbage or was backed up at a rate of its own, their sum would fill
// the disk's queue, however modest each rate is. So all such work takes turns by one [Clock] in the disk's agent.
//
// The clock counts time, and not bytes: no setting has to say how fast the disk is, and a disk that guests keep busy
// stretches each turn, and so the pauses. A worker reports how long it has worked, and is told how long to pause. Each
// report takes the next free stretch of the clock, so the workers resume one after another, in the order of their
// reports. A worker that crashes holds nothing.

const (
	// diskShare divides a disk's time, of which all background work together gets one part while there are guests.
	diskShare = 4
	// A worker reports after minTurn. maxTurn limits what a stall, or a client that lies, takes from other workers.
	minTurn, maxTurn = 100 * time.Millisecond, 500 * time.Millisecond
	// maxPause is the longest pause. With hundreds of workers, each still makes progress.
	maxPause = time.Minute
	// guestTime is how long a sign of a guest counts. Gateways repeat theirs every 20 s.
	guestTime = 30 * time.Second
)

// Clock hands out the turns on one disk. The zero value is ready.
type Clock struct {
	mu     sync.Mutex
	guests time.Time // the last sign of a guest
	free   time.Time // the end of the last stretch
}

// NoteGuest says that a guest uses the disk.
func (c *Clock) NoteGuest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.guests = time.Now()
}

// Turn takes how long a worker has just worked, and returns when it may go on.
func (c *Clock) Turn(took time.Duration) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.guests) > guestTime {
		return now
	}
	took = min(max(took, 0), maxTurn)
	begun := now.Add(-took)
	if c.free.After(begun) {
		begun = c.free
	}
	c.free = now.Add(min(begun.Add(diskShare*took).Sub(now), maxPause))
	return c.free
}

// Ask reports to the clocks of a worker's disks how long it has worked, and returns its pause.
type Ask func(ctx context.Context, took time.Duration) time.Duration

// Worker is background work that takes turns. The zero value is ready. Several goroutines can be one worker.
type Worker struct {
	asking sync.Mutex // held while the clocks are asked
	resume time.Time  // guarded by asking; zero before the first turn

	mu    sync.Mutex
	busy  int       // requests in flight
	since time.Time // from when their time is not in spent
	spent time.Duration
}

// Begin counts the time until end is called as work. Concurrent requests count once.
func (w *Worker) Begin() (end func()) {
	w.count(1)
	return func() { w.count(-1) }
}

func (w *Worker) count(requests int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if w.busy > 0 {
		w.spent += now.Sub(w.since)
	}
	w.busy, w.since = w.busy+requests, now
}

// takeSpent returns the work since the last report, if that is enough for the next one.
func (w *Worker) takeSpent() (took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.spent >= minTurn {
		took, w.spent = w.spent, 0
	}
	return took
}

// Pause returns how long the worker has to pause before it goes on. The first turn is paid in advance, because the
// volumes of a host often begin together.
func (w *Worker) Pause(ctx context.Context, ask Ask) time.Duration {
	w.asking.Lock()
	defer w.asking.Unlock()
	if left := time.Until(w.resume); left > 0 {
		return left
	}
	took := w.takeSpent()
	if w.resume.IsZero() {
		took = minTurn
	}
	if took == 0 {
		return 0
	}
	pause := min(ask(ctx, took), maxPause)
	w.resume = time.Now().Add(pause)
	return pause
}

// Await is Pause, and waits.
func (w *Worker) Await(ctx context.Context, ask Ask) error {
	if pause := w.Pause(ctx, ask); pause > 0 {
		return wait.Sleep(ctx, pause)
	}
	return nil
}

type guestsKey struct{}

// ForGuests marks a request by which a gateway tells a disk that its volume has a guest at work.
func ForGuests(ctx context.Context) context.Context { return context.WithValue(ctx, guestsKey{}, true) }

// IsForGuests reports whether ForGuests has marked a request.
func IsForGuests(ctx context.Context) bool { return ctx.Value(guestsKey{}) != nil }
