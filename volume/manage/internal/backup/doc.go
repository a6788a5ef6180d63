// Package backup keeps incremental backups of volumes in a folder or a bucket, and lets a standby follow them.
//
// Backups share data, so a deletion must find out what no backup needs, while other hosts and clusters add backups.
// A target offers only put, get, list and delete, and any client can die between two requests. The terms are:
//
//	series    all backups of a volume, and of its standbys
//	run       one attempt to back a snapshot up; the names of a series' runs sort by age
//	region    32 MiB of the disk
//	piece     what one run has sent of one region: all its data, or the changes since the parent
//	parent    the earlier backup whose pieces a run builds on
//	manifest  a run's list of the pieces that make up the disk, also those of earlier runs
//	marker    an empty object beside a manifest; "the marker" says that the run has sent all its pieces
//	hold      a marker with an expiry, by which a restore or a standby keeps retention from a backup
//	end       an empty object that ends a writer's runs up to a number; package timeline has its rules
//	sweep     the deletion of the pieces that no manifest names; sweep.go has the argument
//
// # What it promises
//
// A backup counts while its manifest and its marker both exist, and then no client has deleted a piece that it needs.
// That holds without a lock, a clock or a conditional write, for any number of clients that may stop anywhere:
//
//  1. A run writes its manifest first, in one attempt.
//  2. It confirms its claim, lists the runs again, and gives up if its parent is gone.
//  3. It writes the pieces, and then the marker. Another owner continues only a run that has a piece.
//  4. A sweep lists the pieces first, reads all manifests, and lists the runs again. It stops after a difference or
//     an unreadable manifest, and spares the pieces that are newer than every marker that it has seen.
//
// A restore returns the snapshot's bytes or an error. A [Guest] never overwrites writes that nobody has taken over or
// given up, and without force at most one site is the primary. Its standbys only move forward, to whole moments, and
// with their owners' rights. Retention keeps a backup that can be restored, and a guest's common moment.
//
// # What it assumes
//
// Listings are up to date, or empty. Snapshots with one identity have the same data. The control plane runs one
// backup of a volume to a target at a time, and locks the volumes for the operations of a Guest.
//
// # Concurrency
//
// A Target serves one operation at a time. Its Progress may be read meanwhile, and a [View] from any goroutine.
//
// # On the medium
//
// See docs/reference/backup-format.md.
package backup
