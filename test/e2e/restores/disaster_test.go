package restores

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/test/e2e"
)

// etcd is lost and yesterday's copy is put in its place, in the ways that people
// do it. Between the copy and the loss the cluster has worked: everything that etcd
// then knew nothing of is found again, or told.
func TestDisaster(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Run("a snapshot restored under a token of its own", func(t *testing.T) {
		t.Parallel()
		s := e2e.NewSite(t, e2e.ShortLease, 5)
		disaster(s,
			func(copied string) { s.Tool("etcdctl", "--endpoints", s.Endpoints()[0], "snapshot", "save", copied) },
			func(copied string) {
				m := s.Etcd()[0]
				s.OK(m.Kill())
				s.RemoveAll(m.Dir)
				s.Tool("etcdutl", "snapshot", "restore", copied, "--name", "etcd1", "--data-dir", m.Dir,
					"--initial-cluster", "etcd1="+m.Peer, "--initial-advertise-peer-urls", m.Peer,
					"--initial-cluster-token", "graven-restored-2026-01-31")
			})
	})
	t.Run("a copied data folder", func(t *testing.T) {
		t.Parallel()
		s := e2e.NewSite(t, e2e.ShortLease, 5)
		disaster(s, s.CopyEtcd, s.PutEtcdBack)
	})
	// The servers have heard nothing of what is lost, and the daemons have.
	t.Run("a copied data folder and new servers", func(t *testing.T) {
		t.Parallel()
		s := e2e.NewSite(t, e2e.ShortLease, 5)
		disaster(s, s.CopyEtcd, func(copied string) {
			s.PutEtcdBack(copied)
			for _, srv := range s.Servers() {
				s.OK(srv.Kill())
				s.OK(srv.Start())
			}
		})
		for _, e := range s.Journal("etcd-restored") {
			if !strings.Contains(e.Detail, "daemon "+e.DaemonID+" has a watermark") {
				t.Errorf("it was not a daemon that knew: %+v", e)
			}
		}
	})
}

// firstEpochOfLife is the first epoch of a cluster's second life.
const firstEpochOfLife = 1 << 40

func disaster(s *e2e.Site, backUp, restore func(copied string)) {
	t := s.T
	t.Helper()
	kept, replaced, deleted := s.Create("kept"), s.Create("replaced"), s.Create("deleted")
	open, unopened := s.Create("open"), s.Create("unopened")
	s.Create("never")
	for _, name := range []string{"kept", "replaced", "deleted", "open"} {
		s.Append(name, "before 1", "before 2")
	}
	copied := filepath.Join(s.Dir(), "yesterday")
	backUp(copied)
	for _, srv := range s.Servers() {
		s.OK(srv.Ready(s.Ctx()))
	}
	s.Up()

	// What the copy knows nothing of.
	old := s.Append("kept", "after 1")
	old = max(old, s.Append("kept", "after 2"))
	s.Append("unopened", "after 1")
	from := replaced.Replicas[0].DaemonID
	s.Graven("log", "replace", "replaced", "--from", from)
	s.Append("replaced", "after 1")
	now := s.Show().Log("replaced")
	removeLog(s, "deleted")
	removeLog(s, "never")
	unknown := s.Create("unknown")
	s.Append("unknown", "after 1")
	live := s.Writer("open") // through everything
	s.Write(live, "after 1")
	s.Until("the regions of the deleted log are gone", func() bool {
		return s.Status().Bytes.Condemned == 0
	})
	again := s.Agents()[4] // one that starts again since the copy
	s.OK(again.Stop())
	s.OK(again.Start())
	s.Up()

	restored := time.Now()
	restore(copied)
	s.Write(live, "while etcd is away")
	s.OK(s.StartEtcd(s.Ctx()))
	for _, srv := range s.Servers() {
		s.OK(srv.Ready(s.Ctx()))
	}
	s.Until("the restore is in the journal, once", func() bool { return len(s.Journal("etcd-restored")) == 1 })
	for _, a := range s.Agents() { // the copy may show it as up
		s.Until(a.ID+" has registered anew", func() bool {
			return s.Show().Daemon(a.ID).RegisteredAt.After(restored)
		})
	}
	s.Up()

	// Nothing acknowledged is lost, and no epoch comes again.
	if epoch := s.Holds("kept", "before 1", "before 2", "after 1", "after 2"); epoch < firstEpochOfLife || old >= firstEpochOfLife {
		t.Errorf("opened in epoch %d after the restore, in %d before", epoch, old)
	}
	s.Holds("unopened", "after 1")
	adopted(s, replaced, now)
	s.Write(live, "after the restore")
	s.Holds("open", "before 1", "before 2", "after 1", "while etcd is away", "after the restore")
	if _, err := live.Append(s.Ctx(), format.Record{Payload: []byte("too late")}); err == nil {
		t.Error("the writer of before was not fenced by the open")
	}

	reconciled(s, deleted, unknown, kept, open, unopened, replaced)
}

