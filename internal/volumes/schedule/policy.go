package schedule

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	_ "time/tzdata"
)

// Limits on policies.
const (
	Day      = 24 * time.Hour
	MinEvery = 5 * time.Second
	MaxEvery = 366 * Day
	// MaxKept limits the sum of a policy's counts.
	MaxKept = 1000
	// MaxOfVolume limits the policies of one volume.
	MaxOfVolume = 8
)

var namePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,39}$`)

// NameRule describes the name of a policy or of a backup target.
const NameRule = "must have 1 to 40 of a-z 0-9 . _ - and begin with a letter or a digit"

// IsName reports whether a text can be the name of a policy or of a backup target.
func IsName(text string) bool { return namePattern.MatchString(text) }

// Names returns the names in a list as users type it, with commas or spaces.
func Names(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }

// Policy is a policy as an admin has set it.
type Policy struct {
	Name         string `json:"name"`
	EverySeconds int64  `json:"every_seconds"`
	// At is HH:MM; midnight if empty. Zone is a name of the IANA database; UTC if empty.
	At          string `json:"at,omitempty"`
	Zone        string `json:"zone,omitempty"`
	KeepLast    int32  `json:"keep_last,omitempty"`
	KeepHourly  int32  `json:"keep_hourly,omitempty"`
	KeepDaily   int32  `json:"keep_daily,omitempty"`
	KeepWeekly  int32  `json:"keep_weekly,omitempty"`
	KeepMonthly int32  `json:"keep_monthly,omitempty"`
	// Backup names the target, or is empty. RefreshSeconds is the age at which a backup sends a region again.
	Backup         string `json:"backup,omitempty"`
	RefreshSeconds int64  `json:"refresh_seconds,omitempty"`

	// KeepSnapshots, unless zero, limits the snapshots that the counts keep.
	KeepSnapshots int32 `json:"keep_snapshots,omitempty"`
	// VerifySeconds, unless zero, is how often a volume's backups are read.
	VerifySeconds int64 `json:"verify_seconds,omitempty"`
	Freeze        bool  `json:"freeze,omitempty"`
	// Default gives the policy to the volumes that have none.
	Default bool `json:"default,omitempty"`
	// Follow chooses the volumes of other clusters that get a standby with this policy.
	Follow Choice `json:"follow,omitempty"`
}

// RuleError says which member of a policy breaks which rule.
type RuleError struct{ Member, Rule string }

func (e *RuleError) Error() string { return e.Member + ": " + e.Rule }

// Schedule is a valid policy.
type Schedule struct {
	Policy
	Every time.Duration
	at    time.Duration
	zone  *time.Location
}

// New checks a policy. The error is a RuleError.
func New(p Policy) (*Schedule, error) {
	broken := func(member, format string, args ...any) (*Schedule, error) {
		return nil, &RuleError{member, fmt.Sprintf(format, args...)}
	}
	s := &Schedule{Policy: p, Every: time.Duration(p.EverySeconds) * time.Second}
	at, atErr := time.Parse("15:04", cmp.Or(p.At, "00:00"))
	zone, zoneErr := time.LoadLocation(p.Zone)
	counts := []int32{p.KeepLast, p.KeepHourly, p.KeepDaily, p.KeepWeekly, p.KeepMonthly}
	switch sum := p.sumOfCounts(); {
	case !IsName(p.Name):
		return broken("name", "%s, not %.80q", NameRule, p.Name)
	case p.EverySeconds < int64(MinEvery.Seconds()) || p.EverySeconds > int64(MaxEvery.Seconds()):
		return broken("every_seconds", "must be 5 seconds to 366 days, not %d seconds", p.EverySeconds)
	case s.Every > Day && s.Every%Day != 0:
		return broken("every_seconds", "must be whole days from one day up, not %v", s.Every)
	case atErr != nil:
		return broken("at", "must be a time of day such as 02:00, not %.80q", p.At)
	case zoneErr != nil || p.Zone == "Local":
		return broken("zone", "must be a time zone such as Europe/Berlin or UTC, not %.80q", p.Zone)
	case slices.Min(counts) < 0 || sum > MaxKept:
		return broken("keep_last", "and the other counts must not be negative, and add up to at most %d", MaxKept)
	case sum == 0:
		return broken("keep_last", "or another count is required, because the policy would keep nothing")
	case p.Backup != "" && !IsName(p.Backup):
		return broken("backup", "is the name of a target, and %s, not %.80q", NameRule, p.Backup)
	case p.RefreshSeconds != 0 && (p.Backup == "" || p.RefreshSeconds < p.EverySeconds):
		return broken("refresh_seconds", "needs a backup target, and must be at least the policy's interval")
	case p.VerifySeconds != 0 && (p.Backup == "" || p.VerifySeconds < p.EverySeconds):
		return broken("verify_seconds", "needs a backup target, and must be at least the policy's interval")
	case p.KeepSnapshots != 0 && (p.Backup == "" || p.KeepSnapshots < 0):
		return broken("keep_snapshots", "needs a backup target, and must not be negative")
	case p.Follow != "" && (p.Backup == "" || !p.Follow.IsValid()):
		return broken("follow", "needs a backup target, and must be all, group:NAME or owner:NAME, not %.80q", p.Follow)
	}
	s.at, s.zone = time.Duration(at.Hour())*time.Hour+time.Duration(at.Minute())*time.Minute, zone
	return s, nil
}

// Keeps returns how many snapshots of a volume the policy keeps at most.
func (p *Policy) Keeps() int {
	return min(p.sumOfCounts(), cmp.Or(int(p.KeepSnapshots), MaxKept))
}

func (p *Policy) sumOfCounts() int {
	return int(p.KeepLast) + int(p.KeepHourly) + int(p.KeepDaily) + int(p.KeepWeekly) + int(p.KeepMonthly)
}

const (
	snapshotPrefix = "auto:"
	timeLayout     = "20060102T150405Z"
)

// SnapshotName returns the name of the snapshot that a policy takes at a time.
func SnapshotName(policy string, at time.Time) string {
	return snapshotPrefix + policy + ":" + at.UTC().Format(timeLayout)
}

// ParseSnapshot returns the policy and the time in a snapshot's name. The policy is "" for any other name.
func ParseSnapshot(name string) (policy string, at time.Time) {
	rest, isAuto := strings.CutPrefix(name, snapshotPrefix)
	policy, stamp, _ := strings.Cut(rest, ":")
	if !isAuto || len(stamp) != len(timeLayout) {
		return "", time.Time{}
	}
	at, err := time.Parse(timeLayout, stamp)
	if err != nil {
		return "", time.Time{}
	}
	return policy, at
}

// IsAutomatic reports whether a snapshot's name is that of a policy's snapshot.
func IsAutomatic(name string) bool {
	policy, _ := ParseSnapshot(name)
	return policy != ""
}

// DeletedClaimPrefix begins the name of a volume that the CSI driver keeps only for its snapshots. The driver empties
// its disk, so no policy may work on it.
const DeletedClaimPrefix = "csi-deleted-"
