package httplog

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// exhausted is a listener of a process that has no descriptors left.
type exhausted struct {
	net.Listener
	tries, most int
}

func (l *exhausted) Accept() (net.Conn, error) {
	if l.tries++; l.tries > l.most {
		return nil, net.ErrClosed
	}
	return nil, &net.OpError{Op: "accept", Net: "tcp", Err: syscall.EMFILE}
}

func (l *exhausted) Close() error { return nil }

func TestNoDescriptorsIsSaidOnceAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		srv := &http.Server{ErrorLog: New(slog.New(slog.NewTextHandler(&out, nil))), ReadHeaderTimeout: time.Second}
		begun := time.Now()
		if err := srv.Serve(&exhausted{most: 130}); !errors.Is(err, net.ErrClosed) { // a try a second
			t.Fatal(err)
		}
		got, minutes := strings.Count(out.String(), "too many open files"), int(time.Since(begun)/time.Minute)
		if got != minutes+1 || minutes < 2 || !strings.Contains(out.String(), "level=WARN") {
			t.Errorf("said %d times in %d minutes:\n%s", got, minutes, out.String())
		}
	})
}

func TestKindsAreToldApart(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	l := New(slog.New(slog.NewTextHandler(&out, nil)))
	for _, text := range []string{
		"http: TLS handshake error from 10.0.0.1:4711: EOF", "http: TLS handshake error from 10.0.0.2:12: EOF",
		"http: Accept error: accept tcp 127.0.0.1:7070: accept4: too many open files; retrying in 5ms",
	} {
		l.Print(text)
	}
	if n := strings.Count(out.String(), "\n"); n != 2 {
		t.Errorf("%d lines, want 2:\n%s", n, out.String())
	}
}
