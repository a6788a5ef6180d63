// Package figures measures those figures of docs/reference/benchmarks.md that need a cluster of
// processes and fio. Each benchmark is named after its section, and prints the median and the range
// of each figure. A benchmark fails if a command or a request fails, and never for its speed.
//
// The benchmarks take minutes, and some need root for namespaces, so they run only with -figures.
package figures
