// Package planner decides which tasks the control plane schedules without being asked: it replaces
// replicas, drains daemons, recovers logs and scrubs pools. Given a view of the cluster, the limits
// and the time, it returns the tasks to start, to end and to list as waiting. In this package's API
// a task is called an Operator, and one that is wanted a Step.
//
// # What it promises
//
// It replaces a replica if its daemon has been down for longer than the grace time, was removed as
// lost, takes no writes or is being drained. It also replaces a replica that is missing, that stays
// damaged or behind although its writer should have repaired it, that shares a failure domain with
// another one, or whose daemon lacks a required label. It recovers a log without a writer if its
// replicas differ, or if one of them is damaged or behind. It scrubs each daemon's pool at regular intervals.
//
//   - It never touches the last copies: a task starts only if the log can be opened without data
//     loss.
//   - It starts no task that can't finish. With a writer, an ack quorum of the new replica set must
//     take writes; without one, an ack quorum of the current set. The view doesn't say whether a
//     writer is still opening the log.
//   - For each log it lists the most urgent task that can't start yet, and what it waits for. If no
//     daemon is suitable for that task, the log's other tasks may start before it.
//   - A new replica never shares a failure domain with a replica that stays. At most one task at a
//     time works on a log.
//   - It never exceeds the limits on running tasks, per daemon and in total. While too many daemons
//     are down, or tasks are paused, it starts none. While too many are down, the grace times of
//     those daemons don't run either.
//   - The time of a condition runs from when the planner first sees it, and restarts when the
//     condition ends. So a short outage starts no task. A new leader begins with a new Planner, which
//     restarts all times.
//   - A maintenance postpones the replacement of a replica that is down, behind or misplaced. The times
//     of these conditions run meanwhile.
//   - If nothing else changes and every task is carried out, it eventually wants no more tasks.
//   - It retries a failed task with increasing pauses, and a cancelled one after an hour. If the
//     reason has ended and occurs again, it doesn't wait for that pause.
//
// # What it assumes
//
// The view is consistent, and lists daemons and logs in a stable order. It may be outdated, so the
// caller must check that everything a decision depends on is unchanged before it carries it out.
//
// # Concurrency
//
// One goroutine uses a Planner. A Planner reads no clock, and its only randomness is its seed.
//
// # On the wire
//
// Nothing.
package planner
