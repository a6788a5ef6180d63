package format

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// ErrStopped is returned by a [Source] to end the scan, for example because the caller was
// canceled or the log has changed.
var ErrStopped = errors.New("format: scan stopped by its source")

// Source is a ring to scan. View returns the n bytes at offset off, which lie within the
// ring. They are valid until the next call. An error means that the medium can't be read
// there, except ErrStopped, which ends the scan.
type Source interface {
	Capacity() uint64
	View(off int64, n int) ([]byte, error)
}

// ScanInput is what a replica's header says about its ring.
type ScanInput struct {
	Trim  TrimPoint
	Seals []Seal   // in any order
	Hint  Position // the newest acknowledged watermark

	// SkipBeyond ends the scan at the tail. It is for a ring that can't hold records after
	// the tail. Evidence is then Hint.
	SkipBeyond bool

	// OnBeyond, if not nil, is called with the header of each record that Scan counts in
	// ScanResult.Beyond, ordered by LSN.
	OnBeyond func(Header)

	// Zeroes, if not nil, says whether the n bytes at offset off of the ring are known to be
	// zeroes. The search after the tail doesn't read them.
	Zeroes func(off, n int64) bool
}

// ScanResult is what the ring's bytes prove.
type ScanResult struct {
	Chain    Chain    // the tail: the next record must follow this LSN, CRC and epoch
	Written  uint64   // epoch of the last valid record, or of the trim point if there is none; Chain.Epoch is higher if a seal matches after that record
	Last     Position // (epoch, tail): a new writer compares the replicas' positions
	Pairs    []Pair   // ordered by First
	Records  uint64   // valid data records in [trim, tail)
	Commit   uint64   // the highest commit LSN that a valid record carries
	Evidence Position // the highest position that the replica, or an ack quorum, must once have had
	Beyond   uint64   // records with a valid CRC after the tail
	Stop     error    // why there is no valid record at the tail
}

// Suspect reports whether the replica has lost records: its evidence is higher than its
// last position.
func (r *ScanResult) Suspect() bool { return r.Evidence.After(r.Last) }

// Scan reads a ring from its trim LSN on. First it follows the valid records, one after the
// other. Where they end, it searches the rest of the ring for records that a power cut or
// damage has left there.
//
// Cache lines reach a medium in any order, so a valid record after an invalid one may only
// be part of a torn tail. But the commit LSN in that record was acknowledged by a quorum,
// in the record's epoch. The highest such position, or the acknowledged watermark if that
// is higher, is the replica's evidence.
//
// Scan calls visit, if it is not nil, with each valid record and its payload. visit may use
// the payload only until it returns; its error ends the scan. If the source can't read a
// record, the log ends there, and Stop is the source's error. Scan still reads what it can
// after that place, and uses it as evidence.
//
// If a complete record of another version follows the log, Scan fails with ErrVersion.
// Otherwise the next writer would overwrite it.
func Scan(src Source, in ScanInput, visit func(Header, []byte) error) (ScanResult, error) {
	s := scanner{src: src, in: in, seals: append([]Seal(nil), in.Seals...)}
	SortSeals(s.seals)
	s.begin()
	if err := s.check(); err != nil {
		return s.res, err
	}
	if err := s.follow(visit); err != nil {
		return s.res, err
	}
	s.res.Last = Position{Epoch: s.res.Chain.Epoch, LSN: s.res.Chain.LSN}
	s.res.Evidence = in.Hint // rule: evidence of the watermark
	if in.SkipBeyond {
		return s.res, nil
	}
	err := s.lookBeyond()
	return s.res, err
}

type scanner struct {
	src   Source
	in    ScanInput
	seals []Seal
	res   ScanResult
}

// check refuses values with which the scan would read past the end of the ring.
func (s *scanner) check() error {
	if trim, capacity := s.in.Trim.LSN, s.src.Capacity(); trim%Align != 0 || capacity < Align || capacity%Align != 0 {
		return fmt.Errorf("%w: trim LSN %d of a ring of %d bytes, both must be multiples of %d", ErrLength, trim, capacity, Align)
	}
	return nil
}

