package server

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// etcdAlarms returns the reasons why etcd refuses writes, or will do so soon.
func etcdAlarms(h store.EtcdHealth) []openapi.Alarm {
	var out []openapi.Alarm
	size := fmt.Sprintf("its database uses %d of %d bytes", h.DBBytes, h.QuotaBytes)
	switch {
	case h.NoSpace:
		out = append(out, openapi.Alarm{Kind: openapi.AlarmEtcdNoSpace, Detail: "etcd has reached its quota and refuses writes: " + size})
	case h.NearlyFull():
		out = append(out, openapi.Alarm{Kind: openapi.AlarmEtcdNearlyFull, Detail: "etcd will soon reach its quota: " + size})
	}
	if h.Corrupt {
		out = append(out, openapi.Alarm{Kind: openapi.AlarmEtcdCorrupt, Detail: "etcd reports that its members' databases differ, and refuses writes"})
	}
	return out
}

// logAlarms returns an alarm in unavailable if the log has too few complete replicas to be
// written or opened, and all less serious ones in other.
func logAlarms(l *store.Log) (unavailable, other []openapi.Alarm) {
	promised := false
	var lacks []string
	for _, r := range l.Replicas {
		promised = promised || r.State == store.ReplicaPresent
		if r.State == store.ReplicaLearner {
			continue // it does not count for the ack quorum
		}
		if r.Lacks != "" {
			lacks = append(lacks, lackText(&r))
		}
		if r.Missing {
			other = append(other, logAlarm(openapi.AlarmReplicaMissing, l, r.DaemonID,
				fmt.Sprintf("daemon %s is up, but can't find its replica of log %s", r.DaemonID, titleOf(l))))
		}
		if r.Reported != nil && r.Reported.Suspect {
			other = append(other, logAlarm(openapi.AlarmReplicaSuspect, l, r.DaemonID,
				suspicion(l, &r)))
		}
	}
	copies, members := l.Copies()
	text := fmt.Sprintf("log %s has %d of %d complete replicas and needs %d: %s", titleOf(l), copies, members, l.AckQuorum, strings.Join(lacks, "; "))
	switch {
	case l.State == store.LogUnavailable:
		unavailable = append(unavailable, logAlarm(openapi.AlarmLogUnavailable, l, "", text))
	case copies < members && promised:
		other = append(other, logAlarm(openapi.AlarmLogDegraded, l, "", text))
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
	return fmt.Sprintf("the replica of log %s on daemon %s %s; %s", titleOf(l), r.DaemonID, what, repair)
}

// replacementAlarm returns an alarm while a replica of the log is being replaced. It is
// information and needs no action.
func replacementAlarm(l *store.Log) []openapi.Alarm {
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
	return []openapi.Alarm{logAlarm(openapi.AlarmReplacement, l, learner.DaemonID,
		fmt.Sprintf("the replica of log %s on daemon %s is being replaced by one on daemon %s", titleOf(l), from, learner.DaemonID))}
}

// titleOf returns the log's name, with that of the volume that it belongs to.
func titleOf(l *store.Log) string {
	if l.Volume != "" {
		return l.Name + " of volume " + l.Volume
	}
	return l.Name
}

func logAlarm(kind openapi.AlarmKind, l *store.Log, daemonID, detail string) openapi.Alarm {
	return openapi.Alarm{Kind: kind, LogID: l.LogID, DaemonID: daemonID, Detail: detail}
}

func daemonAlarms(d *store.Daemon) []openapi.Alarm {
	var out []openapi.Alarm
	add := func(kind openapi.AlarmKind, format string, args ...any) {
		out = append(out, openapi.Alarm{Kind: kind, DaemonID: d.DaemonID, Detail: fmt.Sprintf(format, args...)})
	}
	if d.State == store.DaemonDown {
		add(openapi.AlarmDaemonDown, "daemon %s is down%s", d.DaemonID, since(d.DownSince))
	}
	switch h := health(d.Health); {
	case d.State == store.DaemonDown, h.State == openapi.HealthOK:
	case h.State == openapi.HealthUnreachable:
		add(openapi.AlarmDaemonUnreachable, "writers can't connect to daemon %s: %s", d.DaemonID, h.Reason)
	default:
		add(openapi.AlarmDaemonUnhealthy, "daemon %s reports that it is %s: %s", d.DaemonID, h.State, h.Reason)
	}
	if n := len(d.Quarantined); n > 0 {
		add(openapi.AlarmQuarantine, "daemon %s has %d quarantined replicas (%d bytes): they match no log's record and are not served; export the records that you need, then remove the replicas with `graven pool remove`", d.DaemonID, n, d.QuarantinedBytes)
	}
	return append(out, diskAlarms(d)...)
}

func since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " since " + t.UTC().Format(time.RFC3339)
}

// certificateAlarm returns an alarm if this server's certificate expires soon. Once it has
// expired, only clients with an open connection, or clients that don't verify the
// certificate, can still read this alarm.
func (s *Server) certificateAlarm() []openapi.Alarm {
	if s.o.Identities == nil || s.o.Identities.TLS == nil {
		return nil
	}
	e := s.o.Identities.TLS.Expiry()
	if !e.Soon {
		return nil
	}
	state := "expires soon"
	if e.Past {
		state = "has expired"
	}
	return []openapi.Alarm{{Kind: openapi.AlarmCertificate, Detail: fmt.Sprintf("this server's certificate %s (%s): replace its files; no restart is needed", state, e.At.UTC().Format(time.RFC3339))}}
}

// volatileAlarm returns one alarm for all daemons whose pools do not survive a restart, by ID.
func volatileAlarm(ids []string) []openapi.Alarm {
	if len(ids) == 0 {
		return nil
	}
	shown := ids[:min(len(ids), 10)]
	text := "volatile pools lose all data when their process ends or the machine restarts: " + strings.Join(shown, ", ")
	if n := len(ids) - len(shown); n > 0 {
		text += fmt.Sprintf(" and %d more", n)
	}
	return []openapi.Alarm{{Kind: openapi.AlarmVolatileMedia, Detail: text}}
}
