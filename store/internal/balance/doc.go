// Package balance chooses moves that fill bins evenly. A bin is a store disk or a pool, and its items are
// copies of volumes or replicas of logs.
//
// # What it promises
//
// A bin's fill is the used share of its capacity, divided by its weight. A bin is unbalanced if its fill
// differs from the mean by more than the tolerance.
//
//   - A move involves a bin that has been unbalanced for the delay.
//   - A move leaves its target no fuller than its source. So each move lowers the sum of used × fill over all
//     bins: balancing ends, and never returns to an earlier state.
//   - Items go from above the mean to below the mean, so few items move twice. Placement rules can
//     divide the bins into groups with different means. So when nothing else moves, items also go
//     between bins whose fills differ by twice the tolerance.
//   - A bin takes part in one move at a time, as source, target or partner.
//
// # What it assumes
//
// The caller counts running moves as finished in [Bin.Used], and marks their bins as busy.
//
// # Concurrency
//
// One goroutine uses a Balancer. A Balancer reads no clock, and uses no randomness.
//
// # On the wire
//
// Nothing.
package balance
