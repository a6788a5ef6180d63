package control

import (
	"context"
	"errors"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway/freeze"
)

// Only the freezer knows whether a guest is still frozen: it also thaws without a request, and after its own restart.
// So the gateway asks it, after each step of a freeze and when it starts, and reports what it hears. The next job may
// be hours away.

// guest is the volume's guest. Without Freezing, it can't be frozen.
type guest struct {
	freeze.Guest
	report func(ctx context.Context, thawError string) error
	// mayHaveAlarm belongs to the goroutine of watch while that runs.
	mayHaveAlarm bool
	stop         func() // ends that goroutine; may be nil
}

// Freezing has the freezer at a unix socket freeze the guest of the volume with this name, when a policy asks for it.
// report gets the error of a thaw, and "" when a later attempt has succeeded.
func (s *Snapshots) Freezing(socket, volume string, report func(ctx context.Context, thawError string) error) {
	s.guest = guest{Guest: freeze.Guest{Socket: socket, Volume: volume}, report: report}
}

// MayBeFrozen says that a former gateway may have left the guest frozen, or its alarm. Call it after Freezing.
// [Snapshots.Run] then asks the freezer at once, which systemd starts for that.
func (s *Snapshots) MayBeFrozen() { s.guest.mayHaveAlarm = true }

func (g *guest) freeze(ctx context.Context, purpose string) error {
	defer g.watch(ctx)
	return g.Freeze(ctx, purpose)
}

// thaw succeeds for an ID that says frozen only if the freeze has lasted. No other gateway hears the freezer's answer.
func (s *Snapshots) thaw(ctx context.Context, id format.ID, t *openapi.SnapshotTask) error {
	defer s.guest.watch(ctx)
	if imported.IsFrozen(id) && t.Epoch != 0 && uint64(t.Epoch) != s.g.Epoch {
		return errors.New("it has restarted since the freeze, and can't tell whether the freeze has lasted")
	}
	return s.guest.Thaw(ctx)
}

// watch keeps the alarm true until the guest is thawed.
func (g *guest) watch(ctx context.Context) {
	g.stopWatching()
	known := g.Failure() // the freezer may be gone
	g.stop = wait.Background(context.WithoutCancel(ctx), func(ctx context.Context) {
		err := freeze.Watch(ctx, g.Socket, g.Volume, known, func(failure error) {
			g.mayHaveAlarm = true
			g.tell(ctx, clip(failure.Error()))
		})
		if err == nil && g.mayHaveAlarm {
			g.mayHaveAlarm = !g.tell(ctx, "")
		}
	})
}

// tell reports whether the control plane has got the report.
func (g *guest) tell(ctx context.Context, thawError string) bool {
	for {
		err := g.report(ctx, thawError)
		if err == nil || wait.Sleep(ctx, retryAfter(err)) != nil {
			return err == nil
		}
	}
}

func (g *guest) stopWatching() {
	if g.stop != nil {
		g.stop()
	}
	g.stop = nil
}

func (g *guest) end() {
	g.Close()
	g.stopWatching()
}
