package gateway

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/ports"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/gateway/socket"
	"github.com/gravenio/graven/volume/internal/throttle"
)

// ServerOptions say how a volume is served.
type ServerOptions struct {
	Socket     string // the path; "" for the volume's usual socket
	SocketUser string // another user who may open the socket, or ""
	Migration  ports.Range
	Takeover   bool

	ReadCache     string // the folder of the host's read cache; "" for none
	ReadCacheSize int64

	FullSnapshots bool // see volume.Options
	PageCache     bool // the same
	NoStaging     bool // the same

	// FreezeSocket is that of the host's freezer, or "".
	FreezeSocket string

	// MemoryBudget is for all gateways of the host, in bytes. If it is 0, a dedicated process has the default.
	MemoryBudget uint64

	// Attached says that a disk of the kernel is about to use the socket, and needs its lock file.
	Attached bool
	// Program says that this process writes to the disk itself. It must not do so under a guest. It
	// gets a temporary socket if another volume is served at the usual socket.
	Program bool
	// Fenced, unless nil, is called when another gateway has opened the volume's log.
	Fenced func(why error)
	// Monitor, unless nil, is called for each open of the volume.
	Monitor func(volume string) Monitor
	// TakeJobs, unless nil, runs while the volume is open, and claims the volume's jobs of the kinds JobKinds.
	TakeJobs func(context.Context, *Gateway)
	JobKinds []string
}

// Server serves a volume over NBD. It opens the volume whenever the volume comes to this host.
type Server struct {
	compress compressOption

	Disk  *serving.Gateway // nil for a published volume
	Place serving.Place    // where the volume was at the start
	// Throttle has the volume's limits. A process that uses Disk itself has to wait for it.
	Throttle *throttle.Throttle

	c         *Cluster
	o         ServerOptions
	record    openapi.Volume
	at        *boundSocket
	cutOff    *cutOff // nil unless the volume is published
	ran       bool
	saidTight sync.Once // that the gateway has little memory
}

// Start takes the socket, and opens the volume unless the volume is on another host. Clients wait
// until [Server.Run] is called. The caller has to call [Server.Close].
func (c *Cluster) Start(ctx context.Context, name string, o ServerOptions) (_ *Server, err error) {
	s := &Server{c: c, o: o, Throttle: throttle.New()}
	if s.record, err = c.findServable(ctx, name); err != nil {
		return nil, errors.Join(err, noteGone(err, o.Socket, name))
	}
	if s.record.Publication != nil {
		return nil, fault.Mark(errPublished(&s.record), ErrPublished)
	}
	if o.Takeover { // it takes the volume from its host before the open
		g := &Gateway{Cluster: c, Record: s.record, o: Options{Mode: serve, server: s}}
		if err := g.prepareKeys(ctx); err != nil {
			return nil, err
		}
	}
	key, err := tcp.NewKey()
	if err != nil {
		return nil, err
	}
	if s.at, err = s.takeSocket(ctx); err != nil {
		return nil, err
	}
	v := &s.record
	if err = s.leaveBridgedBehind(); err == nil && o.Program {
		err = s.checkNoGuest()
	}
	if err != nil {
		return nil, errors.Join(err, s.at.leave(false))
	}
	s.Disk = serving.New(serving.Options{
		Name: v.Name, Host: c.Hostname, Takeover: o.Takeover, Logger: c.Logger, Throttle: s.Throttle,
		SetCompress: s.compress.set,
		Control:     control.Hosts{API: c.API, VolumeID: v.VolumeID, Name: v.Name, Host: c.Hostname},
		Open:        s.open, Check: s.canOpen,
		Key: key.Certificate(), Digest: key.Digest(),
		Memory: s.at.lock.Last(v.VolumeID).Memory, Remember: s.remember,
	})
	if err = socket.Share(s.Socket(), o.SocketUser); err == nil {
		s.Place, err = s.begin(ctx)
	}
	if err == nil && o.Program && s.Place.Joined { // its first write would fence the source
		err = InUsef("volume %s is being migrated from host %s", v.Name, s.Place.Host)
	}
	if err == nil && o.Program && s.at.lock.Last(v.VolumeID).HasClients() { // it would continue on this socket, after the program's writes
		err = localGuest(v)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close(ctx))
	}
	if !s.Place.Open && v.UnfinishedImport != nil {
		c.Logger.Warn("the volume has an import", "state", apicall.ImportText(v))
	}
	return s, nil
}

// noteGone tells an attached disk that its volume no longer exists, if err says so.
func noteGone(err error, named, volume string) error {
	path, invalid := socket.Path(named, volume)
	if invalid != nil || !socket.IsNamedAfter(path, volume) || !openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil //nolint:nilerr // then no disk waits at this socket
	}
	return socket.NoteGone(path)
}

func (s *Server) takeSocket(ctx context.Context) (*boundSocket, error) {
	at, err := bindSocket(ctx, s.o.Socket, s.record.Name)
	if errors.Is(err, socket.ErrInUse) && s.o.Program && s.o.Socket == "" {
		return bindPrivateSocket(ctx, s.record.Name) // if the same volume is served there, its log is in use
	}
	return at, err
}

// Name returns the volume's name, which is also the name of its NBD export.
func (s *Server) Name() string { return s.record.Name }

// Socket returns the path of the socket.
func (s *Server) Socket() string { return s.at.lock.Path() }

// Run serves clients until ctx ends, or the volume does.
func (s *Server) Run(ctx context.Context) error {
	s.ran = true
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error { return s.Disk.Run(ctx) })
	both.Go(func() error {
		return nbd.Serve(ctx, s.at.listener, s.Disk, nbd.Options{
			Name: s.Name(), Code: NBDCode, Logger: s.c.Logger,
			Snapshots: s.Disk, Admit: s.Disk.Admit, Throttle: s.Throttle,
		})
	})
	return both.Wait()
}

// Close closes the volume and the socket. After Run, it first stores the writes that only the log has.
func (s *Server) Close(ctx context.Context) error {
	return errors.Join(s.Disk.Close(context.WithoutCancel(ctx), s.ran), s.at.leave(s.ran && !s.o.Attached))
}

// Abort is Close for a start that has failed: it does not wait for the store. Run must have returned.
func (s *Server) Abort(ctx context.Context) error {
	s.ran = false
	return s.Close(ctx)
}

func (s *Server) remember(m serving.Memory) {
	if err := s.at.lock.Update(s.record.VolumeID, func(r *socket.Record) { r.Memory, r.ServesOnly = m, !s.o.Program }); err != nil {
		s.c.Logger.Warn("the next gateway on this socket will not know its clients", "err", err)
	}
}

// noteBlockSize tells the keepers of this host's disks the block size.
func (s *Server) noteBlockSize(v *openapi.Volume) error {
	if v.BlockSizeBytes == s.at.lock.Last(v.VolumeID).BlockSize {
		return nil
	}
	return s.at.lock.Update(v.VolumeID, func(r *socket.Record) { r.BlockSize = v.BlockSizeBytes })
}
