package serving

import (
	"context"

	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway/internal/relay"
	"github.com/gravenio/graven/volume/internal/fastread"
)

// Size implements nbd.Disk.
func (g *Gateway) Size() uint64 {
	if own := g.route.Load().own; own != nil {
		return own.Size()
	}
	return g.size.Load()
}

// Read implements nbd.Disk.
func (g *Gateway) Read(ctx context.Context, p []byte, off uint64) error {
	return g.read(ctx,
		func(v Volume) error { return v.Read(ctx, p, off) },
		func(ctx context.Context, other *relay.Client) error { return other.Read(ctx, p, off) })
}

// Allocation implements nbd.Mapper.
func (g *Gateway) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	told := false
	return g.read(ctx,
		func(v Volume) error {
			if told { // by a volume that has ended; an answer may end early
				return nil
			}
			return v.Allocation(ctx, off, n, func(n uint64, hole bool) bool { told = true; return f(n, hole) })
		},
		func(ctx context.Context, other *relay.Client) error {
			if told {
				return nil
			}
			return other.Allocation(ctx, off, n, f)
		})
}

// Write implements nbd.Disk.
func (g *Gateway) Write(ctx context.Context, p []byte, off uint64) error {
	return g.write(ctx, func(v Volume) error { return v.Write(ctx, p, off) })
}

// Zero implements nbd.Disk.
func (g *Gateway) Zero(ctx context.Context, off, n uint64) error {
	return g.write(ctx, func(v Volume) error { return v.Zero(ctx, off, n) })
}

// Discard implements nbd.Disk.
func (g *Gateway) Discard(ctx context.Context, off, n uint64) error {
	return g.write(ctx, func(v Volume) error { return v.Discard(ctx, off, n) })
}

// TryReads is for this module's NBD server. It leaves all undone on the second host of a migration, which confirms
// each read.
func (g *Gateway) TryReads(ctx context.Context, reads []fastread.Read, m fastread.Means) {
	if r := g.route.Load(); r.first {
		fastread.Try(ctx, r.own, reads, m)
	}
}

// ReadNow implements nbd.Quick.
func (g *Gateway) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	return fastread.TryOne(ctx, g, p, off, fastread.Means{}) == fastread.Done
}

// Batches reports whether this host has the volume, and all its stored blocks are on other hosts.
func (g *Gateway) Batches() bool {
	r := g.route.Load()
	b, ok := r.own.(interface{ Batches() bool })
	return ok && r.first && b.Batches()
}

// Lend implements fastread.Lender.
func (g *Gateway) Lend(ctx context.Context, p []byte, off uint64) (loan *fastread.Loan, err error) {
	err = g.read(ctx,
		func(v Volume) (err error) {
			l, ok := v.(fastread.Lender)
			if !ok {
				return v.Read(ctx, p, off)
			}
			loan, err = l.Lend(ctx, p, off)
			return err
		},
		func(ctx context.Context, other *relay.Client) error { return other.Read(ctx, p, off) })
	return loan, err
}

// Start implements nbd.Quick.
func (g *Gateway) Start(ctx context.Context, p []byte, off uint64) nbd.Ticket {
	if r := g.route.Load(); r.first {
		return r.own.Start(ctx, p, off)
	}
	return nil
}

// Settle implements nbd.Settler. What a volume has left undecided when it ended, the next open decides.
func (g *Gateway) Settle(ctx context.Context) error {
	if r := g.route.Load(); r.own != nil {
		if err := r.own.Settle(ctx); err != nil && !g.isOver(r) {
			return err
		}
	}
	return nil
}

// Names implements nbd.Snapshots.
func (g *Gateway) Names() []string {
	if own := g.route.Load().own; own != nil {
		return own.Names()
	}
	return nil
}

// Open implements nbd.Snapshots.
func (g *Gateway) Open(ctx context.Context, name string) (s nbd.Snapshot, err error) {
	err = g.read(ctx,
		func(v Volume) (err error) {
			s, err = v.Open(ctx, name)
			return err
		},
		func(context.Context, *relay.Client) error { return migrating{} })
	return s, err
}

// migrating is final, as relay.ErrUnreadable is.
type migrating struct{}

func (migrating) Error() string {
	return "the volume is being migrated to this host, and only the other host serves its snapshots"
}
func (migrating) Is(target error) bool { return target == relay.ErrUnreadable }
