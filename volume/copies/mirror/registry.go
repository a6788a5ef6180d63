package mirror

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/copies/internal/copyset"
	"github.com/gravenio/graven/volume/format"
)

// registry is the gateway's view of the copy set that the control plane has registered, with a connection to each copy.
// Its lock makes the decisions of package copyset atomic, so the other types take that lock, too.
type registry struct {
	*common

	prefix   string        // begins the names of the volume's objects
	changing chan struct{} // capacity 1: has an element during a request to the control plane, so that no older answer follows; taken before mu

	mu      sync.Mutex // never held during I/O
	set     *copyset.Set
	state   *State
	members map[format.ID]*member // of the set
	listed  []format.ID           // the set when the record last had any copies
	origins []*member
	begun   bool                // a gateway uses the store
	storing map[format.Name]int // the number of running PUTs of each object
	noDisk  time.Time           // when no other disk had room; zero if a disk has
	gaveUp  time.Time           // when a copy was last removed because its rebuild had stopped
}

func newRegistry(c *common, state *State) *registry {
	r := &registry{common: c, prefix: c.opts.Volume.String() + "/", changing: make(chan struct{}, 1), set: copyset.New(state.record()), storing: map[format.Name]int{}}
	r.learn(state)
	return r
}

// close closes the connections to all copies.
func (r *registry) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var errs []error
	for _, m := range r.members {
		errs = append(errs, m.close())
	}
	for _, m := range r.origins {
		errs = append(errs, m.close())
	}
	return errors.Join(errs...)
}

// learn takes the set as it is now.
func (r *registry) learn(state *State) {
	for _, m := range r.apply(state) {
		m.syncFolder()
	}
}

// apply returns the copies that are new.
func (r *registry) apply(state *State) (fresh []*member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return nil
	}
	r.set.Learn(state.record())
	if len(state.Copies) > 0 {
		r.listed = r.set.IDs()
	}
	r.state = state
	old := r.members
	r.members = make(map[format.ID]*member, len(state.Copies))
	for _, c := range state.Copies {
		m := r.connect(old[c.ID], c, state.Grant)
		if m != old[c.ID] {
			fresh = append(fresh, m)
		}
		r.members[c.ID] = m
		delete(old, c.ID)
	}
	for _, m := range old {
		r.noteRemoved(m)
		r.disconnect(m)
	}
	before := map[format.ID]*member{}
	for _, m := range r.origins {
		before[m.id] = m
	}
	r.origins = nil
	for _, c := range state.Origins {
		m := r.connect(before[c.ID], c, state.Grant)
		if m != before[c.ID] {
			fresh = append(fresh, m)
		}
		r.origins = append(r.origins, m)
		delete(before, c.ID)
	}
	for _, m := range before {
		r.disconnect(m)
	}
	return fresh
}

// disconnect closes a copy that is no longer used, when requests to it have ended.
func (r *registry) disconnect(m *member) {
	if err := m.close(); err != nil {
		r.log.Debug("close a copy", "copy", m.id, "err", err)
	}
}

// connect returns the connection to a copy.
func (r *registry) connect(old *member, c Copy, grant string) *member {
	if old != nil && old.disk == c.Disk {
		old.update(c, grant)
		return old
	}
	if old != nil {
		r.disconnect(old)
	}
	return newMember(&r.opts, c, grant)
}

func (r *registry) all() (all []*member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range r.set.IDs() {
		all = append(all, r.members[id])
	}
	return all
}

// byID returns a copy of the set, or nil.
func (r *registry) byID(id format.ID) *member {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.members[id]
}

// isMember reports whether the copy is still used.
func (r *registry) isMember(m *member) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.members[m.id] == m || slices.Contains(r.origins, m)
}

// reset forgets what a copy had that is no longer on its disk. What still goes on with the old one does not count.
func (r *registry) reset(m *member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members[m.id] == m {
		r.set.Gone(m.id)
		r.members[m.id] = newMember(&r.opts, m.registered(), r.state.Grant)
		r.members[m.id].backfill.standing = unmeasured
		r.members[m.id].unconfirmed.Store(true)
		r.disconnect(m)
	}
}

// isUnsure reports whether other copies than the registered copies may count: etcd was restored to an earlier state, and this gateway has not found out yet.
func (r *registry) isUnsure() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.begun && len(r.set.Complete()) == 0
}

// doubtAll has all copies compared again.
func (r *registry) doubtAll() {
	for _, m := range r.all() {
		m.doubted.Store(true)
	}
	r.settled.Store(false)
	r.wake.Notify()
}
