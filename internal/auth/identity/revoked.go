package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/revocation"
)

// ErrRevoked means that a certificate is in the list beside the file of the authorities.
var ErrRevoked = errors.New("was revoked")

const (
	// rereadAfter is how old the list may be for CheckHolder, which agents call for each read.
	rereadAfter = time.Second
	// sweepEvery is how often open connections are compared with the list.
	sweepEvery = 5 * time.Second
	// hostURN precedes Request.HostKey in a URI of the scheme urn.
	hostURN = "graven:host:"
)

// HolderOf returns a short text by which CheckHolder and OnRevoked know a certificate.
func HolderOf(c *x509.Certificate) string {
	h := revocation.Holder{Kind: revocation.KindServer, Issued: c.NotBefore.Add(backdated), Key: Thumbprint(c)}
	if p, err := OfCertificate(c); err == nil {
		h.Kind, h.Name = string(p.Roles[0]), p.Name
	} else if CheckName(c.Subject.CommonName) == nil {
		h.Name = c.Subject.CommonName
	}
	for _, u := range c.URIs {
		if key, ok := strings.CutPrefix(u.Opaque, hostURN); ok && u.Scheme == "urn" && CheckName(key) == nil {
			h.Host = key
		}
	}
	return h.String()
}

// CheckHolder returns an ErrRevoked if the certificate of a holder is revoked. The holder "" never is.
func (t *TLS) CheckHolder(holder string) error {
	return checkListed(t.revoked.list(rereadAfter), holder)
}

// OnRevoked calls f, in another goroutine, within seconds after the certificate of a holder is
// revoked. f must not block. The caller must call stop, which does not wait for f.
func (t *TLS) OnRevoked(holder string, f func(why error)) (stop func()) {
	r, w := t.revoked, &watcher{holder, f}
	if holder == "" || r.file == nil {
		return func() {}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watchers[w] = struct{}{}
	r.scheduleSweep()
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.watchers, w)
	}
}

// checkCertificate is CheckHolder with the file as it is now.
func (t *TLS) checkCertificate(c *x509.Certificate) error {
	return checkListed(t.revoked.list(0), HolderOf(c))
}

// checkPeer is a tls.Config's VerifyConnection.
func (t *TLS) checkPeer(s tls.ConnectionState) error {
	if len(s.PeerCertificates) == 0 {
		return nil
	}
	return t.checkCertificate(s.PeerCertificates[0])
}

func checkListed(l *revocation.List, holder string) error {
	h := revocation.ParseHolder(holder)
	if e, ok := l.Find(h); ok {
		return fmt.Errorf("the certificate of %s %s %w on %s", h.Kind, h.Name, ErrRevoked, e.At.Format(time.RFC3339))
	}
	return nil
}

// revoked is the list of revoked certificates, with the connections that depend on it.
type revoked struct {
	file *watched[*revocation.List] // nil without a file of authorities

	mu       sync.Mutex
	last     *revocation.List // the same pointer until the list changes
	readAt   time.Time
	watchers map[*watcher]struct{}
	sweeping bool
}

type watcher struct {
	holder string
	end    func(error)
}

func loadRevoked(authorities string, log *slog.Logger) (*revoked, error) {
	r := &revoked{last: &revocation.List{}, watchers: map[*watcher]struct{}{}}
	if authorities == "" {
		return r, nil
	}
	r.file = &watched[*revocation.List]{
		path: revocation.FileOf(authorities), log: log, optional: true, meanwhile: "its last valid contents stay in use",
		parse: func(text []byte) (*revocation.List, error) {
			l, err := revocation.Parse(text)
			return &l, err
		},
	}
	return r, r.file.load()
}

// list returns the list as it was at most so long ago.
func (r *revoked) list(age time.Duration) *revocation.List {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file != nil && time.Since(r.readAt) >= age {
		r.last, r.readAt = r.file.current().value, time.Now()
	}
	return r.last
}

func (r *revoked) problem() error {
	if r.file == nil {
		return nil
	}
	return r.file.problem()
}

// scheduleSweep keeps one timer running while there are watchers. The caller holds mu.
func (r *revoked) scheduleSweep() {
	if !r.sweeping && len(r.watchers) > 0 {
		r.sweeping = true
		time.AfterFunc(sweepEvery, r.sweep)
	}
}

func (r *revoked) sweep() {
	r.mu.Lock()
	watchers := maps.Clone(r.watchers)
	r.mu.Unlock()
	var ended []*watcher
	for w := range watchers {
		if why := checkListed(r.list(rereadAfter), w.holder); why != nil {
			w.end(why)
			ended = append(ended, w)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range ended {
		delete(r.watchers, w)
	}
	r.sweeping = false
	r.scheduleSweep()
}
