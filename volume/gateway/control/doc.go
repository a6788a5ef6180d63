// Package control tells the control plane how a volume's gateway is doing, and takes snapshots for the control plane's clients.
//
// # What it promises
//
// A report is sent soon after something has gone wrong or right again with the volume's store, and otherwise once in a
// while if the numbers have changed. A control plane that can't be reached never disturbs the volume. [NotOpened] reports on a
// volume that can't be opened; the control plane keeps that until a gateway has opened it.
//
// [Snapshots] always has one request open, with which a server hands it the next task: snapshots, the disk's size, and
// what clones need. It deletes no snapshot before that is held for all clones that the control plane has accepted.
//
// [Hosts] reads and changes the volume's list of hosts. [NoGuest] finds guests that wait for a gateway in it.
//
// # What it assumes
//
// Except for Hosts, the gateway has opened the volume's log, whose writer it names in each report.
//
// # Concurrency
//
// A [Reporter] and [Hosts] are safe for concurrent use. A [Snapshots] belongs to one goroutine.
package control
