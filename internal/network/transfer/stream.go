package transfer

import (
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/gravenio/graven/internal/network/bulktls"
)

const (
	frameRequest = 'r'
	frameData    = 'd'
	frameEnd     = 'e'
	frameFailure = 'f'

	headerSize = 5
	maxJSON    = 64 << 10 // bytes of a request or a failure
	// BufferSize is the size of the pieces in which a stream is best written and read.
	BufferSize = 256 << 10
	// idleTime is how long the peer may send or take nothing. An owner waits up to two minutes for
	// the store to have a new snapshot.
	idleTime = 3 * time.Minute
)

// ErrBroken means that the connection has ended, or was silent for too long, before the stream's end.
var ErrBroken = errors.New("the connection has ended early")

// The kinds of downloads.
const (
	Raw     = "raw"     // the bytes of a range
	Diff    = "diff"    // an export
	Changes = "changes" // an openapi.ExtentList, with one extent beyond Limit if there are more
	Backups = "backups" // an openapi.BackupList
)

// Request says what a server wants to download.
type Request struct {
	Kind       string `json:"kind"`
	VolumeID   string `json:"volume_id"`
	SnapshotID string `json:"snapshot_id"`
	SinceID    string `json:"since_id,omitempty"`
	Checked    bool   `json:"checked,omitempty"`
	Offset     int64  `json:"offset,omitempty"`    // for Raw and Changes
	Length     int64  `json:"length,omitempty"`    // for Raw
	Limit      int    `json:"limit,omitempty"`     // for Changes
	DataKeys   []byte `json:"data_keys,omitempty"` // of an encrypted volume

	// For Backups: the target, the volume's name or ID unless all are wanted, and who asks.
	Target string   `json:"target,omitempty"`
	Volume string   `json:"volume,omitempty"`
	Client string   `json:"client,omitempty"`
	Groups []string `json:"groups,omitempty"`
	Admin  bool     `json:"admin,omitempty"`
	// NewestAfter, unless zero, gets an admin only the newest backup of each series that has one of a later snapshot.
	NewestAfter time.Time `json:"newest_after,omitzero"`
}

// Failure is the error with which the peer has ended a stream.
type Failure struct {
	Type   string `json:"type"` // of a problem in the API
	Detail string `json:"detail"`
}

func (f *Failure) Error() string { return f.Detail }

// Stream is a connection between a server and an owner. It implements io.Reader and io.Writer for the data.
type Stream struct {
	conn    *bulktls.Conn
	release func() bool

	left  uint32 // bytes of the present data frame
	ended error
}

func newStream(conn net.Conn, side func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config) *Stream {
	return &Stream{conn: bulktls.New(conn, side, config), release: func() bool { return false }}
}

// Close ends the connection.
func (s *Stream) Close() {
	s.release()
	_ = s.conn.Close() // frames say where the data ends
}

// Write sends data.
func (s *Stream) Write(p []byte) (n int, err error) {
	for n < len(p) {
		piece := p[n:min(len(p), n+BufferSize)]
		if err := s.send(frameData, piece); err != nil {
			return n, err
		}
		n += len(piece)
	}
	return n, nil
}

// End says that the data is complete.
func (s *Stream) End() error { return s.send(frameEnd, nil) }

// Fail ends the data with an error, which the peer's Read returns.
func (s *Stream) Fail(f Failure) error {
	f.Detail = f.Detail[:min(len(f.Detail), maxJSON/8)]
	return s.sendJSON(frameFailure, f)
}

// Ask sends the request of a download.
func (s *Stream) Ask(r Request) error { return s.sendJSON(frameRequest, r) }

func (s *Stream) sendJSON(kind byte, v any) error {
	p, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return s.send(kind, p)
}

func (s *Stream) send(kind byte, p []byte) error {
	_ = s.conn.SetWriteDeadline(time.Now().Add(idleTime)) // if that fails, so does the write
	return broken(s.conn.WriteAll(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(p))), p))
}

// broken hides the cause from errors.Is, because callers take io.EOF for a regular end.
func broken(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrBroken, err.Error())
}

// Request reads the request of a download.
func (s *Stream) Request() (r Request, _ error) {
	kind, n, err := s.header()
	if err == nil && kind != frameRequest {
		err = broken(fmt.Errorf("a frame of the kind %q is no request", kind))
	}
	if err == nil {
		err = s.readJSON(n, &r)
	}
	return r, err
}

// AwaitClose returns when either side has closed the connection. It is for a side that reads nothing more.
func (s *Stream) AwaitClose() {
	_ = s.conn.SetReadDeadline(time.Time{}) // if that fails, so does the read
	_, _ = io.Copy(io.Discard, s.conn)      // any error is the end
}

// Read reads data. The errors are io.EOF, a *Failure, and ErrBroken.
func (s *Stream) Read(p []byte) (int, error) {
	for s.left == 0 && s.ended == nil {
		s.ended = s.next()
	}
	if s.ended != nil {
		return 0, s.ended
	}
	n, err := s.fill(p[:min(uint64(len(p)), uint64(s.left))])
	s.left, s.ended = s.left-uint32(n), err
	return n, err
}

func (s *Stream) next() error {
	kind, n, err := s.header()
	switch {
	case err != nil:
		return err
	case kind == frameData:
		s.left = n
		return nil
	case kind == frameEnd:
		return io.EOF
	case kind != frameFailure:
		return broken(fmt.Errorf("a frame has the unknown kind %q", kind))
	}
	f := &Failure{}
	if err := s.readJSON(n, f); err != nil {
		return err
	}
	return f
}

func (s *Stream) header() (kind byte, n uint32, _ error) {
	var h [headerSize]byte
	_, err := s.fill(h[:])
	return h[0], binary.BigEndian.Uint32(h[1:]), err
}

func (s *Stream) readJSON(n uint32, v any) error {
	if n > maxJSON {
		return broken(fmt.Errorf("a frame has %d bytes, and may have %d", n, maxJSON))
	}
	p := make([]byte, n)
	if _, err := s.fill(p); err != nil {
		return err
	}
	return broken(json.Unmarshal(p, v))
}

func (s *Stream) fill(p []byte) (int, error) {
	_ = s.conn.SetReadDeadline(time.Now().Add(idleTime)) // if that fails, so does the read
	n, err := io.ReadFull(s.conn, p)
	return n, broken(err)
}
