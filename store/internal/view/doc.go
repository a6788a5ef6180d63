// Package view is the part of a server's copy of etcd that all subjects share: daemons, logs, volumes
// and servers.
//
// # What it promises
//
// All tables show one revision. [View.WaitRevision] returns when they show a revision of the present
// cluster generation. [View.UseRelease] is the gate for what the previous release does not understand.
//
// # What it assumes
//
// Package store applies etcd's changes, and replaces the tables after a restore.
//
// # Concurrency
//
// A method of View takes the lock, unless it says otherwise. A method of Tables needs the lock.
//
// # On the wire
//
// The records of package schema.
package view
