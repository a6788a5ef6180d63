package volume

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func skipShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("moves much data")
	}
	t.Parallel()
}

const (
	testSize = 8 << 20
	testRing = 4 << 20
)

// ringLog is a log in memory that commits at once. It outlives its writers.
type ringLog struct {
	mu       sync.Mutex
	ring     logformat.Ring
	chain    logformat.Chain
	trim     uint64
	closed   chan struct{}
	noQuorum atomic.Bool
}

func newRingLog(capacity int) *ringLog {
	return &ringLog{ring: make(logformat.Ring, capacity), closed: make(chan struct{})}
}

func (l *ringLog) capacity() uint64 { return uint64(len(l.ring)) }

type committed struct{ lsn, end uint64 }

func (c committed) Span() (lsn, end uint64)    { return c.lsn, c.end }
func (c committed) Wait(context.Context) error { return nil }

func (l *ringLog) Submit(_ context.Context, rec logformat.Record) (Ticket, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	size := logformat.RecordSize(len(rec.Payload))
	if l.chain.LSN+logformat.PadBefore(l.chain.LSN, size, l.capacity())+size > l.trim+l.capacity() {
		return nil, errors.New("the log is full")
	}
	h := l.ring.Append(&l.chain, l.chain.LSN, rec)
	return committed{h.LSN, h.End()}, nil
}

func (l *ringLog) ReadAt(p []byte, lsn uint64, off int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.chain.LSN > lsn+l.capacity() {
		return ErrOverwritten
	}
	copy(p, l.ring.At(lsn+logformat.HeaderSize+uint64(off), len(p)))
	return nil
}

func (l *ringLog) Headers(lsn uint64, visit func(h logformat.Header) error) (uint64, error) {
	for lsn < l.Tail() {
		h, err := logformat.DecodeHeader(l.ring.At(lsn, logformat.HeaderSize))
		if err == nil && h.Kind == logformat.KindData {
			err = visit(h)
		}
		if err != nil {
			return lsn, err
		}
		lsn = h.End()
	}
	return lsn, nil
}

func (l *ringLog) Trim(lsn uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trim = lsn
	return nil
}

func (l *ringLog) Tail() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.chain.LSN
}

func (l *ringLog) TrimLSN() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.trim
}

func (l *ringLog) Commit() uint64        { return l.Tail() }
func (l *ringLog) Free() uint64          { return l.TrimLSN() + l.capacity() - l.Tail() }
func (l *ringLog) MaxPayload() int       { return logformat.MaxRecordPayload(l.capacity()) }
func (l *ringLog) Done() <-chan struct{} { return l.closed }
func (l *ringLog) Err() error            { return nil }

func (l *ringLog) AwaitQuorum(ctx context.Context) error {
	if l.noQuorum.Load() {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	return nil
}

// faulty is a store that fails when it is told to.
type faulty struct {
	objects.Store
	mu  sync.Mutex
	err error
}

func (f *faulty) fail(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
}

func (f *faulty) Get(ctx context.Context, name string, off int64, p []byte) error {
	f.mu.Lock()
	err := f.err
	f.mu.Unlock()
	if err != nil {
		return err
	}
	return f.Store.Get(ctx, name, off, p)
}

func (f *faulty) Put(ctx context.Context, name string, b []byte) error {
	f.mu.Lock()
	err := f.err
	f.mu.Unlock()
	if err != nil {
		return err
	}
	return f.Store.Put(ctx, name, b)
}

// disk is a volume whose log and store are kept between opens.
type disk struct {
	t     *testing.T
	log   *ringLog
	dir   string
	store *faulty
	epoch uint64
	edit  func(*Options) // if set, changes the options of each open
}

func newDisk(t *testing.T) *disk {
	t.Helper()
	d := &disk{t: t, log: newRingLog(testRing), dir: t.TempDir()}
	id, err := objects.CreateFolder(d.dir, "")
	if err != nil {
		t.Fatal(err)
	}
	folder, err := objects.OpenFolder(d.dir, id)
	if err != nil {
		t.Fatal(err)
	}
	d.store = &faulty{Store: folder}
	t.Cleanup(func() { _ = folder.Close() })
	return d
}

func (d *disk) tryOpen() (*Volume, error) { return Open(context.Background(), d.options()) }

// options are those of the next gateway.
func (d *disk) options() Options {
	d.epoch++
	o := Options{
		ID: format.ID{1}, Size: testSize, Log: d.log, Term: format.Term{Epoch: d.epoch}, Ring: d.log.capacity(), Store: d.store, StoreID: format.ID{2},
		Logger: slog.New(slog.DiscardHandler), PackAfter: time.Hour, AbsentAfter: time.Nanosecond, SegmentBlocks: 64, CheckpointSegments: 4,
	}
	if d.edit != nil {
		d.edit(&o)
	}
	return o
}

func (d *disk) open() *Volume {
	d.t.Helper()
	v, err := d.tryOpen()
	if err != nil {
		d.t.Fatal(err)
	}
	return v
}

// kill ends the gateway as a crash does: what only the log has stays there.
func kill(v *Volume) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = v.Close(ctx)
}

