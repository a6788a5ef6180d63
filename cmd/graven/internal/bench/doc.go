// Package bench measures what `graven bench` reports: a volume, a replicated log beside a bare exchange of the same
// bytes, and a takeover. The benchmarks that only developers use are in tools/bench.
//
// # What it promises
//
// Volume, Log, Fabric and Failover measure, and return figures that the program shows as text or as
// JSON. Subjects that are compared are measured in the same run, in turns. What a measurement
// creates is removed at its end: files, processes, and logs of a running cluster.
//
// # What it assumes
//
// The options are valid: cmd/graven checks them, because an error names the flag. The program
// provides a [Host], by which the package starts `graven dev` and `graven bench serve`, and
// opens logs. Other load on the machine changes the figures.
//
// # Concurrency
//
// One benchmark at a time, or the figures are wrong.
//
// # On the wire
//
// The bare exchange sends blocks of one size over TCP. [Serve] answers 64 bytes for each.
package bench
