package nbdload

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// Commands of NBD, an error number, and what requests and replies begin with.
const (
	Read     = 0
	Write    = 1
	nbdFlush = 3
	Trim     = 4
	Zeroes   = 6

	EIO = 5

	nbdRequestMagic = 0x25609513
	nbdReplyMagic   = 0x67446698
)

// The bytes of a sector, and the sectors of a volume's block.
const (
	Sector       = 512
	BlockSectors = 4096 / Sector
)

// Sectors is a range of a disk.
type Sectors struct{ First, End uint64 }

// Request is a request and its answer.
type Request struct {
	Command uint16
	Sectors
	ID       uint32 // is in all that a write writes
	Answered bool
	Code     uint32
	Data     []byte     // that was read
	maybe    []*Request // changes of the same sectors, sent before and not answered
}

// apply notes what a request has done to some sectors: which request has written each, or 0 for zeroes. A trim leaves parts of
// blocks alone.
func (r *Request) apply(wrote []uint32, from uint64) {
	first, end, id := r.First, r.End, uint32(0)
	switch r.Command {
	case Write:
		id = r.ID
	case Trim:
		first, end = (first+BlockSectors-1)/BlockSectors*BlockSectors, end/BlockSectors*BlockSectors
	}
	for i := range wrote {
		if at := from + uint64(i); at >= first && at < end {
			wrote[i] = id
		}
	}
}

// AppendContent appends what sectors hold. Each word has the number of the request that wrote it, and its place on the disk.
func AppendContent(b []byte, wrote []uint32, from uint64) []byte {
	for i, id := range wrote {
		if id == 0 {
			b = append(b, make([]byte, Sector)...)
			continue
		}
		word := (from + uint64(i)) * Sector / 8
		for range Sector / 8 {
			b = binary.LittleEndian.AppendUint64(b, uint64(id)<<32|word)
			word++
		}
	}
	return b
}

// Client is a connection to a gateway.
type Client struct {
	net.Conn
	in *bufio.Reader
}

// Close shuts the socket down first. A parallel test may be starting a program, whose process holds
// the socket until it executes; the gateway would take the client for connected meanwhile.
func (c *Client) Close() error {
	if socket, ok := c.Conn.(*net.UnixConn); ok {
		_ = socket.CloseWrite() // Close reports a socket that is closed already
	}
	return c.Conn.Close()
}

// Patience is how long a client waits. A gateway looks for a missing part of an object for a minute.
const Patience = 2 * time.Minute

// Dial connects to a gateway and waits for its first answer. From then on, nothing that was sent before on a connection that
// has ended may change the disk.
func Dial(socket string) (*Client, error) {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return nil, err
	}
	c := &Client{conn, bufio.NewReaderSize(conn, 256<<10)}
	_ = c.SetDeadline(time.Now().Add(Patience))
	_, err = c.Write([]byte("\x00\x00\x00\x03IHAVEOPT\x00\x00\x00\x01\x00\x00\x00\x00")) // EXPORT_NAME without a name
	if err == nil {
		_, err = io.ReadFull(c.in, make([]byte, 18+10)) // the greeting, and the disk's size and flags
	}
	flush := &Request{Command: nbdFlush}
	if err == nil {
		err = c.Exchange(flush)
	}
	if err == nil && !flush.Answered {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

var errNonsense = errors.New("the gateway's answer makes no sense")

// Exchange sends requests together. It returns when all are answered or the connection has ended, which is no error.
func (c *Client) Exchange(requests ...*Request) error {
	_ = c.SetDeadline(time.Now().Add(Patience))
	var out []byte
	for i, r := range requests {
		out = binary.BigEndian.AppendUint32(out, nbdRequestMagic)
		out = binary.BigEndian.AppendUint32(out, uint32(r.Command)) // behind 16 flags
		out = binary.BigEndian.AppendUint64(out, uint64(i))
		out = binary.BigEndian.AppendUint64(out, r.First*Sector)
		out = binary.BigEndian.AppendUint32(out, uint32((r.End-r.First)*Sector))
		if r.Command == Write {
			out = AppendContent(out, slices.Repeat([]uint32{r.ID}, int(r.End-r.First)), r.First)
		}
	}
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		_, _ = c.Write(out) // if it fails, answers are missing
	}()
	defer func() { <-sent }()
	for range requests {
		if err := c.answer(requests); err != nil {
			_ = c.Close()
			if errors.Is(err, errNonsense) || errors.Is(err, os.ErrDeadlineExceeded) {
				return err
			}
			return nil
		}
	}
	return nil
}

// answer reads the answer to one of the requests.
func (c *Client) answer(requests []*Request) error {
	var head [16]byte
	if _, err := io.ReadFull(c.in, head[:]); err != nil {
		return err
	}
	i := binary.BigEndian.Uint64(head[8:])
	if binary.BigEndian.Uint32(head[:]) != nbdReplyMagic || i >= uint64(len(requests)) || requests[i].Answered {
		return fmt.Errorf("%w: %x", errNonsense, head)
	}
	r := requests[i]
	r.Code = binary.BigEndian.Uint32(head[4:])
	if r.Command == Read && r.Code == 0 {
		r.Data = make([]byte, (r.End-r.First)*Sector)
		if _, err := io.ReadFull(c.in, r.Data); err != nil {
			return err
		}
	}
	r.Answered = true
	return nil
}

