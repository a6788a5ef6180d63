// Package schema defines the keys under which the control plane keeps its state in etcd, and the
// records that are stored there. Package store has the transactions that change the records.
//
// # What it promises
//
// Servers of different releases share one etcd, so keys and JSON member names never change.
// testdata/records.txt pins them. [Decode] refuses a schema version that this program does not
// know, so a server never misreads a newer record.
//
// Package store publishes some types of this package as aliases: those whose names don't end in
// "Record", except for Header, RingKey, CloneState and OutageKind.
//
// # What it assumes
//
// A server of the previous release drops unknown members when it rewrites a record. The transaction that writes a new
// member which must survive therefore raises the cluster's record to [RaisedClusterVersion].
//
// # Concurrency
//
// The package has no state and does no I/O. Records are plain values without locks.
//
// # In etcd
//
// All keys begin with /graven/. All values except those of the election are JSON objects that
// begin with a [Header]. The TTLs are those of store.Options. Only the revision of the key
// "placed" matters: it serializes the placement of large copies.
//
//	key                            value                  lifetime
//	cluster                        ClusterRecord          permanent
//	keys/grant                     KeyRingRecord          permanent
//	keys/period                    PeriodRecord           permanent
//	keys/marks                     WatermarkKeyRecord     permanent
//	servers/<lease>                ServerRecord           the server's lease
//	election/<lease>               a server's name        the server's lease
//	idem/<key>                     IdempotencyRecord      at least IdempotencyTTL
//	idem/<key>/of/<caller>         IdempotencyRecord      the same, if another caller has idem/<key>
//	idem/download/<snapshot>       Header                 while a server sends that snapshot
//
//	daemons/<daemon>               DaemonRecord           until the daemon is deleted
//	live/<daemon>                  LiveRecord             the daemon's lease
//	space/<daemon>                 SpaceRecord            the daemon's
//	pools/<pool>                   OwnerRecord            the daemon's
//	addresses/<host:port>          OwnerRecord            the daemon's lease
//	addresses/rdma/<host:port>     OwnerRecord            the daemon's lease
//	gone/<daemon>                  GoneRecord             at least IdempotencyTTL; permanent if lost
//	stopped/<daemon>               StoppedRecord          a journal entry's
//	maintenance/<daemon>           MaintenanceRecord      until the maintenance ends; it has its own lease
//	stores/<daemon>[:<number>]     DiskRecord             the daemon's
//	storechanges/<as in stores>    DiskChangesRecord      until the full report is rewritten
//
//	logs/<log>                     LogRecord              until the log is deleted
//	lognames/<name>                LogNameRecord          the log's
//	writers/<log>                  WriterRecord           the writer's lease
//	condemned/<daemon>/<replica>   CondemnedRecord        until the daemon confirms the removal
//
//	volumes/<volume>               VolumeRecord           until the volume is deleted
//	volumenames/<name>             VolumeNameRecord       the volume's
//	blocksizes/<volume>            BlockSizeRecord        the volume's
//	limits/<volume>                LimitsRecord           the volume's
//	growth/<volume>                GrowthRecord           the writer's lease, or that of a gateway's task
//	policies/<name>                PolicyRecord           until an admin removes it
//	protection/<volume>            ProtectionRecord       the volume's
//	quotas/<kind>/<name>           QuotaRecord            until an admin removes it
//	rotations/<master key>         RotationRecord         until a volume is rotated to that key
//	volumereports/<volume>         VolumeReportRecord     the volume's
//	proxies/<daemon>               ProxyRecord            the daemon's lease
//	formerclients/<name>           FormerClientsRecord    until the next volume of that name takes it
//	hosts/<volume>                 HostsRecord            the volume's
//	gateways/<volume>/<entry>      GatewayRecord          one minute
//	snapshots/<volume>             SnapshotsRecord        the volume's
//	snapshotchanges/<volume>       SnapshotChangesRecord  until the full list is rewritten
//	snapshottasks/<volume>/<task>  SnapshotTaskRecord     at least 30 s, unless the client gives up
//	transfers/<id>                 TransferRecord         at least 30 s, unless the server removes it
//	clones/<origin>/<clone>        CloneRecord            until the origin releases the snapshot
//	retired/<volume>               RetiredRecord          until the last clone is deleted
//	copies/<volume>                CopySetRecord          the volume's, or its RetiredRecord's
//	placed                         Header                 permanent
//	unneeded/<daemon>/<copy>       UnneededRecord         until the daemon stops reporting the copy
//
//	jobs/<UUIDv7>                  JobRecord              1 to 2 days after the job ends, unless trimmed
//	jobowners/<job>                JobOwnerRecord         the owner's lease
//	jobdeadlines/<job>             Header                 until the job's deadline, or its end
//	jobqueues/<volume>             JobQueueRecord         while the volume has unfinished jobs
//	jobqueues/new/<name>           JobQueueRecord         while a job creates a volume of that name
//	jobagents/<daemon>             JobAgentRecord         the daemon's lease
//	restored                       Header                 one minute from the start of a cluster generation
//	lastrestore                    Header                 permanent; keys of lower revisions are from a backup
//	lastroster                     Header                 permanent; rewritten with each change of a volume's clients
//	reconciled/<volume>            ReconciledRecord       the volume's
//
//	operators/<task>               TaskRecord             at least OperatorTTL after the task ends
//	planner                        PlannerRecord          permanent
//	events/<UUIDv7>                JournalRecord          1 to 2 JournalTTL, unless trimmed
//	outages/<UUID>                 OutageRecord           until all of its outages have ended
//	activity/<server>              ActivityRecord         at least 10 minutes
//	certificates/<server>          CertificatesRecord     at least a minute
package schema
