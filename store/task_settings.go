package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// OperatorLimits are the limits on the tasks that the control plane starts.
type OperatorLimits = schema.OperatorLimits

// DefaultLimits returns the limits that apply until an operator sets others.
func DefaultLimits() OperatorLimits {
	return view.DefaultLimits()
}

// OperatorSettings are the limits on tasks, and whether tasks are paused.
type OperatorSettings struct {
	Paused bool
	Limits OperatorLimits
	// ModRevision is 0 until the settings are changed for the first time.
	ModRevision int64
}

func (t *tables) setPlanner(rec *schema.PlannerRecord, mod int64) {
	t.Planner, t.plannerMod = rec, mod
	t.copies.PlaceAllDisks() // their room depends on the limits
}

// The ranges of the limits.
const (
	maxGrace      = 7 * 24 * 3600
	maxScrubEvery = 365 * 24 * 3600
	maxPerDaemon  = 1000
	maxCluster    = 10000
)

func checkLimits(l *OperatorLimits) error {
	for _, f := range []struct {
		name           string
		v, least, most int64
	}{
		{"grace_seconds", l.GraceSeconds, 1, maxGrace},
		{"timeout_seconds", l.TimeoutSeconds, 1, maxGrace},
		{"per_daemon", int64(l.PerDaemon), 1, maxPerDaemon},
		{"cluster", int64(l.Cluster), 1, maxCluster},
		{"max_down_percent", int64(l.MaxDownPercent), 0, 100},
		{"scrub_every_seconds", l.ScrubEverySeconds, 0, maxScrubEvery},
		{"max_imbalance_percent", int64(l.MaxImbalancePercent), 0, balanceOff},
		{"max_fill_percent", int64(l.MaxFillPercent), 0, 100},
	} {
		if f.v < f.least || f.v > f.most {
			return refuse.Invalid(f.name, "must be %d to %d, not %d", f.least, f.most, f.v)
		}
	}
	return nil
}

// OperatorSettings returns the settings and the view's revision.
func (v *View) OperatorSettings() (OperatorSettings, int64) {
	v.core.RLock()
	defer v.core.RUnlock()
	return OperatorSettings{
		Paused: v.t.Planner.Paused, Limits: v.t.Planner.Limits, ModRevision: v.t.plannerMod,
	}, v.core.At
}

// PauseOperators pauses or resumes the start of tasks. Running tasks continue. Errors: ErrConflict,
// ErrUnavailable.
func (s *Store) PauseOperators(ctx context.Context, paused bool) (OperatorSettings, error) {
	kind, detail := JournalOperatorsResumed, "tasks start again"
	if paused {
		kind, detail = JournalOperatorsPaused, "no new tasks start"
	}
	return s.setPlanner(ctx, nil, kind, detail, func(rec *schema.PlannerRecord) bool {
		changed := rec.Paused != paused
		rec.Paused = paused
		return changed
	})
}

// SetOperatorLimits changes the limits. ifMatch is the ModRevision that the settings must have (0
// if they must never have been changed), or nil for any. Errors: ErrInvalid, ErrPrecondition,
// ErrConflict, ErrUnavailable.
func (s *Store) SetOperatorLimits(ctx context.Context, l OperatorLimits, ifMatch *int64) (OperatorSettings, error) {
	if err := checkLimits(&l); err != nil {
		return OperatorSettings{}, err
	}
	detail := fmt.Sprintf("grace time %d s, time-out %d s, %d per daemon, %d in total, safety limit %d%% down, scrub every %d s",
		l.GraceSeconds, l.TimeoutSeconds, l.PerDaemon, l.Cluster, l.MaxDownPercent, l.ScrubEverySeconds)
	if l.MaxImbalancePercent != 0 {
		detail += fmt.Sprintf(", imbalance %d%%", l.MaxImbalancePercent)
	}
	if l.MaxFillPercent != 0 {
		detail += fmt.Sprintf(", fill %d%%", l.MaxFillPercent)
	}
	return s.setPlanner(ctx, ifMatch, JournalOperatorLimits, detail, func(rec *schema.PlannerRecord) bool {
		next := l
		next.MaxImbalancePercent = cmp.Or(l.MaxImbalancePercent, rec.Limits.MaxImbalancePercent)
		next.MaxFillPercent = cmp.Or(l.MaxFillPercent, rec.Limits.MaxFillPercent)
		changed := rec.Limits != next
		rec.Limits = next
		return changed
	})
}

// setPlanner changes the settings' record, or creates it.
func (s *Store) setPlanner(ctx context.Context, ifMatch *int64, kind JournalKind, detail string, change func(*schema.PlannerRecord) bool) (out OperatorSettings, err error) {
	err = s.db.Run(ctx, "change the task settings", func(ctx context.Context, tx *txn.Txn) error {
		settings := txn.Raw(schema.KeyPlanner)
		if _, err := s.db.Load(ctx, settings); err != nil {
			return err
		}
		rec := *view.NewPlannerRecord()
		if settings.Exists() {
			if rec, err = txn.Decode[schema.PlannerRecord](settings.Entry); err != nil {
				return err
			}
		}
		if ifMatch != nil && *ifMatch != settings.ModRevision {
			return fmt.Errorf("the task settings were changed: %w", ErrPrecondition)
		}
		changed := change(&rec)
		out = OperatorSettings{Paused: rec.Paused, Limits: rec.Limits, ModRevision: settings.ModRevision}
		if !changed {
			return nil
		}
		tx.Journal(JournalEntry{Kind: kind, Detail: detail})
		tx.If(settings.Unchanged())
		tx.Put(schema.KeyPlanner, rec)
		err = tx.Commit(ctx)
		out.ModRevision = tx.Revision()
		return err
	})
	return out, err
}
