// Package manager makes a host part of a cluster, and keeps it so: it is `graven cluster`, and the
// service `graven manager` that runs as root on each host. Neither API servers nor the data plane
// depend on a running manager.
//
// # State
//
// Each host has a state file, and a key that only root can read. etcd has a record for each host,
// outside the keys of package store. The hosts with a seat in etcd also have the authorities' keys.
//
// Every few seconds a manager asks a voting member for the plan, and makes its host match it:
// certificates, settings files, and the services that its seat needs. The manager on etcd's leader
// changes the seats, by the rules of package seats. Commands and the service hold the machine's lock
// for each change, and save the state so that every step can be repeated.
//
// # Trust
//
// Managers talk JSON over HTTPS. Each presents the certificate of the admin root@HOST, which also
// names the host's address. A new host trusts only the authority whose hash is in its token, and sends
// the token's secret only to such a certificate. A member binds the token to the host's key in one
// transaction. From then on the key identifies the host, also after its certificate has expired.
// Private keys never leave their host, except those of the authorities, which go to hosts with a seat.
// All of a host's certificates name its key, and the change that takes a key out of the records revokes it.
//
// The files of backup targets and master keys go from manager to manager; etcd has only their hashes.
//
// # Restores
//
// A restore begins a new generation with one member. A manager that hears of a later generation stops
// its etcd and API server, and sets its data aside, so that former members can't form a second
// majority. At boot it asks its peers before etcd starts. A host that the restored records lack is
// recorded again if its certificate is valid and it had joined before the restore. A restore on a new
// host takes its peers from the backup. Each hello carries the sender's generation, so they find that host.
//
// A recovery kit has the authorities, the access and the secrets' files. It begins a restore on a new host, or a new
// cluster. etcd has only short hashes of what the newest kit contains, by which the managers report an outdated kit.
//
// # Hosts that return
//
// A host that is down can be replaced under its name, with a new key and any address. Its daemon is
// known by its pool: with a pool that the cluster takes, the new host keeps the daemon's ID.
package manager
