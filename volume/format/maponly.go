package format

import (
	"errors"
	"fmt"
)

// Each checkpoint lists all objects and all snapshots, so the checkpoints that n snapshots keep
// take space of the order n². A map-only snapshot keeps a checkpoint without these two lists
// instead. That checkpoint has the number before the number of the full checkpoint that first
// lists the snapshot. No head names it, and no volume can be opened or recovered from it.

// ErrMapOnly means that a checkpoint has only the map of a snapshot. A search for the volume's
// newest checkpoint goes on to the next older checkpoint.
var ErrMapOnly = errors.New("volume format: the checkpoint has only the map of a snapshot")

// DecodeCheckpoint reads the object with this name. It refuses a map-only checkpoint.
func DecodeCheckpoint(b []byte, want Name) (*Checkpoint, error) {
	c, err := DecodeMap(b, want)
	if err == nil && c.MapOnly {
		return nil, fmt.Errorf("%w: %s", ErrMapOnly, want)
	}
	return c, err
}

// Map returns the map-only checkpoint with the same map. It shares the references with c.
func (c *Checkpoint) Map() *Checkpoint {
	m := *c
	m.Objects, m.Authors, m.Snapshots, m.Shares, m.MapOnly = nil, nil, nil, false, true
	m.Keys = nil // the newest checkpoint has those of all snapshots
	m.CountRuns()
	return &m
}

// Full names the full checkpoint that first listed the snapshot.
func (s *Snapshot) Full() Number {
	if s.MapOnly {
		return AfterMap(s.Checkpoint)
	}
	return s.Checkpoint
}

// AfterMap names the full checkpoint that was stored after a map-only checkpoint. If the map has a
// second copy, a head has named that checkpoint.
func AfterMap(n Number) Number {
	n.Number++
	return n
}

// Checkpoints names the checkpoints that the snapshot keeps.
func (s *Snapshot) Checkpoints() []Number {
	if s.KeepsFull {
		return []Number{s.Checkpoint, s.Full()}
	}
	return []Number{s.Checkpoint}
}

// Keeps reports whether [Snapshot.Checkpoints] has a checkpoint.
func (s *Snapshot) Keeps(n Number) bool { return n == s.Checkpoint || s.KeepsFull && n == s.Full() }
