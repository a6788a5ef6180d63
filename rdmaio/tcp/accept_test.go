package tcp

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
)

// exhausted is a listener of a process that has no descriptors left.
type exhausted struct {
	net.Listener
	tries int
}

func (l *exhausted) Accept() (net.Conn, error) {
	if l.tries--; l.tries < 0 {
		return nil, net.ErrClosed
	}
	return nil, &net.OpError{Op: "accept", Net: "tcp", Err: syscall.EMFILE}
}

func (l *exhausted) Addr() net.Addr { return &net.TCPAddr{} }

func (l *exhausted) Close() error { return nil }

// A listener that can't accept warns of it once a minute, and goes on trying.
func TestFailedAcceptsAreWarnedOfOnceAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l, err := NewListener(&exhausted{tries: 1300}, rdmaiotest.NewReplica(t, ringSize), Options{Logger: slog.New(slog.NewTextHandler(&out, nil))})
		if err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		if err := l.Run(t.Context()); !errors.Is(err, net.ErrClosed) {
			t.Fatal(err)
		}
		got, minutes := strings.Count(out.String(), "too many open files"), int(time.Since(begun)/time.Minute)
		if got != minutes+1 || minutes < 2 {
			t.Errorf("warned %d times in %d minutes:\n%s", got, minutes, out.String())
		}
	})
}
