package copies

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/gather"
)

// counted is a disk's handler that counts the requests for lines, and the plain reads.
type counted struct {
	http.Handler
	isFull       bool // it has too many lines
	lines, plain atomic.Int64
}

func (h *counted) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !strings.HasSuffix(r.URL.Path, "/reads") {
		if r.Method == http.MethodGet {
			h.plain.Add(1)
		}
	} else {
		h.lines.Add(1)
		if h.isFull {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
	}
	h.Handler.ServeHTTP(w, r)
}

func partOf(name string, off int64, n int) *gather.Part {
	parsed, _ := format.ParseName(name)
	return &gather.Part{Name: parsed, Off: off, P: bytes.Repeat([]byte{0xee}, n)}
}

// One line reads any number of ranges of any size. Ranges that can't be read don't disturb the others.
func TestGather(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	h := &counted{Handler: Handler(d)}
	c, seed := serve(t, d, h), testseed.New(t)
	random, all, names := rand.New(rand.NewPCG(seed, 0)), map[string][]byte{}, []string{}
	for i := range 3 {
		name, b := put(t, c, format.KindSegment, uint64(i+1), 1800)
		all[name], names = b, append(names, name)
	}
	missing, _ := object(t, format.KindSegment, 9, 1)
	names = append(names, missing, newID()+strings.TrimPrefix(names[0], ownerID))
	for round := range 12 {
		var parts []*gather.Part
		for range []int{1, 2, maxRanges, maxRanges + 1, pipelined*maxRanges + 1, 700}[round%6] {
			n := 1 + random.IntN(2*format.BlockSize)
			if random.IntN(40) == 0 {
				n = []int{lineBytes - 1, lineBytes, lineBytes + 1, pipelined*lineBytes + 1}[random.IntN(4)]
			}
			parts = append(parts, partOf(names[random.IntN(len(names))], random.Int64N(1860*format.BlockSize), n))
		}
		ctx := t.Context()
		if round >= 6 {
			d.folder.ForgetAll()
			ctx = objects.InStream(ctx, func(error) {})
		}
		c.Gather(ctx, parts)
		for i, p := range parts {
			b := all[p.Name.String()]
			if there := int(p.Off)+len(p.P) <= len(b); p.Done != there || there && !bytes.Equal(p.P, b[p.Off:][:len(p.P)]) {
				t.Fatalf("seed %d, round %d, part %d: %d bytes from %d of %v, which has %d: done is %v", seed, round, i, len(p.P), p.Off, p.Name, len(b), p.Done)
			}
		}
	}
	if err := c.Get(t.Context(), names[0], 5, make([]byte, 2<<20)); err != nil || h.lines.Load() != 1 || h.plain.Load() != 0 {
		t.Errorf("%d lines, %d plain reads, %v", h.lines.Load(), h.plain.Load(), err)
	}
}

// An agent with too many lines is asked for a line once, and then gets plain requests.
func TestAgentWithoutLines(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	h := &counted{Handler: Handler(d), isFull: true}
	c := serve(t, d, h)
	name, b := put(t, c, format.KindSegment, 1, 3)
	for range 3 {
		p := partOf(name, 0, len(b))
		c.Gather(t.Context(), []*gather.Part{p})
		if err := c.Get(t.Context(), name, 0, p.P); err != nil || p.Done || !bytes.Equal(p.P, b) {
			t.Fatal(p.Done, err)
		}
	}
	if h.lines.Load() != 1 || h.plain.Load() != 3 {
		t.Errorf("%d requests for lines, %d plain reads", h.lines.Load(), h.plain.Load())
	}
	c.lines.refusedAt = c.lines.refusedAt.Add(-askAgain)
	if err := c.Get(t.Context(), name, 0, b); err != nil || h.lines.Load() != 2 {
		t.Errorf("later: %d requests for lines, %v", h.lines.Load(), err)
	}
}

// An open line ends with its client's rights, and with its disk.
func TestOpenLineEnds(t *testing.T) {
	t.Parallel()
	for what, end := range map[string]func(t *testing.T, d *Disk, p *plane){
		"another owner": func(t *testing.T, d *Disk, p *plane) {
			t.Helper()
			next, key := secured(t, d, p)
			wantAccepted(t, next, "the next owner", p.grant(t, ownedBy(key, "bob", 1, 20)), true)
		},
		"a closed disk": func(_ *testing.T, d *Disk, _ *plane) { _ = d.Close() },
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			d, p := withCopy(t), newPlane(t, 'a')
			c, key := secured(t, d, p)
			c.SetGrant(p.grant(t, ownedBy(key, "alice", 1, 10)))
			name, _ := put(t, c, format.KindSegment, 1, 3)
			before, after := partOf(name, 0, 100), partOf(name, 0, 100)
			c.Gather(t.Context(), []*gather.Part{before})
			end(t, d, p)
			if c.Gather(t.Context(), []*gather.Part{after}); !before.Done || after.Done {
				t.Errorf("read before: %v, after: %v", before.Done, after.Done)
			}
		})
	}
}

// A clone's line reads only what its snapshot needs, and gets no bytes of earlier answers instead.
func TestLineKeepsToTheSnapshot(t *testing.T) {
	t.Parallel()
	o := newOrigin(t)
	c := o.clone(t, monday.String())
	for what, allowed := range map[string]bool{"its segment": true, "a later segment": false, "the newest checkpoint": false} {
		first, p := partOf(o.names["its segment"], 0, 100), partOf(o.names[what], 0, 100)
		c.Gather(t.Context(), []*gather.Part{first})
		if c.Gather(t.Context(), []*gather.Part{p}); !first.Done || p.Done != allowed || !allowed && !bytes.Equal(p.P, make([]byte, 100)) {
			t.Errorf("%s: done is %v, with %x", what, p.Done, p.P)
		}
	}
}

