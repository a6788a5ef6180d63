package store

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// auditedVolume is an idle volume whose two daemons audit their copies.
type auditedVolume struct {
	t  *testing.T
	s  *Store
	v  *Volume
	ds []ReportDiskRequest
}

func newAuditedVolume(t *testing.T, s *Store, last VolumeReport) *auditedVolume {
	t.Helper()
	a := &auditedVolume{t: t, s: s, ds: withDisks(t, s, 2)}
	var r ChangeCopiesRequest
	a.v, r = diskVolume(t, s, a.ds...)
	if err := errors.Join(s.ReportVolume(t.Context(), a.v.VolumeID, r.Writer, last), s.CloseLog(t.Context(), r.Writer)); err != nil {
		t.Fatal(err)
	}
	for i := range a.ds {
		a.ds[i].Audits, a.ds[i].Copies = true, []StoredCopy{{CopyID: a.v.Copies[i].CopyID, VolumeID: a.v.VolumeID, Bytes: 32, Audited: 1}}
		report(t, s, a.ds[i])
	}
	return a
}

// audit has the first daemon do the audit that is asked for, with a result.
func (a *auditedVolume) audit(missing int, bytes int64) CopyAudit {
	a.t.Helper()
	asked := report(a.t, a.s, a.ds[0]).Audit
	if len(asked) != 1 {
		a.t.Fatalf("asked for: %+v", asked)
	}
	c := &a.ds[0].Copies[0]
	c.Audited, c.Missing, c.Damaged, c.MissingSum, c.Bytes = asked[0].Round, missing, missing, int64(missing), bytes
	report(a.t, a.s, a.ds[0])
	return asked[0]
}

func (a *auditedVolume) giveUp(accept bool) error {
	return a.s.GiveUpDaemon(a.t.Context(), a.ds[1].DaemonID, GiveUp{AcceptLoss: accept})
}

func (a *auditedVolume) isTended() bool {
	return slices.ContainsFunc(a.ds, func(d ReportDiskRequest) bool { return slices.Contains(report(a.t, a.s, d).Tend, a.v.VolumeID) })
}

