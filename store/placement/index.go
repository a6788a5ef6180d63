package placement

import (
	"slices"
	"sync"
)

// Index holds the daemons in a form in which Place need not look at all of them. Create it
// with NewIndex. It is safe for concurrent use.
type Index struct {
	mu      sync.RWMutex
	daemons []Daemon // by slot; an empty ID marks a free slot
	slot    map[string]int
	unused  []int
	media   []mediaIndex // sorted by media
	lasting int          // daemons whose medium is not MediaVolatile
	avoided []string     // the IDs of the daemons that are avoided
}

type mediaIndex struct {
	media  string
	weight *fenwick // weights of the daemons with this medium, by slot
}

// NewIndex returns an empty index.
func NewIndex() *Index {
	return &Index{slot: make(map[string]int)}
}

// Len returns the number of daemons.
func (x *Index) Len() int {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return len(x.slot)
}

// Put adds or replaces the daemon. The index keeps the daemon's map and slice, so the caller
// must not change them afterwards.
func (x *Index) Put(d Daemon) {
	x.mu.Lock()
	defer x.mu.Unlock()
	s, known := x.slot[d.ID]
	switch {
	case known:
		x.countLasting(s, -1)
		if old := x.daemons[s]; old.Media != d.Media {
			x.weights(old.Media).set(s, 0)
		}
	case len(x.unused) > 0:
		s = x.unused[len(x.unused)-1]
		x.unused = x.unused[:len(x.unused)-1]
	default:
		s = len(x.daemons)
		x.daemons = append(x.daemons, Daemon{})
	}
	x.slot[d.ID] = s
	x.markAvoided(d.ID, d.Avoided)
	x.daemons[s] = d
	x.countLasting(s, 1)
	x.weights(d.Media).set(s, weight(d))
}

func (x *Index) markAvoided(id string, avoided bool) {
	if x.avoided = slices.DeleteFunc(x.avoided, func(other string) bool { return other == id }); avoided {
		x.avoided = append(x.avoided, id)
	}
}

func (x *Index) countLasting(slot, by int) {
	if x.daemons[slot].Media != MediaVolatile {
		x.lasting += by
	}
}

// complete sets the request's defaults. A cluster that has nothing but volatile media uses them.
func (x *Index) complete(r Request) Request {
	r = r.withDefaults()
	if r.Media == "" && x.lasting == 0 && len(x.slot) > 0 {
		r.Media = MediaVolatile
	}
	return r
}

// Delete removes the daemon, if it is in the index.
func (x *Index) Delete(id string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	s, known := x.slot[id]
	if !known {
		return
	}
	x.countLasting(s, -1)
	x.weights(x.daemons[s].Media).set(s, 0)
	x.markAvoided(id, false)
	x.daemons[s] = Daemon{}
	delete(x.slot, id)
	x.unused = append(x.unused, s)
}

// weight returns a daemon's weight in the random choice: its free space in units of 4 KiB,
// which keeps the sum over all daemons far from overflow. It is 0 for a daemon that can't be
// chosen for any request.
func weight(d Daemon) uint64 {
	if !d.Up || d.Draining || d.ReadOnly || d.Degraded || d.FreeBytes <= 0 {
		return 0
	}
	return uint64(d.FreeBytes)>>12 + 1
}

func (x *Index) weights(media string) *fenwick {
	i, ok := slices.BinarySearchFunc(x.media, media, func(m mediaIndex, name string) int {
		switch {
		case m.media < name:
			return -1
		case m.media > name:
			return 1
		}
		return 0
	})
	if !ok {
		x.media = slices.Insert(x.media, i, mediaIndex{media, new(fenwick)})
	}
	return x.media[i].weight
}

// classes returns the weights of the media that the request allows, and their sum.
func (x *Index) classes(r *Request) (ws []*fenwick, total uint64) {
	for _, m := range x.media {
		if mediaFits(r, m.media) && m.weight.total > 0 {
			ws = append(ws, m.weight)
			total += m.weight.total
		}
	}
	return ws, total
}
