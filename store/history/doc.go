// Package history keeps the last hour of each log's append rate, latency and store lag, of each
// volume's guest, and of the cluster's space, for display.
//
// # What it promises
//
// A [Table] takes reports that cover any span of time, and returns series with fixed steps. Each
// append counts in the steps that its report overlaps, in proportion, so a steady rate is shown as
// steady however the reports fall. A table has at most [MaxLogs] logs, with a bounded number of
// samples each; a log that does nothing takes no memory.
//
// # What it assumes
//
// All times are from one clock. The package reads none itself.
//
// # Concurrency
//
// A Table is safe for concurrent use.
//
// # On the wire
//
// Nothing: the history is lost with its process.
package history
