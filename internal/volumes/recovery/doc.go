// Package recovery decides which moment each volume gets in a restore, as a new standby, or in a promotion. The
// commands, the API servers and the owners of promotions all ask [Plan], which does no I/O. The terms are:
//
//	series    all backups of a volume, and of its standbys
//	point     a state of the disk that a volume can get: a backup, or a snapshot that a standby has imported
//	members   the other volumes of a point's group, as they were when the backup was written
//	partners  those members that a policy takes at the same moments
//	moment    one point of each volume of a group, all of the same snapshot
//	step back how much older a volume's moment is than its own newest point
//
// # What it promises
//
//   - Each series in the target, and each volume that a promotion could mean, gets exactly one verdict with a reason.
//     A volume that the request asks for is planned, exists already, or has failed.
//   - A group is who belonged to it at a moment. It gets its newest moment, so a volume that has left it, or was
//     deleted, holds no other volume back. moments.go has the argument.
//   - A step back beyond the limit fails, unless the request permits it.
//   - A restore in place replaces all disks of a guest, or none.
//   - A name that volumes of two clusters have is never given by a guess. names.go has the order.
//   - If several sites have written a volume, only the request chooses among them. sites.go and drills.go refuse.
//   - The plan for an interrupted restore gives the remaining volumes the moment that the others have got.
//
// # What it assumes
//
// Backups come by series, the oldest first. The members of one group's snapshot have the same name for it.
//
// # Concurrency
//
// The package has no state, and changes none of its arguments.
package recovery
