package spread

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

// family is the parts of one volume.
type family struct {
	store   *Store
	volume  format.ID
	index   *index
	members atomic.Pointer[members]
	version atomic.Uint64 // see directory.version
	remote  atomic.Bool   // see Store.IsRemote

	mu       sync.Mutex    // for a change of members, and for what follows
	surveys  int           // that are running
	surveyed chan struct{} // closed and replaced whenever a survey ends
}

// members is never changed.
type members struct {
	all    []*part // the first part comes first
	bySlot map[slot]*part
}

func newFamily(s *Store, volume format.ID) *family {
	f := &family{store: s, volume: volume, index: newIndex(), surveyed: make(chan struct{})}
	f.members.Store(&members{})
	return f
}

func (f *family) all() []*part { return f.members.Load().all }

func (f *family) isSpread() bool { return len(f.all()) > 1 }

// isMaintained reports whether this store changes the parts.
func (f *family) isMaintained() bool { return f == f.store.own && f.store.hooks.Load() != nil }

func (f *family) find(id string) *part {
	for _, p := range f.all() {
		if p.id == id {
			return p
		}
	}
	return nil
}

// newPart returns a part that is not yet a member.
func (f *family) newPart(id string, state *mirror.State) *part {
	p, o := &part{family: f, id: id, slot: f.index.newSlot()}, f.store.opts
	if o.Volume, o.Control, o.Part = f.volume, p, p; id != partid.First {
		o.Logger = o.Logger.With("part", id)
	}
	if !anyComplete(state.Copies) && f.store.directory.open.Load() { // it is being created
		o.GiveUp = nil
	}
	p.Store = mirror.Of(o, state)
	return p
}

func (f *family) add(p *part) {
	f.edit(func(all []*part) []*part { return append(all, p) })
	if p.id != partid.First {
		f.store.directory.spread.Store(true)
	}
}

func (f *family) drop(p *part) {
	f.edit(func(all []*part) []*part { return slices.DeleteFunc(all, func(o *part) bool { return o == p }) })
	_ = p.Close() // it stores nothing
}

func (f *family) edit(change func([]*part) []*part) {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := &members{all: change(slices.Clone(f.all())), bySlot: map[slot]*part{}}
	for _, p := range next.all {
		next.bySlot[p.slot] = p
	}
	f.members.Store(next)
	f.version.Add(1)
}

// countLocal updates remote, and reports whether a further part has a copy on this host.
func (f *family) countLocal() (some bool) {
	all, remote := f.all(), 0
	for i, p := range all {
		if p.IsRemote(f.volume) {
			remote++
		} else if i > 0 {
			some = true
		}
	}
	f.remote.Store(2*remote > len(all))
	return some
}

// holder returns the part that most likely has an object, or nil.
func (f *family) holder(n format.Name) *part { return f.members.Load().bySlot[f.index.best(n)] }

// holders returns the parts in which an object was seen, and with sent also the parts to which it was sent.
func (f *family) holders(n format.Name, sent bool) (all []*part) {
	for _, e := range f.index.entries(n) {
		if p := f.members.Load().bySlot[e.slot]; p != nil && (e.seen || sent) {
			all = append(all, p)
		}
	}
	return all
}

// unlisted returns the parts whose objects the index may lack.
func (f *family) unlisted() []*part {
	return slices.DeleteFunc(slices.Clone(f.all()), func(p *part) bool { return p.listed.Load() })
}

// survey lists the parts that were never listed. It returns when that has ended or failed, or as soon as enough returns true.
func (f *family) survey(ctx context.Context, enough func() bool) {
	for _, p := range f.unlisted() {
		if p.id != partid.First || f == f.store.own { // an origin's first part is read without a listing
			f.startSurvey(p)
		}
	}
	for ctx.Err() == nil {
		f.mu.Lock()
		running, ended := f.surveys, f.surveyed
		f.mu.Unlock()
		if running == 0 || enough() || len(f.unlisted()) == 0 {
			return
		}
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
}

func (f *family) startSurvey(p *part) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p.surveying || !p.surveyEnded.IsZero() && time.Since(p.surveyEnded) < f.store.opts.Every {
		return
	}
	p.surveying = f.store.background(func() {
		p.Survey(f.store.ctx)
		f.mu.Lock()
		p.surveying, p.surveyEnded, f.surveys = false, time.Now(), f.surveys-1
		f.mu.Unlock()
		f.notify()
	})
	if p.surveying {
		f.surveys++
	}
}

// notify wakes those who wait for a survey.
func (f *family) notify() {
	f.mu.Lock()
	defer f.mu.Unlock()
	close(f.surveyed)
	f.surveyed = make(chan struct{})
}