// adopted is the log whose replica was replaced since the copy. Its record named
// the set of before; the daemons know better, and say so when they register. The
// open goes on with the newer set, with all that was acknowledged, and every byte
// is in the books again.
func adopted(s *e2e.Site, before, after openapi.Log) {
	t := s.T
	t.Helper()
	s.Holds("replaced", "before 1", "before 2", "after 1")
	now := s.Show().Log("replaced")
	if now.SetVersion != after.SetVersion || !slices.Equal(idsOf(now), idsOf(after)) {
		t.Errorf("opened with set version %d %v, it had %d %v", now.SetVersion, idsOf(now), after.SetVersion, idsOf(after))
	}
	s.Append("replaced", "after the restore")
	s.Until("all replicas of the newer set are found", func() bool {
		return !slices.ContainsFunc(s.Show().Log("replaced").Replicas, func(r openapi.Replica) bool { return r.Missing })
	})
	newer := idsOf(after)
	newer = slices.DeleteFunc(newer, func(id string) bool { return slices.Contains(idsOf(before), id) })
	for _, r := range after.Replicas {
		if !slices.Contains(newer, r.ReplicaID) {
			continue
		}
		s.Until("the new replica is out of quarantine", func() bool {
			return !slices.Contains(s.Show().Daemon(r.DaemonID).Quarantined, r.ReplicaID)
		})
	}
	s.Graven("log", "recover", "replaced") // what the new replica missed
	s.Until("all replicas of the newer set are copies", func() bool {
		return s.Show().Log("replaced").State == openapi.LogClosed
	})
	s.Graven("log", "verify", "replaced")
}

func idsOf(l openapi.Log) []string {
	var ids []string
	for _, r := range l.Replicas {
		ids = append(ids, r.ReplicaID)
	}
	slices.Sort(ids)
	return ids
}

// removeLog deletes a log, which a daemon may be recovering just now.
func removeLog(s *e2e.Site, log string) {
	s.T.Helper()
	s.Until("log "+log+" is deleted", func() bool {
		_, errs, status := e2e.Run(s.T, nil, "log", "rm", log, "--api", s.API)
		if status != 0 && !strings.Contains(errs, "(log-in-use)") {
			s.T.Fatalf("graven log rm %s: exit status %d\n%s", log, status, errs)
		}
		return status == 0
	})
}

// removeReplica does what only a person may do.
func removeReplica(s *e2e.Site, r openapi.Replica) {
	s.T.Helper()
	a := s.Agent(r.DaemonID)
	s.OK(a.Stop())
	e2e.Must(s.T, "pool", "remove", a.Pool, r.ReplicaID, "--yes")
	s.OK(a.Start())
	s.Up()
}

// exportReplica is what a replica holds, read beside its daemon, which is stopped for it.
func exportReplica(s *e2e.Site, r openapi.Replica) string {
	s.T.Helper()
	a := s.Agent(r.DaemonID)
	s.OK(a.Stop())
	out := e2e.Must(s.T, "pool", "export", a.Pool, r.ReplicaID)
	s.OK(a.Start())
	s.Up()
	return out
}

// reconciled looks at what only a person can put in order: each is shown, and each
// has a way out.
func reconciled(s *e2e.Site, deleted, unknown openapi.Log, present ...openapi.Log) {
	t := s.T
	t.Helper()
	// A log that was deleted since is back in the record, and its replicas are not
	// there: it is shown, never opened empty, and can be deleted again.
	s.Until("the log that was deleted shows as lost", func() bool {
		return slices.Contains(s.Alarms(), openapi.AlarmReplicaMissing)
	})
	short, cancel := context.WithTimeout(s.Ctx(), e2e.ShortLease)
	defer cancel()
	if _, err := replog.Open(short, s.Control, replog.OpenRequest{Log: "deleted", Takeover: true}, replog.Options{}); err == nil {
		t.Error("a log without any replica was opened")
	}
	s.Until("the lease of that attempt is gone", func() bool {
		return s.Show().Log("deleted").Writer == nil
	})
	removeLog(s, "deleted")
	removeLog(s, "never")

	// The replicas of a log that was made since are kept and counted.
	bytes := map[string]int64{}
	for _, r := range unknown.Replicas {
		d := s.Show().Daemon(r.DaemonID)
		if !slices.Contains(d.Quarantined, r.ReplicaID) || d.QuarantinedBytes < unknown.ReplicaBytes {
			t.Errorf("daemon %s does not show the replica of the log that the copy does not know: %v, %d bytes", d.DaemonID, d.Quarantined, d.QuarantinedBytes)
		}
		bytes[d.DaemonID] = d.QuarantinedBytes
	}
	if !slices.Contains(s.Alarms(), openapi.AlarmQuarantine) {
		t.Errorf("no alarm for what is quarantined: %v", s.Alarms())
	}
	s.Until("everything condemned is gone", func() bool {
		return s.Status().Bytes.Condemned == 0
	})

	// A person takes the records out of it, and then the replica away.
	r := unknown.Replicas[0]
	if out := exportReplica(s, r); !strings.Contains(out, "after 1") {
		t.Errorf("export of the quarantined replica: %q", out)
	}
	removeReplica(s, r)
	d := s.Show().Daemon(r.DaemonID)
	if got := bytes[r.DaemonID] - d.QuarantinedBytes; got != unknown.ReplicaBytes {
		t.Errorf("the removed replica gave back %d quarantined bytes of %d", got, unknown.ReplicaBytes)
	}

	// All in all: what is reserved is what the logs' replicas take.
	var list openapi.LogList
	s.OK(json.Unmarshal([]byte(s.Graven("log", "ls", "-o", "json")), &list))
	var want int64
	for _, l := range list.Items {
		want += int64(len(l.Replicas)) * l.ReplicaBytes
	}
	if got := s.Status().Bytes; got.Reserved != want {
		t.Errorf("%d bytes are reserved, the logs' replicas take %d", got.Reserved, want)
	}
	if len(list.Items) != len(present) {
		t.Errorf("%d logs", len(list.Items))
	}
}
