package placement

import (
	"fmt"
	"math"
	"sort"
	"strconv"
	"strings"
)

// FailureDomain is a unit that may fail as a whole.
type FailureDomain string

// The failure domains. Host, Rack and Zone are also the names of the labels that hold them.
const (
	Host FailureDomain = "host"
	Rack FailureDomain = "rack"
	Zone FailureDomain = "zone"
	// SingleDaemon allows several replicas on one host, each on a different daemon. They are
	// lost together, so use it only for tests.
	SingleDaemon FailureDomain = "daemon"
)

// MediaVolatile is a medium that is used only if the request names it, or all daemons have it.
const MediaVolatile = "volatile"

// MaxReplicas is the maximum number of replicas in a request.
const MaxReplicas = 7

// Daemon holds the properties of a daemon that matter for placement.
type Daemon struct {
	ID         string
	Labels     map[string]string
	Media      string
	Transports []string
	// FreeBytes is the space that can still be reserved; 0 <= FreeBytes <= CapacityBytes.
	FreeBytes     int64
	CapacityBytes int64
	Up            bool
	Draining      bool
	// Unreachable says that the daemon has a lease, but writers can't connect to it.
	Unreachable bool
	// ReadOnly says that the pool no longer accepts writes.
	ReadOnly bool
	// Degraded says that the pool is slow or short of space. The daemon keeps its replicas,
	// but gets no new ones.
	Degraded bool
	// Avoided says that the daemon is chosen only if there is no placement without such daemons.
	Avoided bool
	// FillBias is added to the used share of the capacity when daemons are compared.
	FillBias float64
	// Owner names the daemon if the entry is one of its disks. Entries with one owner share every failure domain.
	Owner string
}

// Request describes the daemons to choose.
type Request struct {
	// Replicas is the number of daemons to choose, 1 to MaxReplicas.
	Replicas int
	// ReplicaBytes is the space that each replica needs.
	ReplicaBytes int64
	// FailureDomain is the domain that no two daemons may share; Host if empty.
	FailureDomain FailureDomain
	// Transport is a transport that the daemon must support; any if empty.
	Transport string
	// Media is the medium that the daemon must have; if empty, any except MediaVolatile, unless
	// there is no other.
	Media string
	// Labels are labels that the daemon must have.
	Labels map[string]string
	// Exclude lists the IDs of daemons that must not be chosen.
	Exclude []string
	// Beside lists the IDs of daemons that already hold replicas of the log. No daemon in
	// their failure domains is chosen.
	Beside []string
	// Prefer lists the IDs of daemons that are chosen first, unless others are much less filled.
	Prefer []string
}

// Rule is a placement rule that excludes a daemon or makes a request fail.
type Rule string

// The rules, in the order in which they are applied. A daemon that breaks several rules
// is counted only for the first one.
const (
	RuleUnreachable Rule = "unreachable"
	RuleDown        Rule = "down"
	RuleDraining    Rule = "draining"
	RuleReadOnly    Rule = "read-only"
	RuleDegraded    Rule = "degraded"
	RuleExclude     Rule = "exclude"
	RuleMedia       Rule = "media"
	RuleTransport   Rule = "transport"
	RuleLabel       Rule = "label"
	RuleDomainLabel Rule = "failure-domain-label"
	RuleSpace       Rule = "space"
	// RuleFailureDomain: the eligible daemons are in too few failure domains that hold no
	// replica yet. Its count in Removed is the number of eligible daemons that could not be
	// used for this reason.
	RuleFailureDomain Rule = "failure-domain"
	// RuleDaemons: the request asks for more replicas than there are daemons.
	RuleDaemons Rule = "daemons"
	// RuleUnknown: the daemon is not in the index.
	RuleUnknown Rule = "unknown"
)

// NoPlacementError says why there is no placement for a request.
type NoPlacementError struct {
	// Rule is the rule that left fewer daemons, or failure domains, than replicas.
	Rule Rule
	// Replicas is the number of requested replicas, Daemons that of all daemons. Eligible is
	// the number of daemons that meet all rules except RuleFailureDomain, and Domains the
	// number of failure domains in which these are.
	Replicas, Daemons, Eligible, Domains int
	// Removed is the number of daemons that each rule excluded, without rules that excluded
	// none.
	Removed map[Rule]int
	// NeededBytes is the space of one replica, and Roomiest has the daemons with the most free
	// space among those that only lack space, the most first. Both are zero if RuleSpace excluded
	// none.
	NeededBytes int64
	Roomiest    []Room
	// DownHosts names up to 16 hosts whose daemons are down or unreachable, sorted.
	DownHosts []string
}