func fill(b byte, n int) []byte { return bytes.Repeat([]byte{b}, n) }

func (d *disk) want(v *Volume, off uint64, want []byte) {
	d.t.Helper()
	got := make([]byte, len(want))
	if err := v.Read(context.Background(), got, off); err != nil || !bytes.Equal(got, want) {
		d.t.Errorf("at %d: %v, %.40x; want %.40x", off, err, got, want)
	}
}

func (d *disk) write(v *Volume, b byte, off uint64, n int) {
	d.t.Helper()
	if err := v.Write(context.Background(), fill(b, n), off); err != nil {
		d.t.Fatal(err)
	}
}

func TestDiskIsKept(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	d.write(v, 1, 0, 3<<20)
	d.write(v, 2, 5000, 100)
	if err := v.Zero(context.Background(), 6000, 10000); err != nil {
		t.Fatal(err)
	}
	check := func(v *Volume) {
		t.Helper()
		d.want(v, 4999, append(append([]byte{1}, fill(2, 100)...), 1))
		d.want(v, 5999, append([]byte{1}, make([]byte, 10000)...))
		d.want(v, 16000, fill(1, 3<<20-16000))
		d.want(v, 3<<20, make([]byte, testSize-3<<20))
	}
	check(v)
	kill(v)
	v = d.open()
	check(v)
	if err := v.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	if d.log.Free() < testRing-1<<10 {
		t.Errorf("after Close the log has %d bytes", testRing-d.log.Free())
	}
	v = d.open()
	check(v)
	kill(v)
}

// Writes go on for many laps of the ring, and checkpoints are made meanwhile.
func TestManyLaps(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	for i := range 40 {
		d.write(v, byte(i+1), uint64(i%7)<<20, 1<<20)
	}
	for range 2 {
		for i := range 7 {
			d.want(v, uint64(i)<<20, fill(byte(33+(i+2)%7+1), 1<<20))
		}
		kill(v)
		v = d.open()
	}
	v.state.mu.Lock()
	top := v.state.layout.Head().Checkpoint.Number
	v.state.mu.Unlock()
	if top == 0 {
		t.Error("no checkpoint was made")
	}
	kill(v)
}

func TestRanges(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	defer kill(v)
	ctx := context.Background()
	for _, err := range []error{
		v.Read(ctx, make([]byte, 2), testSize-1), v.Write(ctx, make([]byte, 2), testSize-1), v.Write(ctx, nil, testSize+1),
		v.Zero(ctx, 1<<63, 1<<63), v.Discard(ctx, testSize, 1),
	} {
		if !errors.Is(err, ErrRange) {
			t.Errorf("%v", err)
		}
	}
	d.write(v, 1, 0, 8192)
	if err := v.Discard(ctx, 1, 8190); err != nil { // no whole block
		t.Error(err)
	}
	d.want(v, 0, fill(1, 8192))
}

