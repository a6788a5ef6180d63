package verbs

import (
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/card"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
	"github.com/gravenio/graven/test/softcard"
)

// instant is a queue pair whose peer persists everything at once.
type instant struct {
	card.Pair // nothing else of it is used
	slot      card.Slot
	last      uint64 // request
	answer    answer
}

func (p *instant) Post(rs []card.Request) error {
	for i := range rs {
		p.answer.durable += uint64(rs[i].Imm) * format.Align
		if rs[i].Op == card.WriteImm {
			p.answer.posts++
		}
	}
	p.last = rs[len(rs)-1].ID
	return nil
}

func (p *instant) Receive([]card.Slot) error { return nil }

func (p *instant) Poll(cs []card.Completion) (int, error) {
	p.answer.put(unsafe.Slice(*(**byte)(unsafe.Pointer(&p.slot.Local)), answerSize))
	cs[0] = card.Completion{ID: p.last, Op: card.Write}
	cs[1] = card.Completion{ID: p.slot.ID, Op: card.Receive, Length: answerSize}
	return 2, nil
}

// instantLane returns a session with a lane to such a peer, without goroutines.
func instantLane(tb testing.TB) *session {
	tb.Helper()
	mirror, err := rdmaio.NewMemory(1 << 20)
	if err != nil {
		tb.Fatal(err)
	}
	slots, err := rdmaio.NewMemory(slotSize)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _, _ = mirror.Close(), slots.Close() })
	inboxed := []card.Slot{{Local: address(slots.Bytes()), Length: slotSize}}
	s := &session{hello: rdmaio.Hello{Mirror: mirror, Capacity: 1 << 20}, ev: rdmaio.Events{Flushed: func(uint64) {}}}
	s.lane = &lane{
		s: s, pair: &instant{slot: inboxed[0]}, card: &mirrorCard{base: address(mirror.Bytes()), longest: 1 << 30},
		far: rdmaio.LaneReply{Capacity: 1 << 20}, flight: make([]posted, receiveDepth),
		inbox: inbox{memory: slots, slots: inboxed, again: make([]card.Slot, 0, 1)},
	}
	return s
}

// postAndSettle posts n records of 4 KiB and takes their completions.
func postAndSettle(tb testing.TB, s *session, cs []card.Completion, lsn uint64, records int) uint64 {
	ring := format.Ring(s.hello.Mirror.Bytes())
	var segments [2][]byte
	for range records {
		segments[0] = ring.At(lsn, 4096)
		s.mu.Lock()
		err := s.post(lsn, segments[:1])
		s.mu.Unlock()
		if err != nil {
			tb.Fatal(err)
		}
		lsn += 4096
	}
	n, err := s.lane.pair.Poll(cs)
	if err == nil {
		err = s.lane.completed(cs[:n])
	}
	if err != nil {
		tb.Fatal(err)
	}
	return lsn
}

func BenchmarkPost(b *testing.B) {
	s, lsn := instantLane(b), uint64(0)
	cs := make([]card.Completion, batch)
	b.ReportAllocs()
	for b.Loop() {
		lsn = postAndSettle(b, s, cs, lsn, 16)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/16, "ns/record")
}

// Neither a post nor a completion allocates.
func TestPostAllocatesNothing(t *testing.T) {
	s, lsn := instantLane(t), uint64(0)
	cs := make([]card.Completion, batch)
	if n := testing.AllocsPerRun(100, func() { lsn = postAndSettle(t, s, cs, lsn, 16) }); n > 0 {
		t.Errorf("%v allocations for 16 posts, must be none", n)
	}
}

// BenchmarkIdleLanes says what both ends of 1,000 lanes that nobody writes by take of a
// CPU.
func BenchmarkIdleLanes(b *testing.B) {
	fabric := softcard.New(b, 1)
	d := NewDialer(Options{Mode: Verbs, Cards: fabric.Open})
	for range 1000 {
		address := serve(b, "127.0.0.1", rdmaiotest.NewReplica(b, 4096), HostOptions{Cards: fabric.Open})
		hello := rdmaio.Hello{Term: format.Term{Epoch: 1}, Capacity: 4096, Mirror: rdmaiotest.NewMirror(b, 4096).Memory}
		s, _, err := d.Dial(b.Context(), address, hello, rdmaio.Events{})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = s.Close() })
		if _, err := s.Fence(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
	before := cpuTime(b)
	for b.Loop() {
		<-time.After(time.Second)
	}
	b.ReportMetric(100*float64(cpuTime(b)-before)/float64(b.Elapsed()), "%-of-a-CPU")
}

// cpuTime is what this process has taken.
func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
