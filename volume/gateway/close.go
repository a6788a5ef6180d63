package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// hangTime is how long a gateway that is closing waits for a store that hangs, such as an
// unavailable NFS server: a request to such a store can't be cancelled.
const hangTime = 10 * time.Second

// flushTime is how long a gateway that is closing tries to store the writes that only the log has.
const flushTime = time.Minute

var errHangs = errors.New("a request to the store hangs; the log has everything that the store lacks")

// within returns what f returns, or errHangs if that takes too long. Then f runs on.
func within(most time.Duration, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-time.After(most):
		return errHangs
	}
}

// abandon closes the volume without storing anything. The log keeps the writes that the store lacks.
func (g *Gateway) abandon() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = g.Volume.Close(ctx) // it says that it was not given the time to store anything
}

// Close closes the volume. It first stores the writes that only the log has, if the store takes
// them in time.
func (g *Gateway) Close(ctx context.Context) error {
	if g.Volume.Err() != nil {
		return within(hangTime, func() error { return g.Volume.Close(ctx) })
	}
	if err := g.Snapshots.Report(ctx, ""); err != nil {
		g.Logger.Debug("the list of snapshots was not reported; the next gateway reports it", "err", err)
	}
	flush, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()
	if g.isForJob() && g.storeOutage() != nil { // other jobs need the slot
		cancel()
	}
	stop := g.Feedback.Track(feedback.Store, func() feedback.Progress {
		left := g.Volume.Stats().Unstored
		return feedback.Progress{Text: "storing what only the log has: " + words.Size(left) + " left", Left: int64(left)}
	})
	stopReports := wait.Background(flush, g.Reporter.Run) // a full store gets room by them: see volume.Volume.Reported
	err := within(flushTime+hangTime, func() error {
		half, cancel := context.WithTimeout(flush, flushTime/2)
		defer cancel()
		return errors.Join(g.Volume.StoreSnapshots(half), g.Volume.Close(flush))
	})
	stopReports()
	stop()
	if err != nil {
		g.Logger.Warn("the store does not have everything yet; the log keeps the rest, and the next gateway stores it", "err", err)
	}
	if err := g.Reporter.Last(ctx); err != nil {
		g.Logger.Info("the last report was not sent", "err", err)
	}
	return nil
}
