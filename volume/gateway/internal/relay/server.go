package relay

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/gravenio/graven/internal/network/httplog"
	"github.com/gravenio/graven/internal/network/pinnedtls"
)

const (
	path     = "/v1/disk"
	maxRead  = 32 << 20
	maxText  = 512 // bytes of an error
	dialTime = 5 * time.Second
	sendTime = 30 * time.Second // for an answer, once it is read
	idleTime = 30 * time.Second
)

// ErrUnreadable means that no repetition of a read will help.
var ErrUnreadable = errors.New("the blocks can't be read")

// Server serves reads. Make it with Serve or ServeDisk.
type Server struct {
	http   *http.Server
	read   func(ctx context.Context, p []byte, off uint64) error
	peer   func() string
	memory *semaphore.Weighted
	done   chan struct{}

	allocation Allocation
}

// Serve serves reads on a listener until Close. peer returns the key of the client that may read at present, or "". An error of read must be
// ErrUnreadable if it is final.
func Serve(
	ln net.Listener, own tls.Certificate, peer func() string,
	read func(ctx context.Context, p []byte, off uint64) error, allocation Allocation, log *slog.Logger,
) *Server {
	s := &Server{read: read, allocation: allocation, peer: peer, memory: semaphore.NewWeighted(2 * maxRead), done: make(chan struct{})}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+path, s.get)
	mux.HandleFunc("GET "+allocationPath, s.getAllocation)
	s.http = &http.Server{Handler: mux, ReadHeaderTimeout: dialTime, IdleTimeout: 2 * idleTime, MaxHeaderBytes: 4 << 10, ErrorLog: httplog.New(log)}
	config := pinnedtls.AnyClient(own)
	go func() {
		defer close(s.done)
		_ = s.http.Serve(tls.NewListener(ln, config)) // it ends with Close
	}()
	return s
}

// Close closes the listener and the connections.
func (s *Server) Close() {
	_ = s.http.Close()
	<-s.done
}

// admit returns the range of a request, or refuses it.
func (s *Server) admit(w http.ResponseWriter, r *http.Request, most uint64) (off uint64, n int64, ok bool) {
	if !pinnedtls.HasKey(r.TLS, s.peer()) {
		http.Error(w, "the control plane has not named this key for the volume's other host", http.StatusForbidden)
		return 0, 0, false
	}
	if off, n, ok = parseRange(r.Header.Get("Range"), most); !ok {
		http.Error(w, "the header Range must name one range as bytes=FIRST-LAST, for a read of up to 32 MiB", http.StatusBadRequest)
	}
	return off, n, ok
}

func (s *Server) get(w http.ResponseWriter, r *http.Request) {
	off, n, ok := s.admit(w, r, maxRead)
	if !ok {
		return
	}
	if s.memory.Acquire(r.Context(), n) != nil {
		return // the client has gone
	}
	defer s.memory.Release(n)
	p := make([]byte, n)
	err := s.read(r.Context(), p, off)
	if err == nil {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/*", off, off+uint64(n)-1))
	}
	answer(w, http.StatusPartialContent, p, err)
}

// answer sends p, or the error.
func answer(w http.ResponseWriter, status int, p []byte, err error) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(sendTime))
	switch {
	case errors.Is(err, ErrUnreadable):
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Length", strconv.Itoa(len(p)))
		w.WriteHeader(status)
		_, _ = w.Write(p) // an error means that the client has gone
	}
}

func parseRange(header string, most uint64) (off uint64, n int64, ok bool) {
	text, ok := strings.CutPrefix(header, "bytes=")
	from, to, _ := strings.Cut(text, "-")
	first, err1 := strconv.ParseUint(from, 10, 63)
	last, err2 := strconv.ParseUint(to, 10, 63)
	if !ok || err1 != nil || err2 != nil || last < first || last-first >= most {
		return 0, 0, false
	}
	return first, int64(last-first) + 1, true
}
