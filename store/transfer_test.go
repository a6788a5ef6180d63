package store

import (
	"context"
	"errors"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
)

// stageTransfer returns the calls for one download of a served volume, and a check of the key of its owner.
func stageTransfer(t *testing.T, s *Store) (offer func(context.Context, *Store) error, accept func(context.Context, *Store, string) error, ownedBy func(string) error) {
	t.Helper()
	v, w := servedVolume(t, s)
	id := uuid.NewString()
	offer = func(ctx context.Context, s *Store) error {
		return s.putTransfer(ctx, schema.PrefixTransfers+id, &schema.TransferRecord{Header: schema.NewHeader(), Transfer: Transfer{VolumeID: v.VolumeID, Urgent: true}})
	}
	accept = func(ctx context.Context, by *Store, key string) error {
		if err := by.view.WaitRevision(ctx, s.view.Revision()); err != nil {
			return err
		}
		_, err := by.AcceptTransfer(ctx, TransferTaker{VolumeID: v.VolumeID, WriterID: w.WriterID}, id, "127.0.0.1:1", key)
		return err
	}
	return offer, accept, func(key string) error {
		rec, _ := recordOf[schema.TransferRecord](t, schema.PrefixTransfers+id)
		return equal("the first owner stays", rec != nil && rec.Owner != nil && rec.Owner.Key == key, true)
	}
}

func transferRaces() []race {
	s := shared.store
	return []race{
		{"OfferTransfer", "accepted before a repetition", schema.TableTransfers, func(t *testing.T, p *plan) error {
			offer, accept, ownedBy := stageTransfer(t, s)
			p.before = func() error { return errors.Join(offer(t.Context(), s), accept(t.Context(), s, "first")) }
			return errors.Join(offer(p.in(t.Context()), shared.edges), ownedBy("first"))
		}},
		{"AcceptTransfer", "accepted by another owner meanwhile", schema.TableTransfers, func(t *testing.T, p *plan) error {
			offer, accept, ownedBy := stageTransfer(t, s)
			if err := offer(t.Context(), s); err != nil {
				t.Fatal(err)
			}
			p.before = func() error { return accept(t.Context(), s, "first") }
			return errors.Join(accept(p.in(t.Context()), shared.edges, "second"), ownedBy("first"))
		}},
	}
}

func lostOfTransfers() []lostAnswer {
	return []lostAnswer{
		{action: "OfferTransfer", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			offer, accept, ownedBy := stageTransfer(t, s)
			return func(ctx context.Context, s *Store) (any, error) { return nil, offer(ctx, s) },
				func() error { return errors.Join(accept(t.Context(), s, "first"), ownedBy("first")) }
		}},
		{action: "AcceptTransfer", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			offer, accept, ownedBy := stageTransfer(t, s)
			if err := offer(t.Context(), s); err != nil {
				t.Fatal(err)
			}
			return func(ctx context.Context, s *Store) (any, error) { return nil, accept(ctx, s, "first") }, func() error { return ownedBy("first") }
		}},
	}
}

// Each gateway waits for downloads, so a server would keep an entry for each volume that was ever served.
func TestViewForgetsTheTransferWaitsOfADeletedVolume(t *testing.T) {
	t.Parallel()
	v, id := newView(0).show(newTables()), uuid.NewString()
	v.t.volumeRow(id)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if v.NextTransfer(ended, TransferTaker{VolumeID: id}); len(v.t.Waits) != 1 {
		t.Fatalf("the view has the waits %v", v.t.Waits)
	}
	if v.t.removeVolume(id); len(v.t.Waits) != 0 {
		t.Errorf("the view has the waits %v after the deletion", v.t.Waits)
	}
}
