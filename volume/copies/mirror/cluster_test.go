package mirror

import (
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testport"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// host has a disk and serves it over HTTP on loopback, at the same address after a restart.
type host struct {
	t       testing.TB
	mu      *sync.Mutex // the cluster's
	name    string
	dir     string
	options copies.Options
	address string
	id      format.ID // of the disk
	disk    *copies.Disk
	server  *httptest.Server
	hidden  bool // gateways can't read its folder

	// The cluster's lock guards these.
	draining bool
	failing  time.Duration // for how long its agent has reported an error of the disk
}

func parse(t testing.TB, text string) format.ID {
	t.Helper()
	id, ok := format.ParseID(text)
	if !ok {
		t.Fatalf("%q is no UUID", text)
	}
	return id
}

func newID() format.ID { return format.ID(uuid.New()) }

func newHost(t testing.TB, mu *sync.Mutex, name string) *host {
	t.Helper()
	h := &host{t: t, mu: mu, name: name, address: testport.Reserve(t), hidden: true, options: copies.Options{Daemon: name}}
	h.format()
	h.start()
	t.Cleanup(h.stop)
	return h
}

// format gives the host a new disk.
func (h *host) format() {
	h.t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dir = h.t.TempDir()
	id, err := copies.Format(h.dir)
	if err != nil {
		h.t.Fatal(err)
	}
	h.id = parse(h.t, id)
}

func (h *host) start() {
	h.t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	var err error
	if h.disk, err = copies.Open(h.dir, h.options); err != nil {
		h.t.Fatal(err)
	}
	h.server = httptest.NewUnstartedServer(copies.Handler(h.disk))
	_ = h.server.Listener.Close()
	h.server.Listener = testport.Listen(h.t, h.address)
	h.server.Start()
}

func (h *host) stop() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.server == nil {
		return
	}
	h.server.CloseClientConnections()
	h.server.Close()
	h.server = nil
	if err := h.disk.Close(); err != nil {
		h.t.Error(err)
	}
}

// cluster is hosts and a control plane that has one copy set.
type cluster struct {
	t      testing.TB
	volume format.ID
	hosts  []*host

	forgetful bool // a small disk gets a copy again

	mu     sync.Mutex
	away   bool // the control plane does not answer
	state  State
	places map[format.ID]*host // also of copies that are not in the set
	log    []string
	asked  int // how often the set was asked for or changed
}

func newCluster(t testing.TB, hosts int) *cluster {
	t.Helper()
	c := &cluster{t: t, volume: newID(), places: map[format.ID]*host{}, state: State{Number: 1, MinCopies: 1}}
	for i := range hosts {
		c.hosts = append(c.hosts, newHost(t, &c.mu, fmt.Sprint("d", i+1)))
	}
	c.add(c.hosts[0])
	c.add(c.hosts[1])
	return c
}

func (c *cluster) add(h *host) {
	id := newID()
	c.places[id] = h
	c.state.Copies = append(c.state.Copies, Copy{ID: id, Volume: c.volume, Disk: h.id, Daemon: h.name})
}

func (c *cluster) of(id format.ID) *Copy {
	i := slices.IndexFunc(c.state.Copies, func(o Copy) bool { return o.ID == id })
	if i < 0 {
		return nil
	}
	return &c.state.Copies[i]
}

// hasLeft reports whether a copy has left a small disk, which has no room for another.
func (c *cluster) hasLeft(h *host) bool {
	return !c.forgetful && h.options.Size > 0 && slices.Contains(c.log, h.name+" removed")
}

