package gateway

import (
	"context"
	"net"
	"slices"
	"sync"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// The roster knows only this host. A local proxy sees the guests' processes, and keeps them in the
// lock file as a local gateway does.
// So a guest that has lost the volume stays refused after its host was admitted, and under a later gateway on the socket.

// enter remembers a process that has chosen the disk, until it ends its last connection itself.
func (b *LocalProxy) enter(pid int) (left func(byClient bool)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open[pid]++
	b.remember(func(m *serving.Memory) { *m = m.WithGuest(pid) })
	return func(byClient bool) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.stopped = byClient
		if b.open[pid]--; b.open[pid] > 0 {
			return
		}
		if delete(b.open, pid); byClient {
			b.remember(func(m *serving.Memory) {
				m.Clients = slices.DeleteFunc(slices.Clone(m.Clients), func(p serving.Process) bool { return p.PID == pid })
			})
		}
	}
}

func (b *LocalProxy) remember(change func(*serving.Memory)) {
	if err := b.at.lock.Update(b.Record.VolumeID, func(r *socket.Record) { change(&r.Memory) }); err != nil {
		b.c.Logger.Warn("the next gateway on this socket will not know its clients", "err", err)
	}
}

// noteLoss leaves the guests and an attached disk behind, if this host has lost the volume. They would otherwise repeat their
// old writes once the host is admitted again. For a client that connects, it is also a loss if the host is not listed.
func (b *LocalProxy) noteLoss(ctx context.Context, connecting bool) error {
	r, known := b.roster(ctx)
	state := r.StateOf(b.c.Hostname)
	if unlisted := connecting && state == "" && !r.IsDormant(b.c.Hostname); !known || !state.IsRefused() && !unlisted {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.at.lock.Update(b.Record.VolumeID, func(r *socket.Record) {
		r.Departures, r.Clients = r.Departures+1, slices.Clone(r.Clients)
		for i, p := range r.Clients { // an unlisted host may be due to a process that is just disconnecting
			r.Clients[i].Left = p.Left || state.IsRefused() || b.open[p.PID] == 0
		}
	})
}

// leaveBridgedBehind refuses the clients that have used the volume on this socket while it was published. No tenure says what they have missed.
func (s *Server) leaveBridgedBehind() error {
	if !s.at.lock.Last(s.record.VolumeID).Proxied {
		return nil
	}
	return s.at.lock.Update(s.record.VolumeID, func(r *socket.Record) {
		r.Memory, r.Proxied = serving.Memory{Departures: r.Departures + 1, Clients: r.ForAnotherVolume().Clients}, false
	})
}

// roster knows nothing without the control plane, since an admitted client must be able to reconnect then.
func (b *LocalProxy) roster(ctx context.Context) (r roster.Roster, known bool) {
	ctx, cancel := context.WithTimeout(ctx, proxyAskTime)
	defer cancel()
	rsp, err := apicall.Checked(b.c.API.GetVolumeClientsWithResponse(ctx, b.Record.VolumeID))
	if err != nil || rsp.JSON200 == nil || rsp.JSON200.Restored {
		return r, false
	}
	r, _ = apicall.RosterOf(rsp.JSON200)
	return r, true
}

func (b *LocalProxy) isStale(pid int) bool {
	left := b.at.lock.Last(b.Record.VolumeID).WithGuest(0).Clients // without the processes that have ended
	return slices.ContainsFunc(left, func(p serving.Process) bool { return p.PID == pid && p.Left })
}

// refuseRequests returns a connection on which all requests get errors. After a refusal in the handshake, a guest would hang.
func (b *LocalProxy) refuseRequests(ctx context.Context) (*nbdproxy.Upstream, error) {
	near, far := net.Pipe()
	ln := &oneConnection{next: make(chan net.Conn, 1)}
	ln.next <- far
	o := nbd.Options{Name: b.Record.Name, Code: NBDCode, Logger: b.c.Logger, Admit: func(_ context.Context, v nbd.Visitor) (func(bool), error) {
		v.Refuse()
		return func(bool) {}, nil
	}}
	stop := wait.Background(context.WithoutCancel(ctx), func(ctx context.Context) {
		_ = nbd.Serve(ctx, ln, noDisk{size: uint64(b.Record.SizeBytes)}, o) // its listener never fails
	})
	u, err := nbdproxy.Greet(ctx, near)
	if err != nil {
		stop()
		return nil, err
	}
	u.Closed = stop
	return u, nil
}

// noDisk is the disk of a server that refuses all requests.
type noDisk struct {
	nbd.Disk
	size uint64
}

func (d noDisk) Size() uint64 { return d.size }

// oneConnection is a listener that has been connected to already.
type oneConnection struct {
	next    chan net.Conn
	closing sync.Once
}

func (l *oneConnection) Accept() (net.Conn, error) {
	if conn, ok := <-l.next; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l *oneConnection) Close() error { l.closing.Do(func() { close(l.next) }); return nil }
func (*oneConnection) Addr() net.Addr { return &net.UnixAddr{} }