// Room is the free space of a daemon.
type Room struct {
	DaemonID  string
	FreeBytes int64
}

// maxRoomiest is how many daemons NoPlacementError.Roomiest has at most.
const maxRoomiest = 3

// Space says how much space is needed and where the most is free; "" if no daemon was excluded for
// lack of space.
func (e *NoPlacementError) Space() string {
	if len(e.Roomiest) == 0 {
		return ""
	}
	var free []string
	for _, r := range e.Roomiest {
		free = append(free, fmt.Sprintf("%s has %s", r.DaemonID, mebibytes(r.FreeBytes, math.Floor)))
	}
	others := "none has that"
	if e.Eligible > 0 {
		others = fmt.Sprintf("that is free on only %d; of the others", e.Eligible)
	}
	return fmt.Sprintf("each needs %s, and %s: %s free", mebibytes(e.NeededBytes, math.Ceil), others, strings.Join(free, ", "))
}

// mebibytes rounds to a tenth, in a direction that keeps the needed space above the free space.
func mebibytes(n int64, round func(float64) float64) string {
	unit, name := float64(1<<20), "MiB"
	if n >= 10<<30 {
		unit, name = 1<<30, "GiB"
	}
	return strconv.FormatFloat(round(float64(n)/unit*10)/10, 'f', -1, 64) + " " + name
}

func (e *NoPlacementError) Error() string {
	rules := make([]string, 0, len(e.Removed))
	for r, n := range e.Removed {
		rules = append(rules, fmt.Sprintf("%s excluded %d", r, n))
	}
	sort.Strings(rules)
	s := fmt.Sprintf("placement: %d replicas cannot be placed on %d daemons: rule %s",
		e.Replicas, e.Daemons, e.Rule)
	if len(rules) > 0 {
		s += " (" + strings.Join(rules, ", ") + ")"
	}
	if space := e.Space(); space != "" {
		s += "; " + space
	}
	if len(e.DownHosts) > 0 {
		s += "; hosts that are down or unreachable: " + strings.Join(e.DownHosts, ", ")
	}
	switch {
	case e.Rule != RuleFailureDomain:
	case e.Domains == 0:
		s += "; no other daemon is left: add one, or correct the labels"
	default:
		s += fmt.Sprintf("; the others are in only %d failure domains: add a daemon in another one, or correct the labels; to test with several replicas on one machine, use the failure domain %s", e.Domains, SingleDaemon)
	}
	return s
}

// RequestError names the invalid field of a request and the rule that it breaks.
type RequestError struct {
	Field string
	Rule  string
}

func (e *RequestError) Error() string { return "placement: " + e.Field + ": " + e.Rule }

func (r Request) validate() error {
	switch {
	case r.Replicas < 1 || r.Replicas > MaxReplicas:
		return &RequestError{"replicas", fmt.Sprintf("must be 1 to %d, not %d", MaxReplicas, r.Replicas)}
	case r.ReplicaBytes < 0:
		return &RequestError{"replica_size", "must not be negative"}
	case len(r.Prefer) > MaxReplicas:
		return &RequestError{"prefer", fmt.Sprintf("must list at most %d daemons, not %d", MaxReplicas, len(r.Prefer))}
	case len(r.Beside) > MaxReplicas:
		return &RequestError{"beside", fmt.Sprintf("must list at most %d daemons, not %d", MaxReplicas, len(r.Beside))}
	}
	switch r.FailureDomain {
	case Host, Rack, Zone, SingleDaemon:
		return nil
	default:
		return &RequestError{"failure_domain", fmt.Sprintf("must be host, rack, zone or daemon, not %q", r.FailureDomain)}
	}
}

func (r Request) withDefaults() Request {
	if r.FailureDomain == "" {
		r.FailureDomain = Host
	}
	return r
}
