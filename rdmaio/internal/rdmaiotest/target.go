package rdmaiotest

import (
	"fmt"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// target is one session of a replica.
type target struct {
	*Replica
	hello rdmaio.Hello

	// Guarded by the replica's lock.
	ended  error
	onEnd  func(error)
	revoke func() error // nil unless the ring is lent
}

var (
	_ rdmaio.Target = (*target)(nil)
	_ rdmaio.Lender = (*target)(nil)
	_ rdmaio.Ender  = (*target)(nil)
)

// do carries out a method, unless the session has ended or Fail has set an error for it.
func (t *target) do(method string, args string, f func() error) error {
	fault := t.enter(method)
	t.mu.Lock()
	defer t.mu.Unlock()
	defer t.change()
	if t.ended != nil {
		return t.ended
	}
	if method != "Write" && method != "Flush" && method != "Lend" {
		t.calls = append(t.calls, Call{What: method + args, Durable: t.durable})
	}
	if fault != nil {
		return fault
	}
	return f()
}

// Fence implements [rdmaio.Target].
func (t *target) Fence() (report format.Report, err error) {
	err = t.do("Fence", "", func() error {
		if !t.slot.Fenced.Admits(t.hello.Term) {
			return &rdmaio.Error{Kind: rdmaio.ErrFenced, Detail: "by a newer writer", Fenced: t.slot.Fenced}
		}
		if err := t.endOthers(); err != nil {
			return err
		}
		t.slot.Fenced = t.hello.Term
		report, err = t.scan()
		t.report = report
		return err
	})
	return report, err
}

// endOthers ends the other sessions that are not read-only, and revokes access to the ring from
// all.
func (t *target) endOthers() error {
	for s := range t.sessions {
		t.sessions[s] = s == t
		if s.revoke != nil {
			if err := s.revoke(); err != nil {
				return err
			}
			s.revoke = nil
		}
		if s == t || s.hello.ReadOnly || s.ended != nil {
			continue
		}
		s.ended = &rdmaio.Error{Kind: rdmaio.ErrSessionEnded, Detail: fmt.Sprintf("epoch %d has fenced the replica", t.hello.Term.Epoch)}
		if s.onEnd != nil && !t.Quiet {
			s.onEnd(s.ended)
		}
	}
	return nil
}

// scan determines what the ring holds, as a fence does.
func (t *target) scan() (format.Report, error) {
	s, err := format.Scan(t.ring, format.ScanInput{Trim: t.slot.Trim, Seals: t.slot.Seals, Hint: t.slot.Hint}, nil)
	if err != nil {
		return format.Report{}, err
	}
	t.chain, t.durable = s.Chain, s.Chain.LSN
	return format.Report{
		Fenced: t.slot.Fenced, Trim: t.slot.Trim, Tail: s.Chain.LSN, Durable: s.Chain.LSN, Last: s.Last, Pairs: s.Pairs,
		Evidence: s.Evidence, Commit: s.Commit, Records: s.Records, Set: t.slot.Set, Seals: t.slot.Seals, Capacity: t.slot.Capacity,
	}, nil
}

// Write implements [rdmaio.Target].
func (t *target) Write(lsn uint64, p []byte) error {
	return t.do("Write", "", func() error {
		if lsn != t.chain.LSN || t.chain.LSN+uint64(len(p)) > t.slot.Trim.LSN+t.slot.Capacity {
			return &rdmaio.Error{Kind: rdmaio.ErrRange, Detail: fmt.Sprintf("%d bytes at %d, the log is [%d, %d)", len(p), lsn, t.slot.Trim.LSN, t.chain.LSN)}
		}
		return t.take(p, true)
	})
}

// take verifies that records continue the log. The records are in the ring already, or are
// copied there.
func (t *target) take(p []byte, copied bool) error {
	for len(p) > 0 {
		h, err := t.chain.Follow(p)
		if err != nil {
			return &rdmaio.Error{Kind: rdmaio.ErrChain, Detail: fmt.Sprintf("at %d: %v", t.chain.LSN, err)}
		}
		if copied {
			copy(t.ring.At(h.LSN, int(h.Size())), p)
		}
		p = p[h.Size():]
	}
	return nil
}

// Flush implements [rdmaio.Target].
func (t *target) Flush() (durable uint64, err error) {
	at := t.Tail() // the flush does not cover what arrives while it waits
	err = t.do("Flush", "", func() error {
		t.durable = max(t.durable, at)
		durable = t.durable
		return nil
	})
	return durable, err
}

// FlushIsCheap implements [rdmaio.Target].
func (t *target) FlushIsCheap() bool { return !t.Slow }

// Lend implements [rdmaio.Lender].
func (t *target) Lend(revoke func() error) (ring []byte, err error) {
	err = t.do("Lend", "", func() error {
		if !t.sessions[t] {
			return &rdmaio.Error{Kind: rdmaio.ErrLane, Detail: "the session has not fenced the replica"}
		}
		t.revoke, ring = revoke, t.ring
		return nil
	})
	return ring, err
}

// Arrived implements [rdmaio.Lender].
func (t *target) Arrived(n uint64) (durable uint64, err error) {
	err = t.do("Write", "", func() error {
		if n%format.Align != 0 || t.chain.LSN+n > t.slot.Trim.LSN+t.slot.Capacity {
			return &rdmaio.Error{Kind: rdmaio.ErrRange, Detail: fmt.Sprintf("%d bytes have arrived at %d, the log begins at %d", n, t.chain.LSN, t.slot.Trim.LSN)}
		}
		t.arrived += n
		for _, p := range t.ring.Segments(nil, t.chain.LSN, t.chain.LSN+n) {
			if err := t.take(p, false); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return t.Flush()
}

// Read implements [rdmaio.Target].
func (t *target) Read(lsn uint64, p []byte) error {
	return t.do("Read", fmt.Sprintf(" %d+%d", lsn, len(p)), func() error {
		if trim := t.slot.Trim.LSN; lsn < trim || lsn+uint64(len(p)) > trim+t.slot.Capacity {
			return &rdmaio.Error{Kind: rdmaio.ErrRange, Detail: fmt.Sprintf("%d bytes at %d, the log begins at %d", len(p), lsn, trim)}
		}
		for _, from := range t.ring.Segments(nil, lsn, lsn+uint64(len(p))) {
			p = p[copy(p, from):]
		}
		return nil
	})
}

// Align implements [rdmaio.Target].
func (t *target) Align(lsn uint64) error {
	return t.do("Align", fmt.Sprintf(" %d", lsn), func() error {
		at, err := format.Boundary(t.ring, t.slot.Trim, lsn)
		if err != nil {
			return &rdmaio.Error{Kind: rdmaio.ErrRange, Detail: err.Error()}
		}
		t.chain, t.durable = at, lsn
		return nil
	})
}

// Reset implements [rdmaio.Target].
func (t *target) Reset(at format.TrimPoint) error {
	return t.do("Reset", fmt.Sprintf(" %v", at), func() error {
		t.slot.Trim, t.durable = at, at.LSN
		t.chain = format.Chain{LSN: at.LSN, CRC: at.CRC, Epoch: at.Epoch}
		return nil
	})
}

// Seal implements [rdmaio.Target].
func (t *target) Seal(s rdmaio.SealIn) error {
	return t.do("Seal", fmt.Sprintf(" %+v", s), func() error {
		t.slot.Seals, t.slot.Set, t.slot.Hint = s.Seals, s.Set, s.Hint
		return nil
	})
}

// Reseal implements [rdmaio.Target].
func (t *target) Reseal(version uint64, set []format.ID) error {
	return t.do("Reseal", fmt.Sprintf(" %d %v", version, set), func() error {
		t.slot.Set = set
		return nil
	})
}

// Trim implements [rdmaio.Target].
func (t *target) Trim(at format.TrimPoint) error {
	return t.do("Trim", fmt.Sprintf(" %v", at), func() error {
		if at.LSN < t.slot.Trim.LSN || at.LSN > t.durable {
			return &rdmaio.Error{Kind: rdmaio.ErrRange, Detail: fmt.Sprintf("trim to %d, the log is [%d, %d)", at.LSN, t.slot.Trim.LSN, t.durable)}
		}
		t.slot.Trim = at
		return nil
	})
}

// Info implements [rdmaio.Target].
func (t *target) Info() (info rdmaio.Info, err error) {
	err = t.do("Info", "", func() error {
		info = t.info()
		return nil
	})
	return info, err
}

// info returns what Info returns. The lock is held.
func (r *Replica) info() rdmaio.Info {
	return rdmaio.Info{
		Slot: r.slot.Clone(), Tail: r.chain.LSN, Durable: r.durable, Scanned: true,
		Media: "volatile", Failure: "none, but there is room for one",
	}
}

// OnEnd implements [rdmaio.Ender].
func (t *target) OnEnd(f func(error)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.onEnd = f
	if t.ended != nil {
		f(t.ended)
	}
}

// Close implements [rdmaio.Target].
func (t *target) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.revoke != nil {
		if err := t.revoke(); err != nil {
			t.tb.Errorf("the ring can't be taken back: %v", err)
		}
	}
	delete(t.sessions, t)
	t.closed++
	t.change()
}
