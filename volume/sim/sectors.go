package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"sync"
)

const sector = 512

// never is the time of what has not ended.
const never = math.MaxInt64

// write is what a client wrote into a sector. value 0 stands for zeroes.
type write struct {
	value      uint64
	begun, end int64 // end is when it had taken effect, or never will any more
	dead       int64 // by then a later state had been read: no read that begins after that may return it
	acked      bool
}

// ledger knows what may be read. Its clock counts events.
type ledger struct {
	mu      sync.Mutex
	now     int64
	next    uint64
	sectors [][]*write
	broken  string
	failed  func() // is called with the lock held when broken is set; may be nil
}

func newLedger(size uint64) *ledger {
	l := &ledger{sectors: make([][]*write, size/sector)}
	for i := range l.sectors {
		l.sectors[i] = []*write{{acked: true, dead: never}}
	}
	return l
}

func (l *ledger) tick() int64 {
	l.now++
	return l.now
}

// begin records that a client writes new content, or zeroes, to a range. It returns the content and a function that
// records that the write was acknowledged, or else that it has taken effect by now or never will.
func (l *ledger) begin(off, n uint64, zero bool) (p []byte, ended func(acked bool)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	value := uint64(0)
	if !zero {
		l.next++
		value = l.next
	}
	p = bytes.Repeat(binary.LittleEndian.AppendUint64(nil, value), int(n/8))
	w, begun := make([]*write, n/sector), l.tick()
	for i := range w {
		w[i] = &write{value: value, begun: begun, end: never, dead: never}
		at := off/sector + uint64(i)
		l.sectors[at] = append(l.sectors[at], w[i])
	}
	return p, func(acked bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		end := l.tick()
		for _, w := range w {
			w.acked, w.end = acked, min(w.end, end)
		}
	}
}

// reopened records that no earlier write is under way any more: each has taken effect, or never will.
func (l *ledger) reopened() {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.tick()
	for _, s := range l.sectors {
		for _, w := range s {
			w.end = min(w.end, now)
		}
	}
}

// become records that the disk has another content now.
func (l *ledger) become(disk []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.tick()
	for i := range l.sectors {
		l.sectors[i] = []*write{{value: binary.LittleEndian.Uint64(disk[i*sector:]), begun: now, end: now, dead: never, acked: true}}
	}
}

func (l *ledger) time() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tick()
}

// check says whether a read that began at a time may have returned p.
func (l *ledger) check(p []byte, off uint64, begun int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	end := l.tick()
	for i := 0; i < len(p); i += sector {
		at := off/sector + uint64(i/sector)
		words := p[i : i+sector]
		if !bytes.Equal(words[8:], words[:sector-8]) { // each word equals the word before it; a loop is slow with the race detector
			l.breaks("sector %d has parts of several writes", at)
		}
		l.checkSector(at, binary.LittleEndian.Uint64(words), begun, end)
	}
}

// fail records that something is wrong.
func (l *ledger) fail(text string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.breaks(text, args...)
}

// breaks is fail for those who hold the lock.
func (l *ledger) breaks(text string, args ...any) {
	if l.broken == "" {
		l.broken = fmt.Sprintf(text, args...)
		if l.failed != nil {
			l.failed()
		}
	}
}

func (l *ledger) checkSector(at, value uint64, begun, end int64) {
	all := l.sectors[at]
	newest := int64(0) // the latest begin of a write that was acknowledged before the read
	for _, w := range all {
		if w.acked && w.end < begun {
			newest = max(newest, w.begun)
		}
	}
	var fitting []*write // several may have written zeroes
	for _, w := range all {
		if w.value == value && begun <= w.dead && w.end >= newest {
			fitting = append(fitting, w)
		}
	}
	switch len(fitting) {
	case 0:
		l.breaks("sector %d has %d, which later writes have replaced, or which was lost", at, value)
	case 1: // it has taken effect by now
		fitting[0].end = min(fitting[0].end, end)
	}
	for _, w := range all {
		if w.value != value && w.end < begun {
			w.dead = min(w.dead, end)
		}
	}
}