// begin sets the chain to the trim point and adds the first pair. It has the epoch of the
// last trimmed record, and the nonce of that epoch's seal if the header still has it. Epoch
// 0 is the empty log, which is the same on all replicas.
func (s *scanner) begin() {
	t := s.in.Trim
	s.res.Chain = Chain{LSN: t.LSN, CRC: t.CRC, Epoch: t.Epoch} // rule: a trimmed log keeps its epoch
	s.res.Written = t.Epoch
	first := Pair{Fence: Term{Epoch: t.Epoch}, First: t.LSN, Known: t.Epoch == 0}
	for _, seal := range s.seals {
		if seal.T < t.LSN && seal.Epoch == t.Epoch {
			first.Fence, first.Known = seal.Fence(), true
		}
	}
	s.res.Pairs = append(s.res.Pairs, first)
}

// enter applies the seals at the chain's LSN.
func (s *scanner) enter() {
	c := &s.res.Chain
	for _, seal := range s.seals {
		if seal.T != c.LSN || seal.Prev != c.CRC || seal.Epoch < c.Epoch { // rule: a seal must match
			continue
		}
		c.Epoch = seal.Epoch // rule: matching seal
		s.res.Pairs = append(s.res.Pairs, Pair{Fence: seal.Fence(), First: seal.T, Known: true})
	}
}

func (s *scanner) follow(visit func(Header, []byte) error) error {
	c := &s.res.Chain
	for {
		s.enter()
		before := c.Epoch
		h, rec, err := s.next()
		if errors.Is(err, ErrVersion) { // rule: another version is not the end
			s.res.Stop = err
			return fmt.Errorf("record at LSN %d: %w", c.LSN, err)
		}
		if errors.Is(err, ErrStopped) {
			return err
		}
		if err != nil {
			s.res.Stop = err
			return nil
		}
		s.count(&h, before)
		if visit != nil {
			if err := visit(h, rec[HeaderSize:HeaderSize+int(h.Length)]); err != nil {
				return err
			}
		}
	}
}

// next moves the chain past the next record. If there is none, it leaves the chain as it is
// and returns the reason.
func (s *scanner) next() (Header, []byte, error) {
	c, limit := &s.res.Chain, s.in.Trim.LSN+s.src.Capacity()
	if c.LSN >= limit {
		return Header{}, nil, ErrNoRecord
	}
	rec, err := s.record(c.LSN)
	if err != nil {
		return Header{}, nil, err
	}
	was := *c
	h, err := c.Follow(rec)
	if err == nil && h.End() > limit {
		*c, err = was, ErrLength
	}
	return h, rec, err
}

// count adds a record to the result. before is the epoch of the record before it.
func (s *scanner) count(h *Header, before uint64) {
	if h.Epoch > before {
		s.res.Pairs = append(s.res.Pairs, Pair{Fence: Term{Epoch: h.Epoch}, First: h.LSN})
	}
	s.res.Written = h.Epoch
	s.res.Commit = max(s.res.Commit, h.Commit)
	if h.Kind == KindData {
		s.res.Records++
	}
}

// record returns the bytes of the record at LSN, with the length that its header claims. It
// accepts any version: callers check that after the CRC.
func (s *scanner) record(lsn uint64) ([]byte, error) {
	off := int64(lsn % s.src.Capacity())
	head, err := s.src.View(off, HeaderSize)
	if err != nil {
		return nil, err
	}
	h, err := readHeader(head)
	if err != nil {
		return nil, err
	}
	if h.LSN != lsn { // rule: lsn
		return nil, ErrLSN
	}
	if h.Size() > ToEnd(lsn, s.src.Capacity()) {
		return nil, ErrLength
	}
	return s.src.View(off, int(h.Size()))
}

// How much of the ring is searched at a time, in bytes. Where the medium can't be read, the
// size falls to a page, the smallest unit that memory loses.
const (
	beyondChunk = 256 << 10
	beyondPage  = 4 << 10
)

