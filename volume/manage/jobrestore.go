package manage

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	planner "github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// restore creates the job's volume from a backup. The job's lock keeps gateways out until a standby has its role.
func (j *job) restore(ctx context.Context, t *openTarget) ([]*backup.Backup, error) {
	b, err := j.restoreDisk(ctx, t)
	if err != nil {
		return nil, err
	}
	if v, err := j.Find(ctx, j.volume.VolumeID); err == nil && j.again() { // an earlier owner's warnings are gone
		warnDegraded(t.m.begin(), v)
	}
	j.warnOfLostTarget(ctx, t, b)
	var change openapi.SetProtectionRequest
	if j.request.Standby {
		change.Together, err = j.join(ctx, t, b)
	}
	if len(j.request.Policies) > 0 {
		change.Policies = &j.request.Policies
	}
	if err == nil && change != (openapi.SetProtectionRequest{}) {
		_, err = apicall.Checked(j.cluster.API.SetProtectionWithResponse(
			ctx, j.volume.VolumeID, nil, change))
	}
	if err == nil && j.request.KeepSeries {
		err = j.keepSeries(ctx, t, b)
	}
	return []*backup.Backup{b}, err
}

// keepSeries has the job's volume continue the backup's. Whoever has lost that volume since gets only a copy.
func (j *job) keepSeries(ctx context.Context, t *openTarget, b *backup.Backup) error {
	if err := t.MayFollow(ctx, j.query("", ""), b); errors.Is(err, fault.ErrInvalid) {
		t.notes.Notef("volume %s begins a series of its own, because its original has another owner now", j.volume.Name)
		return nil
	} else if err != nil {
		return err
	}
	guest, err := j.guest(ctx, t)
	if err != nil {
		return err
	}
	return guest[0].Continue(ctx, b, j.request.EndsUntil)
}

// warnOfLostTarget is for a volume that inherits a policy by its name, which here is that of a policy without backups.
func (j *job) warnOfLostTarget(ctx context.Context, t *openTarget, b *backup.Backup) {
	if len(b.Policies) == 0 || len(j.request.Policies) > 0 || slices.Contains(j.request.Without, "policy") {
		return
	}
	all, _ := apiSource{j.Manager}.Policies(ctx) // the volume is restored in any case
	for _, former := range b.Policies {
		lacksTarget := func(own openapi.Policy) bool { return own.Name == former.Name && own.Backup == "" }
		if former.Backup != "" && slices.ContainsFunc(all, lacksTarget) {
			t.notes.Warnf("volume %s gets no backups from its policy %s, which has no target in this cluster",
				j.volume.Name, former.Name)
		}
	}
}

// join makes the job's volume a standby, and returns its group, or nil if it keeps its group.
func (j *job) join(ctx context.Context, t *openTarget, b *backup.Backup) (*string, error) {
	s, err := t.site(ctx, j.volume.VolumeID, false)
	if err == nil {
		err = s.Join(ctx, b)
	}
	if err != nil || b.Together == "" || j.request.Together != "" || slices.Contains(j.request.Without, "together") {
		return nil, err
	}
	together, err := t.groupOf(ctx, s)
	if err == nil && together != b.Together {
		t.notes.Warnf("The group of %s is called %s here, and %s at the other site.",
			j.volume.Name, together, b.Together)
	}
	return &together, err
}

