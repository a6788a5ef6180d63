package replog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/core"
)

// Log is what a reader needs to know to find a log's replicas.
type Log struct {
	Cluster   format.ID
	ID        format.ID
	Name      string
	Capacity  uint64 // of the ring, in bytes
	AckQuorum int
	Replicas  []Replica
	Grant     string // to read; required by daemons that serve with TLS
}

// view is one replica as a reader found it: what it reports, and what a scan of its bytes
// finds.
type view struct {
	Replica
	err     error // why the replica could not be read
	conn    rdmaio.Session
	welcome rdmaio.Welcome
	info    rdmaio.Info
	scan    format.ScanResult
	marks   []mark // the valid records, in order
	diffs   []BadRange
}

// mark identifies a record by its LSN and its checksum. The checksum covers the record's
// content and, through the chain, everything before it.
type mark struct {
	lsn uint64
	end uint64
	crc uint32
}

// openViews opens a read-only session with every replica. It fences none, so records that a live
// writer appends meanwhile may be seen or not. The caller closes the sessions with closeAll.
func openViews(ctx context.Context, l Log, o Options) []*view {
	views := make([]*view, len(l.Replicas))
	var wait sync.WaitGroup
	for i, r := range l.Replicas {
		v := &view{Replica: r}
		views[i] = v
		wait.Go(func() { v.err = v.connect(ctx, l, o) })
	}
	wait.Wait()
	return views
}

func closeAll(views []*view) {
	for _, v := range views {
		if v.conn != nil {
			_ = v.conn.Close() // read-only: the error means no loss
		}
	}
}

func (v *view) connect(ctx context.Context, l Log, o Options) error {
	if v.Address == "" {
		return errUnreachable
	}
	ctx, cancel := context.WithTimeout(ctx, o.DialTimeout)
	defer cancel()
	h := rdmaio.Hello{Cluster: l.Cluster, Log: l.ID, Replica: v.ID, Capacity: l.Capacity, ReadOnly: true, Grant: l.Grant, Daemon: v.Daemon}
	var err error
	v.conn, v.welcome, err = o.connect(ctx, v.Address, h, rdmaio.Events{Flushed: func(uint64) {}, Ended: func(error) {}})
	if err != nil {
		v.conn = nil
		return err
	}
	v.info, err = v.conn.Info(ctx)
	if err == nil && v.info.Slot.Capacity != l.Capacity {
		err = fmt.Errorf("the replica's capacity is %d bytes, the log's %d", v.info.Slot.Capacity, l.Capacity)
	}
	return err
}

// scanAll scans the bytes of every replica.
func scanAll(ctx context.Context, views []*view) {
	var wait sync.WaitGroup
	for _, v := range views {
		if v.err == nil {
			wait.Go(func() { v.err = v.scanBytes(ctx) })
		}
	}
	wait.Wait()
}

func (v *view) input() format.ScanInput {
	s := &v.info.Slot
	return format.ScanInput{Trim: s.Trim, Seals: s.Seals, Hint: s.Hint}
}

func (v *view) source(ctx context.Context) *remote {
	return &remote{ctx: ctx, conn: v.conn, trim: v.info.Slot.Trim.LSN, capacity: v.info.Slot.Capacity}
}

func (v *view) scanBytes(ctx context.Context) error {
	src := v.source(ctx)
	var err error
	v.scan, err = format.Scan(src, v.input(), func(h format.Header, _ []byte) error {
		v.marks = append(v.marks, mark{lsn: h.LSN, end: h.End(), crc: h.CRC})
		return nil
	})
	return errors.Join(err, src.err)
}

// provenCommit returns an LSN below which everything is committed according to the replicas: an
// ack quorum of present replicas that are sealed into the newest term has persisted it. The
// true commit LSN may be higher. With fewer replicas nothing is proven, not even that the log
// is empty.
func provenCommit(l Log, views []*view) (commit uint64, proven bool) {
	term := newestTerm(views)
	var durable []uint64
	for _, v := range views {
		if v.err == nil && v.State == core.Present && v.sealedInto(term) {
			durable = append(durable, v.info.Durable)
		}
	}
	if len(durable) < l.AckQuorum {
		return 0, false
	}
	slices.Sort(durable)
	return durable[len(durable)-l.AckQuorum], true
}

func newestTerm(views []*view) format.Term {
	var term format.Term
	for _, v := range views {
		if v.err == nil && v.info.Slot.Fenced.Epoch >= term.Epoch {
			term = v.info.Slot.Fenced
		}
	}
	return term
}

func (v *view) sealedInto(term format.Term) bool {
	return v.info.Scanned && v.info.Slot.Fenced == term &&
		slices.ContainsFunc(v.info.Slot.Seals, func(s format.Seal) bool { return s.Fence() == term })
}

// remoteChunk is how many bytes of a ring are read at a time.
const remoteChunk = 1 << 20

// remote is a format.Source that reads a replica's ring through a session. A failed read is
// kept in err, to tell a failure of the session from damaged bytes.
type remote struct {
	ctx      context.Context //nolint:containedctx // format.Source has no context; this lives for one scan
	conn     rdmaio.Session
	trim     uint64
	capacity uint64
	chunk    []byte
	from     int64 // ring offset of the chunk
	err      error
}

// Capacity implements format.Source.
func (r *remote) Capacity() uint64 { return r.capacity }

// View implements format.Source.
func (r *remote) View(off int64, n int) ([]byte, error) {
	if off < r.from || off+int64(n) > r.from+int64(len(r.chunk)) {
		if err := r.fetch(off, n); err != nil {
			r.err = err
			return nil, err
		}
	}
	return r.chunk[off-r.from:][:n], nil
}

// fetch reads ahead, but neither past the end of the ring nor past the offset of the trim LSN,
// where the newest bytes meet the oldest.
func (r *remote) fetch(off int64, n int) error {
	start := int64(r.trim % r.capacity)
	end := int64(r.capacity)
	if off < start {
		end = start
	}
	size := int(min(max(int64(n), remoteChunk), end-off))
	size = max(size, n)
	if cap(r.chunk) < size {
		r.chunk = make([]byte, max(size, remoteChunk))
	}
	r.chunk, r.from = r.chunk[:size], off
	if err := r.conn.Read(r.ctx, r.lsn(off), r.chunk); err != nil {
		r.chunk = r.chunk[:0]
		return err
	}
	return nil
}

// lsn returns the LSN in [trim, trim+capacity) that is stored at off.
func (r *remote) lsn(off int64) uint64 {
	lsn := r.trim - r.trim%r.capacity + uint64(off)
	if lsn < r.trim {
		lsn += r.capacity
	}
	return lsn
}
