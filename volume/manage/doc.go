// Package manage has the operations on volumes, as the command line, the CSI driver and the agents
// call them. Most programs need only the root package, whose Cluster.Volumes returns a [Manager].
//
// Only the writer of a volume's log can change the volume. While a gateway serves the volume, an
// operation asks that gateway, through the control plane. Otherwise this process opens the volume
// for the operation, and must then reach the volume's daemons and its store.
//
// # What it promises
//
// An operation does what the command of the same name does, and can be repeated after an
// interruption. No operation changes a disk under a guest: such a call fails with [ErrInUse].
//
// Programs decide by the kind of an error, such as [ErrNotFound], and never by its text. An error
// of the API also unwraps to an *openapi.ProblemError. A result lists the warnings of its
// operation; [Manager.WithFeedback] delivers notices and progress while the operation runs.
//
// # What it assumes
//
// This process has memory for the ring of each volume's log that it opens. It may create sockets in
// the usual folder: /run/graven for root, and graven in $XDG_RUNTIME_DIR for other users.
//
// # Concurrency
//
// A Manager, a [Volume] and a [Snapshot] may be used from any number of goroutines. Two operations
// can't open the same idle volume at a time: the second fails with ErrInUse.
//
// # On the wire
//
// See packages openapi, volume/frontend/nbd and volume/manage/internal/rbddiff.
package manage
