package server

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

const (
	// inUseFor is how long a certificate counts as in use after it was last presented.
	inUseFor = 10 * time.Minute
	// maxExpiring bounds the owners of expiring certificates that one server remembers.
	maxExpiring = 100
	// shareCertificatesEvery is how often the API servers tell each other.
	shareCertificatesEvery = 5 * time.Second
	// probeEtcdEvery is how often a server looks at the certificates of etcd's members.
	probeEtcdEvery = time.Minute
)

// certificates knows which certificates in use expire soon, or have expired, and which files with
// credentials the servers can't use.
type certificates struct {
	files     []*identity.Authenticator // whose files this server reads
	own, etcd *identity.TLS             // each may be nil
	members   []string                  // the URLs of etcd
	store     *store.Store

	mu     sync.Mutex
	seen   map[string]sighting    // by owner
	others store.CredentialReport // of the other servers
}

type sighting struct {
	expiring []store.ExpiringCertificate
	at       time.Time
}

func newCertificates(st *store.Store, o *Options) *certificates {
	c := &certificates{etcd: o.EtcdTLS, members: o.EtcdEndpoints, store: st, seen: map[string]sighting{}}
	if o.Identities != nil {
		c.own, c.files = o.Identities.TLS, append(c.files, o.Identities)
	}
	if c.etcd != nil && c.etcd != c.own {
		c.files = append(c.files, &identity.Authenticator{TLS: c.etcd})
	}
	return c
}

// expiringIn returns the certificates of a chain that need to be renewed.
func expiringIn(owner string, chain []*x509.Certificate) (found []store.ExpiringCertificate) {
	for i, c := range chain {
		if e := identity.ExpiryOf(c); e.Soon {
			if i > 0 {
				owner = fmt.Sprintf("the authority %.64q", c.Subject.CommonName)
			}
			found = append(found, store.ExpiringCertificate{Of: owner, At: e.At.UTC()})
		}
	}
	return found
}

// saw notes what expires in the chain that an owner has presented last.
func (c *certificates) saw(owner string, expiring []store.ExpiringCertificate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if delete(c.seen, owner); len(expiring) > 0 && len(c.seen) < maxExpiring {
		c.seen[owner] = sighting{expiring, time.Now()}
	}
}

// sawClients notes what expires among the certificates of an agent's NBD clients.
func (c *certificates) sawClients(agent string, clients []openapi.ExpiringClient) {
	var all []store.ExpiringCertificate
	for _, client := range clients {
		all = append(all, store.ExpiringCertificate{Of: fmt.Sprintf("NBD client %.64q", client.Name), At: client.Expires.UTC(), Held: true})
	}
	c.saw("the NBD clients of "+agent, all)
}

// here returns the expiring certificates that this server uses or has seen.
func (c *certificates) here() (all []store.ExpiringCertificate) {
	server := "API server " + c.store.ServerName()
	if c.own != nil {
		all = expiringIn(server, c.own.OwnChain())
	}
	if c.etcd != nil {
		all = append(all, expiringIn(server+" for etcd", c.etcd.OwnChain())...)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.seen, func(_ string, s sighting) bool { return time.Since(s.at) > inUseFor })
	for _, s := range c.seen {
		all = append(all, s.expiring...)
	}
	return byExpiry(all)
}

// unusable returns a text for each file that this server can't use.
func (c *certificates) unusable() (all []string) {
	for _, files := range c.files {
		for _, err := range files.FileProblems() {
			why := strings.TrimPrefix(err.Error(), "identity: ")
			all = append(all, fmt.Sprintf("API server %s can't use a file with credentials: %.500s", c.store.ServerName(), why))
		}
	}
	return all
}

// byExpiry sorts certificates, and removes repetitions.
func byExpiry(all []store.ExpiringCertificate) []store.ExpiringCertificate {
	order := func(a, b store.ExpiringCertificate) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Of, b.Of)) }
	slices.SortFunc(all, order)
	return slices.CompactFunc(all, func(a, b store.ExpiringCertificate) bool { return order(a, b) == 0 })
}

// run exchanges the certificates and the server's own alarms with the other servers, until ctx ends.
func (c *certificates) run(ctx context.Context, ownAlarms func() []store.ServerAlarm) {
	var probed time.Time
	for {
		if c.etcd != nil && time.Since(probed) >= probeEtcdEvery {
			c.probeEtcd(ctx)
			probed = time.Now()
		}
		own := store.CredentialReport{Expiring: c.here(), Unusable: c.unusable(), Alarms: ownAlarms()}
		if others, err := c.store.ShareCredentialReport(ctx, own); err == nil { // another alarm says that etcd fails
			c.mu.Lock()
			c.others = others
			c.mu.Unlock()
		}
		if wait.Sleep(ctx, shareCertificatesEvery) != nil {
			return
		}
	}
}

// probeEtcd makes a new connection to each member, since the lasting connections would not show a renewal.
func (c *certificates) probeEtcd(ctx context.Context) {
	for _, member := range c.members {
		u, err := url.Parse(member)
		if err != nil {
			continue
		}
		if owner, chain := "etcd member "+u.Host, c.etcd.ChainAt(ctx, u.Host); chain != nil {
			c.saw(owner, expiringIn(owner, chain))
		}
	}
}

// alarms returns an alarm for each file and each certificate, the most urgent first.
func (c *certificates) ofOthers() store.CredentialReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.others
}

func (c *certificates) alarms() (out []alarm) {
	others := c.ofOthers()
	for _, text := range append(c.unusable(), others.Unusable...) {
		out = append(out, newAlarm(openapi.AlarmCredentialFile, text))
	}
	return append(out, expiryAlarms(byExpiry(append(c.here(), others.Expiring...)))...)
}

func expiryAlarms(all []store.ExpiringCertificate) (out []alarm) {
	var owners []string
	for _, e := range all[:min(len(all), maxExpiring)] {
		state := "expires soon"
		if time.Until(e.At) <= 0 {
			state = "has expired"
		}
		remedy := "replace its files; no restart is needed"
		if e.Held {
			remedy = "replace its files, then restart or migrate its guests, which can't reconnect with the certificate that they have read"
		}
		owners = append(owners, e.Of)
		at := e.At.Format(time.RFC3339)
		text := fmt.Sprintf("the certificate of %s %s (%s): %s", e.Of, state, at, remedy)
		a := newAlarm(openapi.AlarmCertificate, text)
		a.subject = at // an API server's name changes with each restart
		out = append(out, a)
	}
	if len(out) > 1 { // their incident names them
		for i := range out {
			out[i].place = some(owners)
		}
	}
	return out
}
