package copies

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// raw sends the head of a request, and some bytes after it, and returns the connection.
func raw(t *testing.T, c *Client, method, name, header string, body []byte) (net.Conn, *bufio.Reader) {
	t.Helper()
	conn, err := net.Dial("tcp", c.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	fmt.Fprintf(conn, "%s /v1/copies/%s/%s HTTP/1.1\r\nHost: x\r\nGraven-Disk: %s\r\n%s\r\n\r\n", method, c.copy, name, c.disk, header)
	if _, err := conn.Write(body); err != nil {
		t.Fatal(err)
	}
	return conn, bufio.NewReader(conn)
}

// A client that stops in the middle of a PUT, or of reading an answer, is given up, and leaves nothing.
func TestSilentClients(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	impatient, ended := newHandler(d, nil, nil, time.Second), make(chan struct{}, 2)
	c := serve(t, d, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() { ended <- struct{}{} }()
		impatient.ServeHTTP(w, r)
	}))
	name, b := object(t, format.KindSegment, 1, 2048)
	_, answer := raw(t, c, "PUT", name, fmt.Sprintf("Content-Length: %d", len(b)), b[:3<<20])
	r, err := http.ReadResponse(answer, nil)
	if err != nil || r.StatusCode != http.StatusInternalServerError {
		t.Errorf("the answer to half an object is %v, %v", r, err)
	}
	if <-ended; len(d.inUse()) > 0 {
		t.Errorf("still in use are %v", d.inUse())
	}
	if left, err := filepath.Glob(filepath.Join(Folder(d.dir, copyID), ownerID, "*", "*")); err != nil || len(left) > 0 {
		t.Errorf("left are %v, %v", left, err)
	}
	if err := serve(t, d, Handler(d)).Put(t.Context(), name, b); err != nil {
		t.Fatal(err)
	}
	_, answer = raw(t, c, "GET", name, "", nil)
	if _, err := answer.Peek(1); err != nil {
		t.Fatal(err)
	}
	<-ended // the buffers are full, and the agent gives up
	if n, err := io.Copy(io.Discard, answer); err == nil && n >= int64(len(b)) {
		t.Errorf("the agent has waited with %d bytes, %v", n, err)
	}
}

// inUse returns what requests are changing.
func (d *Disk) inUse() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []string
	for file := range d.writing {
		all = append(all, file)
	}
	return all
}

// The 17th PUT at a time is refused before it sends its bytes. A PUT that changes an object excludes others.
func TestBusy(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	_, b := object(t, format.KindSegment, 1, 3)
	try := func(number uint64) (net.Conn, *http.Response) {
		name, _ := object(t, format.KindSegment, number, 3)
		conn, answer := raw(t, c, "PUT", name, fmt.Sprintf("Expect: 100-continue\r\nContent-Length: %d", len(b)), nil)
		r, err := http.ReadResponse(answer, nil)
		if err != nil {
			t.Fatal(err)
		}
		return conn, r
	}
	first, r := try(1)
	if r.StatusCode != http.StatusContinue {
		t.Fatalf("the first PUT: %s", r.Status)
	}
	if _, r := try(1); r.StatusCode != http.StatusServiceUnavailable || !errors.Is(refusal(r), ErrBusy) {
		t.Errorf("another one of the same object: %s", r.Status)
	}
	for i := range maxPuts - 1 {
		if _, r := try(uint64(i + 2)); r.StatusCode != http.StatusContinue {
			t.Fatalf("PUT %d: %s", i+2, r.Status)
		}
	}
	if _, r := try(99); r.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("one PUT more: %s", r.Status)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	name, b := object(t, format.KindSegment, 99, 3)
	if err := c.Put(t.Context(), name, b); err != nil { // it waits for the first to end
		t.Error(err)
	}
}

// Requests that no Client sends are refused too.
func TestWrongRequests(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	name, b := put(t, c, format.KindSegment, 1, 3)
	for _, tc := range []struct {
		method, header string
		want           error
	}{
		{"PUT", "Transfer-Encoding: chunked", ErrRequest},
		{"PUT", "Content-Length: 201326593", ErrRequest},
		{"GET", "Range: bytes=1-2,5-6", ErrRequest},
		{"GET", "Range: lines=1-2", ErrRequest},
		{"GET", "Range: bytes=100000-", objects.ErrShort},
	} {
		_, answer := raw(t, c, tc.method, name, tc.header, nil)
		r, err := http.ReadResponse(answer, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := refusal(r); !errors.Is(got, tc.want) {
			t.Errorf("%s with %s: %s, %v", tc.method, tc.header, r.Status, got)
		}
	}
	_, answer := raw(t, c, "GET", name, "", nil)
	r, err := http.ReadResponse(answer, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, b) || r.StatusCode != http.StatusOK {
		t.Errorf("without a range: %s, %d bytes, %v", r.Status, len(got), err)
	}
}

// A damaged object may be empty, and is read as one.
func TestEmptyObject(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	name, b := put(t, c, format.KindSegment, 1, 3)
	if err := os.Truncate(onDisk(d, name), 0); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Tail(t.Context(), name, 9); err != nil || len(got) > 0 {
		t.Errorf("its end: %q, %v", got, err)
	}
	if err := c.Get(t.Context(), name, 0, b); !errors.Is(err, objects.ErrShort) {
		t.Errorf("a part: %v", err)
	}
}

func FuzzParseRange(f *testing.F) {
	for _, s := range []string{"", "bytes=0-9", "bytes=5-", "bytes=-7", "bytes=-0", "bytes=9-5", "bytes=1-2,3-4", "bytes=99999999999999999999-"} {
		f.Add(s, int64(10))
	}
	f.Fuzz(func(t *testing.T, header string, size int64) {
		size = max(0, size)
		s, err := parseRange(header, size)
		if err != nil {
			return
		}
		if s.off < 0 || s.n < 0 || s.off > size-s.n {
			t.Fatalf("%q of %d bytes is %+v", header, size, s)
		}
		if back, err := parseContentRange(s.contentRange(size)); s.n > 0 && (err != nil || back != s) {
			t.Fatalf("%+v is read as %+v, %v", s, back, err)
		}
	})
}

func FuzzParseContentRange(f *testing.F) {
	for _, s := range []string{"bytes 0-9/10", "bytes 5-4/10", "bytes */10", "bytes 0-9/5", "bytes -1-9/10"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, header string) {
		if s, err := parseContentRange(header); err == nil && (s.off < 0 || s.n <= 0) {
			t.Fatalf("%q is %+v", header, s)
		}
	})
}

func FuzzReadList(f *testing.F) {
	f.Add([]byte("5 v/s/1\n6 v/s/2\n"), "v/")
	f.Add([]byte("-5 v/s/1"), "")
	f.Add([]byte("5"), "")
	f.Fuzz(func(t *testing.T, b []byte, prefix string) {
		after := ""
		_ = readList(bytes.NewReader(b), prefix, func(name string, size int64) error {
			if name <= after || !strings.HasPrefix(name, prefix) || size < 0 {
				t.Fatalf("%q of %d bytes is after %q", name, size, after)
			}
			after = name
			return nil
		})
	})
}
