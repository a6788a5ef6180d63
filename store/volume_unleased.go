package store

import "github.com/gravenio/graven/store/internal/records"

// A gateway needs no control plane to serve its guest. It goes on without a lease if it can't reach
// the API, if its certificate has expired, or if etcd was restored. So an expired lease is no proof
// that the volume is free. The daemons report which replicas still have their writer's connection,
// and only a takeover fences such a gateway.

// spareUnleased is CheckNotServed for an open. The list of hosts decides between the gateways of
// different hosts, as it does while they have a lease.
func (o *opening) spareUnleased(l *records.Log) error {
	w := l.Unleased
	if w == nil || o.req.Takeover || o.req.TakeoverFrom == w.WriterID || o.host != nil && o.req.Host != w.Host {
		return nil
	}
	return l.CheckNotServed()
}
