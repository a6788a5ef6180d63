package mirror

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

// member is the connection to a copy.
type member struct {
	id, volume, disk format.ID
	options          *Options
	client           *copies.Client
	folder           atomic.Pointer[local] // on this host; nil if the copy is elsewhere
	opening, closed  atomic.Bool
	unconfirmed      atomic.Bool               // it has left its disk, and was not listed since
	doubted          atomic.Bool               // it may have lost something since it was compared
	unswept          atomic.Bool               // it may have objects that the gateway has deleted, or has not seen in a list
	failed           atomic.Int64              // when it last could not get what it lacks, in nanoseconds since 1970; 0 if it could
	late             atomic.Pointer[time.Time] // when a gathered read has last timed out
	outrun           atomic.Pointer[time.Time] // when a hedge has last answered before it

	mu      sync.Mutex
	copy    Copy      // as the control plane has it
	newest  string    // the newest grant
	used    string    // the grant that the daemon knows
	silent  time.Time // since when it has not answered; zero while it does
	created bool
	seen    bool   // a request has succeeded, so the disk had the copy
	free    uint64 // bytes of its disk
	size    uint64
	full    bool
	tight   bool      // see copies.Health
	checked time.Time // when free was read
	doubts  string    // see copies.Health

	forGuests uint64 // the same
	backfill  backfill
	refused   []format.Name // the last objects of background work that the disk has refused, at most maxRefused
}

func newMember(o *Options, c Copy, grant string) *member {
	m := &member{id: c.ID, volume: c.Volume, disk: c.Disk, options: o, copy: c, newest: grant, used: grant}
	if c.Complete {
		m.backfill.standing = behind
	}
	m.client = copies.NewClient(copies.ClientOptions{
		Disk: c.Disk.String(), Copy: c.ID.String(), Address: c.Address, Grant: grant, TLS: o.TLS, Silence: o.requestTimeout, Transport: o.Transport,
		Pool: o.Pool, Volume: c.Volume.String(),
	})
	return m
}

// syncFolder opens the copy's folder if it is on this host, and this user may read it. While the daemon does not serve it, the folder is closed, so that its file
// system can be unmounted. It does not wait for a disk that hangs.
func (m *member) syncFolder() {
	c, f := m.registered(), m.folder.Load()
	works := m.answers()
	switch {
	case f != nil && !works:
		if m.folder.CompareAndSwap(f, nil) {
			_ = f.Close() // it was only read
		}
	case f == nil && works && c.Dir != "" && m.opening.CompareAndSwap(false, true):
		opened := make(chan struct{})
		go func() {
			defer close(opened)
			m.open(c.Dir)
		}()
		select {
		case <-opened:
		case <-time.After(soon):
		}
	}
}

// open opens the copy's folder on a disk, unless the member is closed meanwhile.
func (m *member) open(dir string) {
	defer m.opening.Store(false)
	f, err := objects.OpenFolder(copies.Folder(dir, m.id.String()), m.id.String())
	if err != nil {
		return // it is on another host, or this user may not read it
	}
	l := newLocal(f, dir, m.options)
	m.folder.Store(l)
	if m.closed.Load() && m.folder.CompareAndSwap(l, nil) {
		_ = l.Close()
	}
}

// update takes what the control plane says about the copy now.
func (m *member) update(c Copy, grant string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.Address != m.copy.Address {
		m.client.SetAddress(c.Address)
	}
	if c.Condition != m.copy.Condition && (m.copy.Condition == Down || m.copy.Condition == Failed) {
		m.doubt() // it may have lost objects
	}
	if m.copy, m.newest = c, grant; c.Complete {
		m.backfill = backfill{standing: behind}
	}
}

// doubt has the copy compared and swept, because its disk may have changed unseen. Daemons don't sync deletions, so a power cut can bring objects back.
func (m *member) doubt() {
	m.doubted.Store(true)
	m.unswept.Store(true)
}

// registered returns the copy as the control plane has it.
func (m *member) registered() Copy {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.copy
}

func (m *member) close() error {
	m.closed.Store(true)
	err := m.client.Close()
	if f := m.folder.Swap(nil); f != nil {
		err = errors.Join(err, f.Close())
	}
	return err
}

