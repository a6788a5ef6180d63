// Package soak tests the whole cluster under load and faults. Many clients work on a
// cluster of real processes. Meanwhile these processes are killed, suspended and restarted,
// daemons are drained, lost and replaced, and the planner reacts to all that. In the end
// the package compares all records, exactly.
//
// # What it promises
//
// [Run] starts etcd members, API servers and agents. For a given time, clients create,
// delete, open, take over, append to, trim and read logs. They replace replicas, cancel
// replacements, drain daemons, and pause and cancel tasks.
//
// Run checks:
//
//   - At every revision of etcd: the bytes reserved on each daemon are those of its
//     replicas, including the ones still to be removed. Each log has its name, and each
//     name its log. No replica is in two places. No epoch falls. Each learner has a running
//     task, and each running task with a learner is named by it. Planned tasks stay within
//     the planner's limits. Only daemons that were removed as lost may have replicas and no
//     record (see ledger).
//   - Records: each later open reads every record that was acknowledged, or read once, at
//     the same LSN, and no other (see history).
//   - Names: creates, deletes and opens are linearizable (checked with porcupine).
//   - When all work has ended: the sums of every API server, the recorded replicas and the
//     regions in the pools agree to the byte. No replica is left to be removed, and there
//     is no learner, writer, running task, or lease without a key.
//   - A daemon that was removed as lost is refused when it returns.
//   - Every kind of operation and fault has happened, if the time was long enough: a run in
//     which no daemon was drained, lost or killed proves nothing (see floor).
//   - No process ends on its own, has a data race, panics or returns status 500.
//
// Each violation is a line in [Report.Differences]. The same seed repeats the choices, but
// not the timing.
//
// # What it assumes
//
// The programs graven and etcd are in the PATH (see fleet). Run waits for conditions, not
// for fixed times. The only times are those of the faults, and a limit for expected events.
//
// # Concurrency
//
// Run may be called concurrently for different folders.
//
// # On the wire and in etcd
//
// The package reads the records that store/internal/schema describes, with its own types: with those
// of store it could not notice a mistake in them.
package soak
