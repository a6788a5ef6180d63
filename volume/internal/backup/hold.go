package backup

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
)

// holdTime is how long a hold keeps a policy from deleting a backup.
const holdTime = 7 * schedule.Day

// timeLeft returns how long a hold, given as EXPIRY-HOLDER, lasts. One that a wrong clock has made is over.
func (t *Target) timeLeft(hold string) time.Duration {
	digits, _, _ := strings.Cut(hold, "-")
	expiry, _ := strconv.ParseInt(digits, 10, 64)
	if left := time.Unix(expiry, 0).Sub(t.now()); left <= 2*holdTime {
		return left
	}
	return 0
}

func (t *Target) isHeld(r *run) bool {
	return slices.ContainsFunc(r.holds(), func(hold string) bool { return t.timeLeft(hold) > 0 })
}

// hold returns the name of a hold that lasts for days. It ignores a failure, since a client that can't write must
// be able to restore.
func (t *Target) hold(ctx context.Context, r *run, holder string) string {
	for _, hold := range r.holds() {
		if strings.HasSuffix(hold, holder) && t.timeLeft(hold) > holdTime/2 {
			return r.object() + holdSuffix + hold
		}
	}
	name := fmt.Sprintf("%s%s%d-%s", r.object(), holdSuffix, t.now().Add(holdTime).Unix(), holder)
	_ = t.store.Put(ctx, name, nil)
	return name
}

// holdOnly leaves a holder the holds on some runs, and removes its other holds.
func (t *Target) holdOnly(ctx context.Context, runs listing, holder string, wanted func(*run) bool) {
	for _, r := range runs {
		var kept string
		if wanted(r) {
			kept = t.hold(ctx, r, holder)
		}
		for _, hold := range r.holds() {
			if name := r.object() + holdSuffix + hold; strings.HasSuffix(hold, holder) && name != kept {
				_ = t.store.Delete(ctx, name) // it expires
			}
		}
	}
}

// Hold adds a holder's hold on one backup of a series, or removes all its holds there for the ID "". Earlier holds
// stay, because a repeated restore may return to the moment of its first run.
func (t *Target) Hold(ctx context.Context, series, backupID, holder string) error {
	runs, err := t.list(ctx, series)
	if backupID != "" {
		runs = runs.where(func(r *run) bool { return r.id == backupID })
	}
	t.holdOnly(ctx, runs, holder, func(*run) bool { return backupID != "" })
	return err
}