// do sends a request. A daemon accepts a grant for good when it sees it early enough, so another one is used only when it is needed.
func (m *member) do(ctx context.Context, f func(context.Context, *copies.Client) error) error {
	m.mu.Lock()
	used := m.used
	m.mu.Unlock()
	err := f(ctx, m.client)
	if errors.Is(err, copies.ErrRights) && m.renew(used) {
		err = f(ctx, m.client)
	}
	if ctx.Err() == nil {
		m.noteAnswer(err)
	}
	return m.failure(err)
}

// renew uses the newest grant, and reports whether that is another one than was refused.
func (m *member) renew(refused string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.used != m.newest {
		m.used = m.newest
		m.client.SetGrant(m.newest)
	}
	return m.used != refused
}

// noteAnswer notes whether the daemon has answered.
func (m *member) noteAnswer(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seen = m.seen || err == nil
	switch {
	case err == nil || isAnswer(err):
		m.silent = time.Time{}
	case m.silent.IsZero():
		m.silent = time.Now()
	}
}

// isSeen reports whether the disk has had the copy since this gateway knows it.
func (m *member) isSeen() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.seen
}

// silence returns for how long the daemon has not answered.
func (m *member) silence() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.silent.IsZero() {
		return 0
	}
	return max(1, time.Since(m.silent))
}

var errUnconfirmed = errors.New("its copy is gone, and the control plane has not confirmed that it is still needed")

// create makes the disk have the copy, once. One that the disk had before, or that counts, must still be there: a new one would be empty, and nobody would notice.
func (m *member) create(ctx context.Context, counts bool) error {
	m.mu.Lock()
	created, seen := m.created, m.seen
	m.mu.Unlock()
	if created {
		return nil
	}
	var err error
	switch {
	case seen || counts:
		_, err = m.check(ctx)
	case m.unconfirmed.Load(): // its agent may have removed it with its volume
		err = m.failure(errUnconfirmed)
	default:
		err = m.do(ctx, func(ctx context.Context, c *copies.Client) error { return c.Create(ctx, m.volume.String()) })
	}
	if err != nil {
		return err
	}
	m.syncFolder()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.created = true
	return nil
}

// check asks how the copy is. It returns the objects that are damaged or missing.
func (m *member) check(ctx context.Context) (damaged []string, err error) {
	if m.options.Guests.AreActive() {
		ctx = pace.ForGuests(ctx)
	}
	var h copies.Health
	err = m.do(ctx, func(ctx context.Context, c *copies.Client) (err error) {
		h, err = c.Health(ctx)
		return err
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		if m.doubts != "" && m.doubts != h.Doubts {
			m.doubt()
		}
		m.free, m.size, m.forGuests, m.doubts, m.checked = h.Free, h.Size, h.ForGuests, h.Doubts, time.Now()
		m.full, m.tight = m.full && h.Free < min(fullBelow, h.Size/2), h.Tight
	}
	return h.Damaged, err
}

// answers reports whether the copy is likely to answer.
func (m *member) answers() bool {
	c := m.registered().Condition
	return (c == OK || c == Draining) && m.silence() == 0
}

// isWrittenOff reports whether reads no longer wait for the copy: its disk is lost, and another copy was complete then.
// The copy stays in the set until the volume is open, and the open may need such a read.
func (m *member) isWrittenOff() bool {
	c := m.registered()
	return c.Condition == Lost && !c.Complete
}

// isGone reports whether an error says that the copy is no longer on its disk.
func isGone(err error) bool {
	return errors.Is(err, copies.ErrNoCopy) || errors.Is(err, copies.ErrOtherDisk)
}

// answers are the errors by which a daemon that works refuses a request; read-only.
var answers = []error{
	copies.ErrNoCopy, copies.ErrOtherDisk, copies.ErrRights, copies.ErrRequest, copies.ErrDamaged, copies.ErrConflict, copies.ErrBusy,
	objects.ErrNotExist, objects.ErrShort, objects.ErrUnreadable, objects.ErrRefused, objects.ErrFull,
}

func isAnswer(err error) bool {
	for _, a := range answers {
		if errors.Is(err, a) {
			return true
		}
	}
	return false
}

// name reads the name of an object of some volume.
func name(text string) (format.Name, error) {
	n, ok := format.ParseName(text)
	if !ok {
		return n, errors.New("mirror: " + text + " is no object of a volume")
	}
	return n, nil
}
