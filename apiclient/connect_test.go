package apiclient

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// heldBack returns a transport whose connections to a server are made only when until is closed.
func heldBack(t *testing.T, url string, until <-chan struct{}) *http.Transport {
	t.Helper()
	dialer := net.Dialer{ControlContext: func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		if strings.HasSuffix(url, address) {
			select {
			case <-until:
			case <-ctx.Done():
			}
		}
		return ctx.Err()
	}}
	transport := &http.Transport{DialContext: dialer.DialContext}
	t.Cleanup(transport.CloseIdleConnections)
	return transport
}

func TestHostThatIsOffDelaysNoCall(t *testing.T) {
	t.Parallel()
	var s seen
	off := down(t)
	c := client(t, Options{Timeout: time.Hour, Transport: heldBack(t, off, nil)}, off, s.answers(t, "b", http.StatusOK, ""))
	ctx, cancel := context.WithCancel(t.Context()) // a deadline would be shared among the servers
	defer time.AfterFunc(time.Minute, cancel).Stop()
	ctx, lost := NoteLost(ctx)
	if status, body := ask(c, ctx, http.MethodPost, ""); status != http.StatusOK || lost() {
		t.Errorf("status %d, %s; an answer was lost: %t", status, body, lost())
	}
}

func TestDistantServerIsTriedAgain(t *testing.T) {
	t.Parallel()
	var s seen
	distant, asked := s.answers(t, "a", http.StatusOK, ""), make(chan struct{})
	refusing := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		time.AfterFunc(3*connectPatience, func() { close(asked) })
		w.WriteHeader(http.StatusUnauthorized)
	})
	c := client(t, Options{Transport: heldBack(t, distant, asked)}, distant, refusing)
	status, body := ask(c, t.Context(), http.MethodPost, "")
	if got := s.take(); status != http.StatusOK || !slices.Equal(got, []string{"a POST /v1/x b"}) {
		t.Errorf("status %d, %s, after %q", status, body, got)
	}
}
