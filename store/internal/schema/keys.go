package schema

import "strings"

// The tables. A key consists of Prefix, a table, and usually a slash and an ID.
const (
	TableCluster         = "cluster"
	TableDaemons         = "daemons"
	TableLive            = "live"
	TableSpace           = "space"
	TablePools           = "pools"
	TableAddresses       = "addresses"
	TableGone            = "gone"
	TableLogs            = "logs"
	TableLogNames        = "lognames"
	TableWriters         = "writers"
	TableVolumes         = "volumes"
	TableVolumeNames     = "volumenames"
	TableVolumeReports   = "volumereports"
	TableBlockSizes      = "blocksizes"
	TableSnapshots       = "snapshots"
	TableSnapshotTasks   = "snapshottasks"
	TableClones          = "clones"
	TableHosts           = "hosts"
	TableGateways        = "gateways"
	TableRetired         = "retired"
	TableDisks           = "stores"
	TableDiskChanges     = "storechanges"
	TableCopies          = "copies"
	TableUnneeded        = "unneeded"
	TablePlaced          = "placed"
	TableCondemned       = "condemned"
	TableIdem            = "idem"
	TableJournal         = "events"
	TableTasks           = "operators"
	TablePlanner         = "planner"
	TableElection        = "election"
	TableServers         = "servers"
	TableKeys            = "keys"
	TableStopped         = "stopped"
	TableOutages         = "outages"
	TableActivity        = "activity"
	TableSnapshotChanges = "snapshotchanges"
	TableJobs            = "jobs"
	TableJobOwners       = "jobowners"
	TableJobQueues       = "jobqueues"
	TableJobDeadlines    = "jobdeadlines"
	TableJobAgents       = "jobagents"
	TableRestored        = "restored"
	TableLastRestore     = "lastrestore"
	TableLastRoster      = "lastroster"
	TableReconciled      = "reconciled"
)

// The keys, and the prefixes to which an ID is appended.
const (
	Prefix                = "/graven/"
	KeyCluster            = Prefix + TableCluster
	KeyGrantKeys          = Prefix + TableKeys + "/grant"
	KeyPeriod             = Prefix + TableKeys + "/period"
	KeyWatermark          = Prefix + TableKeys + "/marks"
	PrefixDaemons         = Prefix + TableDaemons + "/"
	PrefixLive            = Prefix + TableLive + "/"
	PrefixSpace           = Prefix + TableSpace + "/"
	PrefixPools           = Prefix + TablePools + "/"
	PrefixAddresses       = Prefix + TableAddresses + "/"
	PrefixGone            = Prefix + TableGone + "/"
	PrefixLogs            = Prefix + TableLogs + "/"
	PrefixLogNames        = Prefix + TableLogNames + "/"
	PrefixWriters         = Prefix + TableWriters + "/"
	PrefixVolumes         = Prefix + TableVolumes + "/"
	PrefixVolumeNames     = Prefix + TableVolumeNames + "/"
	PrefixVolumeReports   = Prefix + TableVolumeReports + "/"
	PrefixBlockSizes      = Prefix + TableBlockSizes + "/"
	PrefixSnapshots       = Prefix + TableSnapshots + "/"
	PrefixSnapshotTasks   = Prefix + TableSnapshotTasks + "/"
	PrefixClones          = Prefix + TableClones + "/"
	PrefixHosts           = Prefix + TableHosts + "/"
	PrefixGateways        = Prefix + TableGateways + "/"
	PrefixRetired         = Prefix + TableRetired + "/"
	PrefixDisks           = Prefix + TableDisks + "/"
	PrefixDiskChanges     = Prefix + TableDiskChanges + "/"
	PrefixCopies          = Prefix + TableCopies + "/"
	PrefixUnneeded        = Prefix + TableUnneeded + "/"
	PrefixCondemned       = Prefix + TableCondemned + "/"
	PrefixIdem            = Prefix + TableIdem + "/"
	PrefixJournal         = Prefix + TableJournal + "/"
	PrefixTasks           = Prefix + TableTasks + "/"
	PrefixStopped         = Prefix + TableStopped + "/"
	PrefixOutages         = Prefix + TableOutages + "/"
	PrefixActivity        = Prefix + TableActivity + "/"
	KeyPlaced             = Prefix + TablePlaced
	KeyPlanner            = Prefix + TablePlanner
	PrefixServers         = Prefix + TableServers + "/"
	KeyElection           = Prefix + TableElection // the election library appends a slash and the lease
	PrefixSnapshotChanges = Prefix + TableSnapshotChanges + "/"
	PrefixJobs            = Prefix + TableJobs + "/"
	PrefixJobOwners       = Prefix + TableJobOwners + "/"
	PrefixJobQueues       = Prefix + TableJobQueues + "/"
	PrefixJobDeadlines    = Prefix + TableJobDeadlines + "/"
	PrefixJobAgents       = Prefix + TableJobAgents + "/"
	KeyRestored           = Prefix + TableRestored
	KeyLastRestore        = Prefix + TableLastRestore
	KeyLastRoster         = Prefix + TableLastRoster
	PrefixReconciled      = Prefix + TableReconciled + "/"
)

// CondemnedKey returns the key of a CondemnedRecord.
func CondemnedKey(daemonID, replicaID string) string {
	return PrefixCondemned + daemonID + "/" + replicaID
}

// UnneededKey returns the key of an UnneededRecord.
func UnneededKey(daemonID, copyID string) string {
	return PrefixUnneeded + daemonID + "/" + copyID
}

// CloneKey returns the key of a CloneRecord. volumeID is the clone's origin.
func CloneKey(volumeID, cloneID string) string { return PrefixClones + volumeID + "/" + cloneID }

// GatewayKey returns the key of a GatewayRecord.
func GatewayKey(volumeID, entryID string) string { return PrefixGateways + volumeID + "/" + entryID }

// SnapshotTaskKey returns the key of a SnapshotTaskRecord.
func SnapshotTaskKey(volumeID, taskID string) string {
	return PrefixSnapshotTasks + volumeID + "/" + taskID
}

// SplitKey returns the key's table and the rest.
func SplitKey(key string) (table, rest string) {
	key = strings.TrimPrefix(key, Prefix)
	table, rest, _ = strings.Cut(key, "/")
	return table, rest
}
