package manage

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// guest returns the job's volumes with the target.
func (j *job) guest(ctx context.Context, t *openTarget) (all backup.Guest, _ error) {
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

func (j *job) follow(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
	guest, err := j.guest(ctx, t)
	if err != nil {
		return nil, err
	}
	defer t.followGroups(ctx, guest)
	return guest.Follow(ctx)
}

func (j *job) demote(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
	guest, err := j.guest(ctx, t)
	if err != nil {
		return nil, err
	}
	finals, err := guest.Demote(ctx, j.request.Discard)
	for _, s := range guest {
		if err == nil && s.Record.Discard {
			t.discardElsewhere(ctx, s)
		}
	}
	return finals, err
}

// discardElsewhere keeps the volume's other targets from restoring what it has given up. The demotion counts without
// them, since they may have been lost with the site.
func (t *openTarget) discardElsewhere(ctx context.Context, s *backup.Site) {
	for _, has := range s.Record.Backups {
		if has.Target == t.Name {
			continue
		}
		_, err := t.m.inTarget(ctx, has.Target, func(other *openTarget) ([]*backup.Backup, error) {
			return nil, s.DiscardIn(ctx, other.Target)
		})
		if err != nil {
			t.notes.Warnf("target %s may still restore the discarded writes of %s: %v; repeat the command when that "+
				"target answers", has.Target, s.Description.Name, err)
		}
	}
}

func (j *job) promote(ctx context.Context, t *openTarget) (made []*backup.Backup, err error) {
	guest, err := j.guest(ctx, t)
	if err != nil {
		return nil, err
	}
	promoted := slices.DeleteFunc(slices.Clone(guest), func(s *backup.Site) bool {
		return !s.Record.Standby &&
			!j.again()
	})
	if j.request.Force {
		err = j.failOver(ctx, t, guest)
	} else {
		made, err = j.takeOver(ctx, t, guest)
	}
	for _, s := range promoted {
		if !s.Record.Standby {
			t.inheritPolicies(ctx, s)
		}
	}
	return made, err
}

// takeOver is a planned promotion. Its backups stay the newest until a policy is due, so they record the new groups,
// and the policies that the volumes get only if it succeeds.
func (j *job) takeOver(ctx context.Context, t *openTarget, guest backup.Guest) ([]*backup.Backup, error) {
	ready, refusal := guest.CatchUp(ctx)
	t.followGroups(ctx, guest) // even a refused promotion has followed
	for _, s := range ready {
		moved, err := t.site(ctx, s.Description.VolumeID, false)
		if err == nil {
			err = t.addPolicies(ctx, moved)
		}
		if err == nil {
			err = t.describePolicies(ctx, moved, lackedPolicies(moved))
		}
		if err != nil {
			return nil, err
		}
		*s, s.Description.Spec.Policies = *moved, nil
		for i := range s.Policies {
			s.Description.Spec.Policies = append(s.Description.Spec.Policies, s.Policies[i].Name)
		}
		slices.Sort(s.Description.Spec.Policies)
	}
	made, err := ready.Promote(ctx)
	return made, cmp.Or(err, refusal)
}

// failOver is a forced promotion. It tries each target of the guest that this host can open in time.
func (j *job) failOver(ctx context.Context, t *openTarget, guest backup.Guest) error {
	f := backup.Failover{
		OfCluster: j.request.OfCluster, MaxStepBack: time.Duration(j.request.MaxStepBackSeconds) * time.Second,
	}
	names := []string{j.request.Target}
	for _, s := range guest {
		names = append(names, s.Record.Target)
		for i := range s.Policies {
			names = append(names, s.Policies[i].Backup)
		}
	}
	for i, name := range names {
		if name == "" || j.request.AsIs || slices.Index(names, name) < i {
			continue
		}
		target, err := j.openInTime(ctx, name)
		if err != nil {
			t.notes.Warnf("the failover does without target %s: %v", name, err)
			continue
		}
		defer target.Close()
		f.Targets = append(f.Targets, target)
	}
	defer t.followGroups(ctx, guest)
	return guest.Force(ctx, f)
}

// silenceTime is how long a failover remembers that a target has not answered.
const silenceTime = 2 * time.Minute

// openInTime waits only briefly for a target that has just failed, because the guests of a whole site may follow.
func (m *Manager) openInTime(ctx context.Context, name string) (*backup.Target, error) {
	patience := backup.Patience
	last, _ := m.silent.Load(name)
	if at, _ := last.(time.Time); time.Since(at) < silenceTime {
		patience = time.Second
	}
	soon, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	target, err := m.openTarget(soon, name)
	if err != nil {
		m.silent.Store(name, time.Now())
		return nil, err
	}
	m.silent.Delete(name)
	return target, nil
}
