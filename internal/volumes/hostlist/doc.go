// Package hostlist decides which host serves a volume. It has the rules by which the control plane
// changes a volume's list of hosts, and the rules by which gateways follow the list.
//
// # What it promises
//
// A list has one host, or two during a live migration: the source and the target. Only a listed
// host opens the volume's log. The source may always open the log, and so fences the target. The
// target opens the log when its guest writes, which removes the source from the list, or when its
// guest reads while no gateway has the log open. So a failed migration needs no cleanup, and a
// stale guest can't write.
//
// A command pins an entry, which then remains until another command removes it. An entry that a
// gateway adds for its own host is not pinned. Another host can replace an unpinned entry if that
// host has a client and no gateway has the log open, unless the last gateway stopped while it still
// had clients.
//
// A command does not change the disk while a listed host may have clients ([List.User]). Clients
// that the command could not detect become stale.
//
// A client is served again only if no other writer has come between ([Gateway.Stale]). The gateway
// judges its clients by the volume's [Tenure], and its open succeeds only under that tenure.
//
// # What it assumes
//
// The caller changes the list and the log in one transaction. The log's replicas fence a second
// writer, not this list: a gateway may learn late that its host was removed.
//
// # Concurrency
//
// No function changes its arguments.
package hostlist
