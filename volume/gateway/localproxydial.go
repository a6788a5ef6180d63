package gateway

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/gravenio/graven/internal/network/rawsock"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

// List implements [nbdproxy.Volumes].
func (b *LocalProxy) List(nbdproxy.Client) []string { return []string{b.Record.Name} }

// Dial implements [nbdproxy.Volumes].
func (b *LocalProxy) Dial(ctx context.Context, volume string, c nbdproxy.Client) (u *nbdproxy.Upstream, err error) {
	if volume != b.Record.Name {
		return nil, fmt.Errorf("there is no such export; this server has %s", b.Record.Name)
	}
	if err := b.noteLoss(ctx, true); err != nil {
		return nil, err
	}
	if b.isStale(c.PID) {
		return b.refuseRequests(ctx)
	}
	for {
		if u, err = b.dialAny(ctx, c, ""); err == nil || errors.As(err, new(nbdproxy.Refusal)) {
			return u, err
		}
		if wait.Sleep(ctx, proxyPause) != nil {
			return nil, err
		}
	}
}

// dialAny connects through the first proxy that reaches the gateway, except the one at an address.
func (b *LocalProxy) dialAny(ctx context.Context, c nbdproxy.Client, except string) (*nbdproxy.Upstream, error) {
	var ways []nbdproxy.Way
	b.mu.Lock()
	for _, p := range b.proxies {
		if p.Address != except {
			ways = append(ways, func(ctx context.Context) (*nbdproxy.Upstream, error) { return b.dial(ctx, p, c) })
		}
	}
	b.mu.Unlock()
	u, errs := nbdproxy.First(ctx, proxyHeadStart, ways...)
	if u != nil {
		return u, nil
	}
	if refusal, ok := errors.AsType[nbdproxy.Refusal](errors.Join(errs...)); ok {
		return nil, refusal
	}
	return nil, fmt.Errorf("no proxy of volume %s reaches its gateway: %w", b.Record.Name, cmp.Or(append(errs, errors.New("none is up"))...))
}

func (b *LocalProxy) dial(ctx context.Context, p openapi.Proxy, c nbdproxy.Client) (*nbdproxy.Upstream, error) {
	var config *tls.Config
	if d, ok := b.c.Daemons.(interface{ ClientTLS(host string) *tls.Config }); ok {
		host, _, _ := net.SplitHostPort(p.Address) // the server has checked it
		config = d.ClientTLS(host)
	}
	// A lost proxy closes no connection, so this side has to give up on it soon.
	dialer := net.Dialer{
		Timeout:         proxyAskTime,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: proxyPoll, Interval: time.Second, Count: 10},
	}
	conn, err := dialer.DialContext(ctx, "tcp", p.Address)
	if err != nil {
		return nil, err
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		rawsock.LimitSilence(tcp, proxySilence)
	}
	u, err := nbdproxy.Greet(ctx, conn)
	if err != nil {
		return nil, err
	}
	u.Entered = func() func(bool) { return b.enter(c.PID) }
	u.Again = func(ctx context.Context) (*nbdproxy.Upstream, error) { return b.dial(ctx, p, c) }
	u.Elsewhere = func(ctx context.Context) (*nbdproxy.Upstream, error) { return b.dialAny(ctx, c, p.Address) }
	if err := u.Introduce(ctx, config, b.c.Hostname); err != nil {
		return nil, err
	}
	return u, u.Reach(ctx, b.Record.Name)
}
