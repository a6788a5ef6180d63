package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/move"
)

const (
	clients = 4
	checker = 1 << 32       // the epochs of gateways that only check the store begin here
	endless = 6 * time.Hour // a world that lasts so long hangs
)

// scale is how large a world is.
type scale struct {
	disk, ring uint64 // bytes
	segment    int    // blocks
	checkpoint int    // segments
	lives      int    // gateways, one after the other
	requests   int    // of each client, in each life
	longest    int    // sectors of a request
	stream     uint64 // bytes that each life writes in order before anything else
	packAfter  time.Duration
	think      time.Duration // how long a client rests at most between two requests
	life       time.Duration // after which a gateway is killed or fenced, at most
	latency    time.Duration // of the log, at most
	spread     bool          // the store is copies on the disks of agents
	partBytes  int64         // the size to which a part grows; 0 for volumes with one part
}

var (
	// small worlds reach all states often; read-only.
	small = scale{disk: 96 * format.BlockSize, ring: 4 << 20, segment: 24, checkpoint: 5, lives: 6, requests: 60, longest: 40, packAfter: 20 * time.Millisecond, think: 2 * time.Millisecond, life: 30 * time.Millisecond, latency: 200 * time.Microsecond}
	// large worlds have segments of the size that users have, full ones that follow one another; read-only.
	large = scale{disk: 40 << 20, ring: 64 << 20, segment: format.MaxBlocks, checkpoint: 3, lives: 4, requests: 20, longest: 600, stream: 26 << 20, packAfter: time.Second, think: 2 * time.Millisecond, life: 30 * time.Millisecond, latency: 200 * time.Microsecond}
)

// copied worlds have copies on the disks of agents. Their lives are longer, for much is decided by time there; read-only.
var copied = scale{
	disk: 96 * format.BlockSize, ring: 4 << 20, segment: 24, checkpoint: 5, lives: 6, requests: 60, longest: 40, packAfter: 500 * time.Millisecond,
	think: 2 * time.Second, life: 20 * time.Second, latency: 10 * time.Millisecond, spread: true,
}

// gateway serves a volume.
type gateway struct {
	*volume.Volume
	way way
	log *session
}

// world is one run.
type world struct {
	*chance
	scale
	log    *history
	store  shelf
	ledger *ledger
	id     format.ID
	place  format.ID // of the store
	old    []*gateway

	staging    bool   // large writes are staged
	fullEvery  uint64 // every so many gateways take full snapshots; 0 for none
	encrypted  bool
	compresses bool   // three of four gateways compress, and the others expand
	resting    bool   // the lives are over
	calm       func() // ends the trouble of the store

	checks uint64 // gateways that only checked the store
	begun  func() // finds out whether a rollback has happened; nil if none was begun

	mu        sync.Mutex
	now       *volume.Volume // the one that is not fenced
	snapshots int            // that were to be taken
	clones    []*clone
	masters   masters
	recorded  string // the newest checkpoint that the control plane has on record
}

func (w *world) current(v *volume.Volume) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now == v
}

func (w *world) setCurrent(v *volume.Volume) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now = v
}

func (w *world) options(l volume.Log, epoch uint64) volume.Options {
	return volume.Options{
		ID: w.id, Size: w.disk, Log: l, Term: format.Term{Epoch: epoch, Nonce: epoch * 31}, Ring: w.ring, StoreID: w.place,
		Logger: slog.New(slog.DiscardHandler), PackAfter: w.packAfter, AbsentAfter: 10 * time.Second,
		MissingWrites: awaitWrites,
		SegmentBlocks: w.segment, CheckpointSegments: w.checkpoint, NoStaging: !w.staging, Reports: true,
		FullSnapshots: w.fullEvery > 0 && epoch%w.fullEvery == w.fullEvery-1,
		Encryption:    w.encryption(w.id), Compress: w.compress(epoch), CompressAfter: w.coldAfter(),
	}
}

// compress returns the option for a gateway.
func (w *world) compress(epoch uint64) *bool {
	if !w.compresses {
		return nil
	}
	return new(epoch%4 != 3)
}

