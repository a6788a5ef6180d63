package roster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits of a roster.
const (
	MaxClients = 128
	MaxName    = 255 // bytes
)

// State says what a client may do.
type State string

// The states. A client that is not listed has the state "".
const (
	Writer   State = "writer"
	Joining  State = "joining"  // the target of a live migration; its first write makes it the writer
	Replaced State = "replaced" // the source of a live migration, or a dormant client whose disk has changed
	Evicted  State = "evicted"
)

// IsActive reports whether a client in this state may use the disk.
func (s State) IsActive() bool { return s == Writer || s == Joining }

// IsRefused reports whether a client in this state has lost the disk.
func (s State) IsRefused() bool { return s == Replaced || s == Evicted }

// Client is a machine that uses a volume, or must not.
type Client struct {
	Name  string `json:"name"`
	State State  `json:"state"`
}

// Roster lists the clients of a volume.
type Roster struct {
	Number  int64    `json:"number,omitempty"` // rises with each change
	Shared  bool     `json:"shared,omitempty"`
	Clients []Client `json:"clients,omitempty"`
	// Dormant names the machines that have left, but whose guests may still run. They are not in Clients.
	Dormant []string `json:"dormant,omitempty"`
	// Disk identifies the disk's contents while the volume is not published; see [Roster.Resume].
	Disk string `json:"disk,omitempty"`
	// Mappings belong to active clients.
	Mappings []Mapping `json:"mappings,omitempty"`
}

// Action is a change of one client.
type Action string

// The actions. The gateway requests the first five, and operators the others and Enter.
const (
	Enter    Action = "enter"   // use the disk, unless another client has it
	Write    Action = "write"   // the first write of a joining client
	Claim    Action = "claim"   // the first write of a writer, while other clients are dormant
	Leave    Action = "leave"   // a disconnect in order
	Suspend  Action = "suspend" // Leave or Release, although the client's guest may still run
	Takeover Action = "takeover"
	Join     Action = "join"
	Release  Action = "release" // the client has stopped without a disconnect in order
	Evict    Action = "evict"
	Admit    Action = "admit" // ends an eviction
)

// IsName reports whether a text can name a client.
func IsName(name string) bool {
	return name != "" && len(name) <= MaxName && utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
}

// StateOf returns a client's state.
func (r Roster) StateOf(name string) State {
	for _, c := range r.Clients {
		if c.Name == name {
			return c.State
		}
	}
	return ""
}

// In returns the names of the clients in some states.
func (r Roster) In(states ...State) (names []string) {
	for _, c := range r.Clients {
		if slices.Contains(states, c.State) {
			names = append(names, c.Name)
		}
	}
	return names
}

// Active returns the names of the clients that may use the disk.
func (r Roster) Active() []string { return r.In(Writer, Joining) }

// IsDormant reports whether a client is dormant.
func (r Roster) IsDormant(name string) bool { return slices.Contains(r.Dormant, name) }

// MayWrite reports whether a client's writes need no change of the roster.
func (r Roster) MayWrite(name string) bool {
	return r.StateOf(name) == Writer && (r.Shared || len(r.Dormant) == 0)
}

// Len returns the number of clients, with the dormant ones.
func (r Roster) Len() int { return len(r.Clients) + len(r.Dormant) }

func (r Roster) with(state State, names ...string) Roster {
	r.Dormant = slices.DeleteFunc(slices.Clone(r.Dormant), func(name string) bool { return slices.Contains(names, name) })
	r.Clients = slices.DeleteFunc(slices.Clone(r.Clients), func(c Client) bool { return slices.Contains(names, c.Name) })
	if !state.IsActive() {
		r = r.withoutMappings(names...)
	}
	if state != "" {
		for _, name := range names {
			r.Clients = append(r.Clients, Client{name, state})
		}
	}
	slices.SortFunc(r.Clients, func(a, b Client) int { return strings.Compare(a.Name, b.Name) })
	return r
}

func (r Roster) withDormant(names ...string) Roster {
	r = r.with("", names...)
	r.Dormant = slices.Sorted(slices.Values(append(r.Dormant, names...)))
	return r
}

// outdated refuses the dormant clients, because the disk changes.
func (r Roster) outdated() Roster { return r.with(Replaced, r.Dormant...) }

// Apply returns the roster after an action. The number rises even if nothing else changes, which outdates requests that are still under way.
func (r Roster) Apply(action Action, name string) (Roster, error) {
	next, err := r.apply(action, name)
	if err == nil && next.Len() > MaxClients {
		err = fmt.Errorf("it lists %d clients, which is the maximum: admit or release those that no longer exist", MaxClients)
	}
	if err != nil {
		return r, err
	}
	next.Number++
	return next, nil
}

