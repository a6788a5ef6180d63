package mirror

import (
	"bytes"
	"errors"
	"net/http"
	"sync"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/internal/staging"
	"github.com/gravenio/graven/volume/objects"
)

func (c *cluster) stageName() format.Name {
	return format.Name{Volume: c.volume, Kind: format.KindStage, Number: format.Number{Number: 1, Term: format.Term{Epoch: 1, Nonce: 7}}}
}

// newStage waits until a head names the copies, and returns a stage of two blocks.
func (c *cluster) newStage(s *Store) (write staging.Stage) {
	c.t.Helper()
	s.Named(s.ToName())
	c.until("the copies take a stage", func() bool { write = s.NewStage(c.stageName(), 2); return write != nil })
	return write
}

func piece(at int) staging.Piece {
	data := bytes.Repeat([]byte{byte(1 + at)}, format.BlockSize)
	return staging.Piece{Block: at, Data: data, Sum: format.SumOfBlocks(format.BlockCRCs(nil, data))}
}

func TestPieceNeedsEachCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	write := c.newStage(s)
	c.hosts[1].stop()
	if err := write(t.Context(), piece(0)); err == nil {
		t.Error("a piece counts with one copy")
	}
	c.put(s, 1)
	if s.NewStage(c.stageName(), 2) != nil {
		t.Errorf("a stage begins beside an incomplete copy: %q", c.log)
	}
}

// meanwhile calls a function before a piece's first request returns.
type meanwhile struct {
	http.Transport
	once sync.Once
	f    func()
}

func (m *meanwhile) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Graven-Piece") != "" && r.Header.Get("Graven-Piece")[0] == '1' {
		m.once.Do(m.f)
	}
	return m.Transport.RoundTrip(r)
}

// A new copy gets the pieces that records name. A piece that was on its way during the rebuild gets no record.
func TestNewCopyEndsAndGetsTheStage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	o, wire := c.options(), &meanwhile{}
	o.Transport = wire
	s := c.gateway(o, nil)
	write := c.newStage(s)
	if err := write(t.Context(), piece(0)); err != nil {
		t.Fatal(err)
	}
	wire.f = func() {
		c.mu.Lock()
		c.state.Wanted = 3
		c.mu.Unlock()
		c.until("the new copy is complete", c.isComplete("d1", "d2", "d3"))
	}
	if err := write(t.Context(), piece(1)); !errors.Is(err, staging.ErrEnded) {
		t.Errorf("the piece on its way: %v", err)
	}
	has := func(second []byte) bool { return c.has(c.hosts[2], c.stageName(), append(piece(0).Data, second...)) }
	if !has(make([]byte, format.BlockSize)) && !has(piece(1).Data) {
		t.Errorf("the new copy lacks the first piece: %q", c.log)
	}
}

// No copy is removed during an open, so a read of any kind of object must not wait for that.
func TestOpenDoesNotWaitForALostCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	n, _ := c.put(s, 1)
	s.Measure(needs.Unknown)
	c.hosts[1].stop()
	c.hosts[1].format()
	c.until("the lost copy is incomplete", func() bool { return c.logged("d2 incomplete") > 0 })
	c.rounds()
	c.lose(c.hosts[0], n)

	var answers []error
	c.until("no copy is reset during the reads", func() bool { // the reconciler resets a lost copy in each round
		answers = nil
		for _, from := range append(s.Each(n.String()), s) {
			_, err := from.Tail(t.Context(), n.String(), 1)
			answers = append(answers, err)
		}
		return !errors.Is(errors.Join(answers...), objects.ErrLeft)
	})
	for i, err := range answers {
		if !errors.Is(err, objects.ErrNotExist) {
			t.Errorf("store %d: %v, want %v", i, err, objects.ErrNotExist)
		}
	}
}

// The copy that has a stage may have it damaged, and only the open volume knows.
func TestStageIsRebuiltAfterTheOpen(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s, n := c.gateway(c.options(), nil), c.stageName()
	if err := c.newStage(s)(t.Context(), piece(0)); err != nil {
		t.Fatal(err)
	}
	s.Measure(needs.Unknown)
	c.lose(c.hosts[1], n)
	s.registry.doubtAll()
	c.until("a rebuild has ended", func() bool { return s.Progress().Err != nil || c.exists(c.hosts[1], n)() })
	var err error
	for _, one := range s.Each(n.String()) {
		err = errors.Join(err, one.Get(t.Context(), n.String(), 0, make([]byte, 1)))
	}
	if !errors.Is(err, staging.ErrMissing) {
		t.Fatalf("during the open: %v, want %v", err, staging.ErrMissing)
	}

	set := needing(n)()
	set.MendStage = func(format.Name, []byte) []byte { return piece(1).Data }
	s.Measure(func() *needs.Set { return set })
	c.until("the stage is rebuilt", c.exists(c.hosts[1], n))
	if !c.has(c.hosts[1], n, piece(1).Data) {
		t.Error("the copy has got the other copy's bytes, want the volume's")
	}
}
