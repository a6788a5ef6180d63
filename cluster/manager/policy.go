package manager

import (
	"cmp"
	"time"

	"github.com/gravenio/graven/internal/fault"
)

// Policy holds the choices for a whole cluster.
type Policy struct {
	// Members is the most members of etcd.
	Members int `json:"members"`
	// ValiditySeconds is how long a host's certificates are valid. They are renewed after half of it.
	ValiditySeconds int64 `json:"certificate_validity_seconds"`
	// BackupSeconds is the time between two backups on one host.
	BackupSeconds int64 `json:"backup_every_seconds"`
	// NVMe says whether the agents accept NVMe hosts. While it is "", each host's own setting applies. Managers before
	// 0.12.0 drop it, which leaves those settings as they are.
	NVMe Switch `json:"nvme,omitempty"`
}

// Switch is a choice that may not have been made.
type Switch string

// The values of a Switch, besides "".
const (
	On  Switch = "on"
	Off Switch = "off"
)

// DefaultPolicy returns the policy of a new cluster.
func DefaultPolicy() Policy {
	const day = 24 * 60 * 60
	return Policy{Members: 3, ValiditySeconds: 90 * day, BackupSeconds: day}
}

// Validity returns ValiditySeconds.
func (p Policy) Validity() time.Duration { return time.Duration(p.ValiditySeconds) * time.Second }

// BackupEvery returns BackupSeconds.
func (p Policy) BackupEvery() time.Duration { return time.Duration(p.BackupSeconds) * time.Second }

// with returns the policy with the fields that are set in a change.
func (p Policy) with(change Policy) Policy {
	return Policy{
		cmp.Or(change.Members, p.Members), cmp.Or(change.ValiditySeconds, p.ValiditySeconds),
		cmp.Or(change.BackupSeconds, p.BackupSeconds), cmp.Or(change.NVMe, p.NVMe),
	}
}

// Check returns an error that names the flag of an invalid field.
func (p Policy) Check() error {
	const year = 365 * 24 * 60 * 60
	switch {
	case p.Members != 3 && p.Members != 5:
		return fault.Invalidf("--members is %d: must be 3 or 5", p.Members)
	case p.ValiditySeconds < 60 || p.ValiditySeconds > year:
		return fault.Invalidf("--certificate-validity is %v: must be from 1m to 365d", p.Validity())
	case p.BackupSeconds < 10 || p.BackupSeconds > year:
		return fault.Invalidf("--backup-every is %v: must be from 10s to 365d", p.BackupEvery())
	}
	return nil
}