// coldAfter is so short that a life has several conversions.
func (w *world) coldAfter() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.compresses || w.resting {
		return 0
	}
	return w.life / 4
}

func (w *world) newLog() *history {
	return &history{chance: w.chance, capacity: w.ring, latency: w.latency}
}

// openLog opens the log of a volume for its next gateway.
func (w *world) openLog(volume format.ID, l *history) *session {
	w.store.fence(volume, l.next())
	return l.open()
}

// openVolume opens a volume whose log is open.
func (w *world) openVolume(ctx context.Context, s *session, o volume.Options, calm bool) (*gateway, error) {
	to := w.store.connect(o.ID, s.epoch, calm)
	o.Store = witness{move.New(move.Options{Volume: o.ID, Logger: o.Logger}, move.Place{ID: o.StoreID, Store: to}), s.h}
	v, err := volume.Open(ctx, o)
	if err != nil {
		return nil, errors.Join(err, to.Close())
	}
	go func() { // the gateway's process ends after its volume
		<-v.Done()
		w.pause(time.Second)
		_ = to.Close() // it has only read
	}()
	return &gateway{v, to, s}, nil
}

// Run plays a world and returns the promise that was broken, or "".
func Run(seed uint64) string { return run(seed, small) }

func run(seed uint64, s scale) string {
	c := newChance(seed)
	w := &world{
		chance: c, scale: s, store: newBucket(c),
		ledger: newLedger(s.disk), id: format.ID{1}, place: format.ID{2}, staging: c.n(3) == 2, fullEvery: seed % 3,
		calm: func() {},
	}
	w.compresses = seed%7 < 4
	if w.log = w.newLog(); seed%5 < 2 {
		w.encrypt()
	}
	if s.spread {
		c := newCluster(w.chance, w.id, w.needs)
		c.partBytes = s.partBytes
		defer c.close()
		stop, stopped := make(chan struct{}), make(chan struct{})
		w.staging, w.store, w.calm = seed%2 == 1, c, sync.OnceFunc(func() {
			close(stop)
			<-stopped
			c.calm()
		})
		w.log.headed = func() {
			if _, head := w.log.newestHead(); head != nil && len(head.Stores) < 2 { // the first one is the store
				panic("violated: a head names no copy, so a restored etcd would know of none" + c.story())
			}
			c.inspect()
		}
		w.ledger.failed = func() { c.breaks("%s", w.ledger.broken) }
		go func() {
			defer close(stopped)
			c.trouble(stop)
		}()
	}
	// A volume that retries for ever keeps the clock running, so synctest finds no deadlock.
	defer time.AfterFunc(endless, func() {
		debug.SetTraceback("all") // the stacks show who waits
		panic(fmt.Sprintf("seed %d: violated: the volume hangs%s", seed, w.store.story()))
	}).Stop()
	defer func() {
		w.calm()
		w.log.open().end() // fences the last gateway, whose clients may still wait
		for _, v := range w.old {
			w.kill(v.Volume)
		}
		<-time.After(time.Minute) // until nothing is on its way any more
	}()
	for life := range w.lives {
		if broken := w.live(); broken != "" {
			return fmt.Sprintf("life %d: %s%s", life, broken, w.store.story())
		}
	}
	if broken := w.rest(); broken != "" {
		return "at rest: " + broken + w.store.story()
	}
	if broken := w.crashWithRottenStage(); broken != "" {
		return "with a rotten stage: " + broken + w.store.story()
	}
	return ""
}

