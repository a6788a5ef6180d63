package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// No policy deletes the snapshots whose names begin with these words.
const demoted, promoted = recovery.Demoted, recovery.Promoted

// takenSuffix marks a final backup with which a volume has been promoted.
const takenSuffix = ".taken"

func (s Snapshot) isDemotion() bool { return !s.isImported() && strings.HasPrefix(s.Name, demoted) }

func (s Snapshot) isPromotion() bool { return !s.isImported() && strings.HasPrefix(s.Name, promoted) }

// lastOfRoles returns a standby's anchor, or the snapshot of a promotion that has begun since.
func (h history) lastOfRoles() Snapshot {
	return h.last(func(s Snapshot) bool { return s.CanAnchor() || s.isPromotion() })
}

// milestone returns the newest snapshot that shows the volume's role.
func (h history) milestone() Snapshot {
	return h.last(func(s Snapshot) bool { return recovery.Snapshot(s).ShowsRole() })
}

// Demote makes the volume a standby, and writes its final backup. With discard, the next follow may replace the
// disk. Demote returns nil for a standby that has nothing of its own.
func (s *Site) Demote(ctx context.Context, discard bool) (*Backup, error) {
	local, err := s.undo(ctx)
	if err == nil && discard {
		err = s.checkFallback(ctx)
	} else if err == nil {
		err = s.wantNoDrill(ctx, local)
	}
	if err != nil {
		return nil, err
	}
	if s.Record.Standby && s.switchesElsewhere() && !discard {
		return nil, s.wantNothingToHandOver(ctx, local)
	}
	if err := s.report(ctx, openapi.ReportProtectionRequest{Standby: new(true)}); err != nil {
		return nil, err
	}
	s.Record.Standby = true
	if is, err := s.equalsSuccessor(ctx, local); err != nil || (is && !discard) {
		return nil, err
	}
	of, err := s.finalSnapshot(ctx, local)
	if err != nil {
		return nil, err
	}
	if of.isImported() {
		if discard {
			s.finishFollowing(ctx)
			if err := s.discardOpenTerm(ctx); err != nil {
				return nil, err
			}
		}
		return nil, s.report(ctx, openapi.ReportProtectionRequest{Discard: &discard})
	}
	made, err := s.writeFinal(ctx, of, of == local.milestone(), discard)
	if err != nil {
		return nil, fault.AddHint(err, "the volume is a standby without a final backup: repeat the demotion, or "+
			"take it back with `graven volume promote "+s.Description.Name+" --force`")
	}
	if discard && made != nil && !made.isDiscarded() {
		if err := s.discardFinal(ctx, made); err != nil {
			return nil, err
		}
	}
	if discard {
		s.Feedback.Infof("Snapshot %s keeps the present disk.", of.Name)
	} else if s.Record.Split != "" {
		s.Feedback.Warnf("another site also has a primary of volume %s, and can't take this disk over before it gives "+
			"way; if that site goes on with its own disk, repeat this command with --discard", s.Description.Name)
	}
	// The volume has been its own primary so far, and leaves its group if the other site does.
	own := &openapi.FollowedPrimary{Snapshot: of.Name, Together: s.Record.Together, Members: s.Record.Members}
	return made, s.report(ctx, openapi.ReportProtectionRequest{Discard: &discard, Primary: own})
}

// HasPolicyWithTarget reports whether a policy backs the volume up, or has it follow.
func (s *Site) HasPolicyWithTarget() bool {
	return slices.ContainsFunc(s.Policies, func(p openapi.Policy) bool { return p.Backup != "" })
}

