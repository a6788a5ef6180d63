// Package partid names the parts of a volume on store disks.
//
// # What it promises
//
// A copy's ID tells its part, so agents' files and reports, and the heads in a volume's log, need no field for it. The ID
// of a further part is 8 hexadecimal digits, and the IDs of its copies are UUIDs of version 8 that begin with these digits.
// Every other UUID belongs to the first part.
//
// # What it assumes
//
// No release gives a copy of the first part a UUID of version 8.
//
// # Concurrency
//
// The package has no state.
package partid
