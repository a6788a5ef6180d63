package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Health returns etcd's health, at most a few seconds old; zero before the first check.
func (s *Store) Health() EtcdHealth { return s.health.get() }

// EtcdMembers returns etcd's members, at most a few seconds old. The result is read-only, and empty
// before the first check and for an embedded etcd.
func (s *Store) EtcdMembers() []EtcdMember {
	s.health.mu.Lock()
	defer s.health.mu.Unlock()
	return s.health.members
}

// confirmTimeout is how long ConfirmedEtcdMembers waits for a member.
const confirmTimeout = time.Second

// ConfirmedEtcdMembers is EtcdMembers, except that a member is up only if it answers now, within a second.
func (s *Store) ConfirmedEtcdMembers(ctx context.Context) []EtcdMember {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	return s.etcd.Confirm(ctx, s.EtcdMembers())
}

// healthBox holds the newest state.
type healthBox struct {
	mu      sync.Mutex
	h       EtcdHealth
	members []EtcdMember
}

func (b *healthBox) setMembers(members []EtcdMember) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if members != nil {
		b.members = members
	}
}

func (b *healthBox) get() EtcdHealth {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.h
}

func (b *healthBox) set(h EtcdHealth) (before EtcdHealth) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before, b.h = b.h, h
	return before
}

// healthEvery is the time between two checks. A member's status costs no raft write; the list of
// alarms would.
const healthEvery = 2 * time.Second

func (s *Store) watchHealth(ctx context.Context) error {
	t := time.NewTicker(healthEvery)
	defer t.Stop()
	for {
		var members sync.WaitGroup // both checks wait for a member that is down
		members.Go(func() { s.health.setMembers(s.etcd.Members(ctx)) })
		s.checkEtcdHealth(ctx)
		members.Wait()
		s.dismissOldServers(ctx)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.C:
		}
	}
}

// checkEtcdHealth gets the status of all members concurrently. Without any answer the state stays.
func (s *Store) checkEtcdHealth(ctx context.Context) {
	h, ok := s.etcd.Health(ctx)
	if !ok {
		return
	}
	if before := s.health.set(h); (h.NoSpace || h.Corrupt) && !before.NoSpace && !before.Corrupt {
		s.log.Error("etcd has raised an alarm and refuses writes; see docs/operate/troubleshooting.md",
			"no_space", h.NoSpace, "corrupt", h.Corrupt, "db_bytes", h.DBBytes, "quota_bytes", h.QuotaBytes)
	}
}

// Warning returns why etcd refuses writes, or nil. A server is ready nevertheless: it answers reads
// and renews leases.
func (s *Store) Warning() error {
	var errs []error
	h := s.health.get()
	if h.NoSpace {
		errs = append(errs, fmt.Errorf("%w: its database uses %d of %d bytes", ErrNoSpace, h.DBBytes, h.QuotaBytes))
	}
	if h.Corrupt {
		errs = append(errs, errors.New("store: etcd reports that its members' databases differ"))
	}
	return errors.Join(errs...)
}