// Change implements Control.
func (c *cluster) Change(_ context.Context, ch Change) (*State, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked++
	if c.away {
		return nil, fmt.Errorf("no control plane")
	}
	changes := ch.Add || len(ch.Adopt)+len(ch.Complete)+len(ch.Incomplete)+len(ch.Remove) > 0
	if changes && ch.Number != c.state.Number {
		return nil, ErrChanged
	}
	remains := func(o Copy) bool {
		return !slices.Contains(ch.Remove, o.ID) && (slices.Contains(ch.Complete, o.ID) || o.Complete && !slices.Contains(ch.Incomplete, o.ID))
	}
	if len(ch.Incomplete)+len(ch.Remove) > 0 && !slices.ContainsFunc(c.state.Copies, remains) {
		return nil, ErrChanged
	}
	c.state.NoDisk = ""
	for _, id := range ch.Adopt {
		if h := c.places[id]; h != nil && h.server != nil {
			c.state.Copies = append(c.state.Copies, Copy{ID: id, Volume: c.volume, Disk: h.id, Daemon: h.name})
		}
	}
	for _, id := range ch.Incomplete {
		if o := c.of(id); o != nil {
			o.Complete = false
			c.log = append(c.log, c.places[id].name+" incomplete")
		}
	}
	for _, id := range ch.Complete {
		c.of(id).Complete = true
		c.log = append(c.log, c.places[id].name+" complete")
	}
	for _, id := range ch.Remove {
		c.state.Copies = slices.DeleteFunc(c.state.Copies, func(o Copy) bool { return o.ID == id })
		c.log = append(c.log, c.places[id].name+" removed")
	}
	if ch.Add {
		free := slices.IndexFunc(c.hosts, func(h *host) bool {
			return h.server != nil && !h.draining && !c.hasLeft(h) && !slices.ContainsFunc(c.state.Copies, func(o Copy) bool { return c.places[o.ID] == h && o.Disk == h.id })
		})
		if free < 0 {
			c.state.NoDisk = "no other host has a disk"
		} else {
			c.add(c.hosts[free])
			c.log = append(c.log, c.hosts[free].name+" added")
		}
	}
	if changes {
		c.state.Number++
	}
	out := c.state
	out.Copies = slices.Clone(c.state.Copies)
	for i := range out.Copies {
		o, h := &out.Copies[i], c.places[out.Copies[i].ID]
		o.Address, o.Condition = h.address, OK
		if !h.hidden {
			o.Dir = h.dir
		}
		switch {
		case o.Disk != h.id:
			o.Condition = Lost
		case h.failing > 0:
			o.Condition, o.Away = Failed, h.failing
		case h.server == nil:
			o.Condition = Down
		case h.draining:
			o.Condition = Draining
		}
	}
	return &out, nil
}

func (c *cluster) options() Options {
	return Options{
		Volume: c.volume, Control: c, Logger: slog.New(slog.DiscardHandler),
		Patience: time.Second, Every: 50 * time.Millisecond, requestTimeout: 30 * time.Second,
	}
}

// gateway opens the copies as a gateway does, whose heads name what they have to at once.
func (c *cluster) gateway(o Options, named []format.ID) *Store {
	c.t.Helper()
	s, err := New(c.t.Context(), o)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		if err := s.Close(); err != nil {
			c.t.Error(err)
		}
	})
	if err := s.Begin(c.t.Context(), named, named == nil, func() { s.Named(s.ToName()) }, func() {}); err != nil {
		c.t.Fatal(err)
	}
	return s
}

// object returns an object of the volume with some blocks, and its name.
func (c *cluster) object(number uint64, blocks int) (format.Name, []byte) {
	n := format.Name{Volume: c.volume, Kind: format.KindSegment, Number: format.Number{Number: number, Term: format.Term{Epoch: 1, Nonce: 7}}}
	b := format.NewBuilder(format.Trailer{Name: n, Version: format.Version2}, nil)
	for i := range blocks {
		if _, err := b.Add(uint64(i), func(p []byte) error {
			for k := range p {
				p[k] = byte(number + uint64(i*7+k))
			}
			return nil
		}); err != nil {
			c.t.Fatal(err)
		}
	}
	out, _ := b.Finish()
	return n, out
}

func (c *cluster) put(s *Store, number uint64) (format.Name, []byte) {
	c.t.Helper()
	n, b := c.object(number, 3)
	if err := s.Put(c.t.Context(), n.String(), b); err != nil {
		c.t.Fatal(err)
	}
	return n, b
}

// until waits for a condition. A failure shows the log.
func (c *cluster) until(what string, f func() bool) {
	c.t.Helper()
	await.Until(c.t, func() string {
		c.mu.Lock()
		defer c.mu.Unlock()
		return fmt.Sprintf("%s; %q", what, c.log)
	}, f)
}

// complete returns the names of the hosts with complete copies, and how many copies there are.
func (c *cluster) complete() (names []string, all int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, o := range c.state.Copies {
		if o.Complete {
			names = append(names, c.places[o.ID].name)
		}
	}
	slices.Sort(names)
	return names, len(c.state.Copies)
}

func (c *cluster) isComplete(hosts ...string) func() bool {
	return func() bool {
		names, all := c.complete()
		return all == len(hosts) && slices.Equal(names, hosts)
	}
}

// has reports whether a host has an object in one of the volume's copies.
func (c *cluster) has(h *host, n format.Name, want []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, o := range c.state.Copies {
		if c.places[o.ID] != h {
			continue
		}
		client := copies.NewClient(copies.ClientOptions{Disk: h.id.String(), Copy: o.ID.String(), Address: h.address})
		b, err := client.Tail(c.t.Context(), n.String(), copies.MaxObject)
		_ = client.Close()
		return err == nil && slices.Equal(b, want)
	}
	return false
}
