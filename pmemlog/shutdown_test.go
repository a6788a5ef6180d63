package pmemlog_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/pmemtest"
	"github.com/gravenio/graven/test/disk"
)

// A file system that has shut down fails each write with the error of a bad sector. That
// must poison the pool. Mapped memory still accepts stores then, so there only the
// allocation of blocks fails.
func TestFileSystemThatHasShutDown(t *testing.T) {
	t.Parallel()
	mapped := func(d pmemlog.Durability) func(string, pmemlog.FormatOptions) (*pmemlog.Pool, error) {
		return func(path string, o pmemlog.FormatOptions) (*pmemlog.Pool, error) {
			return pmemlog.CreatePMemPool(path, o, d)
		}
	}
	toAppend := func(_ *pmemlog.Pool, w *writer) error { _, err := w.tryAppend(4000); return err }
	toCreate := func(p *pmemlog.Pool, _ *writer) error { return create(p, spec(2, ringSize)) }
	toFence := func(_ *pmemlog.Pool, w *writer) error {
		_, err := w.s.Replica().Attach(false).Fence(term(2))
		return err
	}
	for name, tt := range map[string]struct {
		make func(string, pmemlog.FormatOptions) (*pmemlog.Pool, error)
		use  func(*pmemlog.Pool, *writer) error
	}{
		"file-append":  {pmemlog.CreateFilePool, toAppend},
		"file-create":  {pmemlog.CreateFilePool, toCreate},
		"file-fence":   {pmemlog.CreateFilePool, toFence},
		"pmem-create":  {mapped(pmemlog.DurabilityFlush), toCreate},
		"msync-append": {mapped(pmemlog.DurabilityMsync), toAppend},
		"msync-create": {mapped(pmemlog.DurabilityMsync), toCreate},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			folder := disk.Ext4(t, 16<<20)
			p := get[*pmemlog.Pool](t)(tt.make(filepath.Join(folder, "pool"), fileOptions(4<<20)))
			defer p.Close()
			w := openWriter(t, get[*pmemlog.Replica](t)(p.Create(spec(1, 64<<10))), 1)
			w.appendNow(100)
			disk.ShutDown(t, folder)
			if err := tt.use(p, w); !errors.Is(err, pmemlog.ErrPoisoned) || !errors.Is(p.Failure(), unix.EIO) {
				t.Errorf("%v, and the pool says %v; want it to have failed", err, p.Failure())
			}
		})
	}
}

// refusing is a medium whose writes fail, and whose syncs may fail.
type refusing struct {
	pmemlog.Medium
	writes, syncs error
}

func (m *refusing) WriteAt(p []byte, off int64) error {
	if m.writes != nil {
		return m.writes
	}
	return m.Medium.WriteAt(p, off)
}

func (m *refusing) Sync() error {
	if m.syncs != nil {
		return m.syncs
	}
	return m.Medium.Sync()
}

// After a write has failed with EIO, a sync decides whether only the place is bad, or the
// whole medium.
func TestSyncTellsABadPlaceFromAFailedMedium(t *testing.T) {
	t.Parallel()
	for _, syncs := range []error{nil, os.NewSyscallError("fdatasync", unix.EIO)} {
		m := &refusing{Medium: pmemtest.New(poolSize, pmemtest.Options{})}
		p := get[*pmemlog.Pool](t)(pmemlog.Format(m, formatOptions()))
		m.writes, m.syncs = &os.PathError{Op: "write", Path: "pool", Err: unix.EIO}, syncs
		want := pmemlog.ErrUnwritable
		if syncs != nil {
			want = pmemlog.ErrPoisoned
		}
		err := create(p, spec(1, ringSize))
		if !errors.Is(err, want) || (p.Failure() != nil) != (syncs != nil) {
			t.Errorf("syncs return %v: create: %v, the pool says %v", syncs, err, p.Failure())
		}
	}
}
