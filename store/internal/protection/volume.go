package protection

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/claim"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// maxVolumeTargets limits the targets that a volume's record has.
const maxVolumeTargets = 16

// Change sets a volume's policies, its group and its claim. A nil member keeps its value.
type Change struct {
	// Policies, if it is empty, also keeps the default policy from the volume.
	Policies *[]string
	Together *string
	Claim    *string
	// Groups are the groups of clients that the volume gets in the same transaction as Together.
	Groups *[]string
}

// First is the protection with which a volume is created.
type First struct {
	Policies        []string
	Together, Claim string
	NoDefault       bool
	// FormerParties, unless nil, are the parties of the volume that this one is restored from.
	FormerParties *[]string
	// CopyOf is the ID of an original. It keeps Policies and the default policy from the volume, see withheld.go.
	CopyOf string
}

// Report is what a client has found in a backup target, or done there. A nil member keeps its value.
type Report struct {
	Target string
	// Newest has neither Damage nor RetentionError.
	Newest                 *schema.TargetState
	Damage, RetentionError *string
	Split                  *string
	FreezeError, ThawError *string
	// Verified says that all backups in the target were read.
	Verified bool
	// Only the owner of a job that has locked the volume may set the other members.
	Standby, Discard *bool
	Series, Followed *string
	// Source and Primary count only beside Followed, and from an agent or an admin.
	Source  *schema.StandbySource
	Primary *schema.FollowedPrimary
}

// editor changes a volume's record within a transaction. It returns a text for the journal, or "".
type editor func(context.Context, *txn.Txn, *records.Volume, *records.Log, *schema.ProtectionRecord) (string, error)

func (s *Service) change(ctx context.Context, idOrName string, edit editor) error {
	return s.DB.Run(ctx, "protection of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = v.ID // only once: another volume may take the name before a retry
		row := txn.At[schema.ProtectionRecord](schema.PrefixProtection + v.ID)
		l, err := s.ReadLog(ctx, v.Rec.LogID, row)
		if err != nil {
			return err
		}
		if err := l.MayOwn(ctx); err != nil {
			return err
		}
		row.Rec.Header = schema.NewHeader()
		before := schema.Encode(row.Rec)
		detail, err := edit(ctx, tx, v, l, &row.Rec)
		if err != nil || tx.IsEmpty() && schema.Encode(row.Rec) == before {
			return err
		}
		if detail != "" {
			tx.Journal(s.EntryOfLog(l, schema.JournalEntry{Kind: schema.JournalVolumeProtection, Detail: detail}))
		}
		tx.If(v.Entry.Unchanged(), row.Unchanged())
		tx.Put(row.Key, row.Rec)
		return tx.Commit(ctx)
	})
}

// SetProtection changes a volume's policies and its group.
func (s *Service) SetProtection(ctx context.Context, idOrName string, c Change) error {
	return s.change(ctx, idOrName, func(
		ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, rec *schema.ProtectionRecord,
	) (string, error) {
		before := schema.Encode(rec)
		if c.Policies != nil && len(*c.Policies) == 0 {
			rec.NoDefault = true
		}
		if c.Policies != nil {
			rec.Withheld = nil // the user has decided
		}
		err := s.apply(ctx, tx, volume{ProtectionRecord: rec, id: v.ID, log: &l.Rec}, c)
		if schema.Encode(rec) != before {
			v.RaiseETag(tx)
		}
		detail := "policies: " + cmp.Or(strings.Join(slices.Sorted(maps.Keys(rec.Policies)), ", "), "none")
		if rec.Together != "" {
			detail += "; together: " + rec.Together
		}
		if rec.Claim != "" {
			detail += "; claim: " + rec.Claim
		}
		return detail, err
	})
}

