package logcmd

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/gravenio/graven/pmemlog/format"
)

// With --framed, records keep their boundaries on standard input and output. All integers are big
// endian.
//
//	log append reads    u32 length, payload
//	           writes   u64 LSN, once the record is committed, in the order of the records
//	log read   writes   u64 LSN, u32 length, payload

// frameReader cuts an input into records.
type frameReader struct {
	in   *bufio.Reader
	most int // bytes of a payload
}

// next reads a record into buf, which has room for the largest one. It returns io.EOF at the end of
// the input.
func (f *frameReader) next(buf []byte) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(f.in, head[:]); err != nil {
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = errors.New("the input ends within the length of a record")
		}
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if int64(n) > int64(f.most) {
		return nil, fmt.Errorf("a record has %d bytes, the log takes at most %d; with --framed, each record begins with its length, 4 bytes, big endian", n, f.most)
	}
	if _, err := io.ReadFull(f.in, buf[:n]); err != nil {
		return nil, fmt.Errorf("the input ends within a record of %d bytes", n)
	}
	return buf[:n], nil
}

// lsnAnswers writes the LSN of each committed record; nil writes none.
type lsnAnswers struct{ out *bufio.Writer }

func (a *lsnAnswers) add(lsn uint64) error {
	if a == nil {
		return nil
	}
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], lsn)
	_, err := a.out.Write(b[:])
	return answerFailed(err)
}

// flush must be called before the program waits for anything: the client may wait for these answers.
func (a *lsnAnswers) flush() error {
	if a == nil {
		return nil
	}
	return answerFailed(a.out.Flush())
}

func answerFailed(err error) error {
	if err != nil {
		return fmt.Errorf("write an answer: %w", err)
	}
	return nil
}

// writeFrame writes a record as `log read --framed` does.
func writeFrame(out io.Writer, h format.Header, payload []byte) error {
	var head [12]byte
	binary.BigEndian.PutUint64(head[:], h.LSN)
	binary.BigEndian.PutUint32(head[8:], uint32(len(payload)))
	if _, err := out.Write(head[:]); err != nil {
		return err
	}
	_, err := out.Write(payload)
	return err
}
