package spread

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
)

var errDown = errors.New("the host is down")

// cluster has real disks, and a control plane that gives each new copy a disk of its own.
type cluster struct {
	t      *testing.T
	volume format.ID

	mu      sync.Mutex
	parts   []mirror.Part // with the first part
	disks   map[string]*host
	away    bool // the control plane does not answer
	spare   int  // disks for further copies
	objects uint64

	reported []mirror.Copy // by their daemons, so that a gateway can have them registered
}

type host struct {
	*copies.Disk
	dir   string
	serve http.Handler
	down  bool
}

// inCluster runs a test, in virtual time, with the gateway of a volume that has one segment in each of three parts.
func inCluster(t *testing.T, test func(*testing.T, *cluster, *Store)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, volume: format.ID{1}, disks: map[string]*host{}, spare: 6}
		c.place(partid.First)
		s := c.gateway(nil)
		c.fill(s, 3)
		test(t, c, s)
	})
}

func (c *cluster) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) edit(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *cluster) newCopy(part string) mirror.Copy {
	h, name := &host{dir: c.t.TempDir()}, fmt.Sprint("d", len(c.disks))
	disk, err := copies.Format(h.dir)
	c.ok(err)
	h.Disk, err = copies.Open(h.dir, copies.Options{Daemon: name, Peers: c.peers})
	c.ok(err)
	c.t.Cleanup(func() { c.ok(h.Close()) })
	h.serve, c.disks[name], c.spare = copies.Handler(h.Disk), h, c.spare-1
	out := mirror.Copy{Volume: c.volume, Daemon: name, Address: name, Condition: mirror.OK}
	out.ID, _ = format.ParseID(partid.NewCopy(part))
	out.Disk, _ = format.ParseID(disk)
	return out
}

func (c *cluster) place(id string) {
	c.parts = append(c.parts, mirror.Part{Volume: c.volume, ID: id, Number: 1, Pending: true, Copies: []mirror.Copy{c.newCopy(id), c.newCopy(id)}})
}

// Change implements mirror.Control.
func (c *cluster) Change(_ context.Context, ch mirror.Change) (*mirror.State, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.away {
		return nil, errDown
	}
	state, i := &mirror.State{MinCopies: 1, PartBytes: 1}, slices.IndexFunc(c.parts, func(p mirror.Part) bool { return p.ID == ch.Part })
	switch {
	case ch.Create && c.spare < 2, ch.Add && c.spare < 1:
		state.NoDisk = "no disk"
	case ch.Create:
		c.place(ch.Part)
	case ch.IsEmpty():
	case ch.Number != c.parts[i].Number:
		return nil, mirror.ErrChanged
	case ch.Abandon:
		c.parts = slices.Delete(c.parts, i, i+1)
	default:
		c.apply(&c.parts[i], &ch)
	}
	for _, p := range c.parts {
		p.Copies = slices.Clone(p.Copies)
		state.Parts = append(state.Parts, p)
	}
	state.Number, state.Copies, state.Parts = state.Parts[0].Number, state.Parts[0].Copies, state.Parts[1:]
	return state, nil
}

func (c *cluster) apply(p *mirror.Part, ch *mirror.Change) {
	p.Number, p.Pending = p.Number+1, false
	p.Copies = slices.DeleteFunc(p.Copies, func(o mirror.Copy) bool { return slices.Contains(ch.Remove, o.ID) })
	for i := range p.Copies {
		o := &p.Copies[i]
		o.Complete = o.Complete && !slices.Contains(ch.Incomplete, o.ID) || slices.Contains(ch.Complete, o.ID)
	}
	for _, o := range c.reported {
		if slices.Contains(ch.Adopt, o.ID) {
			p.Copies = append(p.Copies, o)
		}
	}
	if ch.Add {
		p.Copies = append(p.Copies, c.newCopy(p.ID))
	}
}

func (c *cluster) peers(context.Context, string) (all [][]copies.ClientOptions, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, p := range c.parts {
		all = append(all, nil)
		for _, o := range p.Copies {
			all[i] = append(all[i], c.clientOptions(o))
		}
	}
	return all, nil
}

func (c *cluster) clientOptions(o mirror.Copy) copies.ClientOptions {
	return copies.ClientOptions{Disk: o.Disk.String(), Copy: o.ID.String(), Address: o.Address, Transport: c}
}

