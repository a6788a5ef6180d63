package volume

import (
	"context"
	"slices"

	"github.com/gravenio/graven/volume/internal/fastread"
)

var _, _ fastread.Lender = (*Volume)(nil), (*Snapshot)(nil)

// Lend is Read for the NBD server. It leaves the blocks that were read ahead in their windows.
func (v *Volume) Lend(ctx context.Context, p []byte, off uint64) (*fastread.Loan, error) {
	r := v.begin(ctx, OpRead, off, uint64(len(p)))
	lent, err := v.lend(r, p, off)
	return lent, v.done(r, err)
}

// Lend is [Volume.Lend] for the snapshot.
func (s *Snapshot) Lend(ctx context.Context, p []byte, off uint64) (*fastread.Loan, error) {
	s.v.reclaim.noteBytes(uint64(len(p)))
	return s.v.lend(s.request(ctx), p, off)
}

func (v *Volume) lend(r *request, p []byte, off uint64) (*fastread.Loan, error) {
	if isWholeBlocks(p, off) {
		r.loan = &loan{from: &v.ahead}
	}
	if err := v.read(r, p, off); err != nil || r.loan == nil || len(r.loan.runs) == 0 {
		r.loan.end()
		return nil, err
	}
	return &fastread.Loan{Pieces: r.loan.pieces(p, off/block), Return: r.loan.end}, nil
}

// loan has the parts of a read that stay in windows. A window is not dropped while it is lent.
type loan struct {
	from    *prefetcher
	windows []*window
	runs    []run // in disk order
}

// add reports whether a window lends a run. At most half of the windows are lent, so that a stalled
// client does not end the read-ahead of others. The loan may be nil. The prefetcher is read-locked.
func (l *loan) add(w *window, c run) bool {
	if l == nil {
		return false
	}
	if !slices.Contains(l.windows, w) {
		if int(l.from.loans.Add(1)) > l.from.maxWindows()/2 {
			l.from.loans.Add(-1)
			return false
		}
		w.loans.Add(1)
		l.windows = append(l.windows, w)
	}
	l.runs = append(l.runs, c)
	return true
}

// pieces returns the bytes from place on: the lent runs, and the parts of p between them.
func (l *loan) pieces(p []byte, place uint64) [][]byte {
	all := make([][]byte, 0, len(l.runs)+1)
	for _, c := range l.runs {
		if c.place > place {
			all = append(all, p[:(c.place-place)*block])
		}
		all, p, place = append(all, c.p), p[(c.end()-place)*block:], c.end()
	}
	if len(p) > 0 {
		all = append(all, p)
	}
	return all
}

// end returns all runs. The loan may be nil.
func (l *loan) end() {
	if l == nil {
		return
	}
	for _, w := range l.windows {
		w.loans.Add(-1)
		l.from.loans.Add(-1)
	}
	l.windows, l.runs = nil, nil
}
