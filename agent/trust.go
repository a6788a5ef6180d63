package agent

import (
	"fmt"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/openapi"
)

// trust holds what the agent needs to verify grants: the keys, and the control plane's
// current period. Its lock is never held during I/O.
type trust struct {
	now func() time.Time

	mu      sync.Mutex
	ring    grant.Ring
	heard   uint64 // version of ring
	kept    uint64 // version stored on disk
	periods grant.Periods
}

func newTrust(now func() time.Time) *trust { return &trust{now: now} }

// load reads the keys stored in the folder, if they are of this cluster.
func (t *trust) load(dir, cluster string) error {
	version, ring, err := loadKeys(dir, cluster)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ring, t.heard, t.kept = ring, version, version
	return nil
}

// follow takes the rules that a server has sent, and reports whether there are keys to
// store. The answer to a registration comes from etcd; the answer to a heartbeat may come
// from a server that lags, so its older keys are ignored.
func (t *trust) follow(r *openapi.GrantRules, registered bool) (keep bool, err error) {
	keys, err := grant.ParseKeys(r.Keys)
	if err != nil {
		return false, fmt.Errorf("keys: %w", err)
	}
	retired, err := grant.ParseKeys(r.Retired)
	if err != nil {
		return false, fmt.Errorf("retired: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.periods = grant.Periods{
		Heard: uint64(max(r.Period, 0)), At: t.now(), Length: time.Duration(r.PeriodSeconds * float64(time.Second)),
	}
	version := uint64(max(r.KeysVersion, 0))
	if !registered && version < t.heard {
		return false, nil
	}
	if len(keys) > 0 {
		t.ring, t.heard = t.ring.Follow(keys, retired), version
	}
	return t.heard != t.kept, nil
}

// snapshot returns the keys to store, and their version.
func (t *trust) snapshot() (uint64, grant.Ring) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.heard, t.ring
}

// isKept records that a version is stored on disk.
func (t *trust) isKept(version uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = version
}

// keptVersion returns the stored version, to be reported.
func (t *trust) keptVersion() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return int64(t.kept)
}

func (t *trust) keys() grant.Ring {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ring
}

// present returns the control plane's current period, as estimated from its last answer.
func (t *trust) present() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.periods.Now(t.now())
}
