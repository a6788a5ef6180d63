package kernel

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/frontend/nbd"
)

const (
	firstTime = time.Minute // for which a new disk, or a refresh, waits for the gateway
	remind    = time.Minute // between warnings that there is no gateway
)

var errDetached = fmt.Errorf("%w: it was detached", ErrLost)

// Options say what to keep.
type Options struct {
	Name    string   // of the volume
	Socket  string   // of its gateway
	Drivers []string // of which a new disk gets the first that works, unless the record names one

	// Identify returns what the gateway on the socket serves, or has served last.
	Identify func() (Identity, error)
	// BlockSize returns the logical block size for a new device, once the gateway has admitted the keeper. If it is nil or returns 0, that is 4096.
	BlockSize func() (uint32, error)
	// Ready is called when the device can be used.
	Ready func(Record)
	// ShutsDown reports whether the host does.
	ShutsDown func() bool
	// BlocksAdmission reports whether a service that may admit this host waits for the disk. A keeper
	// that has no device yet then ends when the gateway refuses it. It may be nil.
	BlocksAdmission func() bool

	Logger *slog.Logger
}

type keeper struct {
	Options
	disk    Disk
	driver  driver
	asked   bool // a command has started the keeper for a new disk, and waits for an answer
	lose    context.CancelCauseFunc
	settled chan struct{} // closed when the device works, or has been removed
	settle  func()
	gone    chan struct{} // closed when it has been removed

	resizing sync.Mutex

	mu     sync.Mutex
	record Record
	index  int
}

// Keep makes a disk, or goes on with the one on record, until ctx ends. The disk stays then, unless the host shuts down: file systems are unmounted and the
// disk is removed, so that nothing waits for it later.
func Keep(ctx context.Context, d Disk, o Options) (err error) {
	lock, err := d.tryLock("keeping")
	if err != nil {
		return fmt.Errorf("another process keeps the disk of volume %s: %w", o.Name, err)
	}
	defer lock.Close()
	k := &keeper{Options: o, disk: d, settled: make(chan struct{}), gone: make(chan struct{})}
	k.settle = sync.OnceFunc(func() { close(k.settled) })
	if k.record, err = d.Record(); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, k.change(func(r *Record) { r.Error = err.Error() }))
		}
	}()
	if err := k.begin(); err != nil {
		return err
	}
	_ = os.Remove(d.file("control")) // a killed keeper has left it
	ln, err := net.Listen("unix", d.file("control"))
	if err != nil {
		return err
	}
	serving, lose := context.WithCancelCause(context.WithoutCancel(ctx))
	k.lose = lose
	var aside sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	defer func() { cancel(); _ = ln.Close(); aside.Wait() }()
	aside.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			aside.Go(func() { k.answer(ctx, conn) })
		}
	})
	aside.Go(func() { <-ctx.Done(); lose(k.whyEnd(serving)) })
	if err = k.serve(serving); errors.Is(err, ErrLost) {
		return k.outlast(ctx, err)
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// begin finds the device, or prepares the record of a new one.
func (k *keeper) begin() (err error) {
	r := &k.record
	k.asked = r.Driver != "" && r.Token == 0
	if r.Driver == "" {
		if r.Driver, err = Choose(k.Drivers); err != nil {
			return err
		}
	}
	if k.driver, k.index, err = r.find(); err != nil {
		return err
	}
	return k.change(func(r *Record) {
		if k.index == noDevice && r.Lost == "" {
			*r = Record{Driver: r.Driver, OwnsGateway: r.OwnsGateway, Token: rand.Uint64() | 1}
		}
		r.Socket, r.PID, r.Error = k.Socket, os.Getpid(), ""
	})
}

func (k *keeper) change(f func(*Record)) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	f(&k.record)
	return k.disk.Store(k.record)
}

func (k *keeper) now() (Record, int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.record, k.index
}

// whyEnd returns why the keeper ends, when file systems have had their time.
func (k *keeper) whyEnd(serving context.Context) error {
	if serving.Err() != nil || !k.ShutsDown() {
		return context.Canceled
	}
	r, _ := k.now()
	r.release(serving, k.Logger)
	return lost("the host shuts down")
}

func (k *keeper) serve(ctx context.Context) error {
	r, index := k.now()
	if r.Lost != "" {
		return lost(r.Lost)
	}
	first, err := k.connect(ctx, k.asked)
	if err != nil {
		return err
	}
	var logical uint32
	if k.BlockSize != nil {
		if logical, err = k.BlockSize(); err != nil {
			return errors.Join(err, first.Close())
		}
	}
	return k.driver.serve(ctx, &service{
		token: r.Token, index: index, logical: cmp.Or(logical, blockSize), ready: k.ready,
		next: func(ctx context.Context) (*nbd.Link, error) { return k.connect(ctx, false) },
	}, first)
}

