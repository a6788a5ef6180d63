// Package copies knows the daemons' store disks, and the copies of volumes on them.
//
// # What it promises
//
// It places, counts, audits and moves copies, and never removes a volume's last complete copy. Only a
// volume's writer changes its copy set. The files disk*.go have the disks' reports, parts*.go the
// volumes in several parts, and move*.go the tasks that move a copy.
//
// # What it assumes
//
// Package store keeps the Table up to date, and documents the errors of the calls that it delegates.
//
// # Concurrency
//
// Service and View are safe for concurrent use. A method of Table needs the view's lock.
//
// # On the wire
//
// The records of package schema.
package copies