// restoreDisk imports a backup in steps. After each step, the mark of the unfinished import has the position. So a
// later owner continues there, and with the same backup, even if the target has a newer one by then.
func (j *job) restoreDisk(ctx context.Context, t *openTarget) (*backup.Backup, error) {
	name, snapshot, _ := strings.Cut(j.request.Backup, "@")
	q := j.query(name, snapshot)
	found, err := t.findExactly(ctx, q)
	if err != nil {
		return nil, err
	}
	left, err := (&siteVolume{m: t.m, id: j.volume.VolumeID}).Snapshots(ctx)
	if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil, err
	}

	b, unclear := t.newest(ctx, found, SnapshotName{name, snapshot}, name)
	var from backup.Position
	for _, s := range left {
		at := backup.Position(imported.Identity(s.ID))
		switch i := slices.IndexFunc(found, func(b *backup.Backup) bool { return b.Has(at) || b.IsOf(s.ID) }); {
		case i < 0:
		case imported.IsMark(s.ID):
			b, from, unclear = found[i], at, nil
		default:
			return found[i], nil
		}
	}
	if unclear != nil {
		return nil, unclear
	}
	if j.request.SkipDamage {
		if err := t.salvage(ctx, b); err != nil {
			return nil, err
		}
		for _, s := range left { // a salvage has positions and a snapshot of its own
			if at := backup.Position(imported.Identity(s.ID)); imported.IsMark(s.ID) && b.Has(at) {
				from = at
			} else if !imported.IsMark(s.ID) && b.IsOf(s.ID) {
				return b, nil
			}
		}
	}
	if j.request.Standby {
		if err := t.MayFollow(ctx, q, b); err != nil {
			return nil, err
		}
	}

	err = t.RestoreFrom(ctx, b, from, func(ctx context.Context, step backup.Step) error {
		part := backupImage(step.Export)
		part.from, part.to = step.From, step.To
		return j.createFrom(ctx, t, b, part)
	})
	t.tellOfDamage(ctx, b, err)
	return b, err
}

// createFrom creates the job's volume, or fills the volume that an earlier step or owner has created.
func (j *job) createFrom(ctx context.Context, t *openTarget, b *backup.Backup, part Image) error {
	m := t.m
	if part.from != 0 { // each step would repeat the notices of the first
		m = m.WithFeedback(nil, nil)
	}
	if _, err := m.Find(ctx, j.volume.VolumeID); err == nil {
		_, err = m.Import(ctx, j.volume.VolumeID, part, ImportOptions{Replace: true})
		return err
	} else if !errors.Is(err, ErrNotFound) {
		return err
	}
	o := j.createOptions()
	o.Image = &part
	inherited, err := j.inheritedFrom(ctx, t, b)
	if err != nil {
		return err
	}
	j.noteLeft(t, b.Volume.Specification(), inherited)
	o.inherited, o.BlockSize, o.copyOf = &inherited, inherited.BlockSizeBytes, j.copyOf
	if inherited.Together != "" || j.request.Standby { // or else the user has chosen the group
		o.inheritedParties = b.Volume.KnownParties()
	}
	o.Spec.Policies = nil // the server takes them from the job
	inherits := b.MasterKey != "" && o.Spec.MasterKey == "" && (o.Spec.Encrypt == nil || *o.Spec.Encrypt)
	if inherits {
		if o.MasterKey, err = t.lastMasterKey(ctx, b); err != nil {
			return err
		}
	}
	_, err = m.Create(ctx, j.volume.Name, o)
	if inherits && errors.Is(err, ErrKeys) {
		return fault.WithHint(err, "the backup's volume was encrypted under that key, but any key will do: "+
			"name one with --master-key, or restore a plain volume with --encrypt=false")
	}
	return err
}

// inheritedFrom returns the options that the job's volume gets from a backup.
func (j *job) inheritedFrom(ctx context.Context, t *openTarget, b *backup.Backup) (spec.Spec, error) {
	former := b.Volume.Specification()
	switch original, err := j.Find(ctx, b.Volume.VolumeID); {
	case err == nil:
		// Whoever has lost the original gets no rights on its copy. In the original's group, a copy for a drill would
		// delay the guest's snapshots. A claim has one volume.
		former.Groups = slices.DeleteFunc(slices.Clone(former.Groups), func(g string) bool {
			return !slices.Contains(original.Log.Groups, g)
		})
		if former.Owner != original.Log.Owner {
			former.Owner = ""
		}
		if known := planner.VolumeOf(original); !known.IsDeleted() {
			former.Together, former.Claim = "", ""
			j.withholdPolicies(b, original.VolumeID)
		}
		if original.Limits.Locked || former.Limits.Locked { // an admin's present decision counts
			former.Limits = openapi.SetVolumeLimitsRequest(original.Limits)
		}
	case !errors.Is(err, ErrNotFound):
		return former, err
	default:
		if err := cmp.Or(j.takeLastRights(ctx, t, b, &former), j.leaveToSuccessor(ctx, b, &former)); err != nil {
			return former, err
		}
	}
	if !j.Job.CreatorIsAdmin {
		former.Owner = ""
	}
	inherited := spec.Without(spec.Inheritable(former, spec.Of(&j.request)), j.request.Without...)
	changesLimits := inherited.Limits != former.Limits || j.request.Limits != openapi.SetVolumeLimitsRequest{}
	if former.Limits.Locked && changesLimits && !j.Job.CreatorIsAdmin {
		return former, fault.Invalidf("the limits of volume %s are locked, and its restores inherit them: "+
			"name no limits, or ask an admin", b.Volume.Name)
	}
	return inherited, nil
}

