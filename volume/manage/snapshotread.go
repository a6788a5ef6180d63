package manage

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// Snapshot is a snapshot that is open for reading. Make it with [Manager.OpenSnapshot]. It
// implements [io.ReaderAt] and [io.Closer].
type Snapshot struct {
	h      handle
	name   SnapshotName
	older  []string
	base   string // an older snapshot that must stay while this one is read, or ""
	reader *image.Reopening
	close  func()

	of *target // its volume
}

// OpenSnapshot opens a snapshot for reading, on any host that reaches the volume's store. It waits
// until the store has the snapshot, which takes some seconds after the snapshot was taken. It opens
// the volume only if the last gateway has ended before it stored the snapshot. If the snapshot is deleted, or the store fails for 30
// seconds, later reads fail: open the snapshot again.
func (m *Manager) OpenSnapshot(ctx context.Context, name SnapshotName) (_ *Snapshot, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	for begun, opened := time.Now(), false; ; {
		t, err := findTarget(ctx, c, name.Volume)
		if err != nil {
			return nil, err
		}
		s, err := t.openSnapshot(ctx, name.Snapshot)
		switch {
		case !errors.Is(err, volume.ErrNoSnapshot):
			return s, err
		case time.Since(begun) > storeTime:
			return nil, notStored(name)
		case t.volume.State == openapi.VolumeIdle && !opened: // a gateway has ended before it stored the snapshot
			opened = true
			err = t.open(ctx, "", func(*volume.Volume) error { return nil })
			if classify(ctx, &err); errors.Is(err, ErrInUse) { // the volume's gateway stores the snapshot
				err = nil
			}
		default:
			err = wait.Sleep(ctx, wait.PollPause(begun))
		}
		if err != nil {
			return nil, err
		}
	}
}

// openSnapshot returns volume.ErrNoSnapshot only for a snapshot that the store does not have yet.
func (c *target) openSnapshot(ctx context.Context, name string) (*Snapshot, error) {
	listed, err := c.findSnapshot(ctx, name)
	if err != nil {
		return nil, err
	}
	id, _ := format.ParseID(listed.SnapshotID)
	first, older, err := openStored(ctx, c.Cluster, c.volume.VolumeID, id)
	if err != nil {
		return nil, err
	}
	s := &Snapshot{name: SnapshotName{c.volume.Name, listed.Name}, older: older, of: c}
	s.h.init(ctx)
	reopen := func(ctx context.Context) (*image.Reader, error) {
		r, older, err := openStored(ctx, c.Cluster, c.volume.VolumeID, id)
		if err == nil && s.base != "" && !slices.Contains(older, s.base) { // a snapshot that has got the name since is not older
			r.Close()
			return nil, fmt.Errorf("snapshot %s was deleted", s.base)
		}
		return r, err
	}
	s.reader = image.NewReopening(first, reopen, func(_, open error) error { return fmt.Errorf("snapshot %s can't be read any more: %w", s.name, open) })
	s.close = sync.OnceFunc(func() {
		s.h.close("snapshot " + s.name.String())
		s.reader.Close()
	})
	return s, nil
}

// openStored opens a snapshot in the newest checkpoint. It also returns the names of the older snapshots.
func openStored(ctx context.Context, c *gateway.Cluster, volumeID string, snapshot format.ID) (_ *image.Reader, older []string, _ error) {
	v, err := c.Find(ctx, volumeID)
	if err != nil {
		return nil, nil, err
	}
	store, awaitTurn, err := c.OpenPacedStore(ctx, &v)
	if err != nil {
		return nil, nil, err
	}
	id, _ := format.ParseID(v.VolumeID)
	s, err := volume.OpenEncryptedSnapshot(ctx, store, id, snapshot, gateway.RecordedCheckpoint(&v), c.Encryption(&v))
	if err != nil {
		return nil, nil, errors.Join(err, store.Close())
	}
	closeAll := func() { s.Close(); _ = store.Close() } // nothing was written
	return &image.Reader{Snapshot: pacedSnapshot{s, awaitTurn}, Close: closeAll}, s.Older(), nil
}

