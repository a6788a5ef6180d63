package volume

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// copiesStore is a store that says which copies are complete.
type copiesStore struct {
	objects.Store
	mu      sync.Mutex
	toName  []format.ID
	named   []format.ID // by the newest head
	begun   []format.ID
	isNew   bool
	renamed func()
	sweep   func()
	damaged []string
}

func (s *copiesStore) Begin(_ context.Context, named []format.ID, isNew bool, renamed, sweep func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begun, s.isNew, s.renamed, s.sweep = named, isNew, renamed, sweep
	return nil
}

func (s *copiesStore) ToName() []format.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.toName
}

func (s *copiesStore) Named(ids []format.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.named = ids
}

func (s *copiesStore) MustName() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.Equal(s.named, s.toName)
}

// Each returns the store twice. The first one gives no block as it is.
func (s *copiesStore) Each(string) []objects.Store {
	return []objects.Store{&spoiled{s.Store}, s.Store}
}

func (s *copiesStore) Suspect(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.damaged = append(s.damaged, name)
}

// spoiled is a store whose objects have a wrong byte wherever they are read.
type spoiled struct{ objects.Store }

func (s *spoiled) Get(ctx context.Context, name string, off int64, p []byte) error {
	err := s.Store.Get(ctx, name, off, p)
	p[0] ^= 1
	return err
}

func (s *spoiled) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	b, err := s.Store.Tail(ctx, name, most)
	b = slices.Clone(b)
	b[len(b)-1] ^= 1
	return b, err
}

// waitingCopies is a store whose copies can't be used, as when the control plane refuses a gateway that has been fenced.
type waitingCopies struct{ copiesStore }

func (s *waitingCopies) Begin(ctx context.Context, _ []format.ID, _ bool, _, _ func()) error {
	<-ctx.Done()
	return context.Cause(ctx)
}

// fencedLog is a log that another writer has opened.
type fencedLog struct{ *ringLog }

func (fencedLog) Err() error { return replog.ErrFenced }

// Open stops waiting for the store when another gateway takes the volume.
func TestOpenEndsWithTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		d.edit = func(o *Options) { o.Store, o.Log = &waitingCopies{}, fencedLog{d.log} }
		time.AfterFunc(time.Minute, func() { close(d.log.closed) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if _, err := Open(ctx, d.options()); !errors.Is(err, replog.ErrFenced) {
			t.Errorf("Open returns %v", err)
		}
	})
}

// What one copy has damaged is read from another one, also what a volume needs to be opened.
func TestReadFromAnotherCopy(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	s := &copiesStore{Store: d.store}
	d.edit = func(o *Options) { o.Store = s }
	v := d.open()
	d.write(v, 1, 0, 4*block)
	if err := v.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	d.edit = func(o *Options) { o.Store = &mixed{s, &spoiled{d.store}} }
	v = d.open()
	defer kill(v)
	if len(s.damaged) == 0 {
		t.Error("nobody was told that a segment's directory is damaged")
	}
	s.damaged = nil
	d.want(v, 0, fill(1, block))
	if len(s.damaged) == 0 || len(v.Stats().Damaged) > 0 {
		t.Errorf("told of %q, and %v can't be read", s.damaged, v.Stats().Damaged)
	}
}

// rotten is a store in whose segments one byte is wrong.
type rotten struct {
	objects.Store
	at int64
}

func (s rotten) Get(ctx context.Context, name string, off int64, p []byte) error {
	err := s.Store.Get(ctx, name, off, p)
	if off <= s.at && s.at < off+int64(len(p)) {
		p[s.at-off] ^= 1
	}
	return err
}

// rottenTwice has two copies that are damaged in different blocks.
type rottenTwice struct{ *copiesStore }

func (s rottenTwice) Each(string) []objects.Store {
	return []objects.Store{rotten{s.Store, 2 * block}, rotten{s.Store, 7 * block}}
}

func (s rottenTwice) Get(ctx context.Context, name string, off int64, p []byte) error {
	return s.Each(name)[0].Get(ctx, name, off, p)
}

func TestReadTakesEachBlockFromAnyCopy(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	d.edit = func(o *Options) { o.Store = rottenTwice{&copiesStore{Store: d.store}} }
	v := d.open()
	defer kill(v)
	d.write(v, 1, 0, 9*block)
	if err := v.packer.flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	if d.want(v, 0, fill(1, 9*block)); len(v.Stats().Damaged) > 0 {
		t.Errorf("%v can't be read", v.Stats().Damaged)
	}
}

// mixed is a copiesStore that reads from its damaged copy first.
type mixed struct {
	*copiesStore
	first objects.Store
}

