package recovery

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// BeforeRestore begins the name of the snapshot in which a restore in place keeps the former disk.
const BeforeRestore = imported.BeforeRestore

// SnapshotOfJob names a snapshot that a job takes for itself.
func SnapshotOfJob(prefix string, job *openapi.Job) string {
	return imported.OwnSnapshot(prefix, job.JobID, job.CreatedAt)
}

// SpareSnapshot returns the name for a standby's copy of a snapshot whose name the standby has already.
func SpareSnapshot(name string) string {
	return shortName(name) + ":" + uuid.NewString()[:8]
}

// maxSpareBase leaves room for a suffix in the name of a snapshot, a volume or a group.
const maxSpareBase = 54

var spareSuffix = regexp.MustCompile(`:[0-9a-f]{8}$`)

// shortName leaves room for a suffix, and still tells snapshots apart whose names differ only at their ends.
func shortName(snapshot string) string {
	if len(snapshot) <= maxSpareBase {
		return snapshot
	}
	return fmt.Sprintf("%.*s-%08x", maxSpareBase-9, snapshot, crc32.ChecksumIEEE([]byte(snapshot)))
}

const salvaged, maxSnapshotName = "damaged:", 63

// SalvagedName returns the name of the snapshot that a restore leaves if it has skipped damage.
func SalvagedName(snapshot string) string { return words.Clip(salvaged+snapshot, maxSnapshotName) }

// IsSalvaged reports whether a snapshot has such a name.
func IsSalvaged(snapshot string) bool { return strings.HasPrefix(snapshot, salvaged) }

// originalName returns a snapshot's name without the suffix of a spare name.
func originalName(snapshot string) string { return spareSuffix.ReplaceAllString(snapshot, "") }

// Facts is all that a plan depends on.
type Facts struct {
	Now       time.Time
	ClusterID string
	Policies  []openapi.Policy
	// Owns is nil for an admin.
	Owns Rights
	// Backups are the target's, and Unfinished the last attempts of its series without a backup.
	Backups, Unfinished []openapi.Backup
	Jobs                []openapi.Job // the unfinished ones
	Volumes             []Volume
	// OfPromoted has, by their IDs, the backups of the primaries that another site may have written, too. Only a
	// promotion needs them.
	OfPromoted map[string]Listing
}

// Listing has the backups of one series in one target, or says why they could not be read.
type Listing struct {
	Backups []openapi.Backup
	Err     error
}

// Rights reports whether the caller may use a volume with an owner and groups.
type Rights func(owner string, groups []string) bool

// Volume is a volume of the cluster.
type Volume struct {
	ID, Name, Owner string
	Groups          []string
	Protection      openapi.Protection
	// IsInUse says that the volume has a gateway, and IsUnfinished that an import has changed only a part of it.
	IsInUse, IsUnfinished bool
	// GuestHost is the host on which a guest may wait for the volume's gateway, or "". No job locks such a volume.
	GuestHost string
	// IsDeleting says that its deletion has begun, which can't be undone.
	IsDeleting bool
	// RollbackTo is the snapshot that undoes such an import, or "" if the volume has no former disk.
	RollbackTo string
	// WantsNoPolicy says that the volume was given the policy none.
	WantsNoPolicy bool
	// Origin is the ID of the volume of whose snapshot this one is a clone, or "".
	Origin string
	// IsWritten says that the disk equals none of the snapshots that both sites have. Only a job can know that.
	IsWritten bool
	Snapshots []Snapshot // the oldest first
}