// wantNoDrill refuses to hand over a volume that has made no backup since its forced promotion, while another volume
// has. Its final backup would be the series' newest, and no alarm has warned of the split. A copy with a name of its
// own and without a policy that makes backups is a drill even before its former primary's next backup.
func (s *Site) wantNoDrill(ctx context.Context, local history) error {
	promotion := local.lastOfRoles()
	if !promotion.isPromotion() || !recovery.IsDrill(&s.Record, func(string) bool { return false }) {
		return nil
	}
	isCopy := s.planned(local).NameAtOtherSite() != "" && !s.HasPolicyWithTarget()
	runs, err := s.list(ctx, s.series())
	since := runs.backups().where(func(r *run) bool {
		return (isCopy && !s.isOwn(r)) || (r.identity != s.Record.Followed && r.time.After(promotion.Time))
	})
	if err != nil || slices.ContainsFunc(since, s.isOwn) {
		return err
	}
	if len(since) == 0 {
		if goesOn, err := s.guestGoesOnElsewhere(ctx, promotion.Time); err != nil || !goesOn {
			return err
		}
	} else if givesWay, err := s.mayBeDiscarded(ctx, since.newest()); err != nil || givesWay {
		return err
	}
	name := s.Description.Name
	return fault.WithHint(fault.Invalidf("volume %s has made no backup since its forced promotion, and its former "+
		"primary has not given way", name), "if that was a drill, add --discard, or delete the volume; to keep its "+
		"writes, run `graven backup create %s`, and demote the other site's volume with --discard", name)
}

// guestGoesOnElsewhere reports whether the former primary's site has backed up another disk of its guest since a time,
// and has not demoted that disk. A slow disk of a drill would otherwise be handed over without the others.
func (s *Site) guestGoesOnElsewhere(ctx context.Context, since time.Time) (bool, error) {
	primary := s.Record.Primary
	if primary == nil || primary.Members == nil || primary.ClusterID == "" || primary.ClusterID == s.Record.ClusterID {
		return false, nil
	}
	for _, series := range *primary.Members {
		runs, err := s.list(ctx, series)
		if err != nil {
			return false, err
		}
		isSeen := map[string]bool{} // by writers
		for _, r := range slices.Backward(runs.backups()) {
			if isSeen[r.volumeID] || !r.time.After(since) {
				continue
			}
			isSeen[r.volumeID] = true
			h, err := s.header(ctx, r)
			if err := unlessDamage(err); err != nil {
				return false, err
			}
			if h.Cluster == primary.ClusterID && !h.Final {
				return true, nil
			}
		}
	}
	return false, nil
}

// writeFinal returns nil if another volume has taken over from a repeated demotion. A new copy of a deleted or damaged
// final backup would stand after that volume's backups, and hand the former disk over again.
func (s *Site) writeFinal(ctx context.Context, of Snapshot, isRepeated, discard bool) (*Backup, error) {
	if isRepeated {
		if is, err := s.isTakenOver(ctx, of.identity()); err != nil || is {
			return nil, err
		}
	}
	return (&writer{Site: s, of: of, final: true, discards: discard}).complete(ctx, nil)
}

// wantNothingToHandOver refuses to repeat a demotion through another target. With a final backup in two targets, each
// site could be promoted through one of them.
func (s *Site) wantNothingToHandOver(ctx context.Context, local history) error {
	if last := local.milestone(); last.isImported() {
		if equal, err := s.Volume.Equal(ctx, history{last}); err != nil || len(equal) > 0 {
			return err
		}
	}
	name, first := s.Description.Name, s.Record.Target
	return fault.WithHint(fault.Invalidf("volume %s is a standby that switches through target %s", name, first),
		"repeat the command with --target %s; to change the target, first take the demotion back with "+
			"`graven volume promote %s --target %[1]s`, or with --force if that target is lost", first, name)
}

// equalsSuccessor reports whether the volume has handed over, and has only got a policy's snapshots since.
func (s *Site) equalsSuccessor(ctx context.Context, local history) (bool, error) {
	if !local.isDemoted() || local.milestone().isDemotion() {
		return false, nil
	}
	runs, err := s.list(ctx, s.series())
	if err != nil || !s.hasHandedOver(runs, local) {
		return false, err
	}
	equal, err := s.Volume.Equal(ctx, history{local.anchor()})
	return len(equal) > 0, err
}

// finalSnapshot keeps the snapshot of an earlier demotion, because the other site may have followed it already.
func (s *Site) finalSnapshot(ctx context.Context, local history) (Snapshot, error) {
	last := local.milestone()
	if last.isDemotion() || (last.isImported() && s.Record.Followed != "") {
		isOutdated, err := s.hasBackedUpSince(ctx, local, last)
		if err != nil {
			return last, err
		}
		if equal, err := s.Volume.Equal(ctx, history{last}); err != nil || (len(equal) > 0 && !isOutdated) {
			return last, err
		}
	}
	return s.take(ctx, demoted)
}

