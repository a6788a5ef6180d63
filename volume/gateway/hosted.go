package gateway

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/ports"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/volume/frontend/admission"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/internal/throttle"
)

// Hosting is an agent's assignment to run the gateway of a published volume.
type Hosting struct {
	DaemonID, VolumeID, EntryID string
	Proxies                     ports.Range // where the proxies of other agents connect
	TLS                         bool
	Revocations                 *identity.TLS // may be nil
	Watermark                   openapi.EtcdMark
}

// Host serves a published volume until ctx ends, the volume is unpublished, or another agent has it.
func (c *Cluster) Host(ctx context.Context, h Hosting, o ServerOptions) error {
	for logger := c.Logger; ; c.Logger = logger {
		if err := c.hostOnce(ctx, h, o); !errors.Is(err, serving.ErrReopen) {
			return err
		} else if ctx.Err() != nil {
			return nil
		}
	}
}

func (c *Cluster) hostOnce(ctx context.Context, h Hosting, o ServerOptions) (err error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	r := &hostReporter{Cluster: c, Hosting: h, end: end, cutOff: newCutOff()}
	err = c.host(ctx, r, o)
	why := context.Cause(ctx)
	if slices.ContainsFunc([]error{errUnpublished, errReassigned, serving.ErrFenced, serving.ErrGone},
		func(reason error) bool { return errors.Is(why, reason) }) {
		c.Logger.Info("the gateway exits", "why", why)
		return nil
	}
	return err
}

func (c *Cluster) host(ctx context.Context, r *hostReporter, o ServerOptions) (err error) {
	if _, err := r.insist(ctx); err != nil {
		return err
	}
	s := &Server{c: c, o: o, cutOff: r.cutOff, Throttle: throttle.New()}
	if s.record, err = c.findUsable(ctx, r.VolumeID); err != nil {
		return err
	}
	r.cutOff.describe(&s.record.Log, nil)
	c.Logger = c.Logger.With("volume", s.Name())
	if s.at, err = s.takeSocket(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.at.leave(true)) }()
	defer wait.Background(ctx, s.followLimits)()
	var clients atomic.Pointer[admission.Gate]
	stop := wait.Background(ctx, r.awaitEnd)
	v, err := s.openServed(ctx, serving.Opening{Entry: r.EntryID, Takeover: true}, func() {
		if g := clients.Load(); g != nil {
			g.Reconnect()
		}
	})
	if stop(); err != nil {
		return err
	}
	// Unless the volume is unpublished, its clients wait for the next gateway.
	defer func() { err = errors.Join(err, v.Err(), v.Close(errors.Is(context.Cause(ctx), errUnpublished))) }()
	defer wait.Background(ctx, func(ctx context.Context) {
		select {
		case <-v.Done():
			r.end(v.Err())
		case <-ctx.Done():
		}
	})()
	r.cutOff.describe(&v.g.Record.Log, func() bool { return v.g.writer.Waiting() != "" })
	network, err := r.listen(v)
	if err != nil {
		return err
	}
	defer network.Listener.Close()
	first, err := r.insist(ctx) // after the open, so it has each eviction that the former gateway may have confirmed
	if err != nil {
		return err
	}
	g := admission.New(v, first, r.propose)
	clients.Store(g)
	defer wait.Background(ctx, func(ctx context.Context) { r.follow(ctx, g) }, func(ctx context.Context) { r.reportCutOff(ctx, g) })()
	export := nbd.Options{Name: s.Name(), Code: NBDCode, Logger: c.Logger, Snapshots: v, Throttle: s.Throttle}
	return g.Serve(ctx, export, r.gateway.Secret, network, admission.Entrance{Listener: s.at.listener})
}

// followLimits keeps the limits and the option compress of a published volume up to date, until ctx ends.
func (s *Server) followLimits(ctx context.Context) {
	hosts := control.Hosts{API: s.c.API, VolumeID: s.record.VolumeID, Name: s.Name()}
	for known := ""; ctx.Err() == nil; {
		state, err := hosts.Hosts(ctx, known)
		if err != nil || state.Version == known { // a server that stops answers at once
			_ = wait.Sleep(ctx, reportPause) // the loop checks ctx
			continue
		}
		known = state.Version
		s.Throttle.Set(state.Limits)
		s.compress.set(state.Compress)
	}
}

// listen opens the port for other agents' proxies, which the following reports announce.
func (r *hostReporter) listen(v *servedVolume) (e admission.Entrance, err error) {
	r.gateway = &openapi.HostedGateway{Epoch: int64(v.g.who.Epoch), Secret: rand.Text()}
	if r.TLS {
		key, err := tcp.NewKey()
		if err != nil {
			return e, err
		}
		e.Cert, e.Revocations, r.gateway.Key = new(key.Certificate()), r.Revocations, key.Digest()
	}
	if e.Listener, err = r.Proxies.ListenAs("--gateway-listen", v.daemonAddresses()); err == nil {
		r.gateway.Address = e.Listener.Addr().String()
	}
	return e, err
}
