package publisher

import (
	"cmp"
	"crypto/x509"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/openapi"
)

// QEMU reads its certificate once. The files may have been renewed, and no request to the API shows
// the certificate that a running guest will present at its next reconnect. Only its proxy sees it.

const (
	maxExpiring = 32 // clients in one announcement
	// refusedFor is how long an expired certificate counts as in use. QEMU retries every 16 s.
	refusedFor = time.Minute
)

// expired has the clients that were refused for an expired certificate, and when. The zero value is empty.
type expired struct {
	mu   sync.Mutex
	seen map[openapi.ExpiringClient]time.Time
}

func (e *expired) note(c *x509.Certificate) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.seen == nil {
		e.seen = map[openapi.ExpiringClient]time.Time{}
	}
	client := openapi.ExpiringClient{Name: c.Subject.CommonName, Expires: c.NotAfter.UTC()}
	if _, known := e.seen[client]; identity.ExpiryOf(c).Past && roster.IsName(client.Name) && (known || len(e.seen) < maxExpiring) {
		e.seen[client] = time.Now()
	}
}

func (e *expired) recent() []openapi.ExpiringClient {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.seen, func(_ openapi.ExpiringClient, at time.Time) bool { return time.Since(at) > refusedFor })
	return slices.Collect(maps.Keys(e.seen))
}

// expiring returns the clients whose certificates expire soon or have expired, the most urgent first.
func (r *routes) expiring() []openapi.ExpiringClient {
	all := r.expired.recent()
	r.mu.Lock()
	for l := range r.links {
		if c := l.client.Certificate; c != nil && identity.ExpiryOf(c).Soon {
			all = append(all, openapi.ExpiringClient{Name: l.client.Name, Expires: c.NotAfter.UTC()})
		}
	}
	r.mu.Unlock()
	slices.SortFunc(all, func(a, b openapi.ExpiringClient) int {
		return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.Name, b.Name))
	})
	all = slices.Compact(all)
	return all[:min(len(all), maxExpiring)]
}
