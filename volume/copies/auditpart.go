package copies

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
)

// neededOfPart returns what a copy must have if its volume has several parts: the needed objects that no other part has. An
// object counts as missing only if a second, thorough pass agrees, because a gateway changes the other parts meanwhile.
func (d *Disk) neededOfPart(ctx context.Context, c *volumeCopy, a *Audit, listed map[format.Name]int64) (*needs.Found, error) {
	isAbsent := func(n format.Name) bool { _, ok := listed[n]; return !ok }
	found, err := d.shareOf(ctx, c, a, listed, false)
	if err != nil || len(found.Unusable) == 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(found.Sizes)), isAbsent) {
		return found, err
	}
	again, err := d.shareOf(ctx, c, a, listed, true)
	if err != nil {
		return nil, err
	}
	for _, n := range again.Unusable {
		if _, own := again.Sizes[n]; !own {
			return nil, fmt.Errorf("object %v of another part is damaged or missing, so it is not known what this copy must have", n)
		}
	}
	maps.DeleteFunc(again.Sizes, func(n format.Name, _ int64) bool {
		_, both := found.Sizes[n]
		return !both && isAbsent(n) && len(found.Unusable) == 0
	})
	return again, nil
}

// shareOf makes one pass. With thorough, it lists each available copy of the other parts, and not only one.
func (d *Disk) shareOf(ctx context.Context, c *volumeCopy, a *Audit, listed map[format.Name]int64, thorough bool) (*needs.Found, error) {
	peers, err := d.peersOf(ctx, c.volume)
	if err != nil {
		return nil, err
	}
	all, elsewhere := maps.Clone(listed), map[format.Name]*peerPart{}
	for _, copies := range slices.Backward(peers) { // the checkpoints last: they explain what was deleted before
		if len(copies) > 0 && partid.Of(copies[0].Copy) == partid.Of(c.id) {
			continue
		}
		p := newPeerPart(copies)
		defer p.close()
		if err := p.list(ctx, thorough, func(n format.Name, size int64) { all[n], elsewhere[n] = size, p }); err != nil {
			return nil, err
		}
	}
	own := d.reader(c, listed)
	found, err := a.find(ctx, c.volume, all, func(ctx context.Context, name string, most int64) (b []byte, err error) {
		n, _ := format.ParseName(name)
		if listed[n] > 0 || elsewhere[n] == nil {
			return own(ctx, name, most)
		}
		err = elsewhere[n].ask(func(from *Client) (err error) {
			b, err = from.Tail(ctx, name, min(most, MaxObject))
			return err
		})
		return b, err
	})
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(found.Sizes, func(n format.Name, _ int64) bool {
		_, here := listed[n]
		return !here && (elsewhere[n] != nil || !parts.IsData(n) && partid.Of(c.id) != partid.First)
	})
	return found, nil
}

// list needs the answer of one copy. With each, it also asks the others.
func (p *peerPart) list(ctx context.Context, each bool, visit func(format.Name, int64)) error {
	list := func(c *Client) error {
		return c.List(ctx, "", func(text string, size int64) error {
			if n, ok := format.ParseName(text); ok {
				visit(n, size)
			}
			return nil
		})
	}
	err := p.ask(list)
	if err == nil && each {
		for _, c := range p.clients[p.next.Load()+1:] {
			_ = list(c) // then its objects count as missing, which is the safe side
		}
	}
	return err
}