// What is damaged can't be read, and is never taken for zeroes. It can be written again.
func TestDamagedObjects(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	d.write(v, 1, 0, 32<<12)
	if err := v.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	segments, err := filepath.Glob(filepath.Join(d.dir, "*", "s", "*"))
	if err != nil || len(segments) != 1 {
		t.Fatalf("segments %v, %v", segments, err)
	}
	b, err := os.ReadFile(segments[0])
	if err != nil {
		t.Fatal(err)
	}
	b[2*block+7]++ // in the second block
	if err := os.WriteFile(segments[0], b, 0o600); err != nil {
		t.Fatal(err)
	}
	v = d.open()
	d.want(v, 0, fill(1, 4096))
	p := make([]byte, 4096)
	if err := v.Read(context.Background(), p, 4096); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), filepath.Base(segments[0])) {
		t.Errorf("a damaged block: %v", err)
	}
	d.write(v, 2, 4096, 4096)
	d.want(v, 4096, fill(2, 4096))
	name, err := filepath.Rel(d.dir, segments[0])
	if err == nil {
		err = d.store.Delete(context.Background(), name)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := v.Read(context.Background(), p, 8192); !errors.Is(err, ErrDamaged) {
		t.Errorf("a missing object: %v", err)
	}
	kill(v)
	if _, err := d.tryOpen(); !errors.Is(err, objects.ErrNotExist) {
		t.Errorf("an open without a segment: %v", err)
	}
}

// Without an ack quorum reads wait: another gateway may have taken over, and written.
func TestReadWithoutQuorum(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	defer kill(v)
	d.write(v, 1, 0, 4096)
	d.log.noQuorum.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	if err := v.Read(ctx, make([]byte, 4096), 0); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a read without an ack quorum: %v", err)
	}
	if v.ReadNow(context.Background(), make([]byte, 4096), 0) {
		t.Error("a read that does not wait was done without an ack quorum")
	}
	d.log.noQuorum.Store(false)
	d.want(v, 0, fill(1, 4096))
	if !v.ReadNow(context.Background(), make([]byte, 4096), 0) {
		t.Error("a block in the log was not read at once")
	}
}

// Start does only what needs no waiting.
func TestStart(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	defer kill(v)
	ctx := context.Background()
	for name, w := range map[string]struct {
		off uint64
		n   int
	}{"a part of a block": {0, 100}, "within a block": {100, 4096}, "beyond the end": {testSize, 4096}, "nothing": {0, 0}, "more than a record": {0, 2 << 20}} {
		if v.Start(ctx, make([]byte, w.n), w.off) != nil {
			t.Errorf("%s: it has begun", name)
		}
	}
	l, err := v.order.lock(background(ctx), 1, 2)
	if err != nil {
		t.Fatal(err)
	}
	if v.Start(ctx, fill(1, 8192), 0) != nil {
		t.Error("a write to a locked range has begun")
	}
	v.order.unlock(l)
	s := v.Start(ctx, fill(1, 8192), 0)
	if s == nil {
		t.Fatal("a write that needs no waiting has not begun")
	}
	if err := s.Wait(); err != nil || !s.Ended() {
		t.Errorf("ended: %v, %v", s.Ended(), err)
	}
	d.want(v, 0, fill(1, 8192))
}

// lateLog commits nothing while it is held.
type lateLog struct {
	*ringLog
	release chan struct{}
	from    uint64 // the commit LSN until then
}

type lateTicket struct {
	committed
	release chan struct{}
}

