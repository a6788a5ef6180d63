package agent

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

// maxStoreDisks is how many store disks an agent can have.
const maxStoreDisks = 64

// storeDisks are the agent's store disks, which share one address.
type storeDisks struct {
	a       *Agent
	all     []*storeDisk
	known   *knownDisks
	address string       // at which gateways reach them
	maxFill atomic.Int32 // percent, as a server has last said; 0 if none has

	opening sync.Mutex // held while a disk becomes the user of its ID

	mu      sync.Mutex
	repairs map[*storeDisk][]string // the volumes that each disk's last answer has named
}

// newStoreDisks returns nil if the options name no disk, and an error if they name a wrong one.
func newStoreDisks(a *Agent) (*storeDisks, error) {
	if a.opts.StoreDir == "" {
		return nil, nil
	}
	s := &storeDisks{a: a, repairs: map[*storeDisk][]string{}}
	dirs := a.opts.storeDirs()
	for i := range dirs {
		dirs[i] = absolute(dirs[i])
	}
	var err error
	if s.known, err = loadKnownDisks(a.opts.Dir, dirs); err != nil {
		a.log.Warn("the record of the store disk can't be read; an older image of the disk is not detected", "err", err)
	}
	for _, dir := range dirs {
		d, err := newStoreDisk(s, dir)
		if err != nil {
			return nil, err
		}
		s.all = append(s.all, d)
	}
	return s, nil
}

// run serves the disks until ctx ends. They are closed after the last request.
func (s *storeDisks) run(ctx context.Context, ln net.Listener) error {
	apart, stop := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	for _, d := range s.all {
		for _, part := range []func(context.Context){d.watch, d.remove, d.report, d.tests.run, d.audits.run, d.descriptions.run} {
			wg.Go(func() { part(apart) })
		}
	}
	err := s.serve(ctx, ln)
	stop()
	wg.Wait()
	return err
}

// each returns the disks. The receiver may be nil.
func (s *storeDisks) each() []*storeDisk {
	if s == nil {
		return nil
	}
	return s.all
}

// openAs returns the open disk with this ID, or nil.
func (s *storeDisks) openAs(id string) *storeDisk {
	for _, d := range s.all {
		if known, open := d.identity(); open && known == id {
			return d
		}
	}
	return nil
}

// awaitFirstReport reports whether a disk may be reported before ctx ends. A first disk that hangs must not hide the others.
func (s *storeDisks) awaitFirstReport(ctx context.Context, d *storeDisk) bool {
	var late <-chan time.Time
	if len(s.all) > 1 {
		late = time.After(examineTime)
	}
	select {
	case <-d.looked:
	case <-late:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// answered takes what the answer to a disk's report means for all disks.
func (s *storeDisks) answered(d *storeDisk, tasks *openapi.StoreTasks) {
	if tasks.MaxFillPercent != 0 {
		s.maxFill.Store(tasks.MaxFillPercent)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.repairs[d] = tasks.Tend
	var all []string
	for _, one := range s.all {
		all = append(all, s.repairs[one]...)
	}
	if s.a.opts.Tend != nil {
		s.a.copyRepairs.asked(all)
	}
}

// ServeHTTP implements [http.Handler]. A request for an unknown disk may be meant for a disk that can't be opened.
func (s *storeDisks) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d := s.openAs(copies.DiskOf(r))
	if d == nil {
		d = s.all[max(0, slices.IndexFunc(s.all, func(d *storeDisk) bool { return d.now() == nil }))]
	}
	d.ServeHTTP(w, r)
}
