package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// Volume is what a [Site] needs of its volume and of the control plane. All calls are within the claim on a job.
type Volume interface {
	// Snapshots returns the snapshots, the oldest first.
	Snapshots(ctx context.Context) ([]Snapshot, error)
	// Open opens a snapshot. Its reads fail once base, unless "", names another snapshot.
	Open(ctx context.Context, s Snapshot, base string) (*image.Reader, error)
	// Confirm returns an error if the claim has ended, or the volume's role no longer permits the job.
	Confirm(ctx context.Context) error
	// Report changes the volume's record.
	Report(ctx context.Context, r openapi.ReportProtectionRequest) error
	// Retention returns what a policy keeps now, or nil if it must delete nothing.
	Retention(ctx context.Context, policy string) (*Retention, error)
	// Take takes a snapshot.
	Take(ctx context.Context, name string) (Snapshot, error)
	// Undo rolls an unfinished import back, if there is one; to a snapshot if the import has not kept the disk.
	Undo(ctx context.Context, otherwise Snapshot) error
	// Equal returns those of the snapshots that the disk equals.
	Equal(ctx context.Context, some []Snapshot) ([]Snapshot, error)
	// RollBack makes the disk equal a snapshot.
	RollBack(ctx context.Context, to Snapshot) error
	// Import applies an export.
	Import(ctx context.Context, export io.Reader) error
}

// Snapshot is a snapshot of a Volume. The zero value stands for none.
type Snapshot struct {
	ID   uuid.UUID
	Name string
	Time time.Time
}

// identity is the same for a snapshot and its imported copies.
func (s Snapshot) identity() string { return fmt.Sprintf("%016x", imported.Identity(s.ID)) }

func (s Snapshot) isImported() bool { return imported.Is(s.ID) }

// takenAt prefers the time in a policy's name, so that retention decides alike for snapshots and backups.
func (s Snapshot) takenAt() time.Time {
	if policy, at := schedule.ParseSnapshot(s.Name); policy != "" {
		return at
	}
	return s.Time.UTC().Truncate(time.Second)
}

// lateTime returns the snapshot's own time if that is after takenAt, as when its guest was slow to freeze, and else
// zero. No job waits for an hour, so a larger difference comes from a wrong clock. A copy has the time of its import.
func (s Snapshot) lateTime() time.Time {
	at := s.Time.UTC().Truncate(time.Second)
	if late := at.Sub(s.takenAt()); late <= 0 || late > time.Hour || s.isImported() {
		return time.Time{}
	}
	return at
}

// history has a volume's snapshots, the oldest first.
type history []Snapshot

func (h history) last(wanted func(Snapshot) bool) Snapshot {
	for _, s := range slices.Backward(h) {
		if wanted(s) {
			return s
		}
	}
	return Snapshot{}
}

func (h history) find(identity string) Snapshot {
	wanted, err := strconv.ParseUint(identity, 16, 64)
	return h.last(func(s Snapshot) bool { return err == nil && imported.Identity(s.ID) == wanted })
}

func (h history) named(name string) Snapshot {
	return h.last(func(s Snapshot) bool { return s.Name == name })
}

func (h history) has(r *run) bool { return h.find(r.identity).Name != "" }

func (h history) position(of Snapshot) int {
	return slices.IndexFunc(h, func(s Snapshot) bool { return s.ID == of.ID })
}

// Site is a volume with one of its targets.
type Site struct {
	// Target is nil while a forced promotion does without it.
	*Target
	Volume      Volume
	Description description.Description
	MasterKey   string // "" unless the volume is encrypted
	// IsDisputed says that the volume's store names other owners than Description, which is from a restored etcd.
	IsDisputed bool
	// Record is the volume's when the job begins.
	Record   openapi.Protection
	Policies []openapi.Policy // those that Record names
	Feedback *feedback.Sink
	// Caller is the user who has asked for the operation; zero for a policy.
	Caller caller.Principal
}

func (s *Site) series() string { return cmp.Or(s.Record.Series, s.Description.VolumeID) }

// usesTarget reports whether one of Policies names a target.
func (s *Site) usesTarget(name string) bool {
	return slices.ContainsFunc(s.Policies, func(p openapi.Policy) bool { return p.Backup == name })
}

// switchesElsewhere reports whether the volume changes its role through another target. Only that target has the final
// backups, and the other site may write there alone.
func (s *Site) switchesElsewhere() bool { return s.Record.Target != "" && s.Record.Target != s.Name }

func (s *Site) isOwn(r *run) bool { return r.volumeID == s.Description.VolumeID }

func (s *Site) isForeign(r *run) bool { return !s.isOwn(r) }

// history leaves out the marks of imports, which can have the identity of another snapshot.
func (s *Site) history(ctx context.Context) (history, error) {
	all, err := s.Volume.Snapshots(ctx)
	return slices.DeleteFunc(all, func(s Snapshot) bool { return imported.IsMark(s.ID) }), err
}

// report changes the record in the control plane, and then in s.
func (s *Site) report(ctx context.Context, r openapi.ReportProtectionRequest) error {
	if s.Target != nil {
		r.Target = s.Name
	}
	if err := s.Volume.Report(ctx, r); err != nil {
		return err
	}
	has := &s.Record
	has.Standby, has.Discard = *cmp.Or(r.Standby, &has.Standby), *cmp.Or(r.Discard, &has.Discard)
	has.Followed, has.Split = *cmp.Or(r.Followed, &has.Followed), *cmp.Or(r.Split, &has.Split)
	has.Source, has.Primary = cmp.Or(r.Source, has.Source), cmp.Or(r.Primary, has.Primary)
	has.Series = *cmp.Or(r.Series, &has.Series)
	if r.Snapshot != nil {
		has.Backups = slices.Clone(has.Backups)
		i := slices.IndexFunc(has.Backups, func(b openapi.NewestBackup) bool { return b.Target == r.Target })
		if i < 0 {
			i, has.Backups = len(has.Backups), append(has.Backups, openapi.NewestBackup{Target: r.Target})
		}
		has.Backups[i].SnapshotID, has.Backups[i].TakenAt = r.SnapshotID, r.TakenAt
	}
	return nil
}

// switchName returns a name for the snapshots of one change of roles, which no other site chooses.
func switchName(prefix string) string {
	return prefix + time.Now().UTC().Format(timeLayout) + ":" + uuid.NewString()[:6]
}

// CanAnchor reports whether both sites have the snapshot. A standby must keep the newest such snapshot.
func (s Snapshot) CanAnchor() bool { return recovery.Snapshot(s).IsShared() }

// anchor returns the snapshot that the disk of a standby equals.
func (h history) anchor() Snapshot { return h.last(Snapshot.CanAnchor) }

// recorded returns what the volume has recorded of its anchor, or of an earlier one. It is empty without a record.
func (s *Site) recorded() openapi.FollowedPrimary {
	return *cmp.Or(s.Record.Primary, &openapi.FollowedPrimary{})
}

// formerPrimary returns the ID of the volume that this one has followed last, or "".
func (s *Site) formerPrimary() string {
	return cmp.Or(s.Record.Source, &openapi.StandbySource{}).VolumeID
}