func (t lateTicket) Wait(ctx context.Context) error {
	select {
	case <-t.release:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l *lateLog) Submit(ctx context.Context, rec logformat.Record) (Ticket, error) {
	t, err := l.ringLog.Submit(ctx, rec)
	if err != nil || l.release == nil {
		return t, err
	}
	lsn, end := t.Span()
	return lateTicket{committed{lsn, end}, l.release}, nil
}

func (l *lateLog) Commit() uint64 {
	if l.release != nil {
		select {
		case <-l.release:
		default:
			return l.from
		}
	}
	return l.ringLog.Commit()
}

// A write whose caller has gone takes effect when it is committed, not when the next one comes.
func TestAbandonedWrite(t *testing.T) {
	t.Parallel()
	for name, settled := range map[string]func(v *Volume) error{
		"Settle": func(v *Volume) error { return v.Settle(context.Background()) },
		"on its own": func(v *Volume) error {
			for got := fill(1, block); got[0] == 1; {
				if err := v.Read(context.Background(), got, 0); err != nil {
					return err
				}
			}
			return nil
		},
	} {
		d := newDisk(t)
		late := &lateLog{ringLog: d.log}
		d.edit = func(o *Options) { o.Log = late }
		v := d.open()
		d.write(v, 1, 0, block)
		late.from, late.release = d.log.Tail(), make(chan struct{})
		ctx, cancel := context.WithCancel(context.Background())
		s := v.Start(ctx, fill(2, block), 0)
		cancel()
		if err := s.Wait(); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: a write whose caller has gone: %v", name, err)
		}
		d.want(v, 0, fill(1, block))
		close(late.release)
		if err := settled(v); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		d.want(v, 0, fill(2, block))
		kill(v)
	}
}

// What is not in the log when its caller goes never gets there.
func TestWriteWithoutCaller(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	defer kill(v)
	d.write(v, 1, 0, block)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	tail := d.log.Tail()
	if err := v.Write(ctx, fill(2, block), 0); !errors.Is(err, context.Canceled) || d.log.Tail() != tail {
		t.Errorf("the write: %v, and the log has %d bytes more", err, d.log.Tail()-tail)
	}
}

// refused is a ticket of an append that has failed because too few replicas worked.
type refused struct{ committed }

var errTooFew = errors.New("too few replicas work")

func (refused) Wait(context.Context) error { return errTooFew }

// refusingLog refuses to wait for its appends, which are committed later all the same.
type refusingLog struct {
	*ringLog
	refuses atomic.Bool
	commit  atomic.Uint64 // the commit LSN; 0 if it is the tail
}

func (l *refusingLog) Submit(ctx context.Context, rec logformat.Record) (Ticket, error) {
	t, err := l.ringLog.Submit(ctx, rec)
	if err != nil || !l.refuses.Load() {
		return t, err
	}
	lsn, end := t.Span()
	return refused{committed{lsn, end}}, nil
}

func (l *refusingLog) Commit() uint64 {
	if at := l.commit.Load(); at > 0 {
		return at
	}
	return l.ringLog.Commit()
}

