package backup

import (
	"cmp"
	"context"
	"errors"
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

// hold returns the name of a hold that lasts for days, also if it could not write it. A refusal is no error, since a
// client that can't write must be able to restore.
func (t *Target) hold(ctx context.Context, r *run, holder string) (string, error) {
	for _, hold := range r.holds() {
		if strings.HasSuffix(hold, holder) && t.timeLeft(hold) > holdTime/2 {
			return r.object() + holdSuffix + hold, nil
		}
	}
	name := fmt.Sprintf("%s%s%d-%s", r.object(), holdSuffix, t.now().Add(holdTime).Unix(), holder)
	if err := t.failed(t.store.Put(ctx, name, nil)); !errors.Is(err, ErrDenied) {
		return name, err
	}
	return name, nil
}

// holdOnly leaves a holder the holds on some runs, and removes its other holds. It goes on after a hold that it can't
// write, and keeps the earlier holds of that run.
func (t *Target) holdOnly(ctx context.Context, runs listing, holder string, wanted func(*run) bool) (first error) {
	for _, r := range runs {
		var kept string
		var err error
		if wanted(r) {
			kept, err = t.hold(ctx, r, holder)
		}
		if err != nil {
			first = cmp.Or(first, err)
			continue
		}
		for _, hold := range r.holds() {
			if name := r.object() + holdSuffix + hold; strings.HasSuffix(hold, holder) && name != kept {
				_ = t.store.Delete(ctx, name) // it expires
			}
		}
	}
	return first
}

// Hold adds a holder's hold on one backup of a series, or removes all its holds there for the ID "". Earlier holds
// stay, because a repeated restore may return to the moment of its first run.
func (t *Target) Hold(ctx context.Context, series, backupID, holder string) error {
	runs, err := t.list(ctx, series)
	if backupID != "" {
		runs = runs.where(func(r *run) bool { return r.id == backupID })
	}
	return cmp.Or(err, t.holdOnly(ctx, runs, holder, func(*run) bool { return backupID != "" }))
}
