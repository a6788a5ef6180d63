package manage

import (
	"context"
	"slices"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/backup"
)

func (j *job) promote(ctx context.Context, t *openTarget) (made []*backup.Backup, err error) {
	sites := make([]*backup.Site, len(j.Job.Volumes))
	for i, v := range j.Job.Volumes {
		if sites[i], err = t.site(ctx, v.VolumeID, false); err != nil {
			return nil, err
		}
		if err := t.addPolicies(ctx, sites[i]); err != nil {
			return nil, err
		}
	}
	if j.request.Force {
		err = backup.Force(ctx, sites, time.Duration(j.request.MaxStepBackSeconds)*time.Second)
	} else {
		made, err = backup.Promote(ctx, sites)
	}
	if err != nil {
		return nil, err
	}

	for _, s := range sites {
		if s.Record.Standby || j.again() { // the record is from before the promotion
			t.inheritProtection(ctx, s)
		}
	}
	return made, nil
}

// inheritProtection gives a promoted volume the policies and the group that its primary had last. A standby lacks those
// that came after it, and the policies with another target. A standby without any policy is for a drill, and gets none.
// The promotion counts even if this fails.
func (t *openTarget) inheritProtection(ctx context.Context, s *backup.Site) {
	has, primary, name := &s.Record, s.Record.Primary, s.Description.Name
	if primary == nil || len(has.Policies) == 0 {
		return
	}
	set := func(change openapi.SetProtectionRequest) error {
		api := apiclient.ManageOps(t.m.cluster.API)
		_, err := apicall.Checked(api.SetProtectionWithResponse(ctx, s.Description.VolumeID, change))
		return err
	}

	for _, policy := range primary.Policies {
		if slices.Contains(has.Policies, policy) || !schedule.IsName(policy) {
			continue
		}
		policies := append(slices.Clone(has.Policies), policy)
		if err := set(openapi.SetProtectionRequest{Policies: &policies}); err != nil {
			t.notes.Warnf("volume %s lacks the policy %s of its former primary: %v", name, policy, err)
			continue
		}
		has.Policies = policies
		t.notes.Infof("Volume %s has got the policy %s of its former primary.", name, policy)
	}
	if has.Together == "" && primary.Together != "" {
		if err := set(openapi.SetProtectionRequest{Together: &primary.Together}); err != nil {
			t.notes.Warnf("volume %s is not in the group %s of its former primary: %v", name, primary.Together, err)
		}
	}
}
