package store

import (
	"context"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// preparedHandover returns a served volume and its open successor. PrepareHandover would raise the schema version of
// the cluster that all tests share.
func preparedHandover(t *testing.T, s *Store) (h Handover, next WriterRef) {
	t.Helper()
	v, r := makeVolume(t, s), newLogReq(t, s)
	h = Handover{Volume: v.VolumeID, Writer: ref(open(t, s, v.Log.LogID, asGateway))}
	r.Name = "l" + uuid.NewString()
	l, err := s.CreateLog(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	stored, err := s.records.ReadLog(t.Context(), l.LogID)
	if err != nil {
		t.Fatal(err)
	}
	rec := &stored.Rec
	rec.Succeeds, rec.EpochsFrom = v.Log.LogID, h.Writer.Epoch
	check(t, s.db.Run(t.Context(), "prepare", func(ctx context.Context, tx *txn.Txn) error {
		tx.Put(schema.PrefixLogs+l.LogID, *rec)
		return tx.Commit(ctx)
	}))
	return h, ref(open(t, s, l.LogID))
}

func TestCommitHandover(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	h, next := preparedHandover(t, shared.store)
	_, foreign := preparedHandover(t, shared.store)
	check(t, answered(s.CommitHandover(ctx, h, foreign), ErrPrecondition),
		answered(s.CommitHandover(newTenant(t, QuotaOwner, QuotaAmount{}).ctx, h, next), ErrForeignLog),
		s.CommitHandover(ctx, h, next), s.CommitHandover(ctx, h, next),
		answered(s.AbortHandover(ctx, h), ErrPrecondition))

	v, _ := s.View().Volume(h.Volume)
	check(t, equal("the log", v.Log.LogID, next.Log), equal("the state", v.State, VolumeServed),
		answered(s.ReportVolume(ctx, v.Name, h.Writer, VolumeReport{}), ErrSuperseded),
		equal("the next epoch", open(t, s, v.Log.Name, asGateway, takeover).Epoch, h.Writer.Epoch+2))
}

func handoverRaces() []race {
	refused := func(t *testing.T, p *plan, h Handover, next WriterRef) error {
		return answered(shared.edges.CommitHandover(p.in(t.Context()), h, next), ErrSuperseded)
	}
	return []race{
		{"DeleteLog", "by a handover whose volume is opened", "", func(t *testing.T, p *plan) error {
			h, next := preparedHandover(t, shared.store)
			p.before = opened(t, h.Writer.Log, asGateway, takeover)
			return refused(t, p, h, next)
		}},
		{"DeleteLog", "by a handover whose successor is opened", "", func(t *testing.T, p *plan) error {
			h, next := preparedHandover(t, shared.store)
			p.before = opened(t, next.Log, takeover)
			return refused(t, p, h, next)
		}},
	}
}
