// Package scatter counts which disks share data.
//
// # What it promises
//
// A disk's scatter width is the number of other disks with which it shares parts (Cidon et al., "Copysets", USENIX ATC
// 2013). A wider disk is rebuilt faster; a narrower disk loses data less often when several disks fail at once. [Graph.Excess]
// says by how much a placement would exceed the target width. Parts with two and with three copies are counted apart.
//
// # What it assumes
//
// Each Remove repeats the arguments of an earlier Add.
//
// # Concurrency
//
// The caller locks a Graph.
package scatter
