package store

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
)

// After a restore of etcd, the record's complete copies may be old. So no daemon with a copy is given up before a gateway knows which are complete.
func TestDeleteDaemonAfterARestore(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	ds := withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	setBack(t, "other", s)
	r.Writer = ref(open(t, s, v.Log.LogID, asGateway, takeover))
	expire(t, s, schema.PrefixLive+ds[0].DaemonID)
	err := s.DeleteDaemon(t.Context(), ds[0].DaemonID, true, 0)
	if !errors.Is(err, ErrLastCopies) || !strings.Contains(err.Error(), "since etcd was restored") {
		t.Errorf("before a gateway knows: %v", err)
	}
	r.Number, r.Complete = changed(t, s, v, r).Number, []string{v.Copies[1].CopyID}
	changed(t, s, v, r)
	if err := s.DeleteDaemon(t.Context(), ds[0].DaemonID, true, 0); err != nil {
		t.Errorf("when another copy is known to be complete: %v", err)
	}
}

// After a restore of etcd, the copies of a deleted volume may all have moved since the backup. They are found by the reports of their daemons.
func TestRetiredCopiesAfterARestore(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	v, clone, ds := clonedOnDisks(t, s)
	if _, err := s.RetireVolume(t.Context(), v.VolumeID, 0); err != nil {
		t.Fatal(err)
	}
	setBack(t, "other", s)
	r := ChangeCopiesRequest{Writer: ref(open(t, s, clone.Log.LogID, asGateway, takeover))}
	if set := changed(t, s, clone, r); !changed(t, s, clone, ChangeCopiesRequest{
		Writer: r.Writer, Number: set.Number,
		Complete: copies.IDsOfCopies(set.Copies),
	}).Copies[0].Complete {
		t.Fatal("the clone's own copies are not complete")
	}
	moved := uuid.NewString()
	d := withDisks(t, s, 1)[0]
	d.Copies = []StoredCopy{{CopyID: moved, VolumeID: v.VolumeID}, {CopyID: uuid.NewString(), VolumeID: uuid.NewString()}}
	report(t, s, d)
	set := changed(t, s, v, r)
	if len(set.Copies) != 3 || set.Copies[2].CopyID != moved || set.Copies[2].Complete {
		t.Fatalf("found: %+v", set.Copies)
	}
	expire(t, s, schema.PrefixLive+ds[0].DaemonID)
	if err := s.DeleteDaemon(t.Context(), ds[0].DaemonID, true, 0); err != nil {
		t.Errorf("one of the other copies is lost for good: %v", err)
	}
	r.Number, r.Complete = set.Number, []string{moved}
	if set = changed(t, s, v, r); !set.Copies[2].Complete {
		t.Errorf("in the end: %+v", set.Copies)
	}
}

// An agent may complete the copies, and then fail to reconcile the volume.
func TestAgentIsAskedUntilAVolumeIsReconciled(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	ds := withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	setBack(t, "other", s)
	r.Writer = ref(open(t, s, v.Log.LogID, asGateway, takeover))
	set := changed(t, s, v, r)
	r.Number, r.Complete = set.Number, copies.IDsOfCopies(set.Copies)
	changed(t, s, v, r)
	check(t, s.CloseLog(t.Context(), r.Writer))
	for i := range ds {
		ds[i].Incarnation = daemonOf(t, s, ds[i].DaemonID).Incarnation
		for _, c := range set.Copies {
			if c.DaemonID == ds[i].DaemonID {
				ds[i].Copies = []StoredCopy{{CopyID: c.CopyID, VolumeID: v.VolumeID}}
			}
		}
		report(t, s, ds[i])
	}
	asked := func() int { return len(report(t, s, ds[0]).Tend) + len(report(t, s, ds[1]).Tend) }
	check(t, equal("agents that are asked", asked(), 1))
	check(t, s.ReconcileVolume(t.Context(), v.VolumeID, StoredVolume{}))
	check(t, equal("agents that are asked afterwards", asked(), 0))
}