// AddFirst adds the protection of a new volume to the transaction that creates it.
func (s *Service) AddFirst(ctx context.Context, tx *txn.Txn, volumeID string, log *schema.LogRecord, f First) error {
	var withheld *schema.WithheldPolicies
	if f.CopyOf != "" {
		withheld = &schema.WithheldPolicies{CopyOf: f.CopyOf, Policies: f.Policies, NoDefault: f.NoDefault}
		f.Policies, f.NoDefault = nil, true
	}
	if len(f.Policies) == 0 && f.Together == "" && f.Claim == "" && !f.NoDefault {
		return nil
	}
	rec := &schema.ProtectionRecord{Header: schema.NewHeader(), NoDefault: f.NoDefault, Withheld: withheld}
	v := volume{ProtectionRecord: rec, id: volumeID, log: log}
	change := Change{Policies: &f.Policies, Together: &f.Together, Claim: &f.Claim}
	if f.FormerParties != nil && f.Together != "" {
		v.Together, change.Together = f.Together, nil
		v.inheritParties(ctx, *f.FormerParties)
	}
	if err := s.apply(ctx, tx, v, change); err != nil {
		return err
	}
	tx.Put(schema.PrefixProtection+volumeID, v.ProtectionRecord)
	return nil
}

// apply changes a volume's record.
func (s *Service) apply(ctx context.Context, tx *txn.Txn, v volume, c Change) (err error) {
	if c.Policies != nil {
		if v.Policies, err = s.attach(ctx, tx, *c.Policies, v.Policies); err != nil {
			return err
		}
	}
	if set(&v.Claim, c.Claim); c.Claim != nil && v.Claim != "" {
		parsed, err := claim.Parse(v.Claim)
		if err != nil {
			return refuse.Invalid("claim", "%s, not %q", err, refuse.Clip(v.Claim))
		}
		v.Claim = parsed.String()
	}
	if c.Together != nil && v.followsParties(ctx) {
		v.Together, c.Together = *c.Together, nil
	}
	if c.Together != nil && *c.Together != v.Together {
		v.Together, v.Parties, v.ForeignParties = *c.Together, nil, nil
	}
	if v.Together == "" {
		return nil
	}
	if c.Groups != nil {
		next := *v.log
		next.Groups = slices.Compact(slices.Sorted(slices.Values(*c.Groups)))
		v.log = &next
	}
	v.addParties(ctx, func(string) bool { return c.Together != nil })
	return s.checkGroup(v)
}

func set[T any](to, from *T) {
	if from != nil {
		*to = *from
	}
}

// attach returns a volume's next policies, and keeps the new ones from being deleted meanwhile.
func (s *Service) attach(
	ctx context.Context, tx *txn.Txn, names []string, before map[string]time.Time,
) (map[string]time.Time, error) {
	if len(names) > schedule.MaxOfVolume {
		return nil, refuse.Invalid("policies", "must be at most %d, not %d", schedule.MaxOfVolume, len(names))
	}
	next, kept := map[string]time.Time{}, 0
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		p, err := txn.Get[schema.PolicyRecord](ctx, s.DB, schema.PrefixPolicies+name)
		switch kept += p.Rec.Keeps(); {
		case err != nil:
			return nil, err
		case !p.Exists():
			return nil, refuse.Invalid("policies", "there is no policy %q; `graven policy ls` lists them",
				refuse.Clip(name))
		case kept > schedule.MaxKept:
			return nil, refuse.Invalid("policies", "must keep at most %d snapshots together", schedule.MaxKept)
		}
		if next[name] = before[name]; next[name].IsZero() {
			next[name] = time.Now().UTC()
			tx.If(p.NotRecreated())
			tx.Do(clientv3.OpPut(p.Key, "", clientv3.WithIgnoreValue())) // many volumes may get it at once
		}
	}
	return next, nil
}

