// Package schedule says when a policy takes a snapshot, and which snapshots and backups it keeps.
//
// # What it promises
//
// Time is cut into slots, and a snapshot is due if the newest one is from an earlier slot. So a missed run is
// made up once, and summer time neither skips nor doubles a run. Retention counts only the periods that have a
// snapshot, so nothing expires by age. A time in the future counts for nothing, and is kept.
//
// # What it assumes
//
// The clocks of the API servers differ by less than a minute. The caller passes the present time.
//
// # Concurrency
//
// A Schedule never changes.
//
// # On the wire
//
// A Policy is JSON in etcd and in the API. A policy's snapshot is called auto:POLICY:20270102T020000Z.
package schedule
