package server

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// alarm is an alarm with what is needed to find its cause.
type alarm struct {
	openapi.Alarm
	causes []string // the daemons from whose failure it may follow
	host   []string // the names and addresses of the host from whose failure it may follow
	sudden bool     // a process fell silent at since, as in a power cut
	inUse  bool     // its log has a writer
	since  time.Time
	place  string // the host or the store that it is about; alarms of one kind and place are one incident
	reason string // what a gateway or a daemon has reported
	// subject tells notifications two alarms apart that have the same kind, daemon, volume, log and place.
	subject string
	// items are what the alarm lists. For notifications, a further item is like a further alarm.
	items []string
	// obstacle, unless "", says why no host may go down, although the cluster itself has its redundancy.
	obstacle string
	// isOwnCause says that the detail has the cause and the remedy, which are not the usual ones of its kind.
	isOwnCause bool
}

func newAlarm(kind openapi.AlarmKind, detail string) alarm {
	return alarm{Alarm: openapi.Alarm{Kind: kind, Severity: rulesOf(kind).severity, Detail: detail}}
}

// etcdAlarms returns the reasons why etcd refuses writes, or will do so soon.
func etcdAlarms(h store.EtcdHealth) []alarm {
	var out []alarm
	size := fmt.Sprintf("its database uses %d of %d bytes", h.DBBytes, h.QuotaBytes)
	switch {
	case h.NoSpace:
		out = append(out, newAlarm(openapi.AlarmEtcdNoSpace, "etcd has reached its quota and refuses writes: "+size))
	case h.NearlyFull():
		out = append(out, newAlarm(openapi.AlarmEtcdNearlyFull, "etcd will soon reach its quota: "+size))
	}
	if h.Corrupt {
		out = append(out, newAlarm(openapi.AlarmEtcdCorrupt, "etcd reports that its members' databases differ, and refuses writes"))
	}
	return out
}

// logAlarms returns an alarm in unavailable if the log has too few complete replicas to be
// written or opened, and all less serious ones in other.
func logAlarms(l *store.Log) (unavailable, other []alarm) {
	promised := false
	var lacks, causes []string
	for _, r := range l.Replicas {
		promised = promised || r.State == store.ReplicaPresent
		if r.State == store.ReplicaLearner {
			continue // it does not count for the ack quorum
		}
		if r.Lacks != "" {
			lacks = append(lacks, lackText(&r))
		}
		if r.Lacks == store.LackDaemon || r.Lacks == store.LackReach {
			causes = append(causes, r.DaemonID)
		}
		if r.Missing {
			other = append(other, logAlarm(openapi.AlarmReplicaMissing, l, r.DaemonID,
				fmt.Sprintf("daemon %s is up, but can't find its replica of %s", r.DaemonID, titleOf(l))))
		}
		if r.Reported != nil && r.Reported.Suspect {
			other = append(other, logAlarm(openapi.AlarmReplicaSuspect, l, r.DaemonID,
				suspicion(l, &r)))
		}
	}
	copies, members := l.Copies()
	text := fmt.Sprintf("%s has %d of %d complete replicas and needs %d: %s", titleOf(l), copies, members, l.AckQuorum, strings.Join(lacks, "; "))
	switch {
	case l.State == store.LogUnavailable:
		unavailable = append(unavailable, logAlarm(openapi.AlarmLogUnavailable, l, "", text, causes...))
	case copies < members && promised:
		other = append(other, logAlarm(openapi.AlarmLogDegraded, l, "", text, causes...))
	}
	return unavailable, other
}

// lackText says why a replica is incomplete.
func lackText(r *store.Replica) string {
	switch r.Lacks {
	case store.LackDaemon:
		return r.DaemonID + " is down"
	case store.LackReach:
		return "writers can't connect to " + r.DaemonID
	case store.LackRegion:
		return r.DaemonID + " can't find its replica"
	case store.LackRecords:
		return "the replica on " + r.DaemonID + " has lost records"
	case store.LackAll:
		return "the replica on " + r.DaemonID + " was never filled"
	case store.LackNewest:
		return "the replica on " + r.DaemonID + " lacks the newest records"
	}
	return r.DaemonID + ": " + string(r.Lacks)
}

// suspicion describes the damage of a replica and says when it is repaired.
func suspicion(l *store.Log, r *store.Replica) string {
	what := "has lost records that it once held"
	if r.Reported.Damage != "" {
		what = fmt.Sprintf("is damaged from LSN %d (%s)", r.Reported.DamageLSN, r.Reported.Damage)
	}
	repair := "the next writer that opens the log repairs it"
	if l.Writer != nil {
		repair = "the log's writer repairs it when it reconnects"
	}
	return fmt.Sprintf("the replica of %s on daemon %s %s; %s", titleOf(l), r.DaemonID, what, repair)
}

