package copies

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/gather"
)

// pipelined is how many requests are sent before their answers are read. They must fit into the sockets' buffers, because the agent reads no request while it
// sends an answer.
const pipelined = 4

// errAskHTTP means that a read line has not worked, and that a plain request may work, or say why not.
var errAskHTTP = errors.New("no read line")

// Gather reads many ranges of the copy's objects, mostly in one round trip. It leaves those undone that Get has to look at.
func (c *Client) Gather(ctx context.Context, parts []*gather.Part) {
	_ = c.gather(ctx, parts) // Get meets the error again
}

// gather lets a lone range join those of other goroutines.
func (c *Client) gather(ctx context.Context, parts []*gather.Part) error {
	if len(parts) == 1 {
		return c.convoys.get(ctx, parts[0], c.readByLine)
	}
	return c.readByLine(ctx, parts)
}

// getByLine is Get by a read line. The error is errAskHTTP, unless the agent can't be reached.
func (c *Client) getByLine(ctx context.Context, name string, off int64, p []byte) error {
	n, ok := format.ParseName(name)
	if !ok {
		return errAskHTTP
	}
	part := gather.Part{Copy: c.id, Name: n, Off: off, P: p}
	if err := c.gather(ctx, []*gather.Part{&part}); err != nil || part.Done {
		return err
	}
	return errAskHTTP
}

func (c *Client) readByLine(ctx context.Context, parts []*gather.Part) error {
	l, err := c.takeLine(ctx)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, l.close)
	err = l.read(parts, c.id, objects.IsInStream(ctx))
	if stop() && err == nil {
		c.lines.put(l)
		return nil
	}
	switch l.close(); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case !errors.Is(err, os.ErrDeadlineExceeded): // a plain request would wait as long again
		return errAskHTTP
	}
	return &RequestError{Request: fmt.Sprintf("copy %s at %s: read", c.copy, l.address), Err: err}
}

// takeLine returns an idle line, or opens a line.
func (c *Client) takeLine(ctx context.Context) (*line, error) {
	if c.lines == nil {
		return nil, errAskHTTP
	}
	l, generation, err := c.lines.take()
	if l != nil || err != nil {
		return l, err
	}
	answer, err := c.send(ctx, http.MethodGet, "/reads", nil, nil, http.Header{"Connection": {"Upgrade"}, "Upgrade": {lineProtocol}})
	if err != nil {
		return nil, err
	}
	if conn, ok := answer.Body.(io.ReadWriteCloser); ok && answer.StatusCode == http.StatusSwitchingProtocols {
		volume, _ := format.ParseID(answer.Header.Get(headerVolume))
		return &line{conn: conn, address: answer.Request.URL.Host, copy: c.id, volume: volume, generation: generation}, nil
	}
	_, _ = io.CopyN(io.Discard, answer.Body, maxRefusal) // so that the connection can be used again
	_ = answer.Body.Close()
	if answer.Header.Get(headerError) == "" && answer.StatusCode != http.StatusServiceUnavailable {
		c.lines.refused() // the agent has too many lines
	}
	return nil, errAskHTTP
}

// line is a client's end of a read line. It belongs to one goroutine at a time, except for close.
type line struct {
	conn       io.ReadWriteCloser
	address    string
	copy       format.ID // for which it was opened
	volume     format.ID // whose objects the copy has
	generation uint64    // see linePool

	in      *bufio.Reader
	out     []byte
	request lineRequest
	pieces  []piece
}

// piece is the range of a request that fills some of a part.
type piece struct {
	part *gather.Part
	p    []byte
	ends bool // it is the last range of its request
}

func (l *line) close() { _ = l.conn.Close() } // nothing is being written

// read fills parts, and marks those as done that the agent could read. usual is the copy of the parts that name none.
// After an error, the line must be closed.
func (l *line) read(parts []*gather.Part, usual format.ID, stream bool) error {
	defer func() { clear(l.pieces[:cap(l.pieces)]) }() // an idle line must not keep the caller's buffers
	l.request.stream = stream
	for at := 0; len(parts) > 0; {
		l.out, l.pieces = l.out[:0], l.pieces[:0]
		for i := 0; i < pipelined && len(parts) > 0; i++ {
			parts, at = l.addRequest(parts, usual, at)
		}
		if err := l.exchange(); err != nil {
			for _, c := range l.pieces {
				c.part.Done = false
			}
			return err
		}
	}
	return nil
}

// addRequest adds a request for as much as fits, from byte at of the first part on. It returns what is left.
func (l *line) addRequest(parts []*gather.Part, usual format.ID, at int) ([]*gather.Part, int) {
	r := &l.request
	r.ranges, r.copies = r.ranges[:0], r.copies[:0]
	for room := lineBytes; len(parts) > 0 && room > 0 && len(r.ranges) < maxRanges; {
		part := parts[0]
		if at == 0 {
			part.Done = part.Name.Volume == l.volume && part.Off >= 0 && part.Off <= MaxObject-int64(len(part.P)) && len(part.P) > 0
		}
		n := min(room, len(part.P)-at)
		if part.Done { // until the status of a piece says otherwise
			r.ranges = append(r.ranges, lineRange{part.Name.Kind, part.Name.Number, uint32(part.Off) + uint32(at), uint32(n)})
			r.copies = append(r.copies, cmp.Or(part.Copy, usual))
			l.pieces = append(l.pieces, piece{part: part, p: part.P[at:][:n]})
			room, at = room-n, at+n
		}
		if !part.Done || at == len(part.P) {
			parts, at = parts[1:], 0
		}
	}
	if !slices.ContainsFunc(r.copies, func(id format.ID) bool { return id != l.copy }) {
		r.copies = r.copies[:0]
	}
	if len(r.ranges) > 0 {
		l.out, l.pieces[len(l.pieces)-1].ends = r.append(l.out), true
	}
	return parts, at
}

// exchange sends the requests, and reads their answers.
func (l *line) exchange() error {
	if len(l.pieces) == 0 {
		return nil
	}
	if _, err := l.conn.Write(l.out); err != nil {
		return err
	}
	if l.in == nil {
		l.in = bufio.NewReaderSize(l.conn, lineBuffer)
	}
	for left := l.pieces; len(left) > 0; {
		asked := left[:1+slices.IndexFunc(left, func(c piece) bool { return c.ends })]
		left = left[len(asked):]
		for _, c := range asked {
			if _, err := io.ReadFull(l.in, c.p); err != nil {
				return err
			}
		}
		for _, c := range asked {
			status, err := l.in.ReadByte()
			if err != nil {
				return err
			}
			c.part.Done = c.part.Done && status == rangeDone
		}
	}
	if l.in.Buffered() > 0 {
		return errors.New("the agent has sent more than it was asked for")
	}
	return nil
}
