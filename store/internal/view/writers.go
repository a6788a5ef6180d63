package view

import "github.com/gravenio/graven/store/internal/schema"

// Promises holds the epochs of a log's replicas, as their daemons have reported them.
type Promises struct {
	Epoch  uint64   // the highest
	Silent []string // daemons of replicas in the set that have not reported
}

// Promises considers reports of this cluster generation only.
func (t *Tables) Promises(rec *schema.LogRecord, generation uint64) Promises {
	var p Promises
	for _, r := range rec.Replicas {
		var reported *schema.ReplicaSummary
		d := t.Daemons[r.DaemonID]
		here := d != nil && d.Live != nil && d.Live.Rec.Generation == generation
		if here {
			reported = d.Live.Summaries[r.ReplicaID]
		}
		switch {
		case reported != nil:
			p.Epoch = max(p.Epoch, reported.Epoch)
		case r.State == schema.ReplicaPresent || r.State == schema.ReplicaAllocated && !here:
			p.Silent = append(p.Silent, r.DaemonID)
		}
	}
	return p
}

// Promises is that of the tables.
func (v *View) Promises(rec *schema.LogRecord, generation uint64) Promises {
	v.RLock()
	defer v.RUnlock()
	return v.Tables.Promises(rec, generation)
}

// UnknownHost is the host of a gateway that a restored etcd does not know.
const UnknownHost = "unknown"

// ConnectedGateway returns the gateway that is still connected to a replica of a log, or nil.
func (t *Tables) ConnectedGateway(rec *schema.LogRecord) *schema.Writer {
	if VolumeOfLogName(rec.Name) == "" {
		return nil
	}
	var newest schema.ReplicaSummary
	for _, r := range rec.Replicas {
		d := t.Daemons[r.DaemonID]
		if d == nil || d.Live == nil || d.Live.Rec.Generation != t.Generation {
			continue
		}
		if s := d.Live.Summaries[r.ReplicaID]; s != nil &&
			(s.Epoch > newest.Epoch || s.Epoch == newest.Epoch && s.Connected) {
			newest = *s
		}
	}
	switch w := rec.Writer; {
	case !newest.Connected:
	case newest.Epoch > rec.Epoch && newest.Epoch < t.Generation<<GenerationShift:
		return &schema.Writer{
			WriterID: newest.LogID, Name: GatewayName, Host: UnknownHost, Epoch: newest.Epoch, Since: rec.CreatedAt,
		}
	case newest.Epoch == rec.Epoch && rec.ClosedEpoch != rec.Epoch && w != nil && w.Name == GatewayName &&
		!w.Recovering:
		return w
	}
	return nil
}

// ConnectedGateway is that of the tables.
func (v *View) ConnectedGateway(rec *schema.LogRecord) *schema.Writer {
	v.RLock()
	defer v.RUnlock()
	return v.Tables.ConnectedGateway(rec)
}