// Model knows what a disk must hold.
type Model struct {
	Wrote []uint32 // which request has written each sector; 0 for zeroes

	mu   sync.Mutex
	last uint32          // request
	lost map[uint32]bool // requests that were not answered
	busy []Sectors       // that clients work on
}

// NewModel returns the model of an empty disk with so many sectors.
func NewModel(size int) *Model {
	return &Model{Wrote: make([]uint32, size), lost: map[uint32]bool{}}
}

// Whole returns all sectors of the disk.
func (m *Model) Whole() Sectors { return Sectors{0, uint64(len(m.Wrote))} }

// Requests returns how many requests were made.
func (m *Model) Requests() uint32 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last
}

// Request returns a request with the next ID.
func (m *Model) Request(command uint16, s Sectors) *Request {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last++
	return &Request{Command: command, Sectors: s, ID: m.last}
}

// lock reserves sectors for one client, unless another has some of them.
func (m *Model) lock(s Sectors) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.ContainsFunc(m.busy, func(b Sectors) bool { return s.First < b.End && b.First < s.End }) {
		return false
	}
	m.busy = append(m.busy, s)
	return true
}

func (m *Model) unlock(s Sectors) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.Index(m.busy, s)
	m.busy = slices.Delete(m.busy, i, i+1)
}

// Done notes what an answered request has changed, or compares what it has read.
func (m *Model) Done(r *Request) error {
	if !r.Answered || r.Code != 0 {
		return fmt.Errorf("request %d (command %d, sectors %d to %d) is answered (%v) with %d", r.ID, r.Command, r.First, r.End, r.Answered, r.Code)
	}
	if r.Command != Read {
		r.apply(m.Wrote[r.First:r.End], r.First)
		return nil
	}
	for at, end := r.First, uint64(0); at < r.End; at = end {
		end = min((at/BlockSectors+1)*BlockSectors, r.End)
		if err := m.compareBlock(at, m.Wrote[at:end], r.Data[(at-r.First)*Sector:(end-r.First)*Sector], r.maybe); err != nil {
			return err
		}
	}
	return nil
}

// compareBlock compares a block, or a part of one. If it is as one of the requests that were not answered would have left it, it has
// to stay so.
func (m *Model) compareBlock(from uint64, wrote []uint32, got []byte, maybe []*Request) error {
	var room [BlockSectors * Sector]byte
	want := AppendContent(room[:0], wrote, from)
	if bytes.Equal(got, want) {
		return nil
	}
	for _, r := range maybe {
		then := slices.Clone(wrote)
		if r.apply(then, from); bytes.Equal(got, AppendContent(nil, then, from)) {
			copy(wrote, then)
			return nil
		}
	}
	i := 0
	for bytes.Equal(got[i:i+Sector], want[i:i+Sector]) {
		i += Sector
	}
	return fmt.Errorf("sector %d has %s, want %s; unanswered requests: %d", from+uint64(i/Sector), m.writer(got[i:]), m.writer(want[i:]), len(maybe))
}

// writer says who has written a sector.
func (m *Model) writer(b []byte) string {
	word := binary.LittleEndian.Uint64(b)
	if word == 0 {
		return "zeroes"
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return fmt.Sprintf("request %d's content of sector %d (answered: %v)", word>>32, word%(1<<32)*8/Sector, !m.lost[uint32(word>>32)])
}

// Do does requests that have to succeed.
func (m *Model) Do(c *Client, requests ...*Request) error {
	if err := c.Exchange(requests...); err != nil {
		return err
	}
	for _, r := range requests {
		if err := m.Done(r); err != nil {
			return err
		}
	}
	return nil
}

// Fill writes blocks in order, each with a request of its own.
func (m *Model) Fill(socket string, s Sectors) error {
	return m.each(socket, s, 1000, func(at uint64) *Request { return m.Request(Write, Sectors{at, at + BlockSectors}) })
}

// Compare reads sectors in order, with requests of up to 1 MiB.
func (m *Model) Compare(socket string, s Sectors, random *rand.Rand) error {
	return m.each(socket, s, 8, func(at uint64) *Request {
		return m.Request(Read, Sectors{at, min(at+1+random.Uint64N(1<<20/Sector), s.End)})
	})
}

// each does requests that follow one another on the disk, some at a time.
func (m *Model) each(socket string, s Sectors, some int, next func(at uint64) *Request) error {
	c, err := Dial(socket)
	if err != nil {
		return err
	}
	defer c.Close()
	for at := s.First; at < s.End; {
		var requests []*Request
		for ; at < s.End && len(requests) < some; at = requests[len(requests)-1].End {
			requests = append(requests, next(at))
		}
		if err := m.Do(c, requests...); err != nil {
			return err
		}
	}
	return nil
}
