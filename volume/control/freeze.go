package control

import (
	"context"

	"github.com/gravenio/graven/internal/freeze"
	"github.com/gravenio/graven/internal/wait"
)

// guest is the volume's guest. Without Freezing, it can't be frozen.
type guest struct {
	freeze.Guest
	report func(ctx context.Context, thawError string) error
	stop   func() // ends the wait for a thaw that has failed; may be nil
}

// Freezing has the freezer at a unix socket freeze the guest of the volume with this name, when a policy asks for it.
// report gets the error of a thaw, and "" when a later attempt has succeeded.
func (s *Snapshots) Freezing(socket, volume string, report func(ctx context.Context, thawError string) error) {
	s.guest = guest{Guest: freeze.Guest{Socket: socket, Volume: volume}, report: report}
}

// thaw reports a failure itself, because only the gateway learns of its end. That can be hours before the next job.
func (g *guest) thaw(ctx context.Context) error {
	await, failure := g.Thaw(ctx)
	if failure == nil {
		return nil
	}
	g.end()
	g.stop = wait.Background(context.WithoutCancel(ctx), func(ctx context.Context) {
		g.tell(ctx, clip(failure.Error()))
		if await(ctx) == nil {
			g.tell(ctx, "")
		}
	})
	return failure
}

func (g *guest) tell(ctx context.Context, thawError string) {
	for g.report(ctx, thawError) != nil {
		if wait.Sleep(ctx, troubleEvery) != nil {
			return
		}
	}
}

func (g *guest) end() {
	if g.Close(); g.stop != nil {
		g.stop()
	}
	g.stop = nil
}
