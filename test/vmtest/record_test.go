package vmtest

import (
	"encoding/binary"
	"fmt"
	"testing"
)

// blockSize is the payload of a record.
const blockSize = 16 << 10

// record is what a writer appends as its nth record, counted from 0. Each of its words
// differs from those of all other records, so that none can be taken for another lap's.
func record(writer byte, n uint64) []byte {
	b := make([]byte, 0, blockSize)
	for i := range uint64(blockSize / 8) {
		b = binary.BigEndian.AppendUint64(b, uint64(writer)<<56|n<<16|i)
	}
	return b
}

// span is a part of a log: records of one writer, without a gap.
type span struct {
	writer     byte
	first, end uint64
}

func (s span) String() string { return fmt.Sprintf("%c%d..%d", s.writer, s.first, s.end) }

// spans cuts what a log holds into as few as there are.
func spans(t *testing.T, data []byte) []span {
	t.Helper()
	if len(data)%blockSize != 0 {
		t.Fatalf("read %d bytes, which are no whole records", len(data))
	}
	var all []span
	for at := 0; at < len(data); at += blockSize {
		b := data[at : at+blockSize]
		word := binary.BigEndian.Uint64(b)
		writer, n := byte(word>>56), word<<8>>24
		if string(b) != string(record(writer, n)) {
			t.Fatalf("record %d of what was read was never written: it begins with %x", at/blockSize, b[:64])
		}
		if last := len(all) - 1; last >= 0 && all[last].writer == writer && all[last].end == n {
			all[last].end++
		} else {
			all = append(all, span{writer, n, n + 1})
		}
	}
	return all
}