func (k *keeper) ready(index int) error {
	_ = os.Remove(k.disk.Link()) // of an earlier device
	err := errors.Join(os.Symlink(k.driver.path(index), k.disk.Link()), k.change(func(r *Record) { k.index, r.Device = index, k.driver.path(index) }))
	if err == nil {
		r, _ := k.now()
		k.Ready(r)
		k.settle()
	}
	return err
}

// outlast removes a disk that is lost, and tells callers why until ctx ends. If it ended, its service would be started again.
func (k *keeper) outlast(ctx context.Context, why error) error {
	r, _ := k.now()
	if !errors.Is(why, errDetached) {
		k.Logger.Warn("all requests to the disk fail from now on", "device", r.Device, "why", why)
	}
	_ = os.Remove(k.disk.Link())
	err := errors.Join(k.change(func(r *Record) { r.Lost = why.Error()[len(lost("").Error()):] }), r.removeDevice())
	close(k.gone)
	k.settle()
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// connect waits for a gateway. A caller that is impatient takes a refusal for an answer, and waits only for firstTime.
func (k *keeper) connect(ctx context.Context, impatient bool) (*nbd.Link, error) {
	if impatient {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, firstTime, fmt.Errorf("no gateway answers at %s", k.Socket))
		defer cancel()
	}
	var warned time.Time
	for {
		link, err := k.dial(ctx)
		switch {
		case err == nil && !warned.IsZero():
			k.Logger.Info("the disk goes on")
			return link, nil
		case err == nil, errors.Is(err, ErrLost), impatient && errors.Is(err, nbd.ErrRefused):
			return link, err
		case errors.Is(err, nbd.ErrRefused) && k.blocksAdmission():
			return nil, err
		case !impatient && ctx.Err() == nil && time.Since(warned) > remind:
			k.Logger.Warn("the disk waits for its gateway", "err", err)
			warned = time.Now()
		}
		if err := pause(ctx); err != nil {
			return nil, err
		}
	}
}

func (k *keeper) blocksAdmission() bool {
	r, _ := k.now()
	return r.Device == "" && k.BlocksAdmission != nil && k.BlocksAdmission()
}

// dial connects to the gateway if that serves what the kernel knows.
func (k *keeper) dial(ctx context.Context) (*nbd.Link, error) {
	if now, err := k.Identify(); err == nil { // a gateway may refuse this process for that reason
		if err := k.compare(now); err != nil {
			return nil, err
		}
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", k.Socket)
	if err != nil {
		return nil, err
	}
	link, err := nbd.NewLink(ctx, conn, k.Name)
	if err != nil {
		return nil, err
	}
	now, err := k.Identify() // a gateway has brought it up to date before it admits a client
	switch r, _ := k.now(); {
	case err != nil:
	case r.VolumeID == "":
		err = k.change(func(r *Record) { r.Identity, r.Size = now, link.Size })
	case link.Size < r.Size:
		err = lost("the volume has shrunk")
	default:
		err = k.compare(now)
	}
	if err != nil {
		_ = link.Close()
		return nil, err
	}
	return link, nil
}

func (k *keeper) compare(now Identity) error {
	switch r, _ := k.now(); {
	case r.VolumeID == "":
	case now.VolumeID != r.VolumeID:
		return lost("its volume was deleted or renamed")
	case now.Memory != r.Memory:
		return lost("its gateway's lock file was replaced, so another host may have had the volume")
	case now.Departures != r.Departures:
		return lost("another host has had the volume, or a command has changed its disk")
	}
	return nil
}

// answer does what a caller asks for.
func (k *keeper) answer(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var what [1]byte
	_, err := io.ReadFull(conn, what[:])
	if err != nil {
		return
	}
	if err = errDetached; what[0] == askRefresh {
		err = k.refresh(ctx)
	}
	if errors.Is(err, ErrLost) {
		k.lose(err)
		select {
		case <-k.gone:
		case <-ctx.Done():
		}
	}
	if ctx.Err() != nil {
		return
	}
	r, _ := k.now()
	if err != nil {
		r.Error = err.Error()
	}
	_ = json.NewEncoder(conn).Encode(r) // the caller has gone
}

// refresh gives the device the volume's size.
func (k *keeper) refresh(ctx context.Context) error {
	select {
	case <-k.settled:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	r, index := k.now()
	if r.Lost != "" {
		return lost(r.Lost)
	}
	link, err := k.connect(ctx, true)
	if err != nil {
		return err
	}
	_ = link.Close()
	if link.Size == r.Size {
		return nil
	}
	k.resizing.Lock()
	defer k.resizing.Unlock()
	if err := k.driver.resize(ctx, index, r.Token, link.Size); err != nil {
		return err
	}
	return k.change(func(r *Record) { r.Size = link.Size })
}