// VolumeOf converts a volume of the API, without its snapshots.
func VolumeOf(v *openapi.Volume) Volume {
	isOfJob := v.Log.Writer != nil && v.Log.Writer.Name == apicall.CommandWriter // such as that of a policy
	out := Volume{
		ID: v.VolumeID, Name: v.Name, Owner: v.Log.Owner, Groups: v.Log.Groups,
		Protection:   *cmp.Or(v.Protection, &openapi.Protection{}),
		IsInUse:      (v.State == openapi.VolumeServed && !isOfJob) || v.Publication != nil,
		IsUnfinished: v.UnfinishedImport != nil,
		IsDeleting:   v.State == openapi.VolumeDeleting,
		RollbackTo:   cmp.Or(v.UnfinishedImport, &openapi.UnfinishedImport{}).RollbackTo,
	}
	out.Origin = cmp.Or(v.ClonedFrom, &openapi.ClonedFrom{}).VolumeID
	out.WantsNoPolicy = v.Spec.DefaultPolicy != nil && !*v.Spec.DefaultPolicy && len(out.Protection.Policies) == 0

	var hosts hostlist.List
	for _, h := range v.Hosts {
		hosts.Entries = append(hosts.Entries, hostlist.Entry{Host: h.Host, Kept: h.Kept})
	}
	crashed := cmp.Or(v.LostGateway, &openapi.LostGateway{}).Host
	out.GuestHost, _ = hosts.User(crashed, func(hostlist.Entry) hostlist.Sight { return hostlist.Unseen })
	return out
}

// whyInUse says what keeps a job from locking the volume, or returns "".
func (v *Volume) whyInUse() string {
	switch {
	case v.IsInUse:
		return "it is in use: stop its guest and its gateway"
	case v.GuestHost != "":
		return fmt.Sprintf("a guest on host %s may be using it: stop that guest and its gateway, then run "+
			"`graven volume release %s --hostname %[1]s`", v.GuestHost, v.Name)
	}
	return ""
}

// IsDeleted reports whether only the remains of a volume exist: its deletion is unfinished, it keeps the snapshots of
// a deleted claim, or the plugin for Proxmox VE has renamed it for its removal. Plans treat it like any deleted volume.
func (v *Volume) IsDeleted() bool {
	return v.IsDeleting || strings.HasPrefix(v.Name, schedule.DeletedClaimPrefix) || IsDeletedDisk(v.Name, v.ID)
}

// IsDeletedDisk reports whether a volume has the name that the plugin for Proxmox VE gives it for its removal.
func IsDeletedDisk(name, volumeID string) bool {
	return strings.HasSuffix("."+name, ".deleted."+volumeID)
}

func (v *Volume) series() string { return cmp.Or(v.Protection.Series, v.ID) }

// sharesParty reports whether two volumes can be in one group: tenants may use the same names for their groups.
func (v *Volume) sharesParty(o *Volume) bool {
	return shareParty(v.Owner, v.parties(), o.Owner, o.parties())
}

// parties returns the groups of clients by which the volume can share its group. If the server does not tell, any can.
func (v *Volume) parties() []string { return *cmp.Or(v.Protection.Parties, &v.Groups) }

func shareParty(owner string, groups []string, otherOwner string, otherGroups []string) bool {
	return owner == otherOwner || slices.ContainsFunc(groups, func(g string) bool {
		return slices.Contains(otherGroups, g)
	})
}

// Snapshot is a snapshot of a Volume.
type Snapshot struct {
	ID   uuid.UUID
	Name string
	Time time.Time
}

func (s Snapshot) identity() string { return fmt.Sprintf("%016x", imported.Identity(s.ID)) }

// IsShared reports whether both sites have the snapshot. A standby's disk equals the newest such snapshot.
func (s Snapshot) IsShared() bool {
	return imported.Is(s.ID) || (!imported.IsMark(s.ID) && strings.HasPrefix(s.Name, timeline.Demoted))
}

// Source reads the facts: from the API, or from an API server's view.
type Source interface {
	// Identify sets ClusterID and Owns.
	Identify(ctx context.Context, f *Facts) error
	Policies(ctx context.Context) ([]openapi.Policy, error)
	// Backups lists one series, or the whole target for the series "".
	Backups(ctx context.Context, target, series string) (openapi.BackupList, error)
	UnfinishedJobs(ctx context.Context) ([]openapi.Job, error)
	Volumes(ctx context.Context) ([]openapi.Volume, error)
	// Snapshots returns none for a volume that is gone.
	Snapshots(ctx context.Context, volumeID string) ([]openapi.Snapshot, error)
}

