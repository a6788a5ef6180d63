package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// maxPeerVolumes is for how many volumes a disk remembers where their maps are.
const maxPeerVolumes = MaxCopies

// Peers returns the complete copies of a volume, with grants to read them, by part, beginning with the first part.
type Peers func(ctx context.Context, volumeID string) ([][]ClientOptions, error)

var errNoPeer = errors.New("no complete copy of another part of the volume is known")

// peerPart is the complete copies of a part on other disks.
type peerPart struct {
	clients []*Client
	next    atomic.Int64 // the copy that has answered last
}

func newPeerPart(all []ClientOptions) *peerPart {
	p := &peerPart{}
	for _, o := range all {
		p.clients = append(p.clients, NewClient(o))
	}
	return p
}

func (p *peerPart) close() {
	for _, c := range p.clients {
		_ = c.Close() // it was only read
	}
}

// ask calls f until it succeeds for a copy. A copy that does not answer outweighs a copy that lacks the object.
func (p *peerPart) ask(f func(*Client) error) error {
	var lost, failed error
	for i, first := 0, int(p.next.Load()); i < len(p.clients); i++ {
		at := (first + i) % len(p.clients)
		switch err := f(p.clients[at]); {
		case err == nil:
			p.next.Store(int64(at))
			return nil
		case errors.Is(err, objects.ErrNotExist), errors.Is(err, objects.ErrShort), errors.Is(err, objects.ErrUnreadable):
			lost = err
		default:
			failed = peerFailure(err)
		}
	}
	return cmp.Or(failed, lost, errNoPeer)
}

var errPeer = errors.New("another part of the volume can't be read")

// peerFailure hides the kind of an error: a client would take it for an answer about this disk.
func peerFailure(err error) error { return fmt.Errorf("%w: %s", errPeer, err.Error()) }

// peersOf asks the control plane for a volume's parts.
func (d *Disk) peersOf(ctx context.Context, volume format.ID) ([][]ClientOptions, error) {
	if d.peers == nil {
		return nil, errNoPeer
	}
	all, err := d.peers(ctx, volume.String())
	if err != nil {
		return nil, peerFailure(err)
	}
	return all, nil
}

// mapped is a copy of a further part, together with the volume's map, which the first part has. It implements [scope.Objects].
type mapped struct {
	stored
	firsts *lru.Cache[format.ID, *peerPart]
}

// ask uses the remembered copies as long as they work, so that it needs no control plane.
func (m mapped) ask(ctx context.Context, f func(*Client) error) error {
	if first, ok := m.firsts.Get(m.c.volume); ok && first.ask(f) == nil {
		return nil
	}
	all, err := m.d.peersOf(ctx, m.c.volume)
	if err != nil {
		return err
	}
	first := newPeerPart(all[0])
	if len(first.clients) > 0 {
		m.firsts.Add(m.c.volume, first) // idle connections of the former clients expire
	}
	return first.ask(f)
}

// Get implements [scope.Objects]. It is used only for pages.
func (m mapped) Get(ctx context.Context, name string, off int64, p []byte) error {
	return m.ask(ctx, func(c *Client) error { return c.Get(ctx, name, off, p) })
}

// Tail implements [scope.Objects].
func (m mapped) Tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	if n, _ := format.ParseName(name); parts.IsData(n) {
		return m.stored.Tail(ctx, name, most)
	}
	err = m.ask(ctx, func(c *Client) (err error) {
		b, err = c.Tail(ctx, name, most)
		return err
	})
	return b, err
}

// List implements [scope.Objects]. It is used only for checkpoints. A remembered copy may have become incomplete, and lack the
// newest of them.
func (m mapped) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	brief, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if all, err := m.d.peersOf(brief, m.c.volume); err == nil && len(all[0]) > 0 {
		m.firsts.Add(m.c.volume, newPeerPart(all[0]))
	}
	return m.ask(ctx, func(c *Client) error { return c.List(ctx, prefix, visit) })
}
