package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// ErrPublished means that a volume can't get a gateway on this host, because it is published.
var ErrPublished = errors.New("the volume is published")

const (
	proxyPause     = 250 * time.Millisecond
	proxyAskTime   = 2 * time.Second
	proxyHeadStart = time.Second // of a proxy over the next one; the first runs the gateway
	proxyPoll      = 5 * time.Second
	proxySilence   = 15 * time.Second // after which the host of a proxy counts as lost
	proxyLeaveTime = 10 * time.Second
)

// LocalProxy offers a published volume on a socket of this host, as a client of the agents' proxies.
type LocalProxy struct {
	Record openapi.Volume // as it was at the start

	c        *Cluster
	at       *boundSocket
	attached bool

	mu      sync.Mutex
	proxies []openapi.Proxy
	stopped bool        // the last connection was ended by its client, which therefore waits for no other
	open    map[int]int // connections to the disk, by process
}

// LocalProxy takes the socket of a published volume. The caller has to call [LocalProxy.Run].
func (c *Cluster) LocalProxy(ctx context.Context, name string, o ServerOptions) (_ *LocalProxy, err error) {
	b := &LocalProxy{c: c, attached: o.Attached, open: map[int]int{}}
	v := &b.Record
	if *v, err = c.findUsable(ctx, name); err != nil {
		return nil, err
	}
	if err := b.learn(v); err != nil {
		return nil, err
	}
	if b.at, err = bindSocket(ctx, o.Socket, v.Name); err != nil {
		return nil, err
	}
	if err := b.prepare(ctx, &o); err != nil {
		return nil, errors.Join(err, b.at.leave(false))
	}
	return b, nil
}

func (b *LocalProxy) prepare(ctx context.Context, o *ServerOptions) error {
	v := &b.Record
	last := b.at.lock.Last(v.VolumeID)
	if stale := last.ForAnotherVolume().Clients; len(stale) > 0 && !last.Proxied {
		return InUsef("process %d has used %s before volume %s was published, and knows an older disk: stop it first", stale[0].PID, b.Socket(), v.Name)
	}
	err := b.at.lock.Update(v.VolumeID, func(r *socket.Record) {
		if r.Claim.Epoch != 0 { // a kernel's disk from the time of a gateway is stale
			r.Memory = serving.Memory{Departures: r.Departures + 1}
		}
		r.BlockSize, r.ServesOnly, r.Proxied = v.BlockSizeBytes, true, true
	})
	if err == nil && o.Takeover {
		_, err = b.c.ChangeClient(ctx, v.VolumeID, openapi.ClientTakeover, b.c.Hostname)
	}
	return cmp.Or(err, socket.Share(b.Socket(), o.SocketUser))
}

// Socket returns the path of the socket.
func (b *LocalProxy) Socket() string { return b.at.lock.Path() }

// Run serves clients until ctx ends, or the volume is unpublished. It then releases the volume if this host's client has stopped.
func (b *LocalProxy) Run(ctx context.Context) (err error) {
	stop := wait.Background(ctx, func(ctx context.Context) {
		nbdproxy.Serve(ctx, b.at.listener, nbdproxy.Options{Volumes: b, Default: b.Record.Name, Logger: b.c.Logger})
	})
	for err == nil && wait.Sleep(ctx, proxyPoll) == nil {
		err = cmp.Or(b.refresh(ctx), b.noteLoss(ctx, false))
	}
	stop()
	if b.stopped && err == nil && !b.at.lock.Last(b.Record.VolumeID).HasClients() { // Linux disconnects without a word to the gateway
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), proxyLeaveTime)
		defer cancel()
		_, err := b.c.ChangeClient(ctx, b.Record.VolumeID, openapi.ClientRelease, b.c.Hostname)
		if err != nil && !openapi.IsProblem(err, openapi.ProblemOtherHost) { // or else this host has a mapping by now
			b.c.Logger.Warn("this host may still be listed as the volume's client; `graven volume release` removes it", "err", err)
		}
	}
	return errors.Join(err, b.at.leave(!b.attached))
}

// refresh keeps the known proxies while the control plane is unavailable.
func (b *LocalProxy) refresh(ctx context.Context) error {
	if v, err := b.c.Find(ctx, b.Record.VolumeID); err == nil && (v.Publication != nil || !v.Unreconciled) {
		return b.learn(&v)
	}
	return nil
}

func (b *LocalProxy) learn(v *openapi.Volume) error {
	if v.Publication == nil {
		return fault.WithHint(fmt.Errorf("volume %s is no longer published", v.Name), "start this command again")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(v.Publication.Proxies) > 0 {
		b.proxies = v.Publication.Proxies
	}
	return nil
}