// PlanFrom checks a request, reads the facts, and plans.
func PlanFrom(ctx context.Context, from Source, r *Request, now time.Time) (*openapi.RecoveryPlan, error) {
	if err := Check(r); err != nil {
		return nil, err
	}
	f, err := Read(ctx, from, r, now)
	if err != nil {
		return nil, err
	}

	// Snapshots cost a request for each volume, so a first plan finds out which volumes the request concerns.
	draft, err := Plan(r, f)
	if err != nil || r.Action == openapi.RecoveryDemote {
		return draft, err
	}
	concerned := map[string]bool{}
	for i := range draft.Items {
		if v := &draft.Items[i]; v.Reason != NotChosen {
			concerned[v.Volume], concerned[v.Series] = true, true
		}
	}
	f.OfPromoted = map[string]Listing{}
	failures := map[string]error{}
	for i := range f.Volumes {
		v := &f.Volumes[i]
		if !concerned[v.Name] && !concerned[v.series()] {
			continue
		}
		if v.Snapshots, err = SnapshotsOf(ctx, from, v.ID); err != nil {
			return nil, err
		}
		if r.Action == openapi.RecoveryPromote && !v.Protection.Standby {
			f.OfPromoted[v.ID] = readRivals(ctx, from, r, v, failures)
		}
	}
	return Plan(r, f)
}

// seriesTime limits the listing of one series, and failoverTime in a failover. Guests are stopped while it runs.
const seriesTime, failoverTime = time.Minute, 10 * time.Second

// readRivals returns a listing of a primary's series that has another site's head, if the request depends on that. A
// target that fails is asked only once.
func readRivals(ctx context.Context, from Source, r *Request, v *Volume, failures map[string]error) (found Listing) {
	var targets []string
	if r.OfCluster == ThisCluster {
		for _, b := range v.Protection.Backups {
			targets = append(targets, b.Target)
		}
	} else if !r.Force && v.mayHaveRival() {
		targets = []string{cmp.Or(v.Protection.Target, r.Target)}
	}
	for _, target := range where(targets, func(name string) bool { return name != "" }) {
		var list openapi.BackupList
		if failures[target] == nil {
			limited, cancel := context.WithTimeout(ctx,
				map[bool]time.Duration{true: failoverTime, false: seriesTime}[r.Force])
			list, failures[target] = from.Backups(limited, target, v.series())
			cancel()
		}
		if len(v.rivalsIn(list.Items)) > 0 {
			return Listing{Backups: list.Items}
		}
		if !r.Force {
			found.Err = cmp.Or(found.Err, failures[target])
		}
	}
	return found
}

func (v *Volume) rivalsIn(series []openapi.Backup) timeline.Series {
	return where(timeline.Of(series).Heads(), func(b *openapi.Backup) bool { return b.VolumeID != v.ID })
}

// policyTargets returns the targets that a volume's policies name.
func (f *Facts) policyTargets(v *Volume) (targets []string) {
	for _, p := range f.Policies {
		if p.Backup != "" && slices.Contains(v.Protection.Policies, p.Name) && !slices.Contains(targets, p.Backup) {
			targets = append(targets, p.Backup)
		}
	}
	return targets
}

// Read returns the facts without the snapshots. It takes the jobs before the volumes, so that it misses no restore
// that ends meanwhile.
func Read(ctx context.Context, from Source, r *Request, now time.Time) (_ *Facts, err error) {
	f := &Facts{Now: now}
	if f.Policies, err = from.Policies(ctx); err != nil {
		return nil, err
	}
	if usesTarget(r) {
		target, err := newPlanner(r, f).target()
		if err != nil {
			return nil, err
		}
		list, err := from.Backups(ctx, target, "")
		if f.Backups, f.Unfinished = list.Items, list.Unfinished; err != nil {
			return nil, err
		}
	}
	if err := from.Identify(ctx, f); err != nil {
		return nil, err
	}
	if f.Jobs, err = from.UnfinishedJobs(ctx); err != nil {
		return nil, err
	}

	volumes, err := from.Volumes(ctx)
	for i := range volumes {
		f.Volumes = append(f.Volumes, VolumeOf(&volumes[i]))
	}
	return f, err
}

// SnapshotsOf returns a volume's snapshots.
func SnapshotsOf(ctx context.Context, from Source, volumeID string) (all []Snapshot, _ error) {
	listed, err := from.Snapshots(ctx, volumeID)
	for _, s := range listed {
		id, _ := uuid.Parse(s.SnapshotID) // the server has checked it
		all = append(all, Snapshot{id, s.Name, s.CreatedAt})
	}
	return all, err
}