// RoundTrip implements http.RoundTripper.
func (c *cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	var h host
	c.edit(func() { h = *c.disks[r.URL.Host] })
	if time.Sleep(time.Millisecond); h.down || c.t.Context().Err() != nil {
		return nil, errDown
	}
	out := httptest.NewRecorder()
	h.serve.ServeHTTP(out, r)
	return out.Result(), nil
}

func (c *cluster) copiesOf(part int) (all []mirror.Copy) {
	c.edit(func() { all = slices.Clone(c.parts[part].Copies) })
	return all
}

// restore leaves no copy complete, as a restore of etcd does.
func (c *cluster) restore() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.parts {
		for i := range p.Copies {
			p.Copies[i].Complete = false
		}
	}
}

func (c *cluster) setDown(down bool, some ...mirror.Copy) {
	for _, o := range some {
		c.edit(func() { c.disks[o.Daemon].down = down })
	}
}

func (c *cluster) reader() *Store { return c.recovery(nil) }

// recovery returns a store that asks giveUp about the copies that it can't read.
func (c *cluster) recovery(giveUp func(context.Context, []mirror.Copy) error) *Store {
	s, err := New(c.t.Context(), mirror.Options{Volume: c.volume, Control: c, Transport: c, Logger: slog.New(slog.DiscardHandler), Grace: time.Minute, GiveUp: giveUp})
	c.ok(err)
	c.t.Cleanup(func() { c.ok(s.Close()) })
	return s
}

// gateway returns a store whose volume needs all segments so far. It succeeds the former gateway, if there is one.
func (c *cluster) gateway(former *Store) *Store {
	s, count := c.reader(), c.objects
	var named []format.ID
	if former != nil {
		named = former.ToName()
		c.ok(former.Close())
	}
	s.Measure(func() *needs.Set {
		all := map[format.Name]int64{}
		for i := range count {
			all[c.name(i)] = 0
		}
		return &needs.Set{All: maps.All(all), Keeps: func(format.Name) bool { return true }}
	})
	c.ok(s.Begin(c.t.Context(), named, former == nil, func() { s.Named(s.ToName()) }, func() {}))
	return s
}

// name returns the name of the segment in the part with this index.
func (c *cluster) name(i uint64) format.Name {
	return format.Name{Volume: c.volume, Kind: format.KindSegment, Number: format.Number{Number: i + 1, Term: format.Term{Epoch: 1}}}
}

func (c *cluster) segment(i uint64) []byte {
	t := format.Trailer{Name: c.name(i), Version: format.Version2}
	if i > 0 {
		t.Before = c.name(i - 1).Number
	}
	b := format.NewBuilder(t, nil)
	_, err := b.Add(i, func(p []byte) error { clear(p); p[0] = 1; return nil })
	c.ok(err)
	out, _ := b.Finish()
	return out
}

// fill stores n more segments, each in a part of its own.
func (c *cluster) fill(s *Store, n int) {
	for range n {
		if c.objects > 0 {
			c.ok(s.directory.create(c.t.Context(), nil))
		}
		c.ok(s.Put(c.t.Context(), c.name(c.objects).String(), c.segment(c.objects)))
		c.objects++
		time.Sleep(time.Second)
	}
}

func (c *cluster) read(s *Store, i uint64) error {
	b, err := s.Tail(c.t.Context(), c.name(i).String(), copies.MaxObject)
	if err == nil && !bytes.Equal(b, c.segment(i)) {
		c.t.Errorf("segment %d has other bytes", i)
	}
	return err
}

func (c *cluster) has(o mirror.Copy, i uint64) bool {
	_, err := copies.NewClient(c.clientOptions(o)).Tail(c.t.Context(), c.name(i).String(), 1)
	return err == nil
}

func (c *cluster) lose(i uint64, from ...mirror.Copy) {
	for _, o := range from {
		c.ok(copies.NewClient(c.clientOptions(o)).Delete(c.t.Context(), c.name(i).String()))
	}
}

// stray leaves a segment in one copy, as a failed PUT does.
func (c *cluster) stray(i uint64, o mirror.Copy) {
	c.ok(copies.NewClient(c.clientOptions(o)).Put(c.t.Context(), c.name(i).String(), c.segment(i)))
}

func (c *cluster) wantDoubt(what string, err error) {
	c.t.Helper()
	if err == nil || isFinal(err) {
		c.t.Errorf("%s: %v, want a temporary error", what, err)
	}
}
