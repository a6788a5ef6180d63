package server

import (
	"slices"

	"github.com/gravenio/graven/openapi"
)

// alarmRules says how serious a kind of alarm is, what it follows from, and how its incidents are told. In the texts, {daemon}, {volume} and {log} stand
// for the name of the first alarm's subject, {n} for the number of alarms, and {place} for their store or host.
type alarmRules struct {
	kind     openapi.AlarmKind
	severity openapi.Severity
	effect   effect
	// follows has the kinds of alarms about the same log or volume that explain this one.
	follows []openapi.AlarmKind
	// one and many are the cause of an incident with one alarm, and with more. Without one, that is the alarm's own text.
	one, many string
	steps     []openapi.IncidentStep
}

const (
	critical = openapi.SeverityCritical
	warning  = openapi.SeverityWarning
)

// rank orders severities, the highest first.
func rank(s openapi.Severity) int {
	return slices.Index([]openapi.Severity{critical, warning, openapi.SeverityInfo}, s)
}

func do(command, purpose string) openapi.IncidentStep {
	return openapi.IncidentStep{Command: command, Purpose: purpose}
}

type (
	alarmKindList = []openapi.AlarmKind
	steps         = []openapi.IncidentStep
)

// alarmKinds is read-only. A kind comes after those that it follows from.
var alarmKinds = []alarmRules{
	{
		kind: openapi.AlarmNotReady, severity: critical, one: "this API server has no current data from etcd: this status may be out of date, and open logs keep working",
		steps: steps{
			do("graven doctor server", "on its host: checks the connection to etcd"),
			do("journalctl -u graven-etcd -u etcd", "on the members' hosts: etcd needs a majority of its members"),
		},
	},
	{kind: openapi.AlarmEtcdNoSpace, severity: critical, steps: steps{
		do("graven cluster ls", "with the built-in etcd: shows what keeps the managers from making room"),
		do("etcdctl endpoint status -w table", "with your own etcd: then compact, defragment and disarm the alarm"),
	}},
	{kind: openapi.AlarmEtcdCorrupt, severity: critical, steps: steps{
		do("graven cluster ls", "with the built-in etcd: shows what keeps the managers from rebuilding the member that differs"),
		do("etcdctl endpoint hashkv --cluster", "with your own etcd: shows the member that differs: remove it, and add it again"),
	}},
	{
		kind: openapi.AlarmCredentialFile, severity: critical, many: "API servers can't use {n} files with credentials",
		steps: steps{do("graven status --alarms", "names each file: correct it, and let the server's user read it")},
	},
	{
		kind: openapi.AlarmMasterKey, severity: critical, many: "an API server can't use {n} master keys",
		steps: steps{do("graven master-key ls", "says why: put the key's file back, or repair the key service")},
	},
	{kind: openapi.AlarmDaemonDown, severity: warning}, // see outage
	{
		kind: openapi.AlarmDaemonUnreachable, severity: warning, one: "writers can't connect to daemon {daemon}", many: "writers can't connect to {n} daemons",
		steps: steps{do("graven daemon show {daemon}", "shows its address: correct --advertise, or the network")},
	},
	{
		kind: openapi.AlarmStoreDisk, severity: warning, many: "the daemons' disks for volumes have {n} alarms",
		steps: steps{do("graven daemon show {daemon}", "shows the disk and the copies on it")},
	},
	{
		kind: openapi.AlarmGatewayLost, severity: critical, effect: lostGateway,
		one: "volume {volume} has had no gateway", many: "{n} volumes have had no gateway",
		steps: steps{
			do("graven volume serve {volume}", "on {place}; or systemctl start graven-volume@{volume}"),
			do("graven volume release {volume}", "on {place}, if no guest needs the volume"),
		},
	},
	{
		kind: openapi.AlarmPublicationDown, severity: critical, effect: lostGateway,
		one: "published volume {volume} has had no gateway", many: "{n} published volumes have had no gateway",
		steps: steps{do("graven volume show {volume}", "says why; it needs an agent with --nbd-listen, and a quorum of its log")},
	},
	{
		kind: openapi.AlarmClientContested, severity: critical,
		one: "several programs or machines use volume {volume} as client {place}", many: "several programs or machines use {n} volumes under one name",
		steps: steps{do("graven volume clients {volume}", "shows their addresses in turn: stop all but one, and give each machine its own certificate")},
	},
	{
		kind: openapi.AlarmMappingUnconfirmed, severity: critical,
		one:  "NVMe host {place} has been waiting for volume {volume}, because etcd was restored",
		many: "the hosts of {n} mappings have been waiting, because etcd was restored",
		steps: steps{
			do("graven volume map {volume} {place} --confirm", "if that mapping has not ended since etcd's backup"),
			do("graven volume unmap {volume} {place}", "otherwise"),
		},
	},
	{
		kind: openapi.AlarmMappingPaths, severity: warning, follows: alarmKindList{openapi.AlarmPublicationDown},
		one:   "NVMe host {place} has had fewer than two paths to volume {volume}",
		many:  "the hosts of {n} mappings have had fewer than two paths",
		steps: steps{do("graven volume map {volume} {place}", "prints the line that connects all paths on that host")},
	},
	{
		kind: openapi.AlarmVolumeWritesFail, severity: critical, effect: failing,
		one: "the store is full", many: "the store is full",
		steps: steps{do("graven volume snapshot ls {volume}", "shows what deleting snapshots frees; or add space to the store")},
	},
	{
		kind: openapi.AlarmLogUnavailable, severity: critical, effect: stalled, many: "{n} logs have too few complete replicas",
		steps: steps{do("graven log show {log}", "shows what each replica lacks"), do("graven volume show {volume}", "shows what each replica lacks")},
	},
	{
		kind: openapi.AlarmVolumeUnavailable, severity: critical, effect: stalled, many: "{n} volumes have no complete copy that can be read",
		steps: steps{do("graven volume show {volume}", "shows where its copies are")},
	},
	{
		kind: openapi.AlarmVolumeDamaged, severity: critical, one: "volume {volume} has blocks that can't be read", many: "{n} volumes have blocks that can't be read",
		steps: steps{do("graven volume check {volume}", "lists the damage: put these objects back, or write the blocks again")},
	},
	{
		kind: openapi.AlarmVolumeStore, severity: warning, effect: unstored, follows: alarmKindList{openapi.AlarmVolumeWritesFail, openapi.AlarmVolumeUnavailable},
		one: "requests to the store have been failing", many: "requests to the store have been failing",
		steps: steps{do("graven volume show {volume}", "shows how much data is waiting for the store; make the store reachable, or free space there")},
	},
	{
		kind: openapi.AlarmVolumeWritesWait, severity: critical, effect: stalled,
		follows: alarmKindList{openapi.AlarmLogUnavailable, openapi.AlarmVolumeUnavailable, openapi.AlarmVolumeStore},
		one:     "writes to volume {volume} have been waiting", many: "writes to {n} volumes have been waiting",
		steps: steps{do("graven doctor", "on the host of volume {volume}: checks the connection to each daemon")},
	},
	{
		kind: openapi.AlarmReplicaMissing, severity: warning, effect: degraded, follows: alarmKindList{openapi.AlarmLogUnavailable}, many: "daemons can't find {n} of their replicas",
		steps: steps{do("graven operator ls --daemon {daemon}", "shows the replacements")},
	},
	{
		kind: openapi.AlarmReplicaSuspect, severity: warning, effect: degraded, follows: alarmKindList{openapi.AlarmLogUnavailable}, many: "{n} replicas are damaged",
		steps: steps{do("graven daemon show {daemon}", "if this happens again, replace its medium")},
	},
	{
		kind: openapi.AlarmLogDegraded, severity: warning, effect: degraded, follows: alarmKindList{openapi.AlarmReplicaMissing, openapi.AlarmReplicaSuspect},
		many: "{n} logs have replicas that are incomplete or misplaced", steps: steps{do("graven operator ls", "shows the repairs, and what they wait for")},
	},
	{
		kind: openapi.AlarmVolumeCopies, severity: warning, effect: degraded, many: "{n} volumes have too few complete, independent copies",
		steps: steps{do("graven volume show {volume}", "shows its copies, and how long it takes to fill one")},
	},
	{kind: openapi.AlarmNoSpareRoom, severity: warning, steps: steps{do("graven df", "shows the fill of each disk")}},
	{
		kind: openapi.AlarmRecordOutdated, severity: warning, many: "the restored etcd differs from the stores and daemons in {n} places",
		steps: steps{do("graven volume reconcile", "lists the differences of all volumes, each with its remedy")},
	},
	{
		kind: openapi.AlarmVolumeUnreconciled, severity: warning,
		one: "etcd was restored, and volume {volume} has not been compared with its store", many: "etcd was restored, and {n} volumes have not been compared with their stores",
		steps: steps{do("graven volume reconcile", "on a host that reaches the stores; until then, lists may be out of date")},
	},
	{
		kind: openapi.AlarmVolumeUnstored, severity: warning,
		one: "volume {volume} has had no gateway to store its newest writes", many: "{n} volumes have had no gateway to store their newest writes",
		steps: steps{do("graven volume serve {volume}", "moves the log's writes to the store; stop the gateway afterwards if no guest needs the volume")},
	},
	{
		kind: openapi.AlarmVolumeSplit, severity: critical,
		one: "volume {volume} has been written at two sites", many: "{n} volumes have been written at two sites",
		steps: steps{
			do("graven volume demote {volume} --discard",
				"at the site whose writes you give up; a snapshot keeps them"),
			do("graven volume promote {volume} --of-cluster this", "if that site is lost: at the site that goes on"),
		},
	},
	{
		kind: openapi.AlarmBackupDamaged, severity: warning,
		one: "a backup of volume {volume} has been damaged", many: "backups of {n} volumes have been damaged",
		steps: steps{
			do("graven volume show {volume}", "names the target; the next backup sends the damaged data again"),
		},
	},
	{
		kind: openapi.AlarmBackupTarget, severity: warning, many: "agents can't use {n} backup targets",
		steps: steps{do("graven status --alarms", "names the agents and the error")},
	},
	{
		kind: openapi.AlarmRetentionStopped, severity: warning,
		one: "the retention of volume {volume} has been stopped", many: "the retention of {n} volumes has been stopped",
		steps: steps{do("graven status --alarms", "says why old backups and snapshots stay")},
	},
	{
		kind: openapi.AlarmPolicyLate, severity: warning,
		one: "the policy of volume {volume} has been late", many: "the policies of {n} volumes have been late",
		steps: steps{do("graven job ls --volume {volume}", "shows why the policy's jobs fail or wait")},
	},
	{
		kind: openapi.AlarmGuestFrozen, severity: critical,
		one:  "the guest of volume {volume} has been left frozen",
		many: "the guests of {n} volumes have been left frozen",
		steps: steps{
			do("graven volume show {volume}", "says why the thaw fails; the guest's writes wait until it succeeds"),
		},
	},
	{
		// It lasts until the next freeze, so as an effect of guest-frozen it would keep that incident open.
		kind: openapi.AlarmGuestFreeze, severity: warning,
		one:  "the freeze of the guest of volume {volume} has been failing",
		many: "the freezes of the guests of {n} volumes have been failing",
		steps: steps{
			do("graven volume show {volume}", "says why; meanwhile its snapshots are crash-consistent"),
			do("journalctl -u graven-freezer", "on the guest's host: shows what the hooks have said"),
		},
	},
	{kind: openapi.AlarmKitOutdated, severity: warning, steps: steps{
		do("graven cluster target add NAME", "on its host, for a target that only one host has"),
		do("graven cluster kit create FILE", "on a member's host; keep the file outside the cluster"),
	}},
	{
		kind: openapi.AlarmGatewayOutdated, severity: critical,
		one:   "the gateway of volume {volume} is too old, and its guest stops when the agents are upgraded",
		many:  "the gateways of {n} volumes are too old, and their guests stop when the agents are upgraded",
		steps: steps{do("systemctl restart graven-volume@{volume}", "on its host, with the new package")},
	},
	{
		kind: openapi.AlarmVolumeUndeleted, severity: warning,
		one: "the deletion of volume {volume} has been unfinished", many: "the deletions of {n} volumes have been unfinished",
		steps: steps{do("graven volume rm {volume}", "on a host that reaches its store: completes the deletion")},
	},
	{
		kind: openapi.AlarmDaemonFlapping, severity: warning, many: "{n} daemons are flapping",
		steps: steps{do("graven events ls --daemon {daemon}", "shows when"), do("journalctl -u graven-agent", "on its host: shows why")},
	},
	{
		kind: openapi.AlarmDaemonUnhealthy, severity: warning, many: "{n} daemons report that their media are slow, full or broken",
		steps: steps{do("journalctl -u graven-agent", "on its host: shows why"), do("graven daemon drain {daemon}", "moves its replicas elsewhere")},
	},
	{
		kind: openapi.AlarmOperatorsBraked, severity: warning,
		steps: steps{do("graven operator limits", "shows --max-down: raise it if these daemons are permanently lost")},
	},
	{
		kind: openapi.AlarmEtcdMemberDown, severity: warning, many: "{n} members of etcd are down or cut off",
		steps: steps{do("journalctl -u graven-etcd -u etcd", "on the member's host: shows why")},
	},
	{kind: openapi.AlarmEtcdNearlyFull, severity: warning, steps: steps{
		do("graven cluster ls", "with the built-in etcd: shows what keeps the managers from making room"),
		do("etcdctl endpoint status -w table", "with your own etcd: then compact and defragment"),
	}},
	{
		kind: openapi.AlarmHostManager, severity: warning, many: "the managers on {n} hosts have problems",
		steps: steps{do("graven cluster ls", "shows what each manager fails to do"), do("journalctl -u graven-manager", "on its host: shows why")},
	},
	{
		kind: openapi.AlarmCertificate, severity: warning, many: "{n} certificates expire soon or have expired",
		steps: steps{do("graven ca issue --help", "shows how to renew a certificate; copy the new files over the old ones")},
	},
	{
		kind: openapi.AlarmKeyToken, severity: warning, many: "{n} tokens for the key service expire soon",
		steps: steps{do("graven status --alarms", "says when: renew the token, or replace it in transit-token-file")},
	},
	{
		kind: openapi.AlarmDestination, severity: warning, one: "notifications have been failing",
		many: "notifications have been failing",
		steps: steps{
			do("graven notify ls", "shows the error, and how many messages wait"),
			do("graven notify test {place}", "sends a message, after you have repaired the destination"),
		},
	},
	{
		kind: openapi.AlarmQuarantine, severity: warning, many: "{n} daemons have quarantined replicas, which match no log's record",
		steps: steps{do("graven daemon show {daemon}", "lists them")},
	},
	{kind: openapi.AlarmOperatorsPaused, severity: warning, steps: steps{do("graven events ls --kind operators-paused", "shows who paused them")}},
	{
		kind: openapi.AlarmVolatileMedia, severity: warning, many: "several store disks or pools are in memory",
		steps: steps{do("graven daemon ls", "shows the media; move these pools to disks, unless this is intended")},
	},
	{
		kind: openapi.AlarmReplacement, severity: openapi.SeverityInfo, effect: replacing, many: "{n} replicas are being replaced",
		follows: alarmKindList{openapi.AlarmLogUnavailable, openapi.AlarmLogDegraded}, steps: steps{do("graven operator ls", "shows the progress")},
	},
}

// placeOf returns the index of a kind in alarmKinds.
func placeOf(kind openapi.AlarmKind) int {
	for i := range alarmKinds {
		if alarmKinds[i].kind == kind {
			return i
		}
	}
	panic("server: alarms of kind " + string(kind) + " have no rules")
}

func rulesOf(kind openapi.AlarmKind) *alarmRules { return &alarmKinds[placeOf(kind)] }