func TestAudits(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{RecoverAfter: time.Nanosecond})
	last := VolumeReport{Checkpoint: "0c", LastSegment: "05", StoredBytes: 32}
	want := func(t *testing.T, what string, err, kind error) {
		t.Helper()
		if !errors.Is(err, kind) {
			t.Fatalf("%s: %v, want %v", what, err, kind)
		}
	}
	t.Run("a copy that lacks objects does not count, and is repaired", func(t *testing.T) {
		a := newAuditedVolume(t, s, last)
		if asked := report(t, s, a.ds[0]).Audit; len(asked) > 0 || a.isTended() {
			t.Fatalf("nothing is due: %+v", asked)
		}
		a.ds[0].Copies[0].Audited = 0
		if asked := a.audit(1, 32); asked.Checkpoint != "0c" || asked.LastSegment != "05" {
			t.Errorf("measured against %+v", asked)
		}
		if !a.isTended() || !slices.ContainsFunc(s.View().WeakCopies(), func(w WeakCopies) bool { return w.VolumeID == a.v.VolumeID }) {
			t.Error("the volume counts as one with two copies")
		}
		a.audit(0, 32)
		if a.isTended() {
			t.Error("the volume is tended after the repair")
		}
	})
	t.Run("what all copies lack can not be repaired", func(t *testing.T) {
		a := newAuditedVolume(t, s, last)
		for i := range a.ds {
			c := &a.ds[i].Copies[0]
			c.Missing, c.Damaged, c.MissingSum = 1, 1, 7
			report(t, s, a.ds[i])
		}
		if a.isTended() {
			t.Error("the volume is opened in vain")
		}
		a.ds[1].Copies[0].MissingSum = 8
		if report(t, s, a.ds[1]); !a.isTended() {
			t.Error("copies that lack different objects are left alone")
		}
	})
	t.Run("a volume that moves elsewhere still needs its copies", func(t *testing.T) {
		a := newAuditedVolume(t, s, last)
		rec, _ := recordIn[schema.VolumeRecord](t, s, schema.PrefixVolumes+a.v.VolumeID)
		rec.Stores = append(rec.Stores, VolumeStore{StoreID: uuid.NewString(), URL: "file:///mnt/store"})
		if _, err := plant(t.Context(), s, txn.Put(schema.PrefixVolumes+a.v.VolumeID, rec)); err != nil {
			t.Fatal(err)
		}
		expire(t, s, schema.PrefixLive+a.ds[1].DaemonID)
		want(t, "before the audit", a.giveUp(false), ErrConflict)
	})
	t.Run("copies of different size are compared once", func(t *testing.T) {
		a := newAuditedVolume(t, s, last)
		if a.ds[0].Copies[0].Bytes = 8; a.isTended() {
			t.Error("a report that is only late has the volume opened")
		}
		if a.ds[0].Copies[0].Audited = time.Now().UnixMilli() + 1; !a.isTended() {
			t.Error("a smaller copy is left alone after its audit")
		}
	})
	t.Run("each attempt to give a daemon up has its own audit", func(t *testing.T) {
		a := newAuditedVolume(t, s, last)
		expire(t, s, schema.PrefixLive+a.ds[1].DaemonID)
		want(t, "before the audit", a.giveUp(false), ErrConflict)
		a.audit(1, 24)
		want(t, "an object is missing", a.giveUp(false), ErrLastCopies)
		a.audit(0, 32)
		want(t, "before the next audit", a.giveUp(false), ErrConflict)
		a.audit(0, 32)
		want(t, "nothing is missing", a.giveUp(false), nil)
	})
	t.Run("an incomplete copy may have what the complete one has lost", func(t *testing.T) {
		a := newAuditedVolume(t, s, last)
		w := ref(open(t, s, a.v.Log.LogID, asGateway))
		changed(t, s, a.v, ChangeCopiesRequest{Writer: w, Number: changed(t, s, a.v, ChangeCopiesRequest{}).Number, Incomplete: []string{a.v.Copies[1].CopyID}})
		expire(t, s, schema.PrefixLive+a.ds[1].DaemonID)
		want(t, "before the audit", a.giveUp(false), ErrConflict)
		a.audit(1, 24)
		want(t, "an object is missing", a.giveUp(false), ErrLastCopies)
		expire(t, s, schema.PrefixLive+a.ds[0].DaemonID)
		want(t, "the complete copy is down, too", a.giveUp(false), ErrLastCopies)
		want(t, "the loss is accepted", a.giveUp(true), nil)
	})
	t.Run("a gateway that names no last segment removes no copy before the audit", func(t *testing.T) {
		a := newAuditedVolume(t, s, VolumeReport{StoredBytes: 32})
		remove := func() error {
			r := ChangeCopiesRequest{Writer: ref(open(t, s, a.v.Log.LogID, asGateway, takeover)), Number: 1, Remove: []string{a.v.Copies[1].CopyID}}
			_, err := s.ChangeCopies(t.Context(), a.v.VolumeID, r)
			return err
		}
		want(t, "before the audit", remove(), ErrConflict)
		a.audit(1, 24)
		want(t, "an object is missing", remove(), ErrConflict)
		a.audit(0, 32)
		want(t, "after the repair", remove(), nil)
	})
	t.Run("a smaller copy is not enough without the last segment", func(t *testing.T) {
		a := newAuditedVolume(t, s, VolumeReport{StoredBytes: 32})
		expire(t, s, schema.PrefixLive+a.ds[1].DaemonID)
		want(t, "before the audit", a.giveUp(false), ErrConflict)
		a.audit(0, 8)
		want(t, "after the audit", a.giveUp(false), ErrLastCopies)
	})
}

// A request that a gateway has made before etcd was restored does not change the restored record, though that has the number which the gateway knew.
func TestChangeFromBeforeARestore(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	v, r := diskVolume(t, s, withDisks(t, s, 2)...)
	setBack(t, "other", s)
	r.Writer, r.Complete = ref(open(t, s, v.Log.LogID, asGateway, takeover)), []string{v.Copies[0].CopyID}
	if _, err := s.ChangeCopies(t.Context(), v.VolumeID, r); !errors.Is(err, ErrConflict) {
		t.Errorf("%v, want a conflict", err)
	}
}
