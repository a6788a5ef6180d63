package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/nbdproxy"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// List implements [nbdproxy.Volumes].
func (b *Bridge) List(nbdproxy.Client) []string { return []string{b.Record.Name} }

// Dial implements [nbdproxy.Volumes]. It tries the proxies in turn.
func (b *Bridge) Dial(ctx context.Context, volume string, c nbdproxy.Client) (u *nbdproxy.Upstream, err error) {
	if volume != b.Record.Name {
		return nil, fmt.Errorf("there is no such export; this server has %s", b.Record.Name)
	}
	if err := b.noteLoss(ctx, true); err != nil {
		return nil, err
	}
	if b.isStale(c.PID) {
		return b.refuseRequests(ctx)
	}
	for err = errors.New("none is up"); ; {
		b.mu.Lock()
		proxies := b.proxies
		b.mu.Unlock()
		for _, p := range proxies {
			if u, err = b.dial(ctx, p, c); err == nil || errors.As(err, new(nbdproxy.Refusal)) {
				return u, err
			}
		}
		if wait.Sleep(ctx, bridgePause) != nil {
			return nil, fmt.Errorf("no proxy of volume %s answers: %w", volume, err)
		}
	}
}

func (b *Bridge) dial(ctx context.Context, p openapi.Proxy, c nbdproxy.Client) (*nbdproxy.Upstream, error) {
	var config *tls.Config
	if d, ok := b.c.Daemons.(interface{ ClientTLS(host string) *tls.Config }); ok {
		host, _, _ := net.SplitHostPort(p.Address) // the server has checked it
		config = d.ClientTLS(host)
	}
	// A lost proxy closes no connection, so the kernel has to give up on it soon.
	dialer := net.Dialer{Timeout: bridgeAskTime, KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: bridgePoll, Interval: time.Second, Count: 5}, Control: limitSilence}
	conn, err := dialer.DialContext(ctx, "tcp", p.Address)
	if err != nil {
		return nil, err
	}
	u, err := nbdproxy.Greet(ctx, conn)
	if err != nil {
		return nil, err
	}
	u.Entered = func() func(bool) { return b.enter(c.PID) }
	return u, u.Introduce(ctx, config, b.c.Hostname)
}

func limitSilence(_, _ string, c syscall.RawConn) (err error) {
	const milliseconds = 15_000
	failed := c.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds)
	})
	return errors.Join(failed, err)
}
