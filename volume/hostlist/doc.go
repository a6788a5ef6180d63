// Package hostlist decides on which host a volume is: the rules by which the control plane changes a volume's list of hosts, and those by
// which gateways obey it.
//
// # What it promises
//
// A list has one host, or two during a live migration. Only a listed host opens the volume's log. The first may always do that, and fences
// the other. The second does it when its guest writes, which removes the first from the list; or for its guest's reads, while no gateway has the
// log. So a migration that fails needs no step, and a guest that was left behind can't write.
//
// A command pins an entry: it stays until another command removes it. A gateway that enters its host itself does not pin it. Another host can
// replace such an entry, if that has a client while no gateway has the log, unless the last gateway has ended under its clients.
//
// A command does not change the disk while a listed host may have clients ([List.User]). Clients that it could not know of are left behind.
//
// # What it assumes
//
// The caller changes list and log in one transaction. The log's replicas, not this list, keep a second writer out: a gateway that has lost its
// place may learn of it late.
//
// # Concurrency
//
// No function changes its arguments.
package hostlist