// hasBackedUpSince reports whether the volume has made a backup as a primary after an import or a demotion. The
// snapshots don't tell that if the user has deleted the snapshot of the promotion.
func (s *Site) hasBackedUpSince(ctx context.Context, local history, at Snapshot) (bool, error) {
	runs, err := s.list(ctx, s.series())
	own := runs.backups().where(s.isOwn).newest()
	if own == nil {
		return false, err
	}
	switch h, err := s.header(ctx, own); {
	case err != nil, h.Final, slices.Contains(own.markers, discardSuffix):
		return false, unlessDamage(err)
	case at.isImported():
		return h.Followed == at.identity(), nil
	}
	return runs.backups().firstOf(at) != nil || local.position(local.find(own.identity)) > local.position(at), nil
}

// CatchUp has standbys follow the other site's final backups, and returns an error unless they may all be promoted.
func CatchUp(ctx context.Context, sites []*Site) (refusal error) {
	for _, s := range standbys(sites) { // all of them, so that a forced promotion afterwards has the newest moment
		refusal = cmp.Or(refusal, s.catchUp(ctx))
	}
	for _, s := range sites {
		if s.planned(nil).WasForced() {
			refusal = cmp.Or(refusal, s.wantNoMissedHandover(ctx))
		}
	}
	return refusal
}

func (s *Site) wantNoMissedHandover(ctx context.Context) error {
	local, err := s.history(ctx)
	if err != nil {
		return err
	}
	all, err := s.List(ctx, Query{Volume: s.series()})
	if err != nil {
		return err
	}
	why, refuses := recovery.Missed(Listed(all), s.planned(local))
	if refuses {
		return fmt.Errorf("volume %s is a primary already, but %s", s.Description.Name, why)
	}
	return s.wantThisSite(why)
}

// wantThisSite refuses a primary that may lack another site's writes, for a reason other than "".
func (s *Site) wantThisSite(why string) error {
	if why == "" || s.KeepsDisk {
		return nil
	}
	return fault.Invalidf("volume %s is a primary already, but %s; %s", s.Description.Name, why, recovery.KeepRemedy)
}

// planned returns the volume as plans know it.
func (s *Site) planned(local history) *recovery.Volume {
	d := &s.Description
	v := &recovery.Volume{ID: d.VolumeID, Name: d.Name, Owner: d.Owner, Groups: d.Groups, Protection: s.Record}
	for _, snapshot := range local {
		v.Snapshots = append(v.Snapshots, recovery.Snapshot(snapshot))
	}
	return v
}

// Promote makes standbys primaries, once each has followed the other site's final backup. Each writes a backup
// first, which keeps the other site from doing the same.
func Promote(ctx context.Context, sites []*Site) (made []*Backup, _ error) {
	sites = standbys(sites)
	if err := CatchUp(ctx, sites); err != nil {
		return nil, err
	}
	for _, s := range sites {
		of, err := s.take(ctx, promoted)
		if err != nil {
			return nil, err
		}
		b, err := (&writer{Site: s, of: of, allows: s.mayPromote}).complete(ctx, nil)
		if err == nil {
			err = s.markTaken(ctx)
		}
		if err != nil {
			return nil, err
		}
		made = append(made, b)
	}
	return made, makePrimaries(ctx, sites)
}

// markTaken keeps the final backup from promoting a second volume, even if the user deletes this volume's backups.
func (s *Site) markTaken(ctx context.Context) error {
	local, err := s.history(ctx)
	if err != nil {
		return err
	}
	runs, err := s.list(ctx, s.series())
	final := runs.backups().where(history{local.anchor()}.has).newest()
	if final == nil {
		return err
	}
	return s.put(ctx, final.object()+takenSuffix, nil)
}

func standbys(sites []*Site) []*Site {
	return slices.DeleteFunc(slices.Clone(sites), func(s *Site) bool { return !s.Record.Standby })
}

func (s *Site) catchUp(ctx context.Context) error {
	if _, err := s.Follow(ctx); err != nil && !errors.Is(err, errPromoted) {
		return err
	}
	runs, err := s.list(ctx, s.series())
	if err != nil {
		return err
	}
	return s.mayPromote(ctx, runs)
}

