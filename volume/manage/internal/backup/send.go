package backup

import (
	"cmp"
	"context"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/manage/internal/image"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

const (
	// A piece is in memory while it is sent, so only a few above smallPiece are under way.
	smallPiece, largeAtOnce = 4 << 20, 2
	// A sender reads batchSize bytes of the snapshot at a time, with readsAtOnce requests of up to readSize.
	batchSize, readSize, readsAtOnce = 2 << 20, 512 << 10, 4
)

// outgoing is a piece that a run has to send.
type outgoing struct {
	region int32
	bytes  int64
	after  string // the run whose piece it changes; "" for a whole region
}

// send writes the run's own pieces, except those that the target has.
func (t *Target) send(ctx context.Context, m *manifest, s source, changed map[int32]int64, has pieceSet) error {
	var small, large []outgoing
	t.begin(m.Added)
	for _, r := range m.Regions {
		p, last := outgoing{region: r.Number, bytes: r.Data}, len(r.Pieces)-1
		if last > 0 {
			p.bytes, p.after = changed[r.Number], m.Runs[r.Pieces[last-1]]
		}
		switch {
		case m.Runs[r.Pieces[last]] != m.name:
		case has.has(m.name, r.Number):
			t.Progress.Done.Add(p.bytes)
		case p.bytes <= smallPiece:
			small = append(small, p)
		default:
			large = append(large, p)
		}
	}
	limit := rate.NewLimiter(cmp.Or(rate.Limit(t.bandwidth), rate.Inf), readSize)
	senders := func(size int64) func() func(context.Context, outgoing) error {
		return func() func(context.Context, outgoing) error {
			one := &sender{t: t, m: m, from: s, limit: limit, sealer: t.newSealer(size), free: make([]byte, batchSize)}
			return one.send
		}
	}
	if err := inParallel(ctx, requestsAtOnce, small, senders(0)); err != nil {
		return err
	}
	return inParallel(ctx, largeAtOnce, large, senders(regionSize))
}

// begin starts the count of an operation's progress.
func (t *Target) begin(total int64) {
	t.Progress.Done.Store(0)
	t.Progress.Total.Store(total)
}

// sender sends one piece after another.
type sender struct {
	t      *Target
	m      *manifest
	from   source
	limit  *rate.Limiter // of all senders together
	sealer *sealer
	free   []byte // the memory of a batch
}

func (s *sender) send(ctx context.Context, p outgoing) error {
	h, base := rbddiff.Header{To: pieceName(s.m.series, s.m.name, p.region), Size: uint64(s.m.Size)}, ""
	if p.after != "" {
		h.From, base = pieceName(s.m.series, p.after, p.region), s.from.base
	}
	parts, err := s.parts(ctx, base, p.region)
	if err != nil {
		return err
	}
	sealed, err := s.sealer.seal(func(out *zstd.Encoder) error {
		w, err := rbddiff.NewWriter(out, h)
		for err == nil && len(parts) > 0 {
			parts, err = s.copyBatch(ctx, w, parts)
		}
		return cmp.Or(err, w.EndChecked(rbddiff.Check{To: s.m.SnapshotID}))
	})
	if err != nil {
		return err
	}
	defer s.t.Progress.Done.Add(p.bytes)
	return s.t.put(ctx, h.To, sealed)
}

func (s *sender) parts(ctx context.Context, base string, region int32) (all []rbddiff.Part, err error) {
	from, to := s.m.bounds(region)
	err = image.EachPartIn(ctx, s.from, base, uint64(from), uint64(to), func(off, n uint64, zero bool) error {
		for end := off + n; off < end; off += n {
			n = min(end-off, readSize)
			all = append(all, rbddiff.Part{Off: off, Len: n, Zero: zero})
		}
		return nil
	})
	return all, err
}

func (s *sender) read(ctx context.Context, data []byte, off uint64) error {
	if err := s.limit.WaitN(ctx, len(data)); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return s.from.Read(ctx, data, off)
}

// copyBatch reads the first parts concurrently, writes them, and returns the other parts.
func (s *sender) copyBatch(ctx context.Context, w *rbddiff.Writer, parts []rbddiff.Part) ([]rbddiff.Part, error) {
	var batch [][]byte
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(readsAtOnce)
	for free := s.free; len(batch) < len(parts) && len(free) >= readSize; {
		p := parts[len(batch)]
		data := free[:p.Len]
		if batch = append(batch, data); !p.Zero {
			free = free[p.Len:]
			g.Go(func() error { return s.read(ctx, data, p.Off) })
		}
	}
	err := g.Wait()
	for i := 0; err == nil && i < len(batch); i++ {
		if p := parts[i]; p.Zero {
			err = w.Zero(p.Off, p.Len)
		} else {
			err = w.Data(p.Off, batch[i])
		}
	}
	return parts[len(batch):], err
}
