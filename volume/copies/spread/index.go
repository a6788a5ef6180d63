package spread

import (
	"slices"
	"sync"

	"github.com/gravenio/graven/volume/format"
)

// slot stands for a part, so that the index has no pointers for the garbage collector to follow. 0 is no part.
type slot uint32

type key struct {
	number format.Number
	kind   format.Kind
}

// entry says that an object was sent to a part, or seen in one of its copies.
type entry struct {
	slot slot
	size uint32
	seen bool
}

// index says which parts have the segments and merged objects of a volume. It takes about 100 bytes for each object, and
// forgets an object when that is deleted.
type index struct {
	mu     sync.RWMutex
	usual  map[key]entry
	others map[key][]entry // few objects are in several parts
	bytes  []int64         // by slot
}

func newIndex() *index {
	return &index{usual: map[key]entry{}, others: map[key][]entry{}, bytes: []int64{0}}
}

func keyOf(n format.Name) key { return key{n.Number, n.Kind} }

func (x *index) newSlot() slot {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.bytes = append(x.bytes, 0)
	return slot(len(x.bytes) - 1)
}

// note adds an entry, and reports whether the part had none for the object.
func (x *index) note(n format.Name, e entry) (isNew bool) {
	k := keyOf(n)
	x.mu.Lock()
	defer x.mu.Unlock()
	usual, others := x.usual[k], x.others[k]
	i := slices.IndexFunc(others, func(o entry) bool { return o.slot == e.slot })
	switch {
	case usual.slot == e.slot:
		usual.seen = usual.seen || e.seen
	case usual.slot == 0:
		usual, isNew = e, true
	case i >= 0:
		others[i].seen = others[i].seen || e.seen
	default:
		x.others[k], isNew = append(others, e), true
	}
	if x.usual[k] = usual; isNew {
		x.bytes[e.slot] += int64(e.size)
	}
	return isNew
}

// prefer makes a part the first choice for reads of an object that it has.
func (x *index) prefer(n format.Name, s slot) {
	k := keyOf(n)
	x.mu.Lock()
	defer x.mu.Unlock()
	for i, e := range x.others[k] {
		if e.slot == s {
			x.usual[k], x.others[k][i] = e, x.usual[k]
		}
	}
}

// best returns the first choice for a read, or 0.
func (x *index) best(n format.Name) slot {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.usual[keyOf(n)].slot
}

// seen reports whether an object was seen in this part, and in any part.
func (x *index) seen(n format.Name, s slot) (here, anywhere bool) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	e := x.usual[keyOf(n)]
	here, anywhere = e.seen && e.slot == s, e.seen
	for _, e := range x.others[keyOf(n)] {
		here, anywhere = here || e.seen && e.slot == s, anywhere || e.seen
	}
	return here, anywhere
}

func (x *index) entries(n format.Name) []entry {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if e, ok := x.usual[keyOf(n)]; ok {
		return append([]entry{e}, x.others[keyOf(n)]...)
	}
	return nil
}

func (x *index) forget(n format.Name) {
	k := keyOf(n)
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range append(x.others[k], x.usual[k]) {
		x.bytes[e.slot] -= int64(e.size)
	}
	delete(x.usual, k)
	delete(x.others, k)
}

// sizes returns the bytes in each slot, and their sum.
func (x *index) sizes() (bySlot []int64, sum int64) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, n := range x.bytes {
		sum += n
	}
	return slices.Clone(x.bytes), sum
}
