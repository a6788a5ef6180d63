// Package agent is the replica daemon: one process that serves the replicas in
// one pool, renews its lease with the control plane, and carries out the tasks
// that the control plane assigns to it.
//
// # What it promises
//
// An agent acknowledges only what is persistent on its pool's medium. It serves
// writers as soon as it listens, with the grant keys that it has on disk. While
// the control plane is unreachable, the agent continues to serve and retries its
// registration.
//
// One process serves a pool at a time, under the daemon ID and in the cluster
// that the pool was bound to at its first registration. The incarnation counts the
// starts; it is stored in the pool before the agent registers with it. An
// agent that the control plane rejects permanently (a newer process of the daemon,
// another pool, an older copy of the pool, a deleted daemon, another cluster)
// stops serving and ends with an error that says what to do.
//
// A goroutine of its own renews the lease. It takes no lock that is held during
// I/O, so a slow medium does not look like a dead host. A medium that does not
// respond is reported as degraded, one that has failed as read-only.
//
// The agent creates the replicas of new logs before a writer needs them, at
// Options.CreateRate at most. If a writer connects earlier, the agent writes the rest
// without pauses.
//
// In a thin pool, the agent frees the space of a ring a minute after its writer has left,
// or earlier if another log needs the space to open. It does so only if the control plane
// says that the log has no writer.
//
// The agent deletes a replica only if the control plane has condemned it by its
// replica ID. A lost lease deletes nothing. A replica that the control plane does
// not know is quarantined: it is kept, counted and logged, but not served.
//
// A log without a writer whose replica is to be replaced is recovered by the
// learner's agent. It opens the log as a writer, fills the learner, has it
// added to the replica set, and closes the log. It recovers one log at a time and
// uses as much memory as that log's capacity, up to Options.RecoverBytes. If a
// client opens the log, the agent yields at once, and the client's writer completes
// the replacement. A recovery that fails is reported with its reason, and retried
// after a backoff of up to a minute.
//
// The agent scrubs the pool at Options.ScrubRate when the control plane asks for it,
// and on its own if that has not happened for Options.ScrubEvery. A damaged replica
// is reported as suspect, with LSN and reason, until it is repaired. To repair it,
// the agent ends its writer's session: the writer reconnects, the fence finds what
// is lost, and the writer sends it again from its mirror, which holds everything
// from the trim LSN on. Without a writer, the next open repairs it. In a read-only
// pool no session is ended.
//
// With Options.StoreDir the agent offers a store disk, where gateways keep copies of volumes; see
// package volume/copies. It reports the disk to the control plane, and removes a copy only if the
// control plane says so. A disk that can't be used is reported and tried again; the replicas are
// served all the same. The agent audits copies when the control plane asks for that, and reports the
// objects that they lack. It also tests whether it can connect to disks of other daemons that the
// control plane names, since these can't find that out from their own hosts.
//
// With Options.TLS a session must prove the key that its grant names, and readers
// need a grant, too: see docs/operate/security.md. The agent stores a new grant key on disk
// before it reports the key as known. The control plane signs with it only then.
//
// # What it assumes
//
// Without Options.TLS, any client that has a valid grant can write, and any client
// that can connect can read. No other program writes to the pool's folder.
//
// # Concurrency
//
// New, then Run once. The accessors and Close may be called from any goroutine.
//
// # On media and on the wire
//
// Options.Dir holds the file pool (see pmemlog) and three more. The file grant-keys.json,
//
//	{"version":0,"cluster_id":"…","keys_version":3,
//	 "grant_keys":{"<key ID>":"<base64>"},"retired_keys":{…}}
//
// holds the newest keys, and the retired ones, which are valid for reconnecting
// only. A key's ID is its checksum. If the file is damaged, the agent waits for the
// next registration before it serves writers. The file
// etcd-mark.json,
//
//	{"version":0,"cluster_id":"…","etcd_mark":{"life":0,"revision":48213,"proof":"…"}}
//
// holds the highest revision watermark that the control plane has sent, or one that
// is up to a minute older. The agent sends it to every server, which can then detect
// that etcd was rolled back. If the file is damaged, a rollback during the agent's
// downtime is not detected.
//
// The file store-disk.json,
//
//	{"version":0,"dir":"/var/lib/graven/store","disk":{"disk":"<ID>","opens":4}}
//
// tells the store disk from its older images, and a folder whose file system is not mounted from a
// wrong one. If it is damaged, neither is detected at the next start. "others" has further disks by
// their folders, and "replaced" the last 64 disks whose folders got new disks. A disk is known by its
// ID, so it may move to any folder.
//
// Writers speak rdmaio/tcp to the agent. The agent speaks HTTP to the control plane,
// as package openapi defines.
package agent
