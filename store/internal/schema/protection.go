package schema

import (
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
)

// The tables of policies, and their prefixes.
const (
	TablePolicies    = "policies"
	TableProtection  = "protection"
	PrefixPolicies   = Prefix + TablePolicies + "/"
	PrefixProtection = Prefix + TableProtection + "/"
)

// ProtectedVersion is the schema version of a standby's volume record, and of an unfinished job with a backup
// target.
const ProtectedVersion = 2

func (JobRecord) newestSchema() int { return ProtectedVersion }

// PolicyRecord is a policy for snapshots and backups.
type PolicyRecord struct {
	Header
	schedule.Policy
	// ChangedAt is the time from which the policy's volumes can be late.
	ChangedAt time.Time `json:"changed_at"`
	// FreezesSince is when the policy has last begun to freeze guests; a stored record may lack it.
	FreezesSince time.Time `json:"freezes_since,omitzero"`
	// Generation is the cluster generation in which an admin has last set the policy.
	Generation uint64 `json:"generation,omitempty"`
	// FollowError says why a volume of another cluster has not got its standby; "" if none is known.
	FollowError string `json:"follow_error,omitempty"`
}

// ProtectionRecord has a volume's policies, and what the owners of its jobs have reported.
type ProtectionRecord struct {
	Header
	// Policies has the time at which the volume got each policy.
	Policies map[string]time.Time `json:"policies,omitempty"`
	Together string               `json:"together,omitempty"`
	// Parties has the groups of clients for which Together was set.
	Parties []string `json:"parties,omitempty"`
	// ForeignParties are those of Parties that count although the volume has never had their groups: it has
	// inherited them.
	ForeignParties []string `json:"foreign_parties,omitempty"`
	// Targets is by name.
	Targets map[string]TargetState `json:"targets,omitempty"`
	Site    Site                   `json:"site,omitzero"`
	// NoDefault keeps the default policy from the volume.
	NoDefault bool   `json:"no_default,omitempty"`
	Claim     string `json:"claim,omitempty"`
	// FreezeFailedAt is when FreezeError was reported; a stored record may lack it.
	FreezeFailedAt time.Time `json:"freeze_failed_at,omitzero"`
	// FreezeError says why the last freeze of the guest has failed, and ThawError why the guest is still frozen.
	FreezeError string `json:"freeze_error,omitempty"`
	ThawError   string `json:"thaw_error,omitempty"`
	// Withheld is nil unless the volume is a restored copy beside its original, and has got no policy since. A
	// server of 0.12.0 drops it, and the copy then needs `graven volume set --policy`.
	Withheld *WithheldPolicies `json:"withheld,omitempty"`
}

// WithheldPolicies is what a restored copy gets when it is renamed, or when the volume CopyOf is deleted.
type WithheldPolicies struct {
	CopyOf    string   `json:"copy_of"`
	Policies  []string `json:"policies,omitempty"`
	NoDefault bool     `json:"no_default,omitempty"`
}

// TargetState is what the cluster knows of a volume's backups in one target. The target itself decides.
type TargetState struct {
	// SnapshotID and Snapshot name the volume's own snapshot that equals the newest backup.
	SnapshotID string    `json:"snapshot_id,omitempty"`
	Snapshot   string    `json:"snapshot,omitempty"`
	TakenAt    time.Time `json:"taken_at,omitzero"`
	// Damage says which backups can't be restored; "" if none is known.
	Damage string `json:"damage,omitempty"`
	// RetentionError says why expired backups stay; "" if they don't.
	RetentionError string `json:"retention_error,omitempty"`
	// VerifiedAt is when a policy has last read all backups.
	VerifiedAt time.Time `json:"verified_at,omitzero"`
}

// Site is a volume's part in a series of backups that it shares with volumes of other clusters.
type Site struct {
	// Series is "" for the volume's own ID. Target has the series.
	Series string `json:"series,omitempty"`
	Target string `json:"target,omitempty"`
	// Followed is the identity of the snapshot that the volume has followed last.
	Followed string `json:"followed,omitempty"`
	// Discard permits one follow although the disk has changed.
	Discard bool `json:"discard,omitempty"`
	// Split says how both sides were written; "" if they were not.
	Split string `json:"split,omitempty"`
	// Source may be nil in a stored record, until the volume follows again.
	Source *StandbySource `json:"source,omitempty"`
	// Primary may be nil in the same way. Without it, a promotion takes the standbys of one group for a guest, and asks
	// before a large step back.
	Primary *FollowedPrimary `json:"primary,omitempty"`
}

// FollowedPrimary is what the backup that a standby has followed last says of its volume.
type FollowedPrimary struct {
	// Snapshot is the standby's of that backup.
	Snapshot  string `json:"snapshot"`
	Name      string `json:"name,omitempty"`
	Together  string `json:"together,omitempty"`
	ClusterID string `json:"cluster_id,omitempty"`
	// Followed is the identity of the snapshot that the primary had followed last.
	Followed string `json:"followed,omitempty"`
	// PromotedIn is the primary's group at its promotion, or nil.
	PromotedIn *string `json:"promoted_in,omitempty"`
	// Moment is that of the backup, and Number its number in Target. TookOver says that the volume has since become
	// the primary. A server of 0.12.0 drops these. The volume then follows as a standby of that release does, and its
	// failover may need --of-cluster.
	Moment   string `json:"moment,omitempty"`
	Number   int64  `json:"number,omitempty"`
	Target   string `json:"target,omitempty"`
	TookOver bool   `json:"took_over,omitempty"`
	// MovedFrom is the primary's former group, as long as the standby has yet to leave it.
	MovedFrom *string `json:"moved_from,omitempty"`
	// Members, Partners and BackedUp are series. Members and BackedUp are nil if the backup does not tell.
	Members  *[]string `json:"members,omitempty"`
	Partners []string  `json:"partners,omitempty"`
	BackedUp *[]string `json:"backed_up,omitempty"`
	Policies []string  `json:"policies,omitempty"`
	// Parties is nil if the backup does not tell, or the primary has no group.
	Parties *[]string `json:"parties,omitempty"`
}

// StandbySource is the volume that a standby has followed last, with the owners of both at the time.
type StandbySource struct {
	VolumeID string   `json:"volume_id"`
	Owner    string   `json:"owner,omitempty"`
	Groups   []string `json:"groups,omitempty"`
	// Reader has owned the standby. Admin says that this client is an admin.
	Reader string `json:"reader,omitempty"`
	Admin  bool   `json:"admin,omitempty"`
}

// SetStandby changes the volume's role.
func (v *VolumeRecord) SetStandby(is bool) {
	if v.Standby, v.V = is, Version; is {
		v.V = ProtectedVersion
	}
	v.SetFormat(v.InitialFormat)
}
