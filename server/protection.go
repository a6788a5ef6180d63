package server

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// GetProtection implements api.StrictServerInterface.
func (s *Server) GetProtection(
	_ context.Context, r api.GetProtectionRequestObject,
) (api.GetProtectionResponseObject, error) {
	v, ok := s.store.View().Volume(r.Volume)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	out := deref(protection(v.Protection))
	out.Partners, out.Guest = s.store.View().Partners(v.VolumeID)
	members, byTarget := s.store.View().Members(v.VolumeID)
	out.Members, out.MembersIn, out.ClusterID = &members, byTarget, s.store.ClusterID()
	return api.GetProtection200JSONResponse(out), nil
}

// SetProtection implements api.StrictServerInterface.
func (s *Server) SetProtection(
	ctx context.Context, r api.SetProtectionRequestObject,
) (api.SetProtectionResponseObject, error) {
	change := store.ProtectionChange{Policies: r.Body.Policies, Together: r.Body.Together, Claim: r.Body.Claim}
	err := s.ifUnchanged(ctx, r.Volume, func(ctx context.Context, id string) error {
		return s.store.SetProtection(ctx, id, change)
	})
	if err != nil {
		return nil, err
	}
	v, _ := s.store.View().Volume(r.Volume)
	return api.SetProtection200JSONResponse(deref(protection(v.Protection))), nil
}

// ReportProtection implements api.StrictServerInterface.
func (s *Server) ReportProtection(
	ctx context.Context, r api.ReportProtectionRequestObject,
) (api.ReportProtectionResponseObject, error) {
	b := r.Body
	report := store.ProtectionReport{
		Target: b.Target, Damage: b.Damage, Split: b.Split, RetentionError: b.RetentionError,
		FreezeError: b.FreezeError, ThawError: b.ThawError, Verified: b.Verified,
		Source:  decoded[*store.StandbySource](encoded(b.Source)),
		Primary: decoded[*store.FollowedPrimary](encoded(b.Primary)),
		Standby: b.Standby, Discard: b.Discard, Series: b.Series, Followed: b.Followed,
	}
	if b.Snapshot != nil {
		report.Newest = &store.TargetState{SnapshotID: b.SnapshotID, Snapshot: *b.Snapshot, TakenAt: deref(b.TakenAt)}
	}
	if err := s.store.ReportProtection(ctx, r.Volume, report); err != nil {
		return nil, err
	}
	return api.ReportProtection204Response{}, nil
}

func protection(p *store.Protection) *openapi.Protection {
	if p == nil {
		return nil
	}
	unlessZero := func(t time.Time) *time.Time {
		if t.IsZero() {
			return nil
		}
		return &t
	}
	out := &openapi.Protection{
		Policies: p.Policies, Together: p.Together, NextSnapshotAt: unlessZero(p.NextSnapshot), Standby: p.Standby,
		Target: p.Site.Target, Series: p.Site.Series, Followed: p.Site.Followed, Discard: p.Site.Discard,
		Split: p.Site.Split, Source: decoded[*openapi.StandbySource](encoded(p.Site.Source)),
		FreezeError: p.FreezeError, ThawError: p.ThawError,
		Primary: decoded[*openapi.FollowedPrimary](encoded(p.Site.Primary)),
	}
	if p.Together != "" {
		out.Parties = &p.Parties
	}
	for _, name := range slices.Sorted(maps.Keys(p.Targets)) {
		t := p.Targets[name]
		out.Backups = append(out.Backups, openapi.NewestBackup{
			Target: name, SnapshotID: t.SnapshotID, Snapshot: t.Snapshot, TakenAt: unlessZero(t.TakenAt),
			Damage: t.Damage, RetentionError: t.RetentionError, VerifiedAt: unlessZero(t.VerifiedAt),
		})
	}
	return out
}

// targetOfSites returns the target through which the disks of a guest switch sites, if there is no choice.
func (s *Server) targetOfSites(volumes []string) (string, error) {
	var policies []openapi.Policy
	var v store.Volume
	for _, volume := range slices.Backward(volumes) {
		var ok bool
		if v, ok = s.store.View().Volume(volume); !ok {
			return "", &notFoundError{"volume", volume}
		}
		for _, name := range deref(v.Protection).Policies {
			p, _ := s.policyNamed(name)
			policies = append(policies, openapi.Policy{Backup: p.Backup})
		}
	}
	target, count := recovery.TargetOfSites(policies, protection(new(deref(v.Protection))))
	if target == "" {
		return "", invalid("target", "is required, because the policies of volume %s name %d targets", v.Name, count)
	}
	return target, nil
}

func targetAlarms(problems []string) (out []alarm) {
	for _, text := range problems {
		a := newAlarm(openapi.AlarmBackupTarget, text)
		a.subject = strings.Join(strings.Fields(text)[:2], " ")
		out = append(out, a)
	}
	return out
}

func protectionAlarms(view *store.View) []alarm {
	out := targetAlarms(view.TargetProblems())
	for _, p := range view.ProtectionProblems(time.Now()) {
		if l, ok := view.Log(p.LogID); ok {
			out = append(out, logAlarm(openapi.AlarmKind(p.Kind), &l, "", "volume "+p.Volume+": "+p.Detail))
		}
	}
	return out
}