// A line that stalls fails the read. After a line that breaks or answers wrongly, a plain request reads the bytes.
func TestBadLines(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	name, b := put(t, serve(t, d, Handler(d)), format.KindSegment, 1, 3)
	agent := func(answer []byte, silence time.Duration, asked func()) *Client {
		plain := Handler(d)
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Upgrade") == "" {
				plain.ServeHTTP(w, r)
				return
			}
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+lineProtocol+"\r\n"+headerVolume+": "+ownerID+"\r\n\r\n")
			_ = new(lineRequest).decode(conn, make([]byte, maxRanges*rangeSize))
			if _, _ = conn.Write(answer); answer == nil {
				asked()
				_, _ = io.Copy(io.Discard, conn)
			}
		}))
		c := NewClient(ClientOptions{Disk: d.Status().Disk, Copy: copyID, Address: s.Listener.Addr().String(), Silence: silence})
		t.Cleanup(func() { _ = c.Close(); s.Close() })
		return c
	}
	p := make([]byte, 10)
	for what, answer := range map[string]string{"too short": "12345", "no status": "0123456789", "an unknown status": "0123456789\x07", "too long": "0123456789\x01more"} {
		if err := agent([]byte(answer), 0, nil).Get(t.Context(), name, 0, p); err != nil || !bytes.Equal(p, b[:10]) {
			t.Errorf("%s: %q, %v", what, p, err)
		}
	}
	if err := agent(nil, 100*time.Millisecond, func() {}).Get(t.Context(), name, 0, p); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a silent agent: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := agent(nil, time.Hour, cancel).Get(ctx, name, 0, p); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled read: %v", err)
	}
}

// The agent closes a line after a malformed request, and answers nothing.
func TestMalformedLineRequests(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	one := lineRange{kind: format.KindSegment, n: lineBytes/2 + 1}
	for what, request := range map[string][]byte{
		"no range":        {0, 0},
		"too many ranges": {maxRanges + 1, 0},
		"an unknown flag": {1, 4},
		"too many bytes":  (&lineRequest{ranges: []lineRange{one, one}}).append(nil),
		"no bytes":        (&lineRequest{ranges: []lineRange{{kind: format.KindSegment}}}).append(nil),
		"an unknown kind": (&lineRequest{ranges: []lineRange{{kind: '.', n: 1}}}).append(nil),
	} {
		l, err := c.takeLine(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_, _ = l.conn.Write(request)
		if n, err := l.conn.Read(make([]byte, 1)); n > 0 || !errors.Is(err, io.EOF) {
			t.Errorf("%s: %d bytes, %v", what, n, err)
		}
		l.close()
	}
}

// A sweep closes the lines that were idle since the sweep before. A line with a former grant or address is not kept.
func TestIdleLinesAreClosed(t *testing.T) {
	t.Parallel()
	p := &linePool{idleTime: time.Hour}
	newLine := func() *line {
		conn, _ := net.Pipe()
		return &line{conn: conn, generation: p.generation}
	}
	isOpen := func(l *line) bool { return l.conn.(net.Conn).SetDeadline(time.Time{}) == nil }
	idle, used, busy := newLine(), newLine(), newLine()
	p.put(idle)
	p.put(used)
	p.sweep()
	l, _, _ := p.take()
	p.put(l)
	if p.sweep(); isOpen(idle) || !isOpen(used) {
		t.Errorf("open: the idle line %v, the used line %v", isOpen(idle), isOpen(used))
	}
	p.renew()
	if p.put(busy); isOpen(used) || isOpen(busy) {
		t.Errorf("open after a change: the idle line %v, the busy line %v", isOpen(used), isOpen(busy))
	}
	p.sweeper.Stop()
}

func FuzzLineRequest(f *testing.F) {
	f.Add((&lineRequest{stream: true, ranges: []lineRange{{format.KindMerged, format.Number{Number: 3}, 8192, 4096}, {format.KindPages, format.Number{}, 0, 1}}}).append(nil))
	f.Add([]byte{255, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		var r lineRequest
		if r.decode(bytes.NewReader(b), make([]byte, maxRanges*rangeSize)) != nil {
			return
		}
		size := 0
		for _, c := range r.ranges {
			size += int(c.n)
		}
		if !bytes.HasPrefix(b, r.append(nil)) || size+len(r.ranges) > newAnswerBuffers().poolFor(size).Size {
			t.Errorf("%x is read as %+v", b, r)
		}
	})
}

// Beyond the limits of lines and of waiting goroutines, reads still succeed.
func TestLimitsOfLines(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	h := &counted{Handler: Handler(d)}
	first, second := serve(t, d, h), serve(t, d, h)
	name, b := put(t, first, format.KindSegment, 1, 3)
	d.lines.count.Store(maxLines - 1)
	d.lines.waiting.Store(maxWaiting)
	parts := []*gather.Part{partOf(name, 0, 10), partOf(name, 50, 10)}
	if first.Gather(t.Context(), parts); !parts[0].Done || !parts[1].Done || !bytes.Equal(parts[1].P, b[50:60]) {
		t.Errorf("the last line: %+v", parts[1])
	}
	for range 2 {
		if err := second.Get(t.Context(), name, 0, b); err != nil {
			t.Error(err)
		}
	}
	if h.lines.Load() != 2 || h.plain.Load() != 2 {
		t.Errorf("%d requests for lines, %d plain reads", h.lines.Load(), h.plain.Load())
	}
}
