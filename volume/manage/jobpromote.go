package manage

import (
	"context"
	"slices"
	"time"

	planner "github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

func (j *job) promote(ctx context.Context, t *openTarget) (made []*backup.Backup, _ error) {
	sites, err := j.sites(ctx, t)
	if err != nil {
		return nil, err
	}
	if j.request.Force {
		err = backup.Force(ctx, sites, time.Duration(j.request.MaxStepBackSeconds)*time.Second)
	} else {
		err = backup.CatchUp(ctx, sites)
	}
	for _, s := range sites { // even a refused promotion has followed
		if s.Record.Standby {
			t.followGroup(ctx, s)
		}
	}
	if err == nil && !j.request.Force {
		made, err = j.takeOver(ctx, t)
	}
	if err != nil {
		return nil, err
	}

	for _, s := range sites {
		if s.Record.Standby || j.again() { // the record is from before the promotion
			t.inheritPolicies(ctx, s)
		}
	}
	return made, nil
}

// takeOver promotes standbys that have caught up. Their backups stay the newest until a policy is due, so they record
// the new groups, and the policies that the volumes get only if this succeeds.
func (j *job) takeOver(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
	sites, err := j.sites(ctx, t)
	if err != nil {
		return nil, err
	}
	for _, s := range sites {
		if err := t.describePolicies(ctx, s, lackedPolicies(s)); err != nil {
			return nil, err
		}
		s.Description.Spec.Policies = nil
		for i := range s.Policies {
			s.Description.Spec.Policies = append(s.Description.Spec.Policies, s.Policies[i].Name)
		}
		slices.Sort(s.Description.Spec.Policies)
	}
	return backup.Promote(ctx, sites)
}

func (j *job) sites(ctx context.Context, t *openTarget) (all []*backup.Site, _ error) {
	for _, v := range j.Job.Volumes {
		s, err := t.site(ctx, v.VolumeID, false)
		if err == nil {
			err = t.addPolicies(ctx, s)
		}
		if err != nil {
			return nil, err
		}
		// An earlier owner of the job may have promoted the volume.
		s.KeepsDisk = j.request.OfCluster == planner.ThisCluster || (j.again() && !s.Record.Standby)
		all = append(all, s)
	}
	return all, nil
}
