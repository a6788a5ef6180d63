package admission

import (
	"context"

	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/internal/fastread"
)

// Write implements nbd.Disk.
func (s *session) Write(ctx context.Context, p []byte, off uint64) error {
	return s.change(ctx, func() error { return s.Volume.Write(ctx, p, off) })
}

// Zero implements nbd.Disk.
func (s *session) Zero(ctx context.Context, off, n uint64) error {
	return s.change(ctx, func() error { return s.Volume.Zero(ctx, off, n) })
}

// Discard implements nbd.Disk.
func (s *session) Discard(ctx context.Context, off, n uint64) error {
	return s.change(ctx, func() error { return s.Volume.Discard(ctx, off, n) })
}

// Start implements nbd.Quick.
func (s *session) Start(ctx context.Context, p []byte, off uint64) nbd.Ticket {
	if !s.writes.Load() {
		return nil
	}
	s.noteWrite()
	return s.Volume.Start(ctx, p, off)
}

// Read implements nbd.Disk.
func (s *session) Read(ctx context.Context, p []byte, off uint64) error {
	if err := s.current(ctx); err != nil {
		return err
	}
	return s.Volume.Read(ctx, p, off)
}

// Lend implements fastread.Lender.
func (s *session) Lend(ctx context.Context, p []byte, off uint64) (*fastread.Loan, error) {
	if err := s.current(ctx); err != nil {
		return nil, err
	}
	return s.Volume.Lend(ctx, p, off)
}

// Allocation implements nbd.Mapper.
func (s *session) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	if err := s.current(ctx); err != nil {
		return err
	}
	return s.Volume.Allocation(ctx, off, n, f)
}

// ReadNow implements nbd.Quick.
func (s *session) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	return fastread.TryOne(ctx, s, p, off, fastread.Means{}) == fastread.Done
}

// TryReads implements fastread.Trier. The reads of a shared volume need a confirmation, and stay undone.
func (s *session) TryReads(ctx context.Context, reads []fastread.Read, m fastread.Means) {
	if s.alone.Load() {
		fastread.Try(ctx, s.Volume, reads, m)
	}
}