// replacementAlarm returns an alarm while a replica of the log is being replaced. It is
// information and needs no action.
func replacementAlarm(l *store.Log) []alarm {
	i := slices.IndexFunc(l.Replicas, func(r store.Replica) bool { return r.State == store.ReplicaLearner })
	if i < 0 {
		return nil
	}
	learner := &l.Replicas[i]
	from := learner.Replaces
	for _, r := range l.Replicas {
		if r.ReplicaID == learner.Replaces {
			from = r.DaemonID
		}
	}
	return []alarm{logAlarm(openapi.AlarmReplacement, l, learner.DaemonID,
		fmt.Sprintf("the replica of %s on daemon %s is being replaced by one on daemon %s", titleOf(l), from, learner.DaemonID))}
}

// titleOf names a log as its user knows it.
func titleOf(l *store.Log) string {
	if l.Volume != "" {
		return "the log of volume " + l.Volume
	}
	return "log " + l.Name
}

func logAlarm(kind openapi.AlarmKind, l *store.Log, daemonID, detail string, causes ...string) alarm {
	a := newAlarm(kind, detail)
	a.LogID, a.VolumeID, a.Volume, a.DaemonID = l.LogID, l.VolumeID, l.Volume, daemonID
	if l.Volume == "" {
		a.Log = l.Name
	}
	a.causes, a.inUse = causes, l.Writer != nil && !l.Writer.Recovering
	return a
}

func daemonAlarm(kind openapi.AlarmKind, d *store.Daemon, detail string) alarm {
	a := newAlarm(kind, detail)
	a.DaemonID = d.DaemonID
	return a
}

// flappingAlarm returns an alarm while a daemon comes and goes.
func flappingAlarm(d *store.Daemon, now time.Time) []alarm {
	if !d.Flapping(now) {
		return nil
	}
	return []alarm{daemonAlarm(openapi.AlarmDaemonFlapping, d, fmt.Sprintf("daemon %s is flapping: it has come back %d times or more within %.0f minutes, without having been stopped",
		d.DaemonID, store.FlapReturns, store.FlapWindow.Minutes()))}
}

func daemonAlarms(d *store.Daemon) []alarm {
	var out []alarm
	add := func(kind openapi.AlarmKind, format string, args ...any) {
		out = append(out, daemonAlarm(kind, d, fmt.Sprintf(format, args...)))
	}
	if d.State == store.DaemonDown {
		add(openapi.AlarmDaemonDown, "daemon %s is down%s%s", d.DaemonID, since(d.DownSince), maintenanceText(d))
	}
	switch h := health(d.Health); {
	case d.State == store.DaemonDown, h.State == openapi.HealthOK:
	case h.State == openapi.HealthUnreachable:
		add(openapi.AlarmDaemonUnreachable, "writers can't connect to daemon %s: %s", d.DaemonID, h.Reason)
		out[len(out)-1].reason = h.Reason
	default:
		add(openapi.AlarmDaemonUnhealthy, "daemon %s reports that it is %s: %s", d.DaemonID, h.State, h.Reason)
	}
	if n := len(d.Quarantined); n > 0 {
		add(openapi.AlarmQuarantine, "daemon %s has %s (%d bytes): such replicas match no log's record and are not served; after a restore of etcd, the next open of a known log takes its replicas back; `graven store ls` lists volumes that etcd has lost, and `graven volume adopt` takes them back; export the records that you need, then remove the replicas with `graven pool remove`", d.DaemonID, counting(n, "%d quarantined replica", "%d quarantined replicas"), d.QuarantinedBytes)
	}
	return append(out, diskAlarms(d)...)
}

func since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " since " + t.UTC().Format(time.RFC3339)
}

// volatileAlarm returns one alarm for all daemons whose pools do not survive a restart, by ID.
func volatileAlarm(ids []string) []alarm {
	if len(ids) == 0 {
		return nil
	}
	shown := ids[:min(len(ids), 10)]
	text := "volatile pools lose all data when their process ends or the machine restarts: " + strings.Join(shown, ", ")
	if n := len(ids) - len(shown); n > 0 {
		text += fmt.Sprintf(" and %d more", n)
	}
	return []alarm{newAlarm(openapi.AlarmVolatileMedia, text)}
}
