package volume

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
)

// releasingLog is a log whose memory is what was appended, and not released since.
type releasingLog struct {
	*ringLog
	released atomic.Uint64
}

func (l *releasingLog) Release(uint64) { l.released.Store(l.TrimLSN()) }
func (l *releasingLog) Held() uint64 {
	released := l.released.Load()
	return min(l.Tail()-released, l.capacity())
}

// leisurelyStore takes a time for each object, and keeps none.
type leisurelyStore struct {
	*memory
	takes atomic.Int64
}

func (s *leisurelyStore) Put(ctx context.Context, _ string, _ []byte) error {
	for begun := time.Now(); time.Since(begun) < time.Duration(s.takes.Load()); {
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// sharingDisk has a guest that writes faster than its store takes segments.
type sharingDisk struct {
	*disk
	v            *Volume
	store        *leisurelyStore
	share, wants atomic.Uint64
	mostWanted   atomic.Uint64
	off          uint64
}

func newSharingDisk(t *testing.T, share uint64) *sharingDisk {
	d := &sharingDisk{store: &leisurelyStore{}}
	d.share.Store(share)
	d.store.takes.Store(int64(time.Second))
	d.disk, d.store.memory = newSpace(t, 1<<30, func(o *Options) {
		o.Store, o.Log, o.CheckpointSegments = d.store, &releasingLog{ringLog: d.log}, 0
		o.Share = func(wants uint64) uint64 {
			d.wants.Store(wants)
			d.mostWanted.Store(max(d.mostWanted.Load(), wants))
			return d.share.Load()
		}
	})
	d.v = d.open()
	t.Cleanup(func() { kill(d.v) })
	return d
}

// stream writes so many MiB. It returns the most memory of log and buffers, and the longest wait.
func (d *sharingDisk) stream(mebibytes int) (peak uint64, longest time.Duration) {
	for range mebibytes * 4 {
		begun := time.Now()
		d.write(d.v, 1, d.off, 1<<18)
		longest, d.off = max(longest, time.Since(begun)), d.off+1<<18
		time.Sleep(5 * time.Millisecond)
		m := d.v.memory()
		peak = max(peak, m.Log+m.Buffers)
	}
	return peak, longest
}

// At its share, a writer slows down. When the share shrinks, memory follows without a stall.
func TestWriterKeepsToItsShare(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const share = 32 << 20
		d := newSharingDisk(t, 1<<30)
		if peak, _ := d.stream(48); peak < 2*share {
			t.Fatalf("with enough memory, the volume takes only %d MiB", peak>>20)
		}
		d.share.Store(share)
		if _, longest := d.stream(24); longest > 1500*time.Millisecond { // virtual time; an object takes 1 s
			t.Errorf("a write has waited %v for the smaller share", longest)
		}
		if peak, _ := d.stream(24); peak > share {
			t.Errorf("the volume takes %d MiB", peak>>20)
		}
		if wanted := d.mostWanted.Load(); wanted < d.log.capacity()+fullBuffers {
			t.Errorf("the writer has wanted only %d MiB", wanted>>20)
		}
		time.Sleep(2 * time.Minute)
		if wants := d.wants.Load(); wants > 4<<20 {
			t.Errorf("the resting volume wants %d MiB", wants>>20)
		}
	})
}

// While the store hangs, writes wait at the share, and a larger share lets them go on.
func TestWritesWaitAtTheShare(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newSharingDisk(t, 32<<20)
		d.store.takes.Store(int64(time.Hour))
		ended := make(chan error, 1)
		go func() { ended <- d.v.Write(t.Context(), fill(1, 24<<20), 0) }()
		time.Sleep(time.Minute)
		if held := d.v.memory().Log; len(ended) > 0 || held > leastLog {
			t.Fatalf("the write has ended, or the log has %d MiB", held>>20)
		}
		d.share.Store(1 << 30)
		time.Sleep(time.Minute)
		if len(ended) == 0 {
			t.Fatal("the write still waits")
		}
		d.must(<-ended)
	})
}

func TestCachesKeepToTheShare(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	d.edit = func(o *Options) { o.Share = func(uint64) uint64 { return 16 << 20 } }
	v := d.open()
	defer kill(v)
	v.reader.fitCaches(1 << 40)
	for i := range cachedPages {
		v.reader.pageCache.Add(format.PageRef(uint64(i), 0), nil)
	}
	if cached := v.memory().Caches; cached == 0 || cached > 8<<20 {
		t.Errorf("the caches take %d MiB", cached>>20)
	}
}
