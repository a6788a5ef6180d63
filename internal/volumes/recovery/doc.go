// Package recovery decides what each volume gets in a restore, as a new standby, in a change of roles, or in a drill.
// The commands, the API servers and the owners of promotions all ask [Plan], which does no I/O. Package timeline has
// the terms, and looks the facts up.
//
// # What it promises
//
//   - Each series in the target, and each volume that a change of roles could mean, gets exactly one verdict with a
//     reason. A volume that the request asks for is planned, exists already, or has failed.
//   - The disks of a guest get one moment, or none of them gets any. A step back beyond the limit needs consent.
//   - In a split, only the request chooses a site.
//   - Names only select. A name that volumes of two clusters have is never given by a guess.
//   - The plan for an interrupted restore gives the remaining disks the moment that the others have got.
//   - Its time grows with the number of volumes and backups, and no faster.
//
// # What it assumes
//
// Backups come by series, the oldest first.
//
// # Concurrency
//
// The package has no state, and changes none of its arguments.
package recovery
