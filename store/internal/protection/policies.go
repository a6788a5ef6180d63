package protection

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// maxPolicies limits the policies of a cluster.
const maxPolicies = 1000

// Service has the transactions on policies, and on the protection of volumes.
type Service struct {
	*records.Reader
	view *View
	jobs *jobs.Service
}

// NewService starts nothing.
func NewService(r *records.Reader, v *View, jobs *jobs.Service) *Service {
	return &Service{Reader: r, view: v, jobs: jobs}
}

// SetPolicy creates or replaces a policy.
func (s *Service) SetPolicy(ctx context.Context, p schedule.Policy) error {
	_, err := schedule.New(p)
	if e, ok := errors.AsType[*schedule.RuleError](err); ok {
		return refuse.Invalid(e.Member, "%s", e.Rule)
	}
	if err := s.view.checkDefault(p); err != nil {
		return err
	}
	return s.DB.Run(ctx, "policy "+p.Name, func(ctx context.Context, tx *txn.Txn) error {
		row := txn.At[schema.PolicyRecord](schema.PrefixPolicies + p.Name)
		at, err := s.DB.Load(ctx, row)
		if err != nil {
			return err
		}
		cluster, err := s.Rollback.IdentityIn(ctx, at)
		if err != nil || (row.Rec.Policy == p && row.Rec.Generation == cluster.Generation) {
			return err
		}
		if !row.Exists() && len(s.view.Policies()) >= maxPolicies {
			return refuse.As(refuse.ErrConflict, "the cluster has %d policies, which is the limit: remove one",
				maxPolicies)
		}
		next := schema.PolicyRecord{Header: schema.NewHeader(), Policy: p, ChangedAt: row.Rec.ChangedAt}
		next.Generation = cluster.Generation
		if p.EverySeconds != row.Rec.EverySeconds || p.Backup != row.Rec.Backup ||
			p.VerifySeconds != row.Rec.VerifySeconds {
			next.ChangedAt = time.Now().UTC()
		}
		if next.FreezesSince = row.Rec.FreezesSince; p.Freeze && !row.Rec.Freeze {
			next.FreezesSince = time.Now().UTC()
		}
		tx.Put(row.Key, next)
		tx.Journal(schema.JournalEntry{Kind: schema.JournalPolicyChanged, Detail: schema.Encode(p)})
		return tx.Commit(ctx)
	})
}

// SetFollowError records why a policy has not made a standby, or with "" that it has made all.
func (s *Service) SetFollowError(ctx context.Context, name, text string) error {
	return s.DB.Run(ctx, "policy "+name, func(ctx context.Context, tx *txn.Txn) error {
		row, err := txn.Get[schema.PolicyRecord](ctx, s.DB, schema.PrefixPolicies+name)
		if err != nil || row.Rec.Follow == "" || row.Rec.FollowError == text {
			return err
		}
		row.Rec.FollowError = text
		tx.If(row.Unchanged())
		tx.Put(row.Key, row.Rec)
		return tx.Commit(ctx)
	})
}

// DeletePolicy deletes a policy that no volume has.
func (s *Service) DeletePolicy(ctx context.Context, name string) error {
	return s.DB.Run(ctx, "policy "+name, func(ctx context.Context, tx *txn.Txn) error {
		row := txn.Raw(schema.PrefixPolicies + name)
		at, err := s.DB.Load(ctx, row)
		if err == nil {
			err = s.view.WaitRevision(ctx, at.Revision)
		}
		switch users := s.view.namesOf(func(v volume) bool { return !v.Policies[name].IsZero() }); {
		case err != nil:
			return err
		case !row.Exists():
			return fmt.Errorf("policy %s: %w", refuse.Clip(name), refuse.ErrNotFound)
		case len(users) > 0:
			return refuse.As(refuse.ErrConflict,
				"policy %s protects %s: first run `graven volume set %s --policy none`, "+
					"or name another policy there", name, refuse.ListNames(users), users[0])
		}
		tx.If(row.Unchanged()) // a volume that gets the policy rewrites it
		tx.Delete(row.Key)
		tx.Journal(schema.JournalEntry{Kind: schema.JournalPolicyChanged, Detail: "policy " + name + " was deleted"})
		return tx.Commit(ctx)
	})
}

// namesOf returns the sorted names of some protected volumes.
func (v *View) namesOf(is func(volume) bool) (names []string) {
	v.RLock()
	defer v.RUnlock()
	for one := range v.t.all {
		if is(one) {
			names = append(names, one.Rec.Name)
		}
	}
	slices.Sort(names)
	return names
}
