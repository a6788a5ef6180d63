package volume

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/internal/fastread"
)

// A client that stalls keeps its bytes, and the volume still reads ahead.
func TestLoansOutlastTheirSequence(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size, step = 48 << 20, 384 << 10 // some reads cross the border of a window
		d, v, _ := newFarDisk(t, size)
		want := numbered(0, size)
		for _, off := range []uint64{4 * step, 5*step + 3*block, 7*step - block} {
			d.write(v, 9, off, block)
			copy(want[off:], fill(9, block))
		}
		loans := map[uint64]*fastread.Loan{}
		n := waits(func() {
			for off := uint64(0); off < size; off += step {
				p := make([]byte, step)
				l, err := v.Lend(t.Context(), p, off)
				if l != nil {
					loans[off] = l
				} else if err != nil || !bytes.Equal(p, want[off:][:step]) {
					t.Fatalf("read at %d: wrong bytes, or %v", off, err)
				}
			}
		})
		if len(loans) < 4 || n > size/step/4 {
			t.Errorf("%d loans, %d waits", len(loans), n)
		}
		for off, l := range loans {
			if !bytes.Equal(bytes.Join(l.Pieces, nil), want[off:][:step]) {
				t.Errorf("the loan at %d has wrong bytes", off)
			}
			l.Return()
		}
		if v.ahead.dropUnwanted(); v.ahead.memory() != 0 || v.ahead.loans.Load() != 0 {
			t.Errorf("%d bytes of windows and %d loans are left", v.ahead.memory(), v.ahead.loans.Load())
		}
	})
}

// A read starts again if a checkpoint drops one of its objects. It must not lend its runs twice.
func TestLoanOfARepeatedRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const off = 5 << 20
		d, v, store := newFarDisk(t, 16<<20)
		d.wantInSequence(v, 0, 4<<20, 1<<20)
		synctest.Wait()
		d.write(v, 9, off+block, block)
		checkpoint(t, v)
		d.want(v, off+block, fill(9, block))
		store.latency.Store(int64(2 * time.Minute))
		lent := make(chan *fastread.Loan)
		go func() {
			l, err := v.Lend(t.Context(), make([]byte, 3*block), off)
			if err != nil {
				t.Error(err)
			}
			lent <- l
		}()
		synctest.Wait()
		store.latency.Store(0)
		d.write(v, 8, off+block, block)
		checkpoint(t, v)
		checkpoint(t, v)
		want := numbered(off, 3*block)
		copy(want[block:], fill(8, block))
		if l := <-lent; l == nil || !bytes.Equal(bytes.Join(l.Pieces, nil), want) {
			t.Error("no loan, or wrong bytes")
		}
	})
}
