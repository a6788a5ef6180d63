package publisher

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/localuser"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
	"github.com/gravenio/graven/volume/frontend/nvmetarget"
)

const (
	pollTime     = 30 * time.Second // a server holds a request for 20 s
	retryPause   = 250 * time.Millisecond
	longestPause = 2 * time.Second
	// leaveTime is how long an agent that stops tries to give its gateways to other agents.
	leaveTime    = time.Second
	complainTime = time.Second
)

// Assignment is the order to run a volume's gateway.
type Assignment struct {
	VolumeID, EntryID string
	Socket            string // on which the gateway listens for this agent's proxy
	Watermark         openapi.EtcdMark
}

// Options configure [Run].
type Options struct {
	API      *openapi.ClientWithResponses
	DaemonID string
	Listener net.Listener
	Announce openapi.ProxyAnnouncement
	// TLS is nil in a cluster without TLS.
	TLS *identity.TLS
	// Gateway runs a gateway until that exits, or ctx ends.
	Gateway func(ctx context.Context, a Assignment) error
	// NVMe, unless nil, returns the present setting of the listener for NVMe hosts.
	NVMe       func() (NVMe, error)
	NVMeCounts *nvmetarget.Counts // may be nil
	Logger     *slog.Logger
}

// Run works until ctx ends, and closes the listener.
func Run(ctx context.Context, o Options) (err error) {
	defer o.Listener.Close()
	sockets, err := os.MkdirTemp("", "graven-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(sockets)) }()
	r := newRoutes(o.DaemonID, sockets)
	r.tls, r.complain = o.TLS, o.complain
	proxy := nbdproxy.Options{Volumes: r, Logger: o.Logger}
	if o.TLS != nil {
		if proxy.TLS, err = o.TLS.Server(tls.RequestClientCert); err != nil {
			return err
		}
		proxy.TLS, proxy.Identify, proxy.Revocations = withTLS12(proxy.TLS), r.identify, o.TLS
	} else {
		o.Listener = localuser.Guard{Tell: nbdproxy.Refuse, Logger: o.Logger}.Listener(o.Listener)
	}
	g := &gateways{Options: &o, routes: r, running: map[string]bool{}}
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer g.all.Wait()
	defer stop()
	defer wait.Background(serving, func(ctx context.Context) { nbdproxy.Serve(ctx, o.Listener, proxy) })()
	defer wait.Background(ctx, func(ctx context.Context) { r.meetPeer(ctx, o.Logger) })()
	p := newPortal(&o, r)
	defer wait.Background(serving, p.run)()
	<-p.begun // so the first routes name this agent as a portal
	o.follow(ctx, r, p, func(now *openapi.ProxyRoutes) {
		r.set(now.Items, now.Peers)
		g.start(serving, now.Items)
	})
	o.leave(serving)
	return nil
}

func (r *routes) identify(conn *tls.ConnectionState) (identity.Principal, error) {
	if len(conn.PeerCertificates) == 0 {
		return identity.Principal{}, errors.New("the client has sent no certificate of this cluster: `graven ca issue` makes one")
	}
	p, err := r.tls.Verify(conn.PeerCertificates)
	if err != nil {
		if chain := r.tls.Chain(conn.PeerCertificates); chain != nil {
			r.expired.note(chain[0])
		}
		return p, errors.New(strings.TrimPrefix(err.Error(), "identity: "))
	}
	return p, nil
}

func (o *Options) announce(ctx context.Context, a openapi.ProxyAnnouncement) (openapi.ProxyRoutes, error) {
	ctx = apiclient.WithTimeout(apiclient.Repeatable(ctx), pollTime)
	return apicall.Answer[openapi.ProxyRoutes](o.API.AnnounceProxyWithResponse(ctx, o.DaemonID, a))
}

// announceUntil gives the request up when the announcement is outdated. That is no error, and brings no new routes.
func (o *Options) announceUntil(
	ctx context.Context, a openapi.ProxyAnnouncement, outdated <-chan struct{},
) (openapi.ProxyRoutes, error) {
	begun := time.Now()
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	defer wait.Background(call, func(ctx context.Context) {
		defer cancel()
		select {
		case <-outdated:
			_ = wait.Sleep(ctx, time.Until(begun.Add(settingPause))) // so that routes arrive while paths keep changing
		case <-ctx.Done():
		}
	})()
	now, err := o.announce(call, a)
	if err != nil && call.Err() != nil {
		return openapi.ProxyRoutes{Version: a.Known}, nil
	}
	return now, err
}

// follow calls changed with each new version of the routes, until ctx ends.
func (o *Options) follow(ctx context.Context, r *routes, p *portal, changed func(*openapi.ProxyRoutes)) {
	a, warnings := o.Announce, rate.Sometimes{Interval: 10 * time.Minute}
	for pauses := wait.Backoff(retryPause, longestPause); ctx.Err() == nil; {
		begun := time.Now()
		a.Expiring = r.expiring()
		var outdated <-chan struct{}
		a.Nvme, outdated = p.now()
		now, err := o.announceUntil(ctx, a, outdated)
		r.noteAnswer(err)
		if err == nil && now.Version != a.Known {
			a.Known = now.Version
			pauses.Reset()
			changed(&now)
			continue
		}
		pause := pauses.NextBackOff()
		if err != nil && pause == longestPause {
			warnings.Do(func() {
				o.Logger.Warn("can't get the published volumes from the API; retrying", "err", err)
			})
		}
		_ = wait.Sleep(ctx, pause-time.Since(begun)) // a server that stops answers at once
		if err == nil {
			pauses.Reset()
		}
	}
}

func (o *Options) complain(ctx context.Context, route *openapi.ProxyRoute, confirmed bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), complainTime)
	defer cancel()
	report := openapi.PublicationReport{DaemonID: o.DaemonID, EntryID: route.EntryID, Gateway: route.Gateway, Unreachable: true}
	if confirmed {
		report.Error = "the proxy of agent " + o.DaemonID + " and its peers can't reach it"
	}
	if _, err := apicall.Checked(o.API.ReportPublicationWithResponse(apiclient.Repeatable(ctx), route.VolumeID,
		report)); err != nil {
		o.Logger.Debug("an unreachable gateway was not reported", "volume", route.Volume, "err", err)
	}
}

func (o *Options) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaveTime)
	defer cancel()
	if _, err := o.announce(ctx, openapi.ProxyAnnouncement{Proxy: o.Announce.Proxy}); err != nil {
		o.Logger.Debug("other agents get this agent's gateways when its lease has ended", "err", err)
	}
}