// mayPromote returns an error unless the other site's newest run is a final backup that this volume has followed.
func (s *Site) mayPromote(ctx context.Context, runs listing) error {
	refuse := func(why string) error {
		return fault.WithHint(fmt.Errorf("volume %s was not promoted: in target %s, %s", s.Description.Name, s.Name,
			why),
			"run `graven volume demote` on the other site, and repeat this command; if that site has deleted the "+
				"volume, delete this standby, or add --except %s; if that site is lost, add --force",
			s.Description.Name)
	}
	if newest := runs.backups().newest(); newest != nil && slices.Contains(newest.markers, takenSuffix) {
		return refuse("a volume has been promoted since the last demotion, and its backups are deleted")
	}
	runs, err := s.withoutDiscarded(ctx, runs)
	if err != nil {
		return err
	}
	local, err := s.history(ctx)
	other := runs.manifests().where(s.isForeign).newest()
	switch {
	case err != nil:
		return err
	case s.switchesElsewhere() && (other == nil || local.anchor().isDemotion()):
		return fault.WithHint(fmt.Errorf("volume %s was not promoted: target %s does not tell whether the other site "+
			"has taken over", s.Description.Name, s.Name), "repeat the command with --target %s", s.Record.Target)
	case len(runs.backups()) == 0:
		return refuse("it has no backup")
	case other == nil && s.mayMissSuccessor(runs, local.lastOfRoles()):
		return refuse("the other site has no final backup")
	case other == nil, s.callsOff(runs, local.anchor(), other):
		return nil
	}
	switch h, err := s.header(ctx, other); {
	case err != nil:
		return err
	case !other.isDone() || !h.Final:
		return refuse("the other site's newest backup is not that of a demotion")
	case other.identity != s.Record.Followed:
		return refuse("the other site has a final backup that this volume has not followed")
	}
	return nil
}

// mayMissSuccessor is for a target without another site's backups, which the user may have deleted. It reports whether
// the volume has followed such a site, or has written a final backup that is gone with its marker.
func (s *Site) mayMissSuccessor(runs listing, at Snapshot) bool {
	hasWrittenFinal := at.isDemotion() && s.Record.Primary != nil && s.Record.Primary.Snapshot == at.Name
	return at.isImported() || s.Record.Discard || (hasWrittenFinal && runs.backups().firstOf(at) == nil)
}

// callsOff reports whether a promotion only takes the volume's own demotion back, and other has been silent during that
// time as the primary. The other site may be permanently lost, or its final backup deleted.
func (s *Site) callsOff(runs listing, at Snapshot, other *run) bool {
	final := runs.backups().firstOf(at)
	if !at.isDemotion() || final == nil || final.name < other.name || s.Record.Discard || s.Record.Split != "" {
		return false
	}
	// A backup after other would have raised the alarm of a split.
	isBetween := func(r *run) bool { return r.name > other.name && r.name < final.name }
	return other.identity == s.Record.Followed || slices.ContainsFunc(runs.backups(), isBetween)
}

// withoutDiscarded leaves out the other sites' discarded backups: a site that gives way hands nothing over.
func (s *Site) withoutDiscarded(ctx context.Context, runs listing) (listing, error) {
	newest := runs.backups().where(s.isForeign).newest()
	if newest == nil {
		return runs, nil
	}
	if givesWay, err := s.mayBeDiscarded(ctx, newest); err != nil || !givesWay {
		return runs, err
	}
	discarded, err := s.discarded(ctx, runs)
	return runs.where(func(r *run) bool { return s.isOwn(r) || !discarded.has(r.name) }), err
}

