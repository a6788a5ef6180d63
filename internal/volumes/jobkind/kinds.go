package jobkind

import (
	"slices"
	"strings"
)

// Undo is what an owner names among its kinds of jobs if it undoes a cancelled job that another owner has begun.
// Any other owner would continue that job.
const Undo = "undo"

// Guest is what an owner names among its kinds of jobs if it follows and demotes all disks of a guest in one job, and
// records timelines. Any other owner would do only a part of such a job.
const Guest = "guest"

// Kind has the rules for the jobs of a kind. Its lists are separated by spaces.
type Kind struct {
	Name string
	// Does says what the job does, for docs/integrate/api.md.
	Does string
	// Needs lists the members that a request must have besides its kind and its volume, and Takes the optional ones.
	Needs, Takes string
	// Calls lists operations of the API that an agent may call on the job's volumes with the rights of the job's
	// creator, besides the operations that every job needs.
	Calls string

	Creates   bool // it always creates its volume
	TakesSpec bool // it takes the specification of a new volume
	Group     bool // it takes "volumes" in place of "volume"

	Exclusive  bool // it locks its volumes, because a repetition would destroy later writes
	Background bool // later jobs of the volume run beside it, unless they are background jobs, too
	Slow       bool // it can take hours, so it does not take an agent's slot for short jobs
	Stoppable  bool // its owner can stop at any point, and leaves the disk as it was
	Undoes     bool // it leaves the disk as it was only by undoing its work, so a cancellation needs an owner
	Once       bool // it can't be repeated, so it fails if its owner stops
	OnPrimary  bool // it is refused on a standby

	Served bool // a gateway claims it for the volume that it serves
	ByTask bool // any gateway does the work as a task, so an agent needs no access to a served volume's store
	Beside bool // an agent with access to the store does the work beside a gateway
	Opens  bool // on an idle volume, it changes nothing before it has opened the volume's log

	HasTarget bool // it uses a backup target
	Apart     bool // it has a queue of its own, so that it is in the way of no other kind
	InTarget  bool // it needs nothing of the volume, which may have been deleted
}

// NeedsETag reports whether a client should send the volume's ETag: a restore of etcd forgets idempotency keys, so a
// repeated request could destroy later writes. A volume that the job creates has no ETag yet.
func (k Kind) NeedsETag() bool { return k.Exclusive && !k.Creates }

// MayCall reports whether Calls lists an operation.
func (k Kind) MayCall(operation string) bool {
	return slices.Contains(strings.Fields(k.Calls), operation)
}

// Of returns a kind by its name. If this release does not know the kind, the result is zero.
func Of[Name ~string](name Name) Kind {
	for i := range table {
		if table[i].Name == string(name) {
			return table[i]
		}
	}
	return Kind{}
}

// Where returns the names of some kinds, sorted.
func Where(wanted func(Kind) bool) (names []string) {
	for _, k := range table {
		if wanted(k) {
			names = append(names, k.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Names returns the names of all kinds, sorted.
func Names() []string { return Where(func(Kind) bool { return true }) }

// CommandWriter is the name of a log's writer while a command or a job has the log's volume open.
const CommandWriter = "volume command"
