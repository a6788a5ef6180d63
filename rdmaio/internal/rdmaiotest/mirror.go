package rdmaiotest

import (
	"encoding/binary"
	"testing"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// Mirror creates the records that a writer posts.
type Mirror struct {
	Memory *rdmaio.Memory
	Ring   format.Ring // the same bytes

	chain format.Chain
}

// NewMirror returns an empty mirror. Its memory is released when the test ends, after the
// sessions that are opened later.
func NewMirror(tb testing.TB, capacity uint64) *Mirror {
	tb.Helper()
	m := memory(tb, capacity)
	return &Mirror{Memory: m, Ring: m.Bytes(), chain: format.Chain{Epoch: 1}}
}

func memory(tb testing.TB, size uint64) *rdmaio.Memory {
	tb.Helper()
	m, err := rdmaio.NewMemory(size)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := m.Close(); err != nil {
			tb.Error(err)
		}
	})
	return m
}

// Add appends a record. It returns the LSN where it begins and its bytes, including padding
// before it. No two records have the same payload, so bytes of an earlier lap never pass for a
// record.
func (m *Mirror) Add(payload int) (lsn uint64, segments [][]byte) {
	lsn = m.chain.LSN
	p := make([]byte, payload+8)
	for i, x := 0, lsn; i < payload; i += 8 {
		x = x*0x5851f42d4c957f2d + 0x14057b7ef767814f // Knuth's generator: the next one from each
		binary.LittleEndian.PutUint64(p[i:], x)
	}
	m.Ring.Append(&m.chain, 0, format.Record{Payload: p[:payload]})
	return lsn, m.Ring.Segments(nil, lsn, m.chain.LSN)
}

// Tail returns the LSN after the last record.
func (m *Mirror) Tail() uint64 { return m.chain.LSN }

// Rewind continues the log at an earlier record boundary.
func (m *Mirror) Rewind(to format.TrimPoint) {
	m.chain = format.Chain{LSN: to.LSN, CRC: to.CRC, Epoch: to.Epoch}
}

// End returns the tail as a trim point.
func (m *Mirror) End() format.TrimPoint {
	return format.TrimPoint{LSN: m.chain.LSN, Epoch: m.chain.Epoch, CRC: m.chain.CRC}
}
