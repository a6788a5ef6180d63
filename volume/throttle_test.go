package volume

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/objects"
)

// slowStore stores a number of bytes a second. Objects that are stored at the same time share them, and so end together.
type slowStore struct {
	objects.Store
	rate int

	mu   sync.Mutex
	next time.Time
}

func (s *slowStore) Put(ctx context.Context, name string, b []byte) error {
	const step = 16 << 10
	for range len(b) / step {
		s.mu.Lock()
		if now := time.Now(); s.next.Before(now) {
			s.next = now
		}
		s.next = s.next.Add(time.Second * step / time.Duration(s.rate))
		until := s.next
		s.mu.Unlock()
		time.Sleep(time.Until(until))
	}
	return s.Store.Put(ctx, name, b)
}

// While a slow store works, the log never becomes full: then all writes would wait for the next head.
func TestLogIsNotFullWhileTheStoreWorks(t *testing.T) {
	skipShort(t)
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		d.edit = func(o *Options) {
			o.Store, o.SegmentBlocks, o.CheckpointSegments = &slowStore{Store: o.Store, rate: 1 << 20}, 32, 0
		}
		v := d.open()
		for i := range 256 { // until the store's rate is known
			d.write(v, 1, uint64(i)*4096, 4096)
			time.Sleep(5 * time.Millisecond)
		}
		var writers sync.WaitGroup
		var mu sync.Mutex
		fullest := 0.0
		for i := range 16 {
			writers.Go(func() {
				random := rand.New(rand.NewPCG(uint64(i), 0))
				for range 1000 {
					if err := v.Write(context.Background(), fill(byte(i), 4096), random.Uint64N(testSize/4096)*4096); err != nil {
						t.Error(err)
						return
					}
					mu.Lock()
					fullest = max(fullest, v.fill())
					mu.Unlock()
				}
			})
		}
		writers.Wait()
		if fullest > 0.9 {
			t.Errorf("the log was %.2f full", fullest)
		}
		kill(v)
	})
}

// busyLog lets other work happen right after a caller has read one end of the log.
type busyLog struct {
	*ringLog
	meanwhile atomic.Pointer[func()] // is called once
}

func (l *busyLog) after(lsn uint64) uint64 {
	if f := l.meanwhile.Swap(nil); f != nil {
		(*f)()
	}
	return lsn
}

func (l *busyLog) Tail() uint64    { return l.after(l.ringLog.Tail()) }
func (l *busyLog) TrimLSN() uint64 { return l.after(l.ringLog.TrimLSN()) }

// A log that grows and is trimmed while the volume measures it does not count as full.
func TestTrimWhileTheLogIsMeasured(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := &busyLog{}
		d, _ := newSpace(t, 1<<20, func(o *Options) { o.Log = log })
		log.ringLog = d.log
		v := d.open()
		defer kill(v)
		arm := func() {
			synctest.Wait()
			log.meanwhile.Store(new(func() {
				d.write(v, 1, 0, block)
				if err := v.pack(t.Context()); err != nil {
					t.Error(err)
				}
				synctest.Wait()
			}))
		}
		arm()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // of the test's own time
		defer cancel()
		if err := v.Write(ctx, fill(2, block), block); err != nil {
			t.Errorf("a write to an empty log: %v", err)
		}
		arm()
		if m := v.memory(); m.Log > d.log.capacity() {
			t.Errorf("the log takes %d bytes", m.Log)
		}
	})
}
