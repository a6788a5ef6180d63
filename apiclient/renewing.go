package apiclient

import (
	"net/http"
	"sync"
)

// renewing is the client's own transport. It starts again with new connections when the
// certificates have changed, because a connection keeps the certificates of its handshake.
type renewing struct {
	mu      sync.Mutex
	o       Options // TLS is the configuration of current
	current *http.Transport
}

func newRenewing(o Options) *renewing { return &renewing{o: o, current: o.transport()} }

// RoundTrip implements http.RoundTripper.
func (t *renewing) RoundTrip(r *http.Request) (*http.Response, error) {
	return t.transport().RoundTrip(r)
}

func (t *renewing) transport() *http.Transport {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.o.CurrentTLS == nil {
		return t.current
	}
	if config := t.o.CurrentTLS(); config != t.o.TLS {
		t.current.CloseIdleConnections() // the others close when their requests end
		t.o.TLS = config
		t.current = t.o.transport()
	}
	return t.current
}

// CloseIdleConnections closes the connections without a request.
func (t *renewing) CloseIdleConnections() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current.CloseIdleConnections()
}
