package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway"
)

// Volume is a volume that this process has open as its gateway. Make it with [Manager.Open]. It
// implements [io.ReaderAt], [io.WriterAt] and [io.Closer].
//
// Requests may run concurrently, and share their commits. A request waits while too few replicas
// or copies work, and does not need the control plane. A request that is not within the disk does
// nothing, and fails with [ErrRange]. If a write fails for another reason than its range,
// any part of the write may have reached the disk, or may still reach it.
type Volume struct {
	h      handle
	server *gateway.Server
	served Served
	close  func() error
}

// Open opens a volume for reading and writing. ctx limits only the open. If another gateway or host
// has the volume, or a guest waits for a gateway, Open fails with [ErrInUse]. o.Takeover takes the
// volume from other hosts and other programs, but not from a guest on this host.
//
// The process is the volume's gateway until [Volume.Close]: it takes the snapshots that other
// clients ask for, rebuilds copies, and serves NBD clients at [Volume.URI]. Once another gateway
// or host has taken the volume over, all requests fail with [ErrFenced].
func (m *Manager) Open(ctx context.Context, name string, o GatewayOptions) (_ *Volume, err error) {
	defer classify(ctx, &err)
	v := &Volume{}
	v.h.init(ctx)
	end := func(why error) {
		classify(context.Background(), &why)
		v.h.end(why)
	}
	s, err := m.start(ctx, name, o, end)
	if err != nil {
		v.h.end(err)
		return nil, err
	}
	v.server, v.served = s, servedOf(s)
	ran := make(chan struct{})
	go func() {
		defer close(ran)
		if err := s.Run(v.h.life); err != nil {
			end(err)
		}
	}()
	leave := func(bool) {}
	v.close = sync.OnceValue(func() error {
		v.h.close("volume " + s.Name())
		<-ran
		leave(true)
		return s.Close(v.h.life)
	})
	// The process is a client of its own gateway, so the rules for guests protect it.
	client := nbd.Visitor{PID: os.Getpid(), Refuse: func() {
		v.h.end(fault.Mark(fmt.Errorf("another host or a command has taken over volume %s", s.Name()), ErrFenced))
	}}
	err = v.h.do(ctx, func(ctx context.Context) error {
		admitted, err := s.Disk.Admit(ctx, client)
		if err == nil {
			leave = admitted
		}
		return err
	})
	if err = cmp.Or(err, context.Cause(v.h.life)); err != nil {
		return nil, errors.Join(err, v.Close())
	}
	return v, nil
}

// Size returns the size of the disk in bytes. It changes when the volume grows.
func (v *Volume) Size() int64 { return int64(v.server.Disk.Size()) }

// URI returns the address at which NBD clients on this host can use the volume and its snapshots.
func (v *Volume) URI() string { return v.served.URI }

// ReadAt fills p from an offset on. It sees every write that was acknowledged before. It takes
// any byte range within the disk. For a reader that ends with io.EOF, use [io.NewSectionReader].
func (v *Volume) ReadAt(p []byte, off int64) (int, error) { return v.ReadAtContext(v.h.life, p, off) }

// ReadAtContext is ReadAt, and fails when ctx ends.
func (v *Volume) ReadAtContext(ctx context.Context, p []byte, off int64) (int, error) {
	return transferred(p, v.do(ctx, off, int64(len(p)), 1, func(ctx context.Context) error { return v.server.Disk.Read(ctx, p, uint64(off)) }))
}

// WriteAt writes p at an offset, and returns when the write is durable. There is no cache to flush.
// It takes any byte range within the disk; whole blocks of [BlockSize] are faster.
func (v *Volume) WriteAt(p []byte, off int64) (int, error) { return v.WriteAtContext(v.h.life, p, off) }

// WriteAtContext is WriteAt, and fails when ctx ends.
func (v *Volume) WriteAtContext(ctx context.Context, p []byte, off int64) (int, error) {
	return transferred(p, v.do(ctx, off, int64(len(p)), 1, func(ctx context.Context) error { return v.server.Disk.Write(ctx, p, uint64(off)) }))
}

// Discard makes n bytes read as zeroes, and frees their space. The offset and n are multiples of
// [BlockSize].
func (v *Volume) Discard(ctx context.Context, off, n int64) error {
	return v.do(ctx, off, n, BlockSize, func(ctx context.Context) error { return v.server.Disk.Discard(ctx, uint64(off), uint64(n)) })
}

func (v *Volume) do(ctx context.Context, off, n, unit int64, request func(context.Context) error) error {
	return v.h.do(ctx, func(ctx context.Context) error {
		if err := checkRange(off, n, unit, v.Size()); err != nil || n == 0 {
			return err
		}
		bytes := int(n)
		if unit == BlockSize { // a discard
			bytes = 0
		}
		if err := v.server.Throttle.Wait(ctx, bytes, nil); err != nil {
			return err
		}
		return request(ctx)
	})
}

// Close releases the volume. Requests that still wait fail with [ErrClosed]. Close spends up to a
// minute storing the writes that only the log has, so that the next open is quick; no data is lost
// if it can't finish. Close may be called twice.
func (v *Volume) Close() error { return v.close() }
