package server

import (
	"math"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// The functions in this file convert between the contract's types and the store's.
// They make no decisions.

func health(h store.Health) openapi.Health {
	if h.Status == "" {
		return openapi.Health{State: openapi.HealthOK, Reason: h.Detail}
	}
	return openapi.Health{State: openapi.HealthState(h.Status), Reason: h.Detail}
}

func storeHealth(h openapi.Health) store.Health {
	return store.Health{Status: string(h.State), Detail: h.Reason}
}

func storeSummaries(rs []openapi.ReplicaSummary, connected []int32) []store.ReplicaSummary {
	if rs == nil {
		return nil
	}
	out := make([]store.ReplicaSummary, len(rs))
	for i, r := range rs {
		out[i] = store.ReplicaSummary{
			ReplicaID: r.ReplicaID, LogID: r.LogID, Bytes: r.Bytes, Epoch: uint64(r.Epoch),
			TrimLSN: uint64(r.TrimLSN), TailLSN: uint64(r.TailLSN), DurableLSN: uint64(r.DurableLSN),
			CommitLSN: uint64(r.CommitLSN), Suspect: r.Suspect, Damage: r.Damage, DamageLSN: uint64(r.DamageLSN),
			Unwritten: r.UnwrittenBytes,
		}
	}
	for _, i := range connected {
		if int(i) < len(out) {
			out[i].Connected = true
		}
	}
	return out
}

func storeSeals(ss []openapi.ReplicaSeal) []store.SealReport {
	var out []store.SealReport
	for _, s := range ss {
		out = append(out, store.SealReport{ReplicaID: s.ReplicaID, SetVersion: uint64(s.SetVersion), Set: convert[string](s.Set)})
	}
	return out
}

func storeMark(m openapi.EtcdMark) store.EtcdMark {
	return store.EtcdMark{Life: uint64(m.Life), Revision: m.Revision, Proof: m.Proof, RosterProof: m.RosterProof}
}

func etcdMark(m store.EtcdMark) openapi.EtcdMark {
	return openapi.EtcdMark{Life: int64(m.Life), Revision: m.Revision, Proof: m.Proof, RosterProof: m.RosterProof}
}

func summary(r *store.ReplicaSummary) *openapi.ReplicaSummary {
	if r == nil {
		return nil
	}
	return &openapi.ReplicaSummary{
		ReplicaID: r.ReplicaID, LogID: r.LogID, Bytes: r.Bytes, Epoch: int64(r.Epoch),
		TrimLSN: int64(r.TrimLSN), TailLSN: int64(r.TailLSN), DurableLSN: int64(r.DurableLSN),
		CommitLSN: int64(r.CommitLSN), Suspect: r.Suspect, Damage: r.Damage, DamageLSN: int64(r.DamageLSN),
		UnwrittenBytes: r.Unwritten,
	}
}

func daemon(d *store.Daemon) openapi.Daemon {
	return openapi.Daemon{
		DaemonID: d.DaemonID, State: openapi.DaemonState(d.State), PoolID: d.PoolID,
		Incarnation: int64(d.Incarnation), Media: openapi.Media(d.Media),
		TCPAddr: d.TCPAddr, TCPPort: int32(d.TCPPort), RNICAddr: d.RNICAddr, RNICPort: int32(d.RNICPort),
		Transports: convert[openapi.Transport](d.Transports), FlushModes: convert[openapi.FlushMode](d.FlushModes),
		CapacityBytes: d.CapacityBytes, FreeBytes: d.FreeBytes, ReservedBytes: d.ReservedBytes,
		ThinPoolBytes:    d.ThinBytes,
		QuarantinedBytes: d.QuarantinedBytes, Labels: labelsOf(d.Labels), Version: d.Version,
		Health: health(d.Health), LeaseTTLSeconds: d.LeaseTTLSeconds, ReplicaCount: d.Placed,
		Quarantined: convert[string](d.Quarantined), Missing: convert[string](d.Missing),
		Identity: d.Identity, RegisteredAt: d.RegisteredAt.UTC(), LastSeen: d.LastSeen.UTC(), DownSince: instant(d.DownSince),
		Store: daemonStore(d.Disk), Disks: daemonStores(d.Disks), MaintenanceUntil: instant(d.MaintenanceUntil),
		NvmeAddress: d.NVMeAddress,
	}
}

func log(l *store.Log) openapi.Log {
	return openapi.Log{
		LogID: l.LogID, Name: l.Name, State: openapi.LogState(l.State),
		Replicas: replicas(l.Replicas), AckQuorum: int32(l.AckQuorum), CapacityBytes: l.CapacityBytes,
		ReplicaBytes: l.ReplicaBytes, SetVersion: int64(l.SetVersion), Epoch: int64(l.Epoch),
		Writer: writer(l.Writer), Owner: l.Owner, Groups: l.Groups, CreatedAt: l.CreatedAt.UTC(), Volume: l.Volume,
		Placement: placementRules(l.Placement),
	}
}

func replicas(rs []store.Replica) []openapi.Replica {
	out := make([]openapi.Replica, len(rs))
	for i, r := range rs {
		out[i] = openapi.Replica{
			ReplicaID: r.ReplicaID, DaemonID: r.DaemonID, State: openapi.ReplicaState(r.State),
			Replaces: r.Replaces, DaemonState: daemonState(r.DaemonState), Missing: r.Missing, Lacks: openapi.ReplicaLacks(r.Lacks),
			Reported: summary(r.Reported), ReportedAt: instant(r.ReportedAt),
		}
	}
	return out
}

// daemonState returns down for a daemon that was deleted.
func daemonState(s store.DaemonState) openapi.DaemonState {
	if s == "" {
		return openapi.DaemonDown
	}
	return openapi.DaemonState(s)
}

func writer(w *store.Writer) *openapi.Writer {
	if w == nil {
		return nil
	}
	return &openapi.Writer{
		WriterID: w.WriterID, Name: w.Name, Host: w.Host, PID: int32(w.PID), Identity: w.Identity,
		Epoch: int64(w.Epoch), Recovering: w.Recovering, Role: w.Role, Since: w.Since.UTC(),
	}
}

func journal(e *store.JournalEntry) *openapi.JournalEntry {
	if e == nil {
		return nil
	}
	out := &openapi.JournalEntry{
		EntryID: e.EntryID, At: e.At.UTC(), Kind: openapi.JournalKind(e.Kind), LogID: e.LogID, LogName: e.LogName, Volume: e.Volume,
		DaemonID: e.DaemonID, ReplicaID: e.ReplicaID, Epoch: int64(e.Epoch), Detail: e.Detail, Count: e.Count,
		Daemons: e.Daemons, Volumes: e.Volumes, Logs: e.Logs, Who: e.Who, Via: e.Via, From: e.From, RequestID: e.RequestID,
	}
	if e.Problem != "" {
		out.Problem = openapi.ProblemPrefix + e.Problem
	}
	for _, g := range e.GivenUp {
		out.GivenUp = append(out.GivenUp, openapi.GivenUpReplica{ReplicaID: g.ReplicaID, Detail: g.Detail})
	}
	return out
}

func assignments(tasks []store.Assignment) []openapi.Operator {
	out := make([]openapi.Operator, len(tasks))
	for i, s := range tasks {
		out[i] = openapi.Operator{
			OperatorID: s.OperatorID, Kind: openapi.OperatorKind(s.Kind),
			LogID: s.LogID, ReplicaID: s.ReplicaID, SetVersion: int64(s.SetVersion),
		}
	}
	return out
}

func newReplicas(rs []store.NewReplica) []openapi.NewReplica {
	var out []openapi.NewReplica
	for _, r := range rs {
		out = append(out, openapi.NewReplica{ReplicaID: r.ReplicaID, LogID: r.LogID, CapacityBytes: r.CapacityBytes})
	}
	return out
}

func storeResults(rs []openapi.OperatorResult) []store.TaskResult {
	out := make([]store.TaskResult, len(rs))
	for i, r := range rs {
		out[i] = store.TaskResult{
			OperatorID: r.OperatorID, Kind: string(r.Kind), ReplicaID: r.ReplicaID,
			Done: r.Ok, Error: r.Error,
		}
	}
	return out
}

// convert changes the type of the elements. It turns nil into an empty slice, which JSON
// shows as [].
func convert[To, From ~string](in []From) []To {
	out := make([]To, len(in))
	for i, v := range in {
		out[i] = To(v)
	}
	return out
}

func labelsOf(m map[string]string) openapi.Labels {
	if m == nil {
		return openapi.Labels{}
	}
	return m
}

// instant returns nil for the zero time.
func instant(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}

// wholeSeconds rounds down, so that clients renew a lease early rather than late.
func wholeSeconds(d time.Duration) int64 { return int64(d / time.Second) }

// lagSeconds limits the huge lag of a view that was never filled, so that JSON readers can
// show it.
func lagSeconds(d time.Duration) float64 { return math.Min(d.Seconds(), 1e9) }

func deref[T any](p *T) T {
	if p == nil {
		var zero T
		return zero
	}
	return *p
}