func makePrimaries(ctx context.Context, sites []*Site) error {
	for _, s := range sites {
		r := openapi.ReportProtectionRequest{Standby: new(false), Discard: new(false), Split: new("")}
		if err := s.report(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// Force makes standbys primaries without their target. It rolls the disks of a guest back to their newest common
// snapshot; by at most maxStepBack, unless that is zero. On a primary, it only clears the alarm of a split.
func Force(ctx context.Context, all []*Site, maxStepBack time.Duration) (err error) {
	for _, s := range all {
		if err := s.wantNotForced(ctx); err != nil {
			return err
		}
	}
	sites := standbys(all)
	disks := make([]standbyDisk, len(sites))
	for i, s := range sites {
		if disks[i], err = s.standbyDisk(ctx); err != nil {
			return err
		}
	}
	moments, err := planForce(disks, maxStepBack)
	for i := 0; err == nil && i < len(disks); i++ {
		err = disks[i].settle(ctx, moments[disks[i].series()+disks[i].Description.Name])
	}
	for i := 0; err == nil && i < len(all); i++ {
		err = all[i].markPromotion(ctx)
	}
	if err != nil {
		return err
	}
	return makePrimaries(ctx, all)
}

// wantNotForced refuses a primary that was promoted by force before.
func (s *Site) wantNotForced(ctx context.Context) error {
	if !s.planned(nil).WasForced() {
		return nil
	}
	local, err := s.history(ctx)
	if v := s.planned(local); err == nil && v.WasForced() {
		return s.wantThisSite(recovery.ForcedBefore(v))
	}
	return err
}

// markPromotion also takes the snapshot on a primary whose demotion the control plane has forgotten.
func (s *Site) markPromotion(ctx context.Context) error {
	local, err := s.history(ctx)
	if err == nil && (s.Record.Standby || local.isDemoted()) {
		_, err = s.take(ctx, promoted)
	}
	return err
}

// standbyDisk is a standby without an unfinished import.
type standbyDisk struct {
	*Site
	local history
	// equal has snapshots that the disk equals, and that both sites have. It is empty if the disk may have writes of
	// its own.
	equal history
}

// standbyDisk also looks at the older snapshots, because an interrupted promotion may have rolled back to one.
func (s *Site) standbyDisk(ctx context.Context) (d standbyDisk, err error) {
	d.Site = s
	if d.local, err = s.undo(ctx); err != nil || !d.local.milestone().CanAnchor() {
		return d, err
	}
	if d.equal, err = s.Volume.Equal(ctx, history{d.local.milestone()}); err != nil || len(d.equal) > 0 {
		return d, err
	}
	copies := slices.DeleteFunc(slices.Clone(d.local), func(s Snapshot) bool { return !s.CanAnchor() })
	d.equal, err = s.Volume.Equal(ctx, copies)
	return d, err
}

// planForce returns the snapshot for each standby, by its series and name; "" if it keeps its disk. The job plans
// again, because it has locked the volumes, and its creator may not have planned at all.
func planForce(disks []standbyDisk, maxStepBack time.Duration) (map[string]string, error) {
	r := &recovery.Request{
		Action: openapi.RecoveryPromote, Force: true, MaxStepBackSeconds: int64(maxStepBack / time.Second),
	}
	facts := &recovery.Facts{}
	for _, s := range disks {
		if s.KeepsDisk {
			r.OfCluster = recovery.ThisCluster
		}
		v := s.planned(s.local)
		v.IsWritten = len(s.equal) == 0
		r.Volumes, facts.Volumes = append(r.Volumes, v.ID), append(facts.Volumes, *v)
		facts.Policies = append(facts.Policies, s.Policies...)
	}
	plan, err := recovery.Plan(r, facts)
	if err != nil {
		return nil, err
	}

	moments := map[string]string{}
	for i := range plan.Items {
		v := &plan.Items[i]
		if moments[v.Series+v.Volume] = v.Snapshot; v.State == openapi.VerdictFailed {
			return nil, fault.Invalidf("volume %s was not promoted: %s", v.Volume, v.Detail)
		}
	}
	return moments, nil
}

// settle gives the disk the content of a snapshot, unless its name is "", and says how old the disk is.
func (s standbyDisk) settle(ctx context.Context, name string) error {
	at := cmp.Or(s.local.named(name), s.equal.last(Snapshot.isImported))
	rollsBack := name != "" && s.equal.named(name).Name == ""
	if rollsBack {
		if err := s.Volume.RollBack(ctx, at); err != nil {
			return err
		}
	}
	if !at.isImported() && !rollsBack {
		return nil
	}
	taken := s.timeOf(at)
	s.Feedback.Warnf("volume %s has the disk of %s, which is %v old (snapshot %s); it lacks all later writes",
		s.Description.Name, words.Time(taken), time.Since(taken).Round(time.Second), at.Name)
	if !at.isImported() {
		return nil
	}
	return s.report(ctx, openapi.ReportProtectionRequest{Followed: new(at.identity())})
}
