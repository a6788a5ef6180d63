package manage

import (
	"context"
	"slices"

	"github.com/gravenio/graven/internal/apicall"
	planner "github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// A primary's group and policies change while its standby exists. If the standby can't get them, its job still counts,
// and warns.

func (t *openTarget) followGroups(ctx context.Context, guest backup.Guest) {
	for _, s := range guest {
		t.followGroup(ctx, s)
	}
}

// followGroup moves a standby to the group to which its primary has moved. The record keeps the former group until the
// standby has left it, so each later job repeats a move that has failed.
func (t *openTarget) followGroup(ctx context.Context, s *backup.Site) {
	primary := s.Record.Primary
	if primary == nil || primary.MovedFrom == nil || planner.MovedFrom(primary, primary, s.Record.Together) == nil {
		return
	}
	together, err := t.groupOf(ctx, s)
	if err == nil {
		err = t.setProtection(ctx, s, openapi.SetProtectionRequest{Together: &together})
	}
	if err != nil {
		t.notes.Warnf("standby %s has not followed its primary to the group %q: %v", s.Description.Name,
			primary.Together, err)
	}
}

// groupOf returns the name that the group of a standby's primary has in this cluster.
func (t *openTarget) groupOf(ctx context.Context, s *backup.Site) (string, error) {
	jobs, err := apiSource{t.m}.UnfinishedJobs(ctx)
	if err != nil {
		return "", err
	}
	listed, err := apiSource{t.m}.Volumes(ctx)
	var others []planner.Volume
	for i := range listed {
		if listed[i].VolumeID != s.Description.VolumeID {
			others = append(others, planner.VolumeOf(&listed[i]))
		}
	}
	return planner.GroupOf(s.Record.Primary, others, jobs), err
}

// lackedPolicies returns the policies of a standby's primary that came after the standby, or have another target. A
// standby without a policy that has a target is a copy, and lacks none.
func lackedPolicies(s *backup.Site) []string {
	has := &s.Record
	if has.Primary == nil || !slices.ContainsFunc(s.Policies, func(p openapi.Policy) bool { return p.Backup != "" }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(has.Primary.Policies), func(policy string) bool {
		return slices.Contains(has.Policies, policy) || !schedule.IsName(policy)
	})
}

// inheritPolicies gives a promoted volume the policies that its primary had last.
func (t *openTarget) inheritPolicies(ctx context.Context, s *backup.Site) {
	has, name := &s.Record, s.Description.Name
	for _, policy := range lackedPolicies(s) {
		policies := append(slices.Clone(has.Policies), policy)
		if err := t.setProtection(ctx, s, openapi.SetProtectionRequest{Policies: &policies}); err != nil {
			t.notes.Warnf("volume %s lacks the policy %s of its former primary: %v", name, policy, err)
			continue
		}
		has.Policies = policies
		t.notes.Infof("Volume %s has got the policy %s of its former primary.", name, policy)
	}
}

func (t *openTarget) setProtection(ctx context.Context, s *backup.Site, change openapi.SetProtectionRequest) error {
	api := t.m.cluster.API
	_, err := apicall.Checked(api.SetProtectionWithResponse(ctx, s.Description.VolumeID, nil, change))
	return err
}