func (m *mixed) Get(ctx context.Context, name string, off int64, p []byte) error {
	return m.first.Get(ctx, name, off, p)
}

func (m *mixed) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	return m.first.Tail(ctx, name, most)
}

// set changes which copies are complete.
func (s *copiesStore) set(ids ...format.ID) {
	s.mu.Lock()
	s.toName = ids
	renamed := s.renamed
	s.mu.Unlock()
	if renamed != nil {
		renamed()
	}
}

// Each head names the complete copies, also when nothing is written, and the next open tells the store.
func TestHeadsNameCopies(t *testing.T) {
	t.Parallel()
	a, b, c := format.ID{0xa}, format.ID{0xb}, format.ID{0xc}
	d := newDisk(t)
	s := &copiesStore{Store: d.store}
	d.edit = func(o *Options) { o.Store = s }
	s.set(a, b)
	v := d.open()
	if !s.isNew || s.begun != nil {
		t.Errorf("a new volume: %v, %v", s.begun, s.isNew)
	}
	d.write(v, 1, 0, 4*block)
	s.set(b, c)
	for begun := time.Now(); s.MustName(); time.Sleep(time.Millisecond) {
		if time.Since(begun) > time.Minute {
			t.Fatal("no head names the other copies")
		}
	}
	kill(v)
	v = d.open()
	defer kill(v)
	if s.isNew || !slices.Equal(s.begun, []format.ID{b, c}) {
		t.Errorf("the next open: %v, %v", s.begun, s.isNew)
	}
	d.want(v, 0, fill(1, block))
}

// When a copy may have what nothing needs, the store is swept again.
func TestSweepCopies(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	s := &copiesStore{Store: d.store}
	d.edit = func(o *Options) { o.Store = s }
	v := d.open()
	d.write(v, 1, 0, 4*block)
	if err := v.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	v = d.open()
	defer kill(v)
	old := format.Name{Volume: v.opts.ID, Kind: format.KindSegment, Number: format.Number{Number: 99, Term: format.Term{Epoch: 1, Nonce: 5}}}
	if err := d.store.Put(t.Context(), old.String(), []byte("left")); err != nil {
		t.Fatal(err)
	}
	s.sweep()
	for begun := time.Now(); ; time.Sleep(time.Millisecond) {
		if _, err := d.store.Tail(t.Context(), old.String(), 1); err != nil {
			return
		}
		if time.Since(begun) > time.Minute {
			t.Fatal("what a copy had too much is still there")
		}
	}
}

// The copies of an idle volume change more often than its log has room for heads.
func TestHeadsDontFillAnIdleLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, store := newSpace(t, 64<<20, func(*Options) {})
		d.log = newRingLog(testRing)
		s := &copiesStore{Store: store}
		d.edit = func(o *Options) { o.Store = s }
		v := d.open()
		d.write(v, 1, 0, block)
		if err := v.pack(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i := 0; d.log.Tail() < 2*testRing; i++ {
			s.set(format.ID{1, byte(i)})
			if synctest.Wait(); s.MustName() {
				t.Fatalf("no head names change %d of the copies: the log has %d bytes free", i, d.log.Free())
			}
		}
		d.write(v, 2, block, block)
		kill(v)
		v = d.open()
		defer kill(v)
		d.want(v, 0, append(fill(1, block), fill(2, block)...))
	})
}

// overtaken gives wrong bytes until it is asked for each copy. Then it calls meanwhile.
type overtaken struct {
	*copiesStore
	spoils    atomic.Bool
	meanwhile func()
}

func (s *overtaken) Get(ctx context.Context, name string, off int64, p []byte) error {
	if s.spoils.Load() {
		return (&spoiled{s.Store}).Get(ctx, name, off, p)
	}
	return s.Store.Get(ctx, name, off, p)
}

func (s *overtaken) Each(string) []objects.Store {
	if s.spoils.Swap(false) {
		s.meanwhile()
	}
	return []objects.Store{s.Store}
}

func TestDamagedObjectIsCollectedDuringItsRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		s := &overtaken{copiesStore: &copiesStore{Store: d.store}}
		d.edit = func(o *Options) { o.Store, o.CheckpointSegments, o.PackAfter = s, 1, time.Second }
		v := d.open()
		defer kill(v)
		s.meanwhile = func() {
			d.write(v, 1, 0, 4*block)
			time.Sleep(time.Minute)
		}
		s.meanwhile()
		d.want(v, 3*block, fill(1, block)) // so that the map is cached
		s.spoils.Store(true)
		if d.want(v, 0, fill(1, block)); s.spoils.Load() {
			t.Error("the read has not met the damage")
		}
	})
}
