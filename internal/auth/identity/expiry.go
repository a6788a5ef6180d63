package identity

import (
	"context"
	"crypto/x509"
	"time"
)

const (
	// maxWarning is how long before its expiry a certificate of long validity expires
	// "soon". It gives an operator weeks to renew it.
	maxWarning = 30 * 24 * time.Hour
	// warningDivisor: a certificate of short validity expires "soon" when a quarter of its
	// validity is left. Such certificates are usually renewed automatically when a third is
	// left, so no warning appears unless the renewal has failed.
	warningDivisor = 4

	expiryCheckEvery = time.Minute    // the files may change at any time
	expiryWarnEvery  = 24 * time.Hour // between two identical warnings
)

// Expiry says when a certificate expires, and whether an operator must act.
type Expiry struct {
	At   time.Time
	Soon bool // less than a quarter of its validity and less than 30 days are left, or it has expired
	Past bool // it has expired
}

// Expiry returns the expiry of the own certificate, or the zero value without one. It reads
// the files again.
func (t *TLS) Expiry() Expiry {
	m := t.current()
	if m.cert == nil {
		return Expiry{}
	}
	return expiryOf(m.cert.Leaf, t.now())
}

// ExpiryOf returns the expiry of a certificate.
func ExpiryOf(c *x509.Certificate) Expiry { return expiryOf(c, time.Now()) }

func expiryOf(c *x509.Certificate, now time.Time) Expiry {
	validity := c.NotAfter.Sub(c.NotBefore)
	if validity > backdated { // an Authority may have issued it, which backdates certificates
		validity -= backdated
	}
	left := c.NotAfter.Sub(now)
	return Expiry{At: c.NotAfter, Soon: left < min(validity/warningDivisor, maxWarning), Past: left <= 0}
}

// WatchExpiry logs a warning when the own certificate expires soon, and an error once it has
// expired. It repeats them daily until ctx is done. Without a certificate it returns at once.
func (t *TLS) WatchExpiry(ctx context.Context) {
	if t.current().cert == nil {
		return
	}
	tick := time.NewTicker(expiryCheckEvery)
	defer tick.Stop()
	var logged Expiry
	var at time.Time
	for {
		if e := t.Expiry(); e != logged || t.now().Sub(at) >= expiryWarnEvery {
			t.logExpiry(e)
			logged, at = e, t.now()
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (t *TLS) logExpiry(e Expiry) {
	switch {
	case e.Past:
		t.log.Error("certificate has expired, so connections are refused: write a new one to the same files; no restart is needed", "certificate", t.files.Cert, "valid_until", e.At)
	case e.Soon:
		t.log.Warn("certificate expires soon: write a new one to the same files; no restart is needed", "certificate", t.files.Cert, "valid_until", e.At)
	}
}
