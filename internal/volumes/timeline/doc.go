// Package timeline looks up which site's backups go on, and which backups of a guest's disks fit together. Plans,
// standbys, promotions and the restores of single volumes all ask it. The terms are:
//
//	series    all backups of one disk, at all sites
//	writer    a volume that has written backups of a series; each site has its own
//	timeline  a writer's backups from one promotion or restore on; its fork is the backup from which it has begun
//	end       a record that a writer's backups up to a number are over, by a takeover or a discard
//	head      a writer's newest backup, unless an end covers it
//	split     a series with several heads, or with none
//	moment    one snapshot of all disks of a guest
//
// Timelines belong to disks, so a disk keeps its past when it moves to another guest. A guest needs no record either:
// each backup names its moment, and the other disks that have a part in it.
//
// # What it promises
//
//   - No clock decides anything. An end covers backups by their numbers, so a site that was declared lost, and makes
//     another backup, has a head again.
//   - The backups of earlier releases have no ends. Only a recorded handover or discard ends their timelines, so doubt
//     becomes a split.
//
// # What it assumes
//
// The backups of a series come in the order of their numbers. A volume's ID stands for one disk at one site, also after
// a restore of etcd.
//
// # Concurrency
//
// The package has no state, and changes none of its arguments.
package timeline