// lookBeyond searches from the tail to trim + capacity for records of this lap with a valid
// CRC and an epoch that is not lower than the log's. Records of any version count, because
// the fields that matter are at the same place in each. A record whose CRC doesn't match is
// no evidence.
//
// A place that can't be read is narrowed down to a page, so that it hides no readable
// record beside it. Each failed read halves the size of the next one, and each successful
// one doubles it. So each bad page costs about one failed read.
func (s *scanner) lookBeyond() error {
	capacity := s.src.Capacity()
	limit := s.in.Trim.LSN + capacity
	for lsn, size := s.res.Chain.LSN, uint64(beyondChunk); lsn < limit; {
		off := lsn % capacity
		n := min(limit-lsn, capacity-off, size-off%beyondPage)
		if s.in.Zeroes != nil && s.in.Zeroes(int64(off), int64(n)) {
			lsn += n
			continue
		}
		chunk, err := s.src.View(int64(off), int(n))
		switch {
		case err == nil:
			lsn += s.lookThrough(lsn, chunk)
			size = min(2*size, beyondChunk)
		case errors.Is(err, ErrStopped):
			return err
		case size > beyondPage:
			size /= 2
		default: // unreadable, so it is no evidence
			lsn += n
		}
	}
	return nil
}

// lookThrough searches a chunk and returns how many bytes it has finished: usually all. If
// a record crosses the chunk's end, it must be read again, which may overwrite the chunk.
// Then lookThrough ends after that record's header.
//
// The race detector would check each probe of each empty ring, which takes a third of the time
// of tests that open volumes. It still checks the records that the search finds.
//
//go:norace
func (s *scanner) lookThrough(lsn uint64, chunk []byte) uint64 {
	le := binary.LittleEndian
	for i := 0; i+HeaderSize <= len(chunk); {
		b := chunk[i:]
		if le.Uint16(b[8:]) != recordMagic || le.Uint64(b[24:]) != lsn+uint64(i) {
			i += Align
			continue
		}
		h, err := readHeader(b)
		if err == nil && h.Size() > uint64(len(b)) {
			if rec, err := s.record(lsn + uint64(i)); err == nil {
				s.testify(h, rec)
			}
			return uint64(i) + Align
		}
		if err == nil && s.testify(h, b) {
			i += int(h.Size()) // skip the payload: what looks like a record in it is no evidence
			continue
		}
		i += Align
	}
	return uint64(len(chunk))
}

// testify uses a record after the tail as evidence, and reports whether its CRC is valid.
func (s *scanner) testify(h Header, rec []byte) bool {
	if !h.CheckCRC(rec) {
		return false
	}
	if h.Epoch >= s.res.Chain.Epoch {
		s.res.Beyond++
		if s.in.OnBeyond != nil {
			s.in.OnBeyond(h)
		}
		s.res.Evidence = s.res.Evidence.Max(Position{Epoch: h.Epoch, LSN: h.Commit}) // rule: evidence of records
	}
	return true
}

// Boundary checks that a record of the log ends at LSN, and returns the chain there, which
// the next record must follow. It reads from the trim LSN on. It ignores seals, because
// another writer may rewrite what follows. If the log ends before LSN, the error says why,
// such as the source's error.
func Boundary(src Source, trim TrimPoint, lsn uint64) (Chain, error) {
	s := scanner{src: src, in: ScanInput{Trim: trim}}
	s.begin()
	if err := s.check(); err != nil {
		return Chain{}, err
	}
	at := s.res.Chain
	if lsn == at.LSN {
		return at, nil
	}
	err := s.follow(func(h Header, _ []byte) error {
		at = Chain{LSN: h.End(), CRC: h.CRC, Epoch: h.Epoch}
		if at.LSN >= lsn {
			return errReached
		}
		return nil
	})
	if err != nil && !errors.Is(err, errReached) {
		return Chain{}, err
	}
	if at.LSN != lsn {
		return Chain{}, fmt.Errorf("format: LSN %d is not a record boundary of the log from LSN %d to %d: %w", lsn, trim.LSN, at.LSN, s.stop())
	}
	return at, nil
}

var errReached = errors.New("format: reached")

// stop returns why the log ends where it does. It returns ErrNoRecord if the log continues,
// but no record ends at the requested LSN.
func (s *scanner) stop() error {
	if s.res.Stop == nil {
		return ErrNoRecord
	}
	return s.res.Stop
}