// A write that failed for lack of replicas keeps its place. Clients that connect later wait for it, and are not turned away for good.
func TestSettleAfterFailedWrite(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	l := &refusingLog{ringLog: d.log}
	d.edit = func(o *Options) { o.Log = l }
	v := d.open()
	defer kill(v)
	d.write(v, 1, 0, block)
	l.commit.Store(d.log.Tail())
	l.refuses.Store(true)
	if err := v.Write(context.Background(), fill(2, block), 0); !errors.Is(err, errTooFew) {
		t.Fatalf("the write: %v", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	if v.Settle(ctx) == nil {
		t.Error("the write is settled before it is committed")
	}
	d.want(v, 0, fill(1, block))
	l.commit.Store(0)
	if err := v.Settle(context.Background()); err != nil {
		t.Error(err)
	}
	d.want(v, 0, fill(2, block))
}

// A log that lacks what the store depends on is no new disk.
func TestLogBehind(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	d.write(v, 1, 0, 4096)
	if err := v.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	d.log = newRingLog(testRing)
	if _, err := d.tryOpen(); !errors.Is(err, ErrLogBehind) {
		t.Errorf("an empty log: %v", err)
	}
	if _, err := d.log.Submit(context.Background(), logformat.Record{Payload: make([]byte, 4096), Meta: format.Change{Op: format.OpWrite, Length: 4096}.Encode()}); err != nil {
		t.Fatal(err)
	}
	if _, err := d.tryOpen(); !errors.Is(err, ErrLogBehind) {
		t.Errorf("a log without a head: %v", err)
	}
}

// While the store is away, writes go on until the log is full, and then wait. A full store makes them fail.
func TestStoreAwayAndFull(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	d.store.fail(errors.New("away"))
	wrote := make(chan error, 1)
	go func() {
		for i := range 7 {
			if err := v.Write(context.Background(), fill(byte(i+1), 1<<20), uint64(i)<<20); err != nil {
				wrote <- err
				return
			}
		}
		wrote <- nil
	}()
	for d.log.Free() > 1<<20+headReserve+4096 {
		time.Sleep(time.Millisecond)
	}
	d.store.fail(objects.ErrFull)
	if err := <-wrote; !errors.Is(err, ErrFull) {
		t.Errorf("log and store are full: %v", err)
	}
	d.store.fail(nil)
	d.want(v, 0, fill(1, 1<<20))
	for {
		err := v.Write(context.Background(), fill(9, 1<<20), 6<<20)
		if err == nil {
			break
		}
		if !errors.Is(err, ErrFull) {
			t.Fatal(err)
		}
	}
	d.want(v, 6<<20, fill(9, 1<<20))
	kill(v)
}

// When a full store has room again, no write fails any more: what the store said before does not count.
func TestStoreHasRoomAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		v := d.open()
		d.store.fail(objects.ErrFull)
		var err error
		for i := uint64(0); err == nil; i++ {
			err = v.Write(context.Background(), fill(1, 1<<20), i%8<<20)
		}
		if !errors.Is(err, ErrFull) {
			t.Errorf("log and store are full: %v", err)
		}
		if f := v.Flow(); !f.Full || !f.Refusing || f.Pending {
			t.Errorf("while writes fail: %+v", f)
		}
		time.Sleep(time.Minute) // the pauses between the attempts are as long as they get
		d.store.fail(nil)
		if err := v.Write(context.Background(), fill(2, 1<<20), 0); err != nil {
			t.Errorf("the store has room: %v", err)
		}
		if synctest.Wait(); v.Flow().Refusing {
			t.Errorf("writes succeed: %+v", v.Flow())
		}
		d.want(v, 0, fill(2, 1<<20))
		kill(v)
	})
}

// Trims take hardly any space in the log, but memory. They wait, too, while the store is away.
func TestIndexIsBounded(t *testing.T) {
	t.Parallel()
	for name, places := range map[string]uint64{"many places": 1000, "one place": 1} {
		synctest.Test(t, func(t *testing.T) {
			d := newDisk(t)
			d.edit = func(o *Options) { o.MaxIndexed = 100 }
			v := d.open()
			d.store.fail(errors.New("away"))
			done := make(chan error, 1)
			go func() {
				for i := range uint64(10000) {
					if err := v.Discard(context.Background(), i%places*2*block, block); err != nil {
						done <- err
						return
					}
				}
				done <- nil
			}()
			time.Sleep(time.Minute) // the pace has let all of them pass
			synctest.Wait()
			v.state.mu.Lock()
			if n := v.state.layout.Indexed(); n > 101 {
				t.Errorf("%s: %d extents or changes are in memory", name, n)
			}
			v.state.mu.Unlock()
			d.store.fail(nil)
			if err := <-done; err != nil {
				t.Errorf("%s: %v", name, err)
			}
			kill(v)
		})
	}
}

// From half full on, writes are slowed down to the rate at which the log is freed.
func TestPace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p throttle
		p.packing()
		time.Sleep(time.Second)
		p.freed(10<<20, true)
		begun, until := time.Now(), time.Time{}
		for range 20 {
			until, _ = p.turn(1<<20, 0.75)
		}
		if took := until.Sub(begun); took < 1900*time.Millisecond || took > 2100*time.Millisecond {
			t.Errorf("20 MiB at 10 MiB/s take %v", took)
		}
		_, reset := p.turn(1<<20, 1)
		p.freed(10<<20, false)
		select {
		case <-reset:
		default:
			t.Error("a head does not set the waits anew")
		}
	})
}