// ReportProtection records a report.
func (s *Service) ReportProtection(ctx context.Context, idOrName string, r Report) error {
	needsTarget := r.Newest != nil || r.Damage != nil || r.RetentionError != nil || r.Verified
	if !schedule.IsName(r.Target) && (r.Target != "" || needsTarget) {
		return refuse.Invalid("target", "%s, not %q", schedule.NameRule, refuse.Clip(r.Target))
	}
	return s.change(ctx, idOrName, func(
		ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, rec *schema.ProtectionRecord,
	) (string, error) {
		r.noteTarget(rec)
		r.noteFreeze(rec)
		set(&rec.ThawError, r.ThawError)
		if set(&rec.Site.Split, r.Split); r.Standby == nil && r.Discard == nil && r.Series == nil && r.Followed == nil {
			return "", nil
		}
		if !jobs.ChangesRole(ctx, v.ID) {
			return "", refuse.As(refuse.ErrConflict, "only a job changes the role of volume %s: "+
				"run `graven volume demote` or `graven volume promote`", v.Rec.Name)
		}
		// A series gives access to its backups. An agent has checked the rights of the job's creator.
		if p, ok := caller.In(ctx); !ok || jobs.ClaimIn(ctx).IsAgent() || p.Is(caller.RoleAdmin) {
			rec.Site.Source = cmp.Or(r.Source, rec.Site.Source)
			followParties(rec, l.Rec.Groups, r.Primary)
			rec.Site.Primary = cmp.Or(r.Primary, rec.Site.Primary)
		} else if r.Series != nil {
			return "", refuse.As(refuse.ErrConflict, "only an agent or an admin makes volume %s a standby of "+
				"another volume: give the target's file to the hosts", v.Rec.Name)
		}
		// A standby may follow several targets, but both sites must switch through the same one.
		if r.Standby != nil || !s.view.usesTarget(rec, rec.Site.Target) {
			rec.Site.Target = cmp.Or(r.Target, rec.Site.Target)
		}
		set(&rec.Site.Discard, r.Discard)
		set(&rec.Site.Series, r.Series)
		set(&rec.Site.Followed, r.Followed)
		if r.Standby == nil || *r.Standby == v.Rec.Standby {
			return "", nil
		}
		for name := range rec.Policies { // the volume is not late for what it did not do in its former role
			rec.Policies[name] = time.Now().UTC()
		}
		v.Rec.SetStandby(*r.Standby)
		if tx.Put(v.Entry.Key, v.Rec); v.Rec.Standby {
			return "it is a standby, which no gateway may serve", nil
		}
		return "it is a primary", nil
	})
}

// noteTarget records the state of a target. Above the limit, it forgets the target with the oldest backup.
func (r *Report) noteTarget(rec *schema.ProtectionRecord) {
	next := rec.Targets[r.Target]
	if n := r.Newest; n != nil {
		next.SnapshotID, next.Snapshot, next.TakenAt = n.SnapshotID, n.Snapshot, n.TakenAt
	}
	set(&next.Damage, r.Damage)
	set(&next.RetentionError, r.RetentionError)
	if r.Verified {
		next.VerifiedAt = time.Now().UTC()
	} else if next.TakenAt.IsZero() {
		next.VerifiedAt = time.Time{}
	}
	if delete(rec.Targets, r.Target); next == (schema.TargetState{}) {
		return
	}
	if len(rec.Targets) >= maxVolumeTargets {
		delete(rec.Targets, slices.MinFunc(slices.Collect(maps.Keys(rec.Targets)), func(a, b string) int {
			return rec.Targets[a].TakenAt.Compare(rec.Targets[b].TakenAt)
		}))
	}
	if rec.Targets == nil {
		rec.Targets = map[string]schema.TargetState{}
	}
	rec.Targets[r.Target] = next
}

// noteFreeze also forgets an error when the volume changes its role: the guest then runs elsewhere, or starts anew.
func (r *Report) noteFreeze(rec *schema.ProtectionRecord) {
	switch {
	case r.Standby != nil, r.FreezeError != nil && *r.FreezeError == "":
		rec.FreezeError, rec.FreezeFailedAt = "", time.Time{}
	case r.FreezeError != nil:
		rec.FreezeError, rec.FreezeFailedAt = *r.FreezeError, time.Now().UTC()
	}
}
