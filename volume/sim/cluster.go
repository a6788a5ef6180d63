package sim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/copies/spread"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

const (
	patience = time.Second      // see mirror.Options
	grace    = 15 * time.Second // see mirror.Options
)

// cluster is a shelf: agents with disks, where each volume has copies, and the control plane that has these on record.
type cluster struct {
	*chance
	dir       string    // of all disks
	origin    format.ID // the volume from which all others are cloned
	needs     func() map[string]bool
	partBytes int64

	deciding atomic.Int64 // requests on their way by which a gateway finds out, or says, which copies count

	mu       sync.Mutex
	hosts    []*host
	disks    int       // ever
	ids      int       // of copies
	grown    time.Time // when the newest part was placed
	away     bool
	life     int // the cluster generation
	registry     // in etcd
	older    []registry
	rotten   map[string]*rot               // files with a damaged object
	vanished map[string]string             // files that have gone without a word, with their content
	was      map[format.ID]map[string]bool // what an incomplete copy had that was needed when the gateway learned that it is incomplete
	changed  wait.Signal
	broken   string
	trace    []string // what has happened
	checked  int      // how much of it the last check has seen
}

// newCluster returns agents, of which one may be on the gateways' host. needs returns what the origin's newest head needs.
func newCluster(c *chance, origin format.ID, needs func() map[string]bool) *cluster {
	dir, err := os.MkdirTemp("/dev/shm", "graven-sim-")
	if err != nil {
		dir, err = os.MkdirTemp("", "graven-sim-")
	}
	must(err)
	cl := &cluster{
		chance: c,
		dir:    dir, origin: origin, needs: needs, registry: registry{map[format.ID]*copySet{}, map[copyRecord]bool{}}, rotten: map[string]*rot{},
		was: map[format.ID]map[string]bool{}, vanished: map[string]string{}, changed: make(chan struct{}),
	}
	for i := range 2 + c.n(4) {
		h := &host{name: fmt.Sprint("d", i+1), near: i == 0 && c.oneIn(2)}
		cl.hosts = append(cl.hosts, h)
		cl.replace(h)
	}
	return cl
}

func (c *cluster) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range c.hosts {
		c.stop(h)
	}
	must(os.RemoveAll(c.dir))
}

// fence implements shelf. From then on, only the next gateway can change the copies.
func (c *cluster) fence(volume format.ID, epoch uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := copySet{number: 1, wanted: 2, life: c.life}
	if c.sets[volume] != nil {
		s = *c.sets[volume]
	} else {
		if len(c.hosts) > 3 {
			s.wanted += c.n(2)
		}
		for len(s.copies) < s.wanted { // it is placed on agents that are up
			for _, h := range c.hosts {
				c.start(h)
				h.draining = false
			}
			c.place(&s)
		}
	}
	s.epoch, s.former = epoch, 0
	c.sets[volume] = &s
	c.older = append(c.older, c.clone())
}

// connect implements shelf.
func (c *cluster) connect(volume format.ID, epoch uint64, calm bool) way {
	w := &wire{cluster: c, volume: volume, epoch: epoch, calm: calm}
	for {
		s, err := spread.New(context.Background(), mirror.Options{
			Volume: volume, Control: w, Transport: w, Logger: slog.New(slog.DiscardHandler), Patience: patience, Grace: grace, Every: time.Second,
			Confirm: w.confirm,
		})
		if err == nil {
			return &mirrored{s, w}
		}
		w.pause(time.Second)
	}
}

// mirrored is a gateway's store on the copies of its volume.
type mirrored struct {
	*spread.Store
	wire *wire
}

func (m *mirrored) kill() { m.wire.kill() }

func (m *mirrored) settle() {
	for end := time.Now().Add(time.Minute); !m.Settled() && time.Now().Before(end); {
		m.wire.pause(time.Second)
	}
}

// Get implements objects.Store.
func (m *mirrored) Get(ctx context.Context, name string, off int64, p []byte) error {
	return m.wire.checkAbsent(name, m.Store.Get(ctx, name, off, p))
}

// Tail implements objects.Store.
func (m *mirrored) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	b, err := m.Store.Tail(ctx, name, most)
	return b, m.wire.checkAbsent(name, err)
}