// live opens the disk, uses it, and then stops, kills or replaces the gateway.
func (w *world) live() string {
	w.setCurrent(nil)
	s := w.open()
	if broken := w.checkLostLog(); broken != "" {
		return broken
	}
	if w.oneIn(4) {
		w.damageCheckpoint()
	}
	o := w.options(s, s.epoch)
	g, err := w.openVolume(context.Background(), s, o, false)
	if err != nil {
		return "open violated: " + err.Error()
	}
	v := g.Volume
	w.old = append(w.old, g)
	w.ledger.reopened()
	w.setCurrent(v)
	if broken := w.checkStore(); broken != "" {
		return broken
	}
	if broken := w.checkSnapshots(v, never); broken != "" {
		return broken
	}
	if broken := w.checkClones(false); broken != "" {
		return broken
	}
	if w.spread || !w.oneIn(3) { // else the control plane is away
		go w.report(v, true)
	}
	if len(v.Snapshots()) > 0 && w.oneIn(5) {
		return w.rollback(g) // and no other checkpoint, by which it is recognized
	}
	if w.oneIn(3) {
		w.deleteClone()
		go func() { _ = w.releaseClones(v) }() // again at rest
	}
	w.read(v, 0, w.disk)
	w.writeStream(v)
	if w.encrypted && w.oneIn(2) {
		go w.rotate(v)
	}
	if w.compresses && w.oneIn(2) {
		go w.compact(v)
	}
	var running sync.WaitGroup
	for range clients {
		running.Go(func() {
			for range w.requests {
				w.request(v)
			}
		})
	}
	switch w.n(3) {
	case 0: // stopped in order
		running.Wait()
		w.read(v, 0, w.disk)
		if err := v.Close(context.Background()); err != nil {
			return "close violated: " + err.Error()
		}
		s.end()
		if broken := w.checkStore(); broken != "" {
			return broken
		}
	case 1: // killed: it sends nothing more
		select {
		case <-time.After(time.Duration(w.n(int(w.life)))):
		case <-w.store.weak():
		}
		g.way.kill()
		s.end()
		w.log.leave(s)
		running.Wait()
		w.store.disaster()
	default: // fenced, while it goes on
		w.pause(w.life)
	}
	return w.broken()
}

// compact converts all data while the clients work, unless the gateway ends before.
func (w *world) compact(v *volume.Volume) {
	w.pause(w.life)
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	_, _ = v.Compact(ctx, volume.CompactOptions{ // it fails if the gateway ends, or deletions fail
		Record:   func(context.Context) error { return nil }, // report does that
		Progress: func(int64, int64) {},
	})
}

// report puts checkpoints on record, until the volume ends. It gives up after a while, so that a volume that hangs is noticed. Of the world's own
// volume, the control plane takes no report from a fenced gateway.
func (w *world) report(v *volume.Volume, own bool) {
	for end := time.Now().Add(time.Hour); v.Err() == nil && time.Now().Before(end); {
		name := v.Stats().Checkpoint
		w.pause(100 * time.Millisecond)
		w.mu.Lock()
		taken := !own || w.now == v
		if own && taken {
			w.recorded = name
		}
		w.mu.Unlock()
		if taken {
			v.Reported(name)
		}
	}
}

// rest opens the disk once more and leaves it alone. Then the store has what the newest head needs, and nothing else.
func (w *world) rest() string {
	w.setCurrent(nil)
	w.calm()
	w.mu.Lock()
	w.resting = true
	w.mu.Unlock()
	s := w.open()
	<-time.After(time.Minute) // until nothing of earlier gateways is on its way
	g, err := w.openVolume(context.Background(), s, w.options(s, s.epoch), true)
	if err != nil {
		return "open violated: " + err.Error()
	}
	v := g.Volume
	w.old = append(w.old, g)
	w.setCurrent(v)
	go w.report(v, true)
	<-time.After(2 * time.Minute) // until no clone is being made any more
	if err := w.releaseClones(v); err != nil {
		return "release violated: " + err.Error()
	}
	<-time.After(10 * time.Minute)
	w.ledger.reopened()
	if broken := cmp.Or(w.checkClones(true), w.checkWrongKeys()); broken != "" {
		return broken
	}
	w.read(v, 0, w.disk)
	if broken := w.checkSnapshots(v, never); broken != "" {
		return broken
	}
	_, head := w.log.newestHead()
	needed := w.needed(head)
	w.checkDeleted(head)
	if c, ok := w.store.(*cluster); ok {
		c.checkRepaired()
	}
	if broken := w.broken(); broken != "" {
		return broken
	}
	for _, name := range w.store.names(w.id) {
		if n, _ := format.ParseName(name); !needed[name] && n.Epoch < checker { // and not by a gateway of checkStore
			return fmt.Sprintf("store violated: object %s is left, and nothing needs it", name)
		}
	}
	return ""
}

