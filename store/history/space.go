package history

import "time"

// Space is the space of a cluster, in bytes.
type Space struct {
	DisksSize, DisksUsed                    int64 // of the store disks
	VolumesSize, VolumesUsed, VolumesStored int64
}

// AddSpace records the cluster's space.
func (t *Table) AddSpace(at time.Time, s Space) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.space.set(t.stepAt(at), s)
}

// AddUsed records how much data the volume of a log has on its disk.
func (t *Table) AddUsed(log string, at time.Time, bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.of(log); s != nil {
		s.used.set(t.stepAt(at), bytes)
	}
}

// levels are the changes of a value, the oldest first. Each value holds until the next.
type levels[T comparable] []level[T]

type level[T comparable] struct {
	step  int
	value T
}

func (l *levels[T]) set(step int, value T) {
	if n := len(*l); n > 0 {
		if last := &(*l)[n-1]; step <= last.step || value == last.value {
			last.value = value
			return
		}
	}
	*l = push(*l, level[T]{step, value})
}

// visit calls f for each step from first to before end that has a value, with its distance from first.
func (l *levels[T]) visit(first, end int, f func(i int, value T)) {
	for i := len(*l) - 1; i >= 0 && end > first; i-- {
		for one := (*l)[i]; end > max(first, one.step); end-- {
			f(end-1-first, one.value)
		}
	}
}
