// Package kernel gives this host's kernel a disk that stands on a volume's gateway, and outlasts it.
//
// # What it promises
//
// While there is no gateway, requests to the disk wait, and those without an answer are repeated at the next one. That is harmless, since a gateway
// settles what a former connection has left before it serves the next.
//
// One process keeps each disk ([Keep]). With the driver ublk, it passes requests on to the gateway. With nbd, the kernel talks to the gateway itself,
// and the keeper only hands it new connections. The keeper may end at any time: the disk stays, and the next keeper finds it by a random token that
// the kernel stores with it.
//
// A disk is lost when its volume was deleted, has shrunk, has been on another host, or was changed by a command. The kernel
// has older contents in its cache then, so the keeper takes the disk away, and all its requests fail.
//
// When the host shuts down, the keeper ends the processes that still use the disk, and unmounts its file systems in all namespaces, before it removes it.
//
// # What it assumes
//
// The process is root in the host's namespaces. The folders of [Disk] don't outlast a restart of the host.
//
// # Concurrency
//
// Locks in a disk's folder admit one keeper, and one caller between [Disk.Lock] and its end.
//
// # On the medium
//
// A disk's folder has record.json, a [Record]; the link disk to the device; and the socket control. A caller sends one byte there, and the keeper answers
// with the record.
package kernel
