package agent

import (
	"context"
	"time"
)

// newCopyRepairs returns a queue for the IDs of volumes that no gateway serves, and that lack copies or have garbage.
func newCopyRepairs() *retryQueue[string, string] {
	itself := func(volume string) string { return volume }
	return newRetryQueue(itself, itself)
}

// repairCopies has Options.Tend complete a volume's copies, and collect their garbage.
func (a *Agent) repairCopies(ctx context.Context, volume *string) error {
	begun, log := time.Now(), a.log.With("volume", *volume)
	log.Info("completing the copies of a volume that no gateway serves")
	err := a.opts.Tend(ctx, *volume)
	if err == nil {
		log.Info("a volume's copies need no more attention", "seconds", time.Since(begun).Seconds())
	} else if ctx.Err() == nil {
		log.Warn("can't complete a volume's copies; the agent tries again", "err", err)
	}
	return err
}
