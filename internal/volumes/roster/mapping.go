package roster

import (
	"fmt"
	"slices"
	"strings"
)

// Mapping lets an active client use the disk by NVMe, and only by NVMe. It ends permanently when its client stops
// being active, so no later permission of that machine admits the commands that it has queued.
type Mapping struct {
	Client string `json:"client"`
	ID     string `json:"id"` // a random UUID
	Host   string `json:"host_nqn"`
	Key    string `json:"key,omitempty"` // "" if the host need not authenticate
	// BlockSize is the volume's when the mapping began. All paths of a host must agree on it.
	BlockSize int `json:"block_size_bytes"`
	// User has mapped the volume, and knows the key. It is "" for an admin.
	User string `json:"user,omitempty"`
	// Since is the number of the first roster that had the mapping. Only a later roster can show that it has ended.
	Since int64 `json:"since,omitempty"`
	// Unconfirmed makes the host's commands wait; see [Roster.DoubtMappings].
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// SubsystemPrefix begins the NQN of each mapping's subsystem.
const SubsystemPrefix = "nqn.2026-01.io.graven:"

// Subsystem returns the NQN of a mapping's subsystem.
func Subsystem(volumeID, mappingID string) string {
	return SubsystemPrefix + volumeID + ":" + mappingID
}

// The states of a host's path through one agent.
const (
	PathActive       = "active"
	PathStandby      = "standby"
	PathSingle       = "single" // the host has no multipath
	PathUnavailable  = "unavailable"
	PathDisconnected = "disconnected"
)

// MappingOf returns a client's mapping, or the zero value.
func (r Roster) MappingOf(name string) Mapping {
	return r.findMapping(func(m Mapping) bool { return m.Client == name })
}

// MappingByID returns a mapping, or the zero value.
func (r Roster) MappingByID(id string) Mapping {
	return r.findMapping(func(m Mapping) bool { return m.ID == id })
}

func (r Roster) findMapping(matches func(Mapping) bool) Mapping {
	if i := slices.IndexFunc(r.Mappings, matches); i >= 0 {
		return r.Mappings[i]
	}
	return Mapping{}
}

func (r Roster) withoutMappings(names ...string) Roster {
	isNamed := func(m Mapping) bool { return slices.Contains(names, m.Client) }
	if r.Mappings = slices.DeleteFunc(slices.Clone(r.Mappings), isNamed); len(r.Mappings) == 0 {
		r.Mappings = nil
	}
	return r
}

// Map is Enter for a client that gets a mapping. A repetition keeps the mapping's ID and block size, must have its
// NQN and its key, and confirms it.
func (r Roster) Map(m Mapping) (Roster, error) {
	former := r.MappingOf(m.Client)
	twin := r.findMapping(func(other Mapping) bool { return other.Host == m.Host && other.Client != m.Client })
	switch {
	case twin.ID != "":
		return r, TwinError(twin.Client)
	case former.ID == "":
		m.Since = r.Number + 1
	case former.Host != m.Host:
		return r, fmt.Errorf("it is mapped to host %s as %s: to change the NQN, first unmap it", m.Client, former.Host)
	case former.Key != m.Key:
		return r, fmt.Errorf("it is mapped to host %s with another key: to change the key, first unmap it", m.Client)
	default:
		m.ID, m.BlockSize, m.Since = former.ID, former.BlockSize, former.Since
	}

	next, err := r.Apply(Enter, m.Client)
	if err != nil {
		return r, err
	}
	next = next.withoutMappings(m.Client)
	next.Mappings = append(next.Mappings, m)
	slices.SortFunc(next.Mappings, func(a, b Mapping) int { return strings.Compare(a.Client, b.Client) })
	return next, nil
}

// TwinError refuses a mapping whose NQN is that of another host.
func TwinError(host string) error {
	return fmt.Errorf("host %s has that NQN: map the volume under that name, or give each machine an NQN of its own "+
		"with `nvme gen-hostnqn`", host)
}

// DoubtMappings is for a roster from a backup of etcd. Any of its mappings may have ended since, while its host still
// has writes in its queue. Only an operator can tell, so the hosts wait until [Roster.Map] is repeated.
func (r Roster) DoubtMappings() Roster {
	if len(r.Mappings) == 0 {
		return r
	}
	r.Mappings = slices.Clone(r.Mappings)
	for i := range r.Mappings {
		r.Mappings[i].Unconfirmed = true
	}
	r.Number++
	return r
}

// IsKeptBy reports whether a gateway with another roster enforces this one: it admits no further client, and has the
// same mappings. After a rollback of etcd, one number can stand for two rosters, so the numbers don't tell.
func (r Roster) IsKeptBy(gateways Roster) bool {
	isFurther := func(name string) bool { return !r.StateOf(name).IsActive() && !r.IsDormant(name) }
	return !slices.ContainsFunc(gateways.Active(), isFurther) && r.hasMappingsOf(gateways) && gateways.hasMappingsOf(r)
}

func (r Roster) hasMappingsOf(other Roster) bool {
	return !slices.ContainsFunc(other.Mappings, func(m Mapping) bool { return r.MappingOf(m.Client).ID != m.ID })
}

// Overrule gives the roster a number for which a gateway gives up the roster of a history that etcd has lost. A
// mapping that this gateway lacks may have ended in that history.
func (r Roster) Overrule(gateways Roster) Roster {
	r.Number = gateways.Number + 1
	if !gateways.hasMappingsOf(r) {
		return r.DoubtMappings()
	}
	return r
}