func (w *world) kill(v *volume.Volume) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = v.Close(ctx) // its log belongs to another writer
}

// request is one request of a client.
func (w *world) request(v *volume.Volume) {
	sectors := int(w.disk / sector)
	from := uint64(w.n(sectors))
	n := uint64(1 + w.n(min(w.longest, sectors-int(from))))
	if w.oneIn(2) { // whole blocks
		from = from / 8 * 8
		n = min((n+7)/8*8, w.disk/sector-from)
	}
	off, length := from*sector, n*sector
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if w.oneIn(8) { // the client is killed
		go func() {
			w.pause(300 * time.Microsecond)
			cancel()
		}()
	}
	if w.staging && w.oneIn(30) {
		w.burst(v)
		return
	}
	if w.oneIn(25) {
		w.snapshotRequest(ctx, v)
		return
	}
	switch w.n(10) {
	case 0, 1, 2:
		w.read(v, off, length)
	case 3:
		_, ended := w.ledger.begin(off, length, true)
		w.end(v, v.Zero(ctx, off, length), ended)
	case 4:
		first, end := (off+format.BlockSize-1)/format.BlockSize*format.BlockSize, (off+length)/format.BlockSize*format.BlockSize
		if first >= end {
			return
		}
		_, ended := w.ledger.begin(first, end-first, true)
		w.end(v, v.Discard(ctx, off, length), ended)
	default:
		p, ended := w.ledger.begin(off, length, false)
		w.end(v, w.write(ctx, v, p, off), ended)
	}
	if w.oneIn(4) {
		w.pause(w.think)
	}
}

// writeStream writes a part of the disk in order, so that the segments are full. It begins at any block: the border of two segments
// is somewhere in a page of the map.
func (w *world) writeStream(v *volume.Volume) {
	if w.stream == 0 {
		return
	}
	const most = 256 << 10
	from := uint64(w.n(int(w.disk-w.stream)/format.BlockSize)) * format.BlockSize
	for at := from; at < from+w.stream; at += most {
		p, ended := w.ledger.begin(at, most, false)
		w.end(v, w.write(context.Background(), v, p, at), ended)
	}
}

// write writes in one of the two ways in which a server does.
func (w *world) write(ctx context.Context, v *volume.Volume, p []byte, off uint64) error {
	if w.oneIn(2) {
		if s := v.Start(ctx, p, off); s != nil {
			return s.Wait()
		}
	}
	return v.Write(ctx, p, off)
}

// end records how a write has ended. After that of a killed client, the next connection waits until it has taken effect, or never will.
func (w *world) end(v *volume.Volume, err error, ended func(acked bool)) {
	if err == nil || v.Settle(context.Background()) == nil {
		ended(err == nil)
	}
}

// read reads a range, and checks it unless the gateway may have been fenced: its reads may be old.
func (w *world) read(v *volume.Volume, off, n uint64) {
	p, begun := make([]byte, n), w.ledger.time()
	if w.oneIn(2) && v.ReadNow(context.Background(), p, off) {
		if w.current(v) {
			w.ledger.check(p, off, begun)
		}
		return
	}
	switch err := readByLoan(v, p, off); {
	case errors.Is(err, volume.ErrDamaged) && w.spread && !w.current(v): // it may know only copies that were replaced since
	case errors.Is(err, volume.ErrDamaged):
		w.ledger.fail("a block is damaged: %v", err)
	case err == nil && w.current(v):
		w.ledger.check(p, off, begun)
	case err != nil && v.Err() == nil:
		w.ledger.fail("a read failed: %v", err)
	}
}

// readByLoan reads as the NBD server does, unless the offset is that of an odd block.
func readByLoan(v *volume.Volume, p []byte, off uint64) error {
	if off/format.BlockSize%2 == 1 {
		return v.Read(context.Background(), p, off)
	}
	loan, err := v.Lend(context.Background(), p, off)
	if loan != nil {
		copy(p, slices.Concat(loan.Pieces...))
		loan.Return()
	}
	return err
}
