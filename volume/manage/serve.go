package manage

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/ports"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/gateway/socket"
	"github.com/gravenio/graven/volume/internal/readcache"
)

// Monitor measures a volume while this host has it.
type Monitor interface {
	// Observe is called after each request, from any goroutine. It must not block, or keep its argument.
	Observe(*volume.Request)
	// Opened is called when the volume is open. The arguments can be used until Closed is called.
	Opened(stats func() volume.Stats, copying func() mirror.Progress, log *replog.Writer)
	// Closed is called before the volume is closed.
	Closed()
}

// GatewayOptions configure the gateway that [Manager.Serve] and [Manager.Open] run.
type GatewayOptions struct {
	// Socket is the path of the unix socket for NBD clients. The default is NAME.sock in the usual folder.
	Socket string
	// SocketUser names another user who may open the socket.
	SocketUser string
	// MigrationListen is where the other host of a live migration reads, as [ADDRESS]:PORT[-PORT].
	// The default is :7100-7199.
	MigrationListen string
	// Takeover takes the volume from any other gateway or host, and fences that gateway.
	Takeover bool
	// Attached says that a disk of the kernel will use the socket. The socket's lock file then
	// outlasts the gateway.
	Attached bool
	// ReadCache is the absolute path of a folder in which this host's gateways cache the blocks that
	// they read from other hosts or from S3; "" for no cache. The folder gets guests' data.
	ReadCache string
	// ReadCacheSize bounds the cache for all its gateways together, from 64 MiB to 1 TiB. The default
	// is 4 GiB. A gateway that starts with another size empties the cache, and sets its size.
	ReadCacheSize int64
	// FullSnapshots makes new snapshots keep a full checkpoint, from which a recovery can start. By default they keep
	// only their map, which takes less space. It has no effect while the volume has a map-only snapshot.
	FullSnapshots bool
	// MapOnlySnapshots asks for the default, and overrides FullSnapshots.
	MapOnlySnapshots bool
	// PageCache makes the first read of a block on this host fill the page cache. Otherwise only a
	// read that is repeated within a minute does.
	PageCache bool
	// NoStaging has large writes go through the log like small ones, and not straight to the store disks.
	NoStaging bool
	// FreezeSocket is the socket of `graven freezer`, through which policies freeze the guest; "" for none.
	FreezeSocket string
	// MemoryBudget bounds the logs, buffers and caches of all gateways that this user runs on this host, in bytes; at
	// least 64 MiB. If it is 0, a process that is [Options.Dedicated] has a 32nd of the host's memory and at least
	// 512 MiB, and another process takes no part in the budget.
	MemoryBudget int64
	// Monitor, unless nil, is called each time that the volume is opened on this host.
	Monitor func(volume string) Monitor
}

// Served describes a gateway that is ready for clients.
type Served struct {
	Volume string // the volume's name, which is also the name of the export
	Socket string
	URI    string // for NBD clients
	Size   int64

	Open   bool   // the gateway has the volume; otherwise it waits for the volume
	Joined bool   // this host is the target of a live migration
	Host   string // the other host that has the volume, or ""
	// Published says that an agent runs the gateway, and that the socket leads there.
	Published bool
}

// Serve serves a volume over NBD until ctx ends, and then stores the writes that only the log has,
// for up to a minute. While the volume is on another host, the gateway waits. Serve calls ready,
// unless that is nil, when clients can connect, and serves them while ready runs. An error of ready
// ends Serve.
func (m *Manager) Serve(ctx context.Context, name string, o GatewayOptions, ready func(Served) error) (err error) {
	defer classify(ctx, &err)
	s, err := m.start(ctx, name, o, nil)
	if errors.Is(err, gateway.ErrPublished) {
		return m.serveByProxy(ctx, name, o, ready)
	}
	if err != nil {
		return err
	}
	served := servedOf(s)
	running, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() {
		err, end := s.Run(running), s.Close
		if running.Err() != nil && ctx.Err() == nil { // ready has failed
			end = s.Abort
		}
		ended <- errors.Join(err, end(ctx))
	}()
	if ready != nil {
		if err = ready(served); err != nil {
			stop()
		}
	}
	return errors.Join(err, <-ended)
}

// start starts a gateway. fenced is nil unless this process uses the disk itself.
func (m *Manager) start(ctx context.Context, name string, o GatewayOptions, fenced func(error)) (*gateway.Server, error) {
	migration := ports.Default()
	if o.MigrationListen != "" {
		if err := migration.Set(o.MigrationListen); err != nil {
			return nil, fault.Invalidf("the address for migrations is %q: %s", o.MigrationListen, err)
		}
	}
	size := cmp.Or(o.ReadCacheSize, readcache.DefaultSize)
	if size < readcache.MinSize || size > readcache.MaxSize {
		return nil, fault.Invalidf("the size of the read cache is %s: must be 64MiB to 1TiB", words.Size(size))
	}
	if o.ReadCache != "" && !filepath.IsAbs(o.ReadCache) {
		return nil, fault.Invalidf("the folder of the read cache is %q: must be an absolute path, such as /var/cache/graven", o.ReadCache)
	}
	if err := limits.CheckMemoryBudget(o.MemoryBudget); err != nil {
		return nil, err
	}
	var monitor func(string) gateway.Monitor
	if o.Monitor != nil {
		monitor = func(name string) gateway.Monitor { return o.Monitor(name) }
	}
	return m.begin().Start(ctx, name, gateway.ServerOptions{
		Socket: o.Socket, SocketUser: o.SocketUser, Migration: migration, Takeover: o.Takeover, Attached: o.Attached, Monitor: monitor,
		ReadCache: o.ReadCache, ReadCacheSize: size, PageCache: o.PageCache, NoStaging: o.NoStaging,
		FullSnapshots: o.FullSnapshots && !o.MapOnlySnapshots,
		Program:       fenced != nil, Fenced: fenced, TakeJobs: m.takeServedJobs, JobKinds: servedKinds(),
		MemoryBudget: uint64(o.MemoryBudget), FreezeSocket: o.FreezeSocket,
	})
}

func servedOf(s *gateway.Server) Served {
	return Served{
		Volume: s.Name(), Socket: s.Socket(), URI: socket.Export{Volume: s.Name(), Socket: s.Socket()}.URI(), Size: int64(s.Disk.Size()),
		Open: s.Place.Open, Joined: s.Place.Joined, Host: s.Place.Host,
	}
}
