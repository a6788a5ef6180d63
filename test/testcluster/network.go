package testcluster

import (
	"context"
	"net"
	"strconv"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume/manage"
)

// Address returns where writers connect to a daemon.
func (c *Cluster) Address(daemonID string) string {
	d, _ := c.plane.Store.View().Daemon(daemonID)
	return net.JoinHostPort(d.TCPAddr, strconv.Itoa(d.TCPPort))
}

// Redirect has an agent's gateways and jobs make their next connections to replicas at other addresses, such as those of proxies.
func (c *Cluster) Redirect(daemonID string, to map[string]string) { c.detours.Store(daemonID, to) }

// redirected is how an agent's gateways and jobs reach the daemons.
type redirected struct {
	manage.Daemons
	cluster  *Cluster
	daemonID string
}

func (r redirected) Options(o replog.Options) replog.Options {
	o = r.Daemons.Options(o)
	dial := o.Dial
	o.Dial = func(ctx context.Context, address string, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
		stored, _ := r.cluster.detours.Load(r.daemonID)
		if to, _ := stored.(map[string]string); to[address] != "" {
			address = to[address]
		}
		return dial(ctx, address, h, ev)
	}
	return o
}
