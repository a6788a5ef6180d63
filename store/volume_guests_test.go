package store

import (
	"errors"
	"testing"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
)

// While the target of a migration has a gateway and the source has none, clients that don't look for guests can't delete the volume or change it.
func TestTargetIsSpared(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	source := ref(open(t, s, v.Log.LogID, onHost("h1", listHost(t, s, v, HostEnter, "h1"), false)))
	h2 := listHost(t, s, v, HostJoin, "h2")
	if err := errors.Join(s.ReportSnapshots(ctx, v.VolumeID, source, listed(1, snapshot("monday"))), answered(s.DeleteVolume(ctx, v.Name, 0, false), ErrLogInUse),
		s.CloseLog(ctx, source), answered(s.DeleteVolume(ctx, v.Name, 0, false), ErrConflict)); err != nil {
		t.Fatal(err)
	}
	c := makeClone(t, s, v)
	w := ref(open(t, s, v.Log.LogID, asCommand))
	err := errors.Join(s.ReportSnapshots(ctx, v.VolumeID, w, result(&SnapshotTask{TaskID: c.VolumeID, Kind: SnapshotHold}, "")), s.CloseLog(ctx, w))
	_, refused := s.RetireVolume(ctx, v.Name, 0)
	err = errors.Join(err, answered(refused, ErrConflict), s.ReleaseHost(ctx, v.Name, h2))
	if _, failed := s.RetireVolume(ctx, v.Name, 0); errors.Join(err, failed) != nil {
		t.Error(err, failed)
	}
}

// Gateways learn that a command has changed the disk until one of them opens the log.
func TestRewritten(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	gateway := onHost("h1", listHost(t, s, v, HostEnter, "h1"), false)
	after := func(what string, want bool, r SnapshotReport, edit ...func(*OpenLogRequest)) {
		t.Helper()
		w := ref(open(t, s, v.Log.LogID, edit...))
		if err := errors.Join(s.ReportSnapshots(ctx, v.VolumeID, w, r), s.CloseLog(ctx, w)); err != nil {
			t.Fatal(err)
		}
		if h, err := s.VolumeHosts(ctx, v.Name, "", nil); err != nil || h.Rewritten != want {
			t.Errorf("after %s: %+v, %v", what, h, err)
		}
	}
	var none SnapshotReport
	rewrites := func(r *OpenLogRequest) { r.Rewrites = true }
	after("a command that leaves the disk alone", false, none, asCommand)
	after("an import", true, none, asCommand, rewrites)
	after("another command", true, none, asCommand)
	after("a gateway", false, none, gateway)
	after("a rollback", true, SnapshotReport{RolledBackTo: "monday"}, asCommand, rewrites)
	if rec, _ := recordOf[schema.LogRecord](t, schema.PrefixLogs+v.Log.LogID); rec.RewrittenIn(rec.Generation + 1) {
		t.Error("it counts after a restore of etcd")
	}
}

// A gateway that asks servers of two releases in turn must get one version from both, or it would never wait.
func TestHostsVersionAcrossReleases(t *testing.T) {
	t.Parallel()
	versionWith := func(socket string, rewritten bool) string {
		list := hostlist.List{Entries: []hostlist.Entry{{ID: "a", Host: "h1", Socket: socket}}}
		h := publicHosts((&records.Hosts{
			Volume: &records.Volume{}, Log: &records.Log{Rec: schema.LogRecord{Rewritten: rewritten}}, List: list,
		}))
		if h.Entries[0].Socket != socket || h.Rewritten != rewritten {
			t.Errorf("the hosts are %+v", h)
		}
		return h.Version
	}
	if before, now := versionWith("", false), versionWith("/run/v1.sock", true); before != now {
		t.Errorf("the versions are %s and %s", before, now)
	}
}
