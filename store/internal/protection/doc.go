// Package protection has the policies for snapshots and backups, and the roles of volumes with a second site.
//
// # What it promises
//
// The leader keeps no calendar. It compares each volume's snapshots and its newest backups with what its policies
// want, and creates jobs under its term, with the rights of the volume's owner. So the next leader simply goes on.
//
// A policy deletes only the snapshots that bear its name. The snapshots of the newest backup and of a running
// backup stay. A volume whose records come from a backup of etcd gets no job until it is reconciled, and a
// policy from such a backup deletes nothing until it is set again. The volumes of a group back up a common moment.
//
// Only the owner of a job that has locked a volume changes the volume's role.
//
// # What it assumes
//
// Package store keeps the Table up to date. The leader's clock is right; a wrong clock takes a snapshot too early
// or too late, but nothing expires by it.
//
// # Concurrency
//
// Service and View are safe for concurrent use. A method of Table needs the view's lock. A Scheduler belongs to
// one goroutine.
//
// # On the wire
//
// The records of package schema. No record has a target's URL or its keys.
package protection