// checkAbsent looks whether an object that a gateway was told is absent is so. It returns err. A fenced gateway may know only copies that were replaced since.
func (w *wire) checkAbsent(name string, err error) error {
	if errors.Is(err, objects.ErrNotExist) && !w.isFenced() && w.needs()[name] && w.content(name) != "" {
		w.breaks("object %s is called absent, and a copy has it: %v", name, err)
	}
	return err
}

func (c *cluster) breaks(text string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fails(text, args...)
}

// fails is breaks for those who hold the lock.
func (c *cluster) fails(text string, args ...any) {
	if c.broken == "" {
		c.broken = fmt.Sprintf(text, args...)
		for volume := range c.sets {
			c.note("on record for %x: %s", volume[:2], c.describe(volume))
		}
		c.note("violated")
	}
}

// told is how many of the last events a story has. Of earlier ones, it leaves out the requests.
const told = 300

// story implements shelf.
func (c *cluster) story() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.trace
	if i := slices.IndexFunc(all, func(l string) bool { return strings.HasSuffix(l, "violated") }); i >= 0 {
		all = all[:i]
	}
	last := max(0, len(all)-told)
	earlier := slices.DeleteFunc(slices.Clone(all[:last]), func(l string) bool { return strings.Contains(l, " at ") })
	return "\n" + strings.Join(append(earlier, all[last:]...), "\n")
}

// note adds to the trace. The lock is held.
func (c *cluster) note(text string, args ...any) {
	c.trace = append(c.trace, time.Now().Format("04:05.000 ")+fmt.Sprintf(text, args...))
}

func (c *cluster) violated() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.broken
}

// content implements shelf.
func (c *cluster) content(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.anyCopy(name)
}

// anyCopy returns an intact object of any copy, or "".
func (c *cluster) anyCopy(name string) string {
	n, _ := format.ParseName(name)
	for _, r := range c.everywhere(n.Volume) {
		if c.has(r, name) {
			return c.read(r, name)
		}
	}
	return ""
}

// alone implements shelf: it has what a complete copy has, or what all copies have if none is known to be complete, or one has lost objects.
func (c *cluster) alone(volume format.ID) objects.Store {
	b := newBucket(c.chance)
	c.mu.Lock()
	defer c.mu.Unlock()
	from := slices.DeleteFunc(c.of(volume).copies, func(r copyRecord) bool {
		_, isThere := c.listCopy(r, volume)
		return !r.complete || !isThere
	})
	if len(from) > 0 && len(c.vanished) == 0 && len(c.sets[volume].parts) == 0 {
		from = from[c.n(len(from)):][:1]
	} else { // also those that a restored record lacks, or that alone have an object
		from = c.everywhere(volume)
	}
	for _, r := range from {
		names, _ := c.listCopy(r, volume)
		for name := range names {
			if content := c.anyCopy(name); content != "" { // another one if this one is damaged
				b.objects[name] = content
			}
		}
	}
	return &connection{bucket: b, keeps: true}
}

// names implements shelf. What a copy keeps that did not hear of a deletion costs space until the next sweep, so it is not looked at.
func (c *cluster) names(format.ID) []string { return nil }

// weak implements shelf: the set of copies has changed, and the gateway has not heard of it.
func (c *cluster) weak() <-chan struct{} { return c.changed }

// spoil implements shelf.
func (c *cluster) spoil(copies []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rot(c.origin, copies[c.n(len(copies))])
}

// drop implements shelf.
func (c *cluster) drop(volume format.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.sets[volume].copies {
		c.condemned[copyRecord{id: r.id, disk: r.disk}] = true
	}
	delete(c.sets, volume)
	for _, old := range c.older { // an operator deletes it again after a restore
		delete(old.sets, volume)
	}
}

// describe says what copies there are.
func (c *cluster) describe(volume format.ID) string {
	var all []string
	for _, r := range c.of(volume).copies {
		on := "a lost disk"
		if h := c.holder(r.disk); h != nil {
			on = h.name
		}
		all = append(all, fmt.Sprintf("%x on %s, complete: %v", r.id[2:6], on, r.complete))
	}
	return strings.Join(all, "; ")
}
