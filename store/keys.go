package store

import (
	"regexp"
	"strings"

	"github.com/google/uuid"
)

// The tables; each is a prefix of keys.
const (
	tableCluster       = "cluster"
	tableDaemons       = "daemons"
	tableLive          = "live"
	tableSpace         = "space"
	tablePools         = "pools"
	tableAddresses     = "addresses"
	tableGone          = "gone"
	tableLogs          = "logs"
	tableNames         = "lognames"
	tableWriters       = "writers"
	tableVolumes       = "volumes"
	tableVolumeNames   = "volumenames"
	tableVolumeReports = "volumereports"
	tableBlockSizes    = "blocksizes"
	tableSnapshots     = "snapshots"
	tableSnapshotTasks = "snapshottasks"
	tableClones        = "clones"
	tableHosts         = "hosts"
	tableGateways      = "gateways"
	tableRetired       = "retired"
	tableStores        = "stores"
	tableCopies        = "copies"
	tableUnneeded      = "unneeded"
	tablePlaced        = "placed"
	tableCondemned     = "condemned"
	tableIdem          = "idem"
	tableEvents        = "events"
	tableTasks         = "operators"
	tablePlanner       = "planner"
	tableElection      = "election"
	tableServers       = "servers"
	tableKeys          = "keys"
	tableStopped       = "stopped"
	tableOutages       = "outages"
	tableActivity      = "activity"

	tableSnapshotChanges = "snapshotchanges"
)

const (
	prefix              = "/graven/"
	keyCluster          = prefix + tableCluster
	keyGrantKey         = prefix + tableKeys + "/grant"
	keyPeriod           = prefix + tableKeys + "/period"
	keyMarks            = prefix + tableKeys + "/marks"
	prefixDaemons       = prefix + tableDaemons + "/"
	prefixLive          = prefix + tableLive + "/"
	prefixSpace         = prefix + tableSpace + "/"
	prefixPools         = prefix + tablePools + "/"
	prefixAddresses     = prefix + tableAddresses + "/"
	prefixGone          = prefix + tableGone + "/"
	prefixLogs          = prefix + tableLogs + "/"
	prefixNames         = prefix + tableNames + "/"
	prefixWriters       = prefix + tableWriters + "/"
	prefixVolumes       = prefix + tableVolumes + "/"
	prefixVolumeNames   = prefix + tableVolumeNames + "/"
	prefixVolumeReports = prefix + tableVolumeReports + "/"
	prefixBlockSizes    = prefix + tableBlockSizes + "/"
	prefixSnapshots     = prefix + tableSnapshots + "/"
	prefixSnapshotTasks = prefix + tableSnapshotTasks + "/"
	prefixClones        = prefix + tableClones + "/"
	prefixHosts         = prefix + tableHosts + "/"
	prefixGateways      = prefix + tableGateways + "/"
	prefixRetired       = prefix + tableRetired + "/"
	prefixStores        = prefix + tableStores + "/"
	prefixCopies        = prefix + tableCopies + "/"
	prefixUnneeded      = prefix + tableUnneeded + "/"
	prefixCondemned     = prefix + tableCondemned + "/"
	prefixIdem          = prefix + tableIdem + "/"
	prefixEvents        = prefix + tableEvents + "/"
	prefixTasks         = prefix + tableTasks + "/"
	prefixStopped       = prefix + tableStopped + "/"
	prefixOutages       = prefix + tableOutages + "/"
	prefixActivity      = prefix + tableActivity + "/"
	keyPlaced           = prefix + tablePlaced
	keyPlanner          = prefix + tablePlanner
	prefixServers       = prefix + tableServers + "/"
	keyElection         = prefix + tableElection // the election library appends a slash and the lease

	prefixSnapshotChanges = prefix + tableSnapshotChanges + "/"
)

func condemnedKey(daemonID, replicaID string) string {
	return prefixCondemned + daemonID + "/" + replicaID
}

func unneededKey(daemonID, copyID string) string {
	return prefixUnneeded + daemonID + "/" + copyID
}

// splitKey returns the key's table and the rest.
func splitKey(key string) (table, rest string) {
	key = strings.TrimPrefix(key, prefix)
	table, rest, _ = strings.Cut(key, "/")
	return table, rest
}

var (
	idPattern   = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)
	taskPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,127}$`)
	idemPattern = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,128}$`)
)

const idRule = "must match [a-z0-9][a-z0-9._-]{0,62}"

func checkID(field, id string) error {
	if !idPattern.MatchString(id) {
		return invalid(field, "%s, not %q", idRule, clip(id))
	}
	return nil
}

func checkUUID(field, id string) error {
	if !isUUID(id) {
		return invalid(field, "must be a lower-case UUID, not %q", clip(id))
	}
	return nil
}

// isUUID accepts only the canonical form, so that each ID has one key.
func isUUID(s string) bool {
	u, err := uuid.Parse(s)
	return err == nil && u.String() == s
}

func checkIdempotencyKey(key string) error {
	if key != "" && !idemPattern.MatchString(key) {
		return invalid("Idempotency-Key", "must be 1 to 128 of A-Z a-z 0-9 . _ : -")
	}
	return nil
}

// checkLogName refuses names that could be mistaken for a log's ID, in any form of a UUID.
func checkLogName(name string) error {
	if err := checkID("name", name); err != nil {
		return err
	}
	if _, err := uuid.Parse(name); err == nil {
		return invalid("name", "must not be a UUID, because log IDs are UUIDs; choose another name")
	}
	return nil
}

// clip shortens received text for an error message.
func clip(s string) string {
	const most = 80
	if len(s) > most {
		return s[:most] + "…"
	}
	return s
}
