package grant

import (
	"errors"
	"fmt"
	"time"
)

// Ring holds the public keys of a daemon. Keys verify all grants. A grant that is signed
// with one of the Retired keys is valid only if the replica was already fenced for its epoch.
// A Ring must not be changed while it is in use.
type Ring struct {
	Keys    Keys
	Retired Keys
}

// Verify is like the function Verify, and also reports whether the signing key is retired.
func (r Ring) Verify(token string) (c Claims, retired bool, err error) {
	c, err = Verify(token, r.Keys)
	if errors.Is(err, ErrUnknownKey) {
		if c, rerr := Verify(token, r.Retired); !errors.Is(rerr, ErrUnknownKey) {
			return c, true, rerr
		}
	}
	return c, false, err
}

// MaxRetired is the maximum number of retired keys that Follow keeps.
const MaxRetired = 32

// Follow returns the new ring when the control plane sends these keys. Keys of r that the
// control plane no longer lists, which happens after etcd was restored from a backup, become
// retired, so that running writers can reconnect.
func (r Ring) Follow(keys, retired Keys) Ring {
	next := Ring{Keys: keys, Retired: make(Keys, len(retired))}
	for id, k := range retired {
		next.Retired[id] = k
	}
	for _, old := range []Keys{r.Keys, r.Retired} {
		for id, k := range old {
			if _, named := keys[id]; !named && len(next.Retired) < MaxRetired {
				next.Retired[id] = k
			}
		}
	}
	return next
}

// Periods computes the control plane's current period on a daemon, also while the daemon has
// no contact to the control plane. With its zero value, no grant expires.
type Periods struct {
	Heard  uint64        // the last period that the control plane has sent
	At     time.Time     // when it was received; must include the monotonic clock
	Length time.Duration // of a period; 0: Heard stays the current period
}

// Now returns the current period: the last one received, and those that have passed since
// by the monotonic clock. It does not use the wall clock.
func (p Periods) Now(now time.Time) uint64 {
	since := now.Sub(p.At)
	if p.Length <= 0 || since <= 0 || p.Heard == 0 {
		return p.Heard
	}
	return p.Heard + uint64(since/p.Length)
}

// CheckFresh returns an error that wraps ErrExpired if the grant is older than the previous
// period.
func (c Claims) CheckFresh(present uint64) error {
	if c.Period+1 < present {
		return fmt.Errorf("%w: it was issued in period %d, and the current period is %d", ErrExpired, c.Period, present)
	}
	return nil
}