// pacedSnapshot waits for its turn on the store disks before each read.
type pacedSnapshot struct {
	*volume.Snapshot
	awaitTurn func(context.Context) error
}

func (s pacedSnapshot) Read(ctx context.Context, p []byte, off uint64) error {
	if err := s.awaitTurn(ctx); err != nil {
		return err
	}
	return s.Snapshot.Read(ctx, p, off)
}

// givingWay returns a manager whose snapshots are read in the background.
func (m *Manager) givingWay() *Manager {
	background := *m
	background.cluster.GivesWay = true
	return &background
}

// Size returns the size of the snapshot's disk in bytes.
func (s *Snapshot) Size() int64 { return int64(s.reader.Size()) }

// ReadAt fills p from an offset on. It takes any byte range within the disk.
func (s *Snapshot) ReadAt(p []byte, off int64) (int, error) { return s.ReadAtContext(s.h.life, p, off) }

// ReadAtContext is ReadAt, and fails when ctx ends.
func (s *Snapshot) ReadAtContext(ctx context.Context, p []byte, off int64) (int, error) {
	return transferred(p, s.h.do(ctx, func(ctx context.Context) error {
		if err := checkRange(off, int64(len(p)), 1, s.Size()); err != nil || len(p) == 0 {
			return err
		}
		return s.reader.Read(ctx, p, uint64(off))
	}))
}

// Extent is a range of a disk.
type Extent struct {
	Offset, Length int64
	Zero           bool // the range holds no data, and reads as zeroes
}

// Changes returns the extents that may differ from an older snapshot of the same volume, in
// ascending order. If older is "", it returns the extents that hold data. The loop may read the
// snapshot. An error ends the sequence.
func (s *Snapshot) Changes(ctx context.Context, older string) iter.Seq2[Extent, error] {
	return func(yield func(Extent, error) bool) {
		older, err := s.findOlder(ctx, older)
		if err != nil {
			yield(Extent{}, err)
			return
		}
		stopped := errors.New("the loop has ended")
		err = image.EachPart(ctx, guarded{s.reader, &s.h}, older, func(off, n uint64, zero bool) error {
			if !yield(Extent{int64(off), int64(n), zero}, nil) {
				return stopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, stopped) {
			yield(Extent{}, err)
		}
	}
}

// findOlder returns the name of an older snapshot that is given by its name or ID, or "" for "".
func (s *Snapshot) findOlder(ctx context.Context, older string) (_ string, err error) {
	defer classify(ctx, &err)
	if older == "" || slices.Contains(s.older, older) {
		return older, nil
	}
	if _, isID := format.ParseID(older); isID {
		listed, err := s.of.findSnapshot(ctx, older)
		if err != nil {
			return "", err
		}
		if slices.Contains(s.older, listed.Name) {
			return listed.Name, nil
		}
	}
	return "", fault.Mark(fmt.Errorf("volume %s has no snapshot %s that is older than %s", s.name.Volume, older, s.name.Snapshot), ErrNotFound)
}

// guarded makes each question about the parts of a snapshot a request of its handle.
type guarded struct {
	image.Snapshot
	h *handle
}

func (g guarded) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	return g.h.do(ctx, func(ctx context.Context) error { return g.Snapshot.Allocation(ctx, off, n, f) })
}

func (g guarded) Changes(ctx context.Context, older string, off, n uint64, f func(n uint64, changed bool) bool) error {
	return g.h.do(ctx, func(ctx context.Context) error { return g.Snapshot.Changes(ctx, older, off, n, f) })
}

// Close ends the reading. Requests that still wait fail with [ErrClosed]. Close may be called twice.
func (s *Snapshot) Close() error {
	s.close()
	return nil
}
