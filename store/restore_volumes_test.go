package store

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/view"
)

// differs returns an error unless a volume is reconciled, and has differences of these kinds.
func differs(s *Store, v *Volume, want string) error {
	now, _ := s.View().Volume(v.VolumeID)
	var kinds []string
	for _, d := range now.Differences {
		kinds = append(kinds, d.Kind)
	}
	return errors.Join(equal("unreconciled", now.Unreconciled, false), equal("the differences", strings.Join(kinds, " "), want))
}

func TestOnlyAUserSettlesADifference(t *testing.T) {
	t.Parallel()
	c := serveOnH1(t)
	c.restore()
	c.report(1, false)
	ctx, s, v := t.Context(), c.s, c.v
	elsewhere := VolumeStore{StoreID: uuid.NewString(), URL: "file:///elsewhere"}
	c.must(answered(s.DeleteVolume(ctx, v.Name, 0, false), ErrConflict), answered(s.MoveVolume(ctx, v.Name, elsewhere), ErrConflict), differs(s, makeVolume(t, s), ""))

	found := StoredVolume{Name: "later", BlockSize: 4096, Ownership: Ownership{Owner: "alice"}}
	c.must(s.ReconcileVolume(ctx, v.Name, found), s.ReconcileVolume(ctx, v.Name, StoredVolume{}), differs(s, v, "name block-size owner"))
	c.must(answered(s.DeleteVolume(ctx, v.Name, 0, false), ErrConflict), answered(s.DeleteSnapshot(ctx, v.Name, "s"), ErrConflict))

	// The user keeps the restored values, and the description has not followed yet.
	c.must(s.RenameVolume(ctx, v.Name, v.Name), s.SetBlockSize(ctx, v.Name, v.BlockSize), s.SetLogOwner(ctx, v.Log.LogID, Ownership{Groups: []string{}}, 0))
	c.must(s.ReconcileVolume(ctx, v.Name, found), differs(s, v, ""), s.DeleteVolume(ctx, v.Name, 0, false))
}

func TestUnknownClonesProtectTheirOrigin(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), shared.store
	v, holds := makeVolume(t, s), make([]Hold, 200) // more than one transaction takes
	for i := range holds {
		holds[i] = Hold{CloneID: uuid.NewString(), SnapshotID: uuid.NewString(), Snapshot: "gold"}
	}
	for _, n := range []int{200, 1} {
		err := errors.Join(s.ReconcileVolume(ctx, v.Name, StoredVolume{Holds: holds[:n]}),
			differs(s, v, strings.TrimSpace(strings.Repeat("clone ", n))), answered(s.DeleteVolume(ctx, v.Name, 0, false), ErrConflict))
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(s.ReconcileVolume(ctx, v.Name, StoredVolume{}), s.DeleteVolume(ctx, v.Name, 0, false)); err != nil {
		t.Errorf("when the clones are gone: %v", err)
	}
}

func TestOnlyTheNewestWriterRegistersAgain(t *testing.T) {
	t.Parallel()
	c := serveOnH1(t)
	c.restore()
	register := func(epoch uint64) error {
		w := WriterRef{Log: c.v.Log.LogID, WriterID: uuid.NewString(), Epoch: epoch, Nonce: "0123456789abcdef"}
		if err := c.s.RegisterWriter(t.Context(), w, OpenLogRequest{Name: view.GatewayName, Host: "h2"}); err != nil {
			return err
		}
		_, err := c.s.Renew(t.Context(), w)
		return err
	}
	c.must(answered(register(4), ErrEpochAhead))
	c.report(4, true)
	c.must(answered(register(3), ErrEpochAhead), answered(register(5), ErrEpochAhead), equal("unknown writers", len(c.s.View().UnknownWriters()), 1))
	c.must(register(4), equal("unknown writers", len(c.s.View().UnknownWriters()), 0), answered(register(4), ErrSuperseded))
	c.must(c.hasTenure(hostlist.Tenure{Epoch: 4, Restored: true}))
}
