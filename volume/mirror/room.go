package mirror

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/volume/copyset"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// fullBelow is the free space below which a disk is asked before each segment. A disk that was full needs as much to count as one that is not, or
// half of its size.
const fullBelow = 1 << 30

// Room implements [objects.Roomy]: the least that a complete copy has.
func (s *Store) Room() (left, size uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.set.Complete() {
		if free, all := s.members[id].room(); all > 0 && (size == 0 || free < left) {
			left, size = free, all
		}
	}
	return left, size, nil
}

// KeepsReserve says that a PUT leaves the reserve on each disk: a copy whose disk has no more moves to another disk.
func (*Store) KeepsReserve() bool { return true }

func (m *member) room() (free, size uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.free, m.size
}

// reserve returns an ErrFull if an object of n bytes would leave too little of the disk.
func (m *member) reserve(ctx context.Context, n int) error {
	halves := reserve.Halves(ctx, n)
	if halves == 0 {
		return nil
	}
	if free, _ := m.room(); free < fullBelow {
		if _, err := m.check(ctx); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.size > 0 && m.free < uint64(n)+reserve.Bytes(m.size, halves) {
		return &daemonError{m.copy.Daemon, reserve.ErrReached}
	}
	m.free -= min(m.free, uint64(n)) // until the disk is asked again
	return nil
}

func (m *member) isFull() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.full
}

func (m *member) setFull() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.full = true
}

// makeRoom is called when a PUT has failed that began with this number of the set. If disks were full, makeRoom asks for another copy, and adds to the
// error whether a later PUT will find room.
func (s *Store) makeRoom(ctx context.Context, number uint64, failed error) error {
	if !errors.Is(failed, objects.ErrFull) {
		return failed
	}
	s.mu.Lock()
	wanted := s.wantsCopy()
	s.mu.Unlock()
	if wanted {
		if err := s.add(ctx); err != nil {
			s.log.Debug("no copy is added for the copy on a full disk", "err", err)
		}
	}
	wake(s.wake)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.set.Record().Number != number || s.isMoving() {
		return fmt.Errorf("%w; %w", failed, reserve.ErrMoving)
	}
	return failed
}

// isMoving reports whether a disk with room is getting a copy, or has got it, and a copy on a full disk is about to go. The lock is held.
func (s *Store) isMoving() bool {
	filling, arrived, whole := false, false, 0
	for id, m := range s.members {
		c := m.is()
		roomy := c.Condition == OK && m.answers() && !m.isFull()
		filling = filling || roomy && !c.Complete && m.failed.Load() == 0
		if c.Complete && m.answers() && s.set.Lacks(id) == 0 {
			arrived, whole = arrived || roomy, whole+1
		}
	}
	return filling || arrived && whole > copyset.Wanted
}
