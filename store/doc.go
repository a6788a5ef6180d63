// Package store keeps the control plane's state in etcd. No other part of the control plane uses
// etcd.
//
// # What it promises
//
// Each change is one etcd transaction that compares everything the decision was based on, so any
// number of servers can share one etcd. If a call returns nil, the change was made. If it returns
// ErrUnavailable, or its context was cancelled, the change may have been made. With any other
// error, nothing was changed. Each call ends within Options.CallTimeout. When a change returns,
// this store's View includes it, unless the view lags by more than a second.
//
// If one etcd member is partitioned, calls continue with the other members after a short
// delay: reads are repeated, and so are writes that can't take effect twice.
//
// No decision depends on a wall clock; times in values are for display. etcd's leases
// determine when something expires. One exception errs on the safe side: the leader's clock may end
// a maintenance before its lease does (daemon_maintenance.go). Policies take snapshots by the
// leader's clock, but nothing expires by it.
//
// When a lease expires, etcd deletes only the keys attached to it: the live record of a daemon
// or of a writer. No replica is deleted.
//
// # What it assumes
//
// etcd is OldestEtcd or newer; Dial checks this. No other program writes below /graven/.
// Daemons persist their incarnation before they register with it.
//
// # Concurrency
//
// Store, View and Subscription are safe for concurrent use. Most calls need Run to be running:
// it updates the view and renews leases.
//
// # Layers
//
// Each package below store/internal imports only those that follow it:
//
//	protection    policies, the jobs that they create, and standbys
//	publications  published volumes: their agents, gateways and clients
//	jobs          jobs: their kinds, creation, claims, locks, reports and ends
//	restores      what a restored etcd has forgotten
//	copies        store disks, and the copies on them: placement, access, repair, moves
//	records       reads of logs and volumes, rights, idempotency keys
//	rollback      the cluster's identity and generation
//	view          the rows that all subjects share; release.go has the gate for new features
//	refuse        errors, and checks of IDs and names
//	txn           the transaction: deadline, retries, decoding, journal and commit
//	schema, etcd  the keys and the records; dialing, failover and leases
//
// The first five are subjects. Each has a Table, its part of the view, and a Service with its
// transactions. [Store] and [View] only delegate to them. This package has daemons, logs and volumes,
// whose transactions span the subjects: each subject adds its comparisons and writes to the same Txn.
//
// Types that these packages return to callers, such as [Snapshot] and [Job], are
// published here as aliases.
//
// # Files
//
// The first word of a file's name is its subject.
//
//	store.go, options.go     Store, its goroutines and its options
//	etcd.go, health.go       dialing and embedding etcd; etcd's alarms
//	model*.go, errors.go     what callers pass and receive
//	daemon*.go               registration, heartbeats, draining, maintenance and deletion of daemons
//	log_*.go                 creating, opening and deleting logs; writers, owners, replacements
//	volume.go, volume_*.go   creating, adopting, moving, resizing, renaming and deleting volumes
//	volume_snapshot*.go      the list of snapshots, and the tasks for a volume's gateway
//	volume_clone*.go         clones; volume_retire.go keeps a deleted origin for its clones
//	volume_flatten.go        releases the origins of a flattened clone
//	balance*.go              moves of copies and replicas
//	volume_hosts*.go         which host may serve a volume; live migration
//	task*.go                 the elected leader, and the tasks that it plans and starts
//	grant*.go                signing grants, and rotating their keys
//	journal*.go, outage*.go  the journal, and its entries about outages
//	servers*.go              API servers of different releases that share one etcd
//	view*.go                 the copy of etcd in memory, and the watch that updates it
//	event*.go                event streams
//	hostreport.go            what the hosts' managers report
//	activity*.go             rates of appends and of guests, for the history
//	quota*.go                quotas, and how transactions keep within them
//
// To see how a transaction is written, read RenameVolume in volume_rename.go: it reads, decides,
// and commits with comparisons, inside txn.DB.Run.
//
// # Guards
//
// "unchanged" means that the key still has the ModRevision that the same call has read, by a
// linearizable read.
//
//	transaction         compares
//	identity            the key is absent
//	new generation      the cluster's record unchanged
//	raise               the cluster's record unchanged; with UseRelease: no server is newer than the view
//	Register            daemon, live, pool, addresses and gone unchanged; space, if it is absent
//	Heartbeat           most write nothing; a rewrite of live: live unchanged, and each new
//	                    address unchanged
//	removal results     condemned and space unchanged
//	ReportDisk          live unchanged; the disk unchanged
//	DrainDisk           the disk unchanged
//	ForgetDisk          the disk unchanged; no newer copy set
//	Leave               live unchanged, then the lease is revoked
//	mark down           daemon unchanged, live absent; the leader's term
//	tell outages        no record newer than the view; for their ends: their records unchanged; the leader's term
//	SetDraining         daemon unchanged
//	SetMaintenance      the daemon not deleted
//	end a maintenance   the maintenance unchanged; the leader's term
//	DeleteDaemon        daemon and space unchanged, live absent, nothing condemned on it; no list of a volume's
//	                    copies newer than the view
//	GiveUpDaemon        daemon unchanged, live absent; no list of copies newer than the view
//	CreateLog           name absent; per daemon: record, live and space unchanged; the cluster's record
//	                    unchanged; key absent; with a volume: its name absent; with a clone: its origin's
//	                    volume, writer and list of snapshots unchanged, and no snapshot task newer than the view; in
//	                    place of a volume's log: the volume unchanged, and as DeleteLog; with an adopted volume, and
//	                    each deleted origin that comes with it: volume and retired record absent, no copy to be
//	                    removed, and the copies' daemons not deleted; the volume or the retired record of the first
//	                    origin that the cluster knows unchanged; with any other volume: its quotas unchanged
//	adopt a set         log unchanged; per daemon of a member that comes back: record, live and space
//	                    unchanged; the daemon of a replica that is condemned not given up; the
//	                    cluster's record unchanged
//	OpenLog             log and grant keys unchanged, writer unchanged or absent; the cluster's record
//	                    unchanged; key absent; a volume's: the volume unchanged, for a gateway its hosts,
//	                    and its queue of jobs unless the writer recovers
//	RotateKeys          grant keys unchanged
//	RetireKey           grant keys unchanged
//	let a key sign      grant keys unchanged; no live record is newer than the view in which none
//	                    lacked the key
//	next period         period unchanged
//	Renew               nothing is written, except when the lease was lost: log unchanged, writer absent; a
//	                    volume's queue of jobs unchanged
//	copies reported     log unchanged
//	CloseLog            log and writer unchanged
//	SetReplicas         log unchanged (and with it epoch, nonce and set version); the daemon of a replica
//	                    that is condemned not given up
//	StartReplacement    log unchanged; the learner's daemon: record, live and space unchanged; key absent;
//	                    a planned one: its operator unchanged and the leader's term
//	AbandonReplacement  log unchanged; the learner's daemon not given up
//	RecordLogEvent      log unchanged (and with it the writer); key absent
//	DeleteLog           log unchanged, writer absent; per daemon: not given up; with a clone: its origin
//	                    not deleted, or the retired record of that unchanged; with a volume that is
//	                    retired: the volume and its queue of jobs unchanged, and no clone newer than the view; with a volume that
//	                    has copies: these unchanged, and their daemons not deleted; by a handover: the
//	                    volume, both logs, their writers, and copies that get other rules unchanged
//	DeleteVolume        volume and its queue of jobs unchanged, writer absent, no clone is newer than the view
//	                    in which there was none; then as DeleteLog
//	DropOrigin          volume and the retired record unchanged; then what DeleteLog compares for a clone, and
//	                    for copies
//	ReleaseOrigins      volume and log unchanged, no clone is newer than the view in which there was none; then
//	                    what DeleteLog compares for a clone, or what DropOrigin compares
//	ReportVolume        log unchanged (and with it the writer)
//	change hosts        hosts, volume and writer unchanged
//	change publication  hosts unchanged; a new one: also volume, log, writer and queue of jobs; a gateway's
//	                    report or a new mapping: also the log; a host's first key: no hosts are newer than the view
//	RenameVolume        volume and writer unchanged, the new name absent
//	SetBlockSize        volume and writer unchanged
//	SetLimits           volume unchanged
//	ChangeVolume        volume unchanged, and all that its calls compare
//	SetVolumeKeys       volume unchanged, and the log (and with it its writer); the former key's rotations unchanged
//	SetPartlyPlain      volume unchanged, and the log (and with it its writer)
//	SetProtection       volume and its protection unchanged; each new policy not deleted
//	DeletePolicy        the policy unchanged; a volume that gets it rewrites it
//	ReserveGrowth       log (and with it the owners), the reserved growth and the quotas unchanged
//	SetLogOwner         log and writer unchanged; a volume's: the volume, its reserved growth and the quotas
//	                    of the new owner and groups unchanged, and its hosts if a client loses rights
//	MoveVolume          volume unchanged, no clone is newer than the view in which there was none; to the daemons'
//	                    disks: as CreateLog for the copies
//	VolumeArrived       volume and log unchanged (and with it the writer); from the daemons' disks: the set
//	                    unchanged, and the daemons of its copies not deleted
//	SetCopyPolicy       volume and log unchanged; the set unchanged
//	MoveCopy            no task that moves a copy newer than the view
//	ChangeCopies        log unchanged (and with it the writer); the set unchanged; the daemon of a copy that
//	                    comes or goes not deleted
//	ReportSnapshots     log unchanged (and with it the writer); the list of snapshots and the task unchanged;
//	                    if the disk has another size: the volume unchanged; with a clone's task: the clone
//	                    unchanged
//	add snapshot task   key absent
//	OfferTransfer       key absent
//	AcceptTransfer      the transfer unchanged
//	CreateJob           the queues unchanged; key absent; with If-Match: the volume unchanged; an exclusive
//	                    job: logs, writers, hosts and the cluster's record unchanged, and no server newer than
//	                    the view
//	ClaimJob            job unchanged
//	ReportJob           job unchanged (and with it the owner)
//	end a job           job and its queues unchanged
//	CancelOperator      operator unchanged, or as AbandonReplacement
//	operator result     operator unchanged
//	SetOperatorLimits   the planner's record unchanged
//	begin operator      operator unchanged; its daemon and log not deleted; the leader's term
//	queue operator      operator unchanged; the leader's term
//	drop operator       operator unchanged; the leader's term
//	end operator        operator unchanged, or as AbandonReplacement; the leader's term
//
// Each transaction that a job's owner causes also compares the owner's claim; see [JobScope].
//
// The transaction that creates a log or a daemon record stores its owner. Later calls compare
// the caller with it, and the owner never changes while the record exists.
//
// After a failed comparison the call reads again and retries a few times, with jitter; then it
// returns ErrConflict. Each call resolves a log's name only once, so that it can't change
// another log that was given the name meanwhile.
//
// TestRaces runs a conflicting change right before each of these transactions. TestMutation
// removes each comparison, and TestRaces must then fail.
//
// # Replacing a replica
//
// A log's record lists its replica set and at most one learner. The learner names the replica that
// it replaces, and counts towards no quorum. StartReplacement adds the learner and reserves its
// bytes. One transaction ends the replacement, in either of two ways:
//
//   - SetReplicas promotes the learner, removes the replaced replica, and raises the set version.
//   - SetReplicas or AbandonReplacement removes the learner.
//
// The same transaction condemns the removed replica, and writes the journal entry. A replica ID is
// never used again, so a learner that is not in the record can never be promoted.
//
// If the log has no writer, the learner's daemon recovers the log. That step has no record of its
// own: it follows from the log's record and the absent lease.
//
// # Copies
//
// One rule (view/log_copies.go) decides which replicas count as complete copies of a log: the daemon is
// live and has the whole replica, the replica is present, and it does not lag. The writer knows
// which replicas lag. It reports a change with its next renewal, and the final state when it
// closes the log, so the information is up to three renewals old. If the writer disappears, the
// daemons' reports are compared: a replica lags if its durable LSN is below that of an ack
// quorum, where replicas without a report count towards that quorum. A daemon's report takes
// effect with its next heartbeat.
//
// # Events
//
// Events come from etcd's history. When a key of a daemon, log or task changes, subscribers get an
// event with the object as the view has it when they read the event. The states of a daemon's logs
// and of the volumes with copies on its disk, and the removals that it still has to do, depend on
// its live record and have no key of their own. Their events follow the daemon's event, with the
// same revision, and are created one by one when they are read. A subscriber therefore needs memory
// for at most Options.SubscriberBuffer changes, however many replicas a daemon has.
//
// # Tasks
//
// In exported names, the API and etcd, a task is called an operator. One server, elected through
// etcd, plans tasks (package planner) and starts them. Each of its writes compares the key of its
// election, so a former leader can't write. The transaction that adds a learner also writes the
// task of the replacement, and the transaction that promotes or removes the learner ends that task,
// so the two records always agree. Any server hands a recovery or a scrub to the daemon, with each
// answer to a heartbeat, until the daemon has reported the result. The task to remove a condemned
// replica has no record of its own: it follows from the replica's key.
//
// For a daemon that was given up as lost, no space is accounted: its condemned replicas are
// dropped, and later ones are not recorded. The logs still list its replicas, as unknown, until
// others have replaced them.
//
// # Snapshots
//
// A volume's snapshots are stored in its log, and only its gateway can change them. etcd has a copy
// of the list of snapshots, and the clients' tasks. Any server can write a client's task and wait
// for the result, and any server can deliver the task in response to the gateway's long poll; the
// view wakes both. The transaction that records the task's result also records the new list. If the
// client gives up, the server removes the task; if the server dies, the task's lease expires. In
// both cases the gateway may still carry out a task that it has already received.
//
// A resize works the same way: the gateway resizes the disk, and reports the size with the list.
//
// # Hosts
//
// Package hostlist has the rules for a volume's list of hosts. The list has its own key. The transaction in which a
// gateway opens the log also changes the list. A list of an earlier cluster generation counts as empty. The log's
// record says whether a command has changed the disk since a gateway last opened the log.
//
// # Publications
//
// The record of a volume's hosts also has its publication, and the roster of its clients. Only the
// assigned agent opens the log, and nothing rewrites, renames or deletes the volume. A change of the
// roster is recorded first, and succeeds when the log's writer has confirmed it. After a restore of
// etcd, a gateway that still runs reports its assignment and its roster again.
//
// Clients know a volume only by its name. So a volume that is renamed or deleted leaves its roster
// under that name, and the next volume of the name refuses those clients. Only the volume that has
// a name writes or takes that record, and compares its own record when it does.
//
// # Clones
//
// A clone shares the objects of a snapshot of another volume, its origin, so the origin's gateway
// must hold that snapshot. The transaction that creates the clone also writes a clone record under
// the origin's key, which prevents the origin's deletion. Any server delivers the record to the
// origin's gateway as a task, until the gateway reports that it holds the snapshot; by then, the
// gateway's checkpoint is registered. The transaction that deletes the clone marks the record as
// deleted, and the record is removed when the gateway reports that it has released the snapshot.
// Both tasks are idempotent.
//
// A flatten ends the same way, but the volume stays. Its writer asks for the release when a
// checkpoint without shared objects is registered, and the volume must have no clones of its own.
// So the job or the writer that begins a flatten compares that there is no new clone, and a new
// clone compares that its origin has neither.
//
// A snapshot is not deleted while a clone awaits its hold (volume_clone_waiting.go). Once a client
// has requested the snapshot's deletion, or the writer has announced it, the snapshot can't be
// cloned any more, and the holds for waiting clones precede all other tasks.
//
// # Jobs
//
// A job is a record that outlives its creator and its owners. An owner holds a claim, which expires
// with a lease; then the next owner repeats the work. These rules make a repetition safe:
//
//   - What a job creates gets an ID from the job's record, so the next owner recognizes it.
//   - An exclusive job, such as a rollback, locks its volumes from the transaction that creates it to
//     the transaction that ends it. The lock does not end with a claim, so a repetition finds no later
//     writes. The job is refused while a guest may be using a volume.
//   - A former owner can neither change etcd nor report. If it still has the log open, it loses the
//     log's lease, and the next open fences it.
//   - A job that has begun is never called cancelled, unless its owner can stop at any point. It can
//     only be abandoned, with an unknown outcome.
//   - A cancelled restore keeps its lock until an owner has undone its work (jobs/failed.go).
//   - An upload is never repeated. Its second owner only frees the received data (jobs/failed.go).
//   - No job survives a restore of etcd, which could revive a job that has ended. For a minute after
//     a restore, while gateways register again, exclusive jobs are refused.
//
// Each volume has a queue of its unfinished jobs. A job runs when only a long job is ahead of it. The
// view decides who may claim a job (jobs/offer.go); a wrong choice costs only time, because the owner
// needs the volume's log or its gateway like any client. No agent gets a job whose volume lacks its
// disks or replicas (jobs/unavailable.go), and the answer to a renewal tells an agent to give it back.
//
// No deletion begins while the volume has a job, except by that job's owner.
//
// # Journal
//
// The transaction that makes a change also writes its journal entry, with the principal and the
// origin from the context. These have an entry: creating, opening and deleting a log, the steps
// of a replacement, first registrations, drains, maintenances, deletions of daemons, changes of the grant
// keys, and a new cluster generation. Refused registrations and heartbeats change nothing, so
// their entries are written separately: the first of each host and kind at once; later ones are
// counted and written once per RefusalWindow. All servers trim the journal. Each class of kinds
// has its own limits for entries and bytes, so no class displaces another. The entries with the
// lowest revisions are removed first.
//
// Daemons, quorums, gateways and object stores become unavailable without a transaction, so the
// leader writes the entries about their outages (outage.go). The records of outages, of stopped
// daemons and of activity are only for display.
//
// # Grants
//
// All grant keys are stored in one value, so a change compares one key. A grant key is published,
// then signs, then only verifies, and is retired. It starts to sign in the first transaction at
// which no live daemon lacks it: daemons report the version of the keys on their disk, a daemon
// with an older version gets the newest with each answer, and a daemon that registers gets them
// after its live record is written. The store has private keys only for the published key and
// for the signing key.
//
// A grant names the period in which it was created. A server starts the next period when the
// current one has lasted for Options.GrantPeriod on the server's monotonic clock. If several
// servers do so, only one succeeds, and no period gets shorter. See docs/operate/security.md.
//
// # Cluster generations
//
// An etcd that was restored from a backup does not know the epochs that it assigned after the
// backup. The first server that detects a rollback raises the cluster generation (a "life" in
// the API and in JSON), and OpenLog assigns no epoch below generation·2^40. A rollback is detected
// in one of three ways:
//
//   - etcd's cluster ID differs from the recorded one. etcd derives the ID from its members'
//     peer URLs and from --initial-cluster-token, so restore with a new token;
//   - etcd's revision is lower than one that a server has already seen (a copied data folder, or
//     the old token): a linearizable read never returns a lower one;
//   - a daemon sends a revision watermark above etcd's revision. This works even if all servers
//     were restarted. Each answer to a daemon has a watermark: generation and revision, with an
//     HMAC that only servers can create. The daemon sends the highest one back when it registers
//     and with its heartbeats, and so does each gateway that it starts. A watermark can end only its
//     own generation. It also names the last change of a published volume's clients, which etcd
//     must have even if it has passed the revision.
//
// Every read and write of this package checks the first two, and so does a check once a second.
// If none detects the rollback, the replicas still do: the epochs that they know arrive as
// min_epoch. It is accepted up to MaxEpochJump above what the record, the daemons' reports and a
// few generations explain. If a record has nevertheless reached the last epoch, it returns to
// the epochs that the replicas have promised, as their daemons report them. This is safe: the
// replicas decide who may write, and refuse an epoch that is too low. Other servers learn of a
// new generation from the cluster's record, which is part of every read; transactions that
// depend on the generation compare it.
//
// With a new generation the view is rebuilt, because its watch would wait for future revisions;
// event streams end with ErrCompacted; and every daemon must register again, with its whole
// inventory. The next open of a log takes a record of an earlier generation into the current
// one: replicas that the record calls allocated may hold records by now, so they become present,
// and those that can't be found are unknown. A log that was never opened before the backup has no
// data then, and can only be deleted.
//
// Replicas that know a newer replica set than the log's record show it by their seals, which
// daemons report when they register. OpenLog, StartReplacement and DeleteLog first adopt that set
// in a transaction of its own: quarantined members that exactly one daemon has belong to the log
// again, and replicas outside the newer set are condemned. The caller can't influence this: a
// seal counts only if it comes from a replica that the record names, on the daemon that it names,
// or from an ack quorum of the new members. If some members can't be found, the call returns
// ErrSetBehind, because it is not safe to continue with the old set. Only an open that may rewrite a
// volume, such as a recovery, takes them for lost, if a quorum of the newer set is left. The leader adopts the set of an
// unreconciled volume whose log is unavailable by its record, since agents don't open such a log.
//
// # Restored records
//
// The transaction that starts a generation also writes a key whose revision tells restored volumes
// from later ones. A restored volume is unreconciled until a client has sent what its object store
// says (restores/volumes.go), and can't be deleted or moved until then. Its list of snapshots proves no
// absence meanwhile. Servers never read a store.
// ReconcileVolume compares that the volume and its earlier result are unchanged. Only a user ends a
// difference, by setting the value; the same transaction rewrites the result. Unknown clones get
// ordinary clone records (restores/clones.go).
//
// A writer that etcd has forgotten repeats its open request with a renewal. RegisterWriter records
// that writer if the daemons confirm its epoch, and compares that the log is unchanged. Until then,
// the daemons' reports of connected writers refuse deletions, commands and adoptions (restores/writers.go).
//
// # Leases
//
// Only its holder renews a lease, and a renewal causes no raft write. If a writer has lost its
// lease and no other client has opened the log since, the writer's next Renew grants a new lease
// in the same epoch. This is safe: the lease only prevents other clients from opening the log
// without a takeover, and the replicas decide which writer may write.
package store
