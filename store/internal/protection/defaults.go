package protection

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// The leader gives the default policies to each volume that has none. So they reach old volumes, too, and no way to
// create a volume can forget them. A volume then keeps them like any other policy, because nothing would delete the
// snapshots of a former default.

// defaultDelay is the age from which a volume gets the default policies. Some clients name their own policies in a
// second request.
const defaultDelay = 10 * time.Second

func (t *Table) defaults() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(t.policies)) {
		if t.policies[name].Default {
			names = append(names, name)
		}
	}
	return names
}

// checkDefault refuses a default policy that no volume could have beside the other ones.
func (v *View) checkDefault(p schedule.Policy) error {
	v.RLock()
	defer v.RUnlock()
	count, kept := 1, p.Keeps()
	for _, name := range v.t.defaults() {
		if name != p.Name {
			count, kept = count+1, kept+v.t.policies[name].Keeps()
		}
	}
	if p.Default && (count > schedule.MaxOfVolume || kept > schedule.MaxKept) {
		return refuse.Invalid("default", "is for at most %d policies, which keep at most %d snapshots together",
			schedule.MaxOfVolume, schedule.MaxKept)
	}
	return nil
}

func wantsDefault(v *schema.VolumeRecord, rec *schema.ProtectionRecord) bool {
	return !v.Standby && v.DeletingSince.IsZero() && !strings.HasPrefix(v.Name, schedule.DeletedClaimPrefix) &&
		(rec == nil || (len(rec.Policies) == 0 && !rec.NoDefault))
}

// unprotected returns the default policies, and the IDs of some volumes that should get them now.
func (v *View) unprotected(now time.Time) (policies, ids []string) {
	v.RLock()
	defer v.RUnlock()
	t := v.t
	if policies = t.defaults(); len(policies) == 0 {
		return nil, nil
	}
	for id, row := range t.Volumes {
		if row.Rec == nil || !wantsDefault(row.Rec, t.volumes[id]) || t.VolumeLog(id) == nil {
			continue
		}
		isSettled := t.jobs.IsSettled(id) && row.UnfinishedImport() == nil && !t.Reconciliation(row).Due
		if isSettled && now.Sub(row.Rec.CreatedAt).Abs() >= defaultDelay && len(ids) < perRound {
			ids = append(ids, id)
		}
	}
	return policies, ids
}

// giveDefaults goes on after a volume that fails, and returns the last error.
func (s *Service) giveDefaults(ctx context.Context, now time.Time) (last error) {
	policies, ids := s.view.unprotected(now)
	give := func(
		ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, rec *schema.ProtectionRecord,
	) (string, error) {
		if !wantsDefault(&v.Rec, rec) {
			return "", nil
		}
		v.RaiseETag(tx)
		err := s.apply(ctx, tx, volume{ProtectionRecord: rec, id: v.ID, log: &l.Rec}, Change{Policies: &policies})
		return "default policies: " + strings.Join(policies, ", "), err
	}
	for _, id := range ids {
		if err := s.change(jobs.AsCluster(ctx), id, give); err != nil {
			last = err
		}
	}
	return last
}
