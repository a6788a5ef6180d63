package manage

import (
	"context"
	"time"

	"github.com/gravenio/graven/volume/internal/backup"
)

func (j *job) promote(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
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
	if err != nil {
		return nil, err
	}

	for _, s := range sites {
		if s.Record.Standby || j.again() { // the record is from before the promotion
			t.inheritPolicies(ctx, s)
		}
	}
	if j.request.Force {
		return nil, nil
	}

	// The promotion's backups stay the newest until a policy is due, so they need the new groups and policies.
	if sites, err = j.sites(ctx, t); err != nil {
		return nil, err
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
		all = append(all, s)
	}
	return all, nil
}
