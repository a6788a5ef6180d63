package store

import (
	"fmt"

	"github.com/gravenio/graven/store/internal/schema"
)

// A gateway needs no control plane to serve its guest. It goes on without a lease if it can't reach
// the API, if its certificate has expired, or if etcd was restored. So an expired lease is no proof
// that the volume is free. The daemons report which replicas still have their writer's connection,
// and only a takeover fences such a gateway.

// unknownHost is the host of a gateway that a restored etcd does not know.
const unknownHost = "unknown"

// connectedGateway returns the gateway that is still connected to a replica of a log, or nil.
func (t *tables) connectedGateway(rec *schema.LogRecord) *Writer {
	if volumeOfLogName(rec.Name) == "" {
		return nil
	}
	var newest ReplicaSummary
	for _, r := range rec.Replicas {
		d := t.daemons[r.DaemonID]
		if d == nil || d.live == nil || d.live.rec.Generation != t.generation {
			continue
		}
		if s := d.live.summaries[r.ReplicaID]; s != nil && (s.Epoch > newest.Epoch || s.Epoch == newest.Epoch && s.Connected) {
			newest = *s
		}
	}
	switch w := rec.Writer; {
	case !newest.Connected:
	case newest.Epoch > rec.Epoch && newest.Epoch < t.generation<<generationShift:
		return &Writer{WriterID: newest.LogID, Name: gatewayName, Host: unknownHost, Epoch: newest.Epoch, Since: rec.CreatedAt}
	case newest.Epoch == rec.Epoch && rec.ClosedEpoch != rec.Epoch && w != nil && w.Name == gatewayName && !w.Recovering:
		return w
	}
	return nil
}

func (v *View) connectedGateway(rec *schema.LogRecord) *Writer {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.connectedGateway(rec)
}

// unleasedText describes a gateway that serves without a lease, and says what to do.
func unleasedText(w *Writer) string {
	if w.Host == unknownHost {
		return "a gateway that the restored etcd does not know: restart that gateway"
	}
	return fmt.Sprintf("its gateway on host %s (process %d), which has lost its lease but is still connected to the log: "+
		"renew its certificate or let it reach the API, or else stop it", w.Host, w.PID)
}

// checkNotServed returns an error if a gateway serves the log's volume without a lease.
func (l *logEntries) checkNotServed() error {
	if l.unleased == nil {
		return nil
	}
	return &messageError{&InUseError{LogID: l.id, Writer: *l.unleased}, "the volume is in use by " + unleasedText(l.unleased)}
}

// spareUnleased is checkNotServed for an open. The list of hosts decides between the gateways of
// different hosts, as it does while they have a lease.
func (o *opening) spareUnleased(l *logEntries) error {
	w := l.unleased
	if w == nil || o.req.Takeover || o.req.TakeoverFrom == w.WriterID || o.host != nil && o.req.Host != w.Host {
		return nil
	}
	return l.checkNotServed()
}