func (r Roster) apply(action Action, name string) (Roster, error) {
	state := r.StateOf(name)
	switch action {
	case Enter:
		return r.enter(name)
	case Write:
		if state != Joining {
			return r, fmt.Errorf("client %s is not the target of a migration", name)
		}
		return r.with(Replaced, r.In(Writer)...).with(Writer, name).outdated(), nil
	case Claim:
		if state != Writer {
			return r, fmt.Errorf("client %s does not have the volume", name)
		}
		return r.outdated(), nil
	case Suspend:
		return r.suspend(name), nil
	case Leave, Release:
		if state == Evicted {
			return r, nil
		}
		return r.with("", name).withSuccessor(), nil
	case Takeover:
		if r.Shared {
			return r, errors.New("it is shared, so no client takes it from another: evict or admit a client instead")
		}
		others := slices.DeleteFunc(r.Active(), func(other string) bool { return other == name })
		return r.with(Evicted, others...).with(Writer, name), nil
	case Join:
		return r.join(name)
	case Evict:
		return r.with(Evicted, name).withSuccessor(), nil
	case Admit:
		if state.IsActive() {
			return r, nil
		}
		return r.with("", name), nil
	}
	return r, fmt.Errorf("there is no action %q", action)
}

func (r Roster) suspend(name string) Roster {
	switch r.StateOf(name) {
	case Writer:
		return r.withDormant(name).withSuccessor()
	case Joining: // the source goes on writing
		return r.with(Replaced, name)
	default:
		return r
	}
}

// withSuccessor ends a migration whose source has gone.
func (r Roster) withSuccessor() Roster {
	if len(r.In(Writer)) > 0 {
		return r
	}
	return r.with(Writer, r.In(Joining)...)
}

func (r Roster) enter(name string) (Roster, error) {
	switch state, writers := r.StateOf(name), r.In(Writer); {
	case state.IsActive():
		return r, nil
	case state == Replaced:
		return r, fmt.Errorf("client %s was replaced, and a guest there may know an older disk: stop that guest, then run `graven volume admit`", name)
	case state != "":
		return r, fmt.Errorf("client %s was %s: stop what has used the disk there, then run `graven volume admit`", name, state)
	case !r.Shared && len(writers) > 0 && r.MappingOf(writers[0]).ID != "":
		return r, fmt.Errorf("it is mapped to host %s, and it is not shared: stop using it there, then run "+
			"`graven volume unmap`", writers[0])
	case !r.Shared && len(writers) > 0:
		return r, fmt.Errorf("client %s has it, and it is not shared: if that client is lost, run `graven volume takeover` for client %s", writers[0], name)
	}
	return r.with(Writer, name), nil
}

func (r Roster) join(name string) (Roster, error) {
	writers, joining := r.In(Writer), r.In(Joining)
	switch state := r.StateOf(name); {
	case r.Shared, state == Evicted:
		return r.enter(name)
	case len(writers) == 0:
		return r, errors.New("it has no client from which a guest could migrate")
	case state == Writer && len(joining) == 0:
		return r, fmt.Errorf("client %s has it already", name)
	case state == Writer: // the guest migrates back, and has only read on the other client
		r = r.with(Writer, joining...)
	case state != Joining && len(joining) > 0:
		return r, fmt.Errorf("it is being migrated from client %s to %s", writers[0], joining[0])
	}
	return r.with(Joining, name), nil
}

// Share changes whether the volume takes several writers. No client may use it then: a fenced gateway that has missed the change
// would serve that client stale reads.
func (r Roster) Share(on bool) (Roster, error) {
	if r.Shared == on {
		return r, nil
	}
	if active := r.Active(); len(active) > 0 {
		return r, fmt.Errorf("sharing can't change while it has clients (%s): stop or release them first", strings.Join(active, ", "))
	}
	r.Shared, r.Number = on, r.Number+1
	return r.outdated(), nil
}

// EvictAll evicts each client that may use the disk.
func (r Roster) EvictAll() Roster {
	r.Number++
	return r.with(Evicted, r.Active()...)
}

// Connection is a client's connection to the disk.
type Connection struct {
	Address string    `json:"address"` // of the client, as its proxy sees it
	Since   time.Time `json:"since"`   // by the clock of an API server
	// Contested says that the client's connections keep displacing each other.
	Contested bool `json:"contested,omitempty"`
}

// ReleaseAll forgets each client that may use the disk. It is released as a method of store.Clients.
func (r Roster) ReleaseAll() Roster { return r.with("", r.Active()...) }

// SuspendAll makes each client dormant that may use the disk. It is for a roster from a backup, of a volume that is no longer published.
func (r Roster) SuspendAll() Roster { return r.withDormant(r.Active()...) }

// Resume returns the roster for a new publication. disk identifies the disk's contents, and is "" if they are unknown.
func (r Roster) Resume(disk string) Roster {
	if len(r.Dormant) > 0 && (disk == "" || disk != r.Disk) {
		r = r.outdated()
		r.Number++
	}
	r.Disk = ""
	return r
}

// Inherit adds the clients of another volume that had this volume's name, as far as there is room. Their guests would take this
// volume for the other one, so all are refused.
func (r Roster) Inherit(former Roster) Roster {
	former = former.SuspendAll().outdated()
	for _, c := range former.Clients {
		listed := r.StateOf(c.Name) != "" || r.IsDormant(c.Name)
		if r.StateOf(c.Name) != Evicted && (listed || r.Len() < MaxClients) {
			r = r.with(c.State, c.Name)
		}
	}
	r.Number++
	return r
}
