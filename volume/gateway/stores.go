package gateway

import (
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/copies/spread"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/internal/move"
	"github.com/gravenio/graven/volume/objects"
)

// openStores opens the stores that the volume's record names: two while the volume is being moved.
func (g *Gateway) openStores(ctx context.Context) error {
	if err := g.mayOpenRestored(); err != nil {
		return err
	}
	id, _ := format.ParseID(g.Record.VolumeID) // it is checked when the volume is opened
	var places []move.Place
	for i := range g.Record.Stores {
		p, err := g.openPlace(ctx, &g.Record.Stores[i], len(g.Record.Stores) > 1)
		if err != nil {
			for _, p := range places {
				_ = p.Store.Close() // it was not used
			}
			return err
		}
		places = append(places, p)
		if !p.Kept {
			g.outside = append(g.outside, p.Store)
		}
	}
	g.store = move.New(move.Options{Volume: id, Logger: g.Logger, Rate: int(g.CopyRate), Control: move.Control{
		Arrived: func(ctx context.Context, id format.ID) error { return g.who.Arrived(ctx, g.API, id, false) },
		Emptied: func(ctx context.Context, id format.ID) error { return g.who.Arrived(ctx, g.API, id, true) },
		Adopted: func(ctx context.Context, in objects.Store) bool { return g.errAdoptedIn(ctx, in) != nil },
	}}, places...)
	return nil
}

// emptyFormer removes the objects that crashes have left in stores that the volume has left.
func (g *Gateway) emptyFormer(ctx context.Context) {
	for i := range g.Record.FormerStores {
		f := &g.Record.FormerStores[i]
		if f.Emptied {
			continue
		}
		p, err := g.openPlace(ctx, &openapi.VolumeStore{StoreID: f.StoreID, URL: f.URL}, true)
		if err == nil {
			g.store.Empty(p)
		}
	}
}

// openPlace opens one of the volume's stores. With later, a store that can't be reached now is opened later: the volume may not need it.
func (g *Gateway) openPlace(ctx context.Context, at *openapi.VolumeStore, later bool) (move.Place, error) {
	id, ok := format.ParseID(at.StoreID)
	if !ok {
		return move.Place{}, fmt.Errorf("a store of volume %s has the ID %q, which is no UUID", g.Record.Name, at.StoreID)
	}
	if at.URL != apicall.ClusterStore && g.o.endRepair != nil {
		return move.Place{ID: id, Store: move.Later(errNotForAgents, g.notForAgents)}, nil
	}
	if err := g.MayUse(at.URL); err != nil {
		return move.Place{}, err
	}
	if at.URL != apicall.ClusterStore {
		open := func(ctx context.Context) (objects.Store, error) { return OpenStoreAt(ctx, &g.Record, at) }
		store, err := open(ctx)
		if err != nil && later {
			g.Logger.Warn("a store of the volume, which is being moved or was, can't be opened yet; retrying", "store", at.URL, "err", err)
			store, err = move.Later(err, open), nil
		}
		return move.Place{ID: id, Store: store}, err
	}
	o := mirror.Options{Logger: g.Logger, Grace: g.grace(), Rate: int(g.CopyRate), Lost: g.lost, Guests: &g.latency}
	o.Confirm = func(ctx context.Context) error { return g.writer.Confirm(ctx) } // the log is opened after the stores
	o.ListsAll = g.Record.Adopting
	if g.o.Recovery != nil {
		o.GiveUp = g.o.Recovery.giveUpCopies(g)
	}
	store, c, err := g.openCopies(ctx, g.Record.VolumeID, o)
	if err != nil {
		return move.Place{}, err
	}
	if g.copies = append(g.copies, c); g.who != (control.Gateway{}) {
		c.Serve(g.who)
	}
	return move.Place{ID: id, Store: store, Kept: true}, nil
}

// lost raises the alarm for an object with blocks that no copy can read.
func (g *Gateway) lost(object string, why error) {
	if vol := g.opened.Load(); vol != nil {
		vol.Lost(object, why)
	}
}

// own returns the volume's copies on the daemons' disks, or nil if it is elsewhere.
func (g *Gateway) own() *spread.Store {
	m, _ := g.store.Current().Store.(*spread.Store)
	return m
}

// isTight reports whether the volume has a copy on a store disk that is so full that garbage gives way to data.
func (g *Gateway) isTight() bool {
	own := g.own()
	return own != nil && own.IsTight()
}

// isDegraded reports whether one of the volume's copies on the store disks is unavailable or being filled.
func (g *Gateway) isDegraded() bool {
	own := g.own()
	return own != nil && own.IsDegraded()
}

// turn is a pace.Ask for the volume's store disks.
func (g *Gateway) turn(ctx context.Context, took time.Duration) time.Duration {
	if own := g.own(); own != nil {
		return own.Turn(ctx, took)
	}
	return 0
}

// follow moves the volume to the last store in its record. It is called when a client has changed that record.
func (g *Gateway) follow(ctx context.Context) error {
	settled := len(g.store.Stores()) == 1 // if so, the record has every arrival of this gateway
	now, err := g.Find(ctx, g.Record.VolumeID)
	if err != nil {
		return err
	}
	if settled && len(now.Stores) > 1 && now.Stores[1].StoreID == g.store.Current().ID.String() { // the task of the move itself was lost
		p, err := g.openPlace(ctx, &now.Stores[0], true)
		if err == nil {
			g.store.Abandon(p)
		}
		return err
	}
	p, err := g.openPlace(ctx, &now.Stores[len(now.Stores)-1], false)
	if err != nil {
		return err
	}
	return g.store.MoveTo(p)
}

// Copying returns the progress of a move, or else of the rebuild of an incomplete copy.
func (g *Gateway) Copying() mirror.Progress {
	if p := g.store.Progress(); p.Moving {
		return mirror.Progress{Bytes: p.Bytes, Left: p.Left, Err: p.Err}
	}
	if own := g.own(); own != nil {
		return own.Progress()
	}
	return mirror.Progress{}
}

// IsMoving reports whether the volume still has work to do for a move to another store. It returns
// false once the volume has arrived, if the former store can't be emptied now.
func (g *Gateway) IsMoving() bool {
	p := g.store.Progress()
	return p.Moving && (p.Err == nil || len(g.store.Stores()) > 1)
}
