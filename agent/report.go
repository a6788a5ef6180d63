package agent

import (
	"cmp"
	"net"
	"strconv"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

// maxReason limits the reason in a health report, in bytes.
const maxReason = 256

// maxDamaged limits how many damaged replicas are reported with details; the others are
// reported as suspect only.
const maxDamaged = 32

// The functions of this file build registrations and heartbeats. None of them waits for
// I/O: the pool and its replicas answer from memory.

func (a *Agent) registration() openapi.RegisterRequest {
	self, space := a.pool.Identity(), a.pool.Free()
	host, port := a.advertised()
	r := openapi.RegisterRequest{
		PoolID: self.Pool.String(), Incarnation: int64(a.Incarnation()), TCPAddr: host, TCPPort: port,
		CapacityBytes: space.Total, FreeBytes: a.free(), Media: a.media(),
		Transports: []openapi.Transport{openapi.TransportTCP}, FlushModes: []openapi.FlushMode{openapi.FlushAck},
		Labels: a.opts.Labels, Health: a.health(), Replicas: a.replicas(), Seals: a.seals(), Version: a.opts.Version,
		KeysVersion:     a.trust.keptVersion(),
		EtcdMark:        a.watermarks.highest(),
		LeaseTTLSeconds: openapi.LeaseTTL(a.opts.LeaseTTL.Seconds()),
	}
	r.Connected = a.connected(r.Replicas)
	if self.ThinSize > 0 {
		r.ThinPoolBytes = self.Size
	}
	if a.card.name != "" { // lanes are set up over the TCP connection and need no port
		r.Transports, r.RNICAddr = append(r.Transports, openapi.TransportVerbs), a.card.at.String()
	}
	return r
}

func (a *Agent) heartbeat() openapi.HeartbeatRequest {
	return openapi.HeartbeatRequest{
		Incarnation: int64(a.Incarnation()), FreeBytes: a.free(), Health: a.health(),
		Replicas: a.replicas(), Results: a.results.unreported(), KeysVersion: a.trust.keptVersion(),
		EtcdMark: a.watermarks.highest(),
	}
}

// free returns how many bytes of the pool new replicas can use.
func free(s pmemlog.Space) int64 {
	if s.Entries == 0 {
		return 0
	}
	return s.Free
}

// advertised returns the address that clients dial.
func (a *Agent) advertised() (host string, port int32) {
	host, digits, _ := net.SplitHostPort(a.Addr().String()) // it is one of a listening socket
	if a.opts.Advertise != "" {
		told, port, _ := splitAdvertise("Advertise", a.opts.Advertise) // it was checked
		host, digits = told, cmp.Or(port, digits)
	}
	n, _ := strconv.Atoi(digits)
	return host, int32(n)
}

func (a *Agent) health() openapi.Health {
	failure, away := a.pool.Failure(), a.reach.failure()
	switch {
	case pmemlog.Full(failure):
		return openapi.Health{State: openapi.HealthReadOnly, Reason: "the file system of the pool is full and can't even overwrite existing data: free up space there, and the daemon continues automatically"}
	case failure != nil:
		return openapi.Health{State: openapi.HealthReadOnly, Reason: words.Clip(failure.Error(), maxReason)}
	case away != nil:
		return openapi.Health{State: openapi.HealthUnreachable, Reason: words.Clip(away.Error(), maxReason)}
	case a.watch.sluggish():
		return openapi.Health{State: openapi.HealthDegraded, Reason: "a read, write or sync of the medium takes longer than " + a.watch.slow.String()}
	case a.monitor.short.Load() != nil:
		return openapi.Health{State: openapi.HealthDegraded, Reason: "the file system of the pool had no space for a new replica: free up space there"}
	}
	return thinner{a}.health()
}

// replicas lists all replicas in the pool, usable or not, and those being created.
func (a *Agent) replicas() []openapi.ReplicaSummary {
	listed := a.pool.Replicas()
	out := make([]openapi.ReplicaSummary, 0, len(listed))
	told := 0
	damaged := func(s *openapi.ReplicaSummary, lsn uint64, err error) {
		s.Suspect = true
		if told++; told <= maxDamaged {
			s.DamageLSN, s.Damage = openapi.LSN(lsn), words.Clip(err.Error(), maxReason)
		}
	}
	for _, l := range listed {
		s := openapi.ReplicaSummary{ReplicaID: l.Replica.String(), LogID: l.Log.String(), Bytes: l.Bytes}
		if r, err := a.pool.Replica(l.Replica); err == nil {
			i := r.Info()
			s.Epoch, s.TrimLSN = int64(i.Slot.Fenced.Epoch), openapi.LSN(i.Slot.Trim.LSN)
			s.TailLSN, s.DurableLSN = openapi.LSN(i.Tail), openapi.LSN(i.Durable)
			if !i.Scanned { // at least this much has been acknowledged
				known := openapi.LSN(max(i.Slot.Hint.LSN, i.Slot.Trim.LSN))
				s.TailLSN, s.DurableLSN = known, known
			}
			if i.Damage != nil {
				damaged(&s, i.Damage.LSN, i.Damage.Err)
			}
		} else { // it is unusable
			damaged(&s, 0, err)
		}
		out = append(out, s)
	}
	return append(out, a.wanted.progress()...)
}

// firstSet is the version of a log's first replica set.
const firstSet = 1

// maxSeals limits the seals in a registration, so that a server accepts its size. The other
// replicas of those logs are on other daemons, which report them, too.
const maxSeals = 2048

// seals returns, for each replica, the newest seal if it names a newer replica set than the
// log's first. After etcd was rolled back, the control plane restores the sets from them.
func (a *Agent) seals() []openapi.ReplicaSeal {
	var out []openapi.ReplicaSeal
	for _, l := range a.pool.Replicas() {
		r, err := a.pool.Replica(l.Replica)
		if err != nil {
			continue
		}
		slot := r.Info().Slot
		newest, ok := (&format.Report{Seals: slot.Seals}).NewestSeal()
		if !ok || newest.SetVersion <= firstSet || len(slot.Set) == 0 {
			continue
		}
		if len(out) == maxSeals {
			break
		}
		s := openapi.ReplicaSeal{ReplicaID: l.Replica.String(), SetVersion: int64(newest.SetVersion)}
		for _, id := range slot.Set {
			s.Set = append(s.Set, id.String())
		}
		out = append(out, s)
	}
	return out
}