// withholdPolicies is for a copy beside the volume that has the place of the backup's volume. Such a copy mostly tests
// the backup. Its first backup would be a full one, which no policy deletes once the copy is gone.
func (j *job) withholdPolicies(b *backup.Backup, originalID string) {
	if !j.request.Standby && j.volume.Name != b.Volume.Name && len(j.request.Policies) == 0 {
		j.copyOf = originalID
	}
}

// takeLastRights is for a volume that is gone. Whoever had lost it by its last backup gets no rights on its copy from
// an older backup, and an admin's last decision on its limits counts.
func (j *job) takeLastRights(ctx context.Context, t *openTarget, b *backup.Backup, former *spec.Spec) error {
	all, err := t.List(ctx, backup.Query{Volume: b.Public().Series})
	if err != nil {
		return err
	}
	last := *former
	for i, listed := range backup.Listed(all) {
		if listed.Snapshot != "" && !listed.Discarded { // without a snapshot, its manifest is damaged
			last = all[i].Volume.Specification()
		}
	}

	groups := slices.DeleteFunc(slices.Clone(last.Groups), func(g string) bool {
		return !j.Job.CreatorIsAdmin && !slices.Contains(former.Groups, g)
	})
	former.Owner, former.Groups = last.Owner, groups
	if last.Limits.Locked || former.Limits.Locked {
		former.Limits = last.Limits
	}
	return nil
}

// noteLeft names the options that stay with another volume, since the user may want to replace that volume.
func (j *job) noteLeft(t *openTarget, ofBackup, inherited spec.Spec) {
	var flags string
	isWanted := func(option, named string) bool { return named == "" && !slices.Contains(j.request.Without, option) }
	if ofBackup.Together != inherited.Together && isWanted("together", j.request.Together) {
		flags += " --together " + ofBackup.Together
	}
	if ofBackup.Claim != inherited.Claim && isWanted("claim", j.request.Claim) {
		flags += " --claim " + ofBackup.Claim
	}
	if j.copyOf != "" && len(inherited.Policies) > 0 {
		t.notes.Notef("volume %s gets no backups until you rename it, delete its original, or give it --policy %s "+
			"with `graven volume set`", j.volume.Name, strings.Join(inherited.Policies, ","))
	}
	if flags != "" && !j.request.Standby {
		t.notes.Notef("volume %s does not get%s, which another volume has; if it replaces that volume, move that "+
			"with `graven volume set`", j.volume.Name, flags)
	}
}

// leaveToSuccessor takes the group, the claim and the policies from a copy if another volume has the place of the
// backup's volume: that of the same series after a failover, or a namesake, as after the restore of a site. A restore
// under the backup's own name is no copy, and a restore of many volumes must not list them all for each.
func (j *job) leaveToSuccessor(ctx context.Context, b *backup.Backup, former *spec.Spec) error {
	if j.request.Standby || j.volume.Name == b.Volume.Name {
		return nil
	}
	all, err := apiSource{j.Manager}.Volumes(ctx)
	series := b.Public().Series
	for i := range all {
		v := planner.VolumeOf(&all[i])
		isOfSeries := cmp.Or(v.Protection.Series, v.ID) == series
		if v.IsDeleted() || (!isOfSeries && v.Name != b.Volume.Name) {
			continue
		}
		j.withholdPolicies(b, v.ID)
		if isOfSeries || v.Protection.Together == former.Together {
			former.Together = ""
		}
		if isOfSeries || all[i].Spec.Claim == former.Claim {
			former.Claim = ""
		}
	}
	return err
}
