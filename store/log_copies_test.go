package store

import (
	"errors"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
)

// acked is a log that a writer has opened, with these of its replicas made present, so
// that an ack quorum of them may hold what it acknowledged.
func acked(t *testing.T, s *Store, present ...int) (*Log, *OpenAnswer) {
	t.Helper()
	l := makeLog(t, s)
	a := open(t, s, l.Name)
	r := change(a, 1)
	for _, i := range present {
		r.Present = append(r.Present, l.Replicas[i].ReplicaID)
	}
	if _, err := s.SetReplicas(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	return l, a
}

func giveUp(t *testing.T, s *Store, id string) error {
	t.Helper()
	expire(t, s, schema.PrefixLive+id)
	return s.DeleteDaemon(t.Context(), id, true, 0)
}

// A daemon that lives and was never written to is no copy: without the other one,
// what was acknowledged is on one replica only.
func TestADaemonIsNotLostWhileAnotherWasNeverFilled(t *testing.T) {
	t.Parallel()
	s := shared.store
	l, a := acked(t, s, 0, 1)
	if err := s.CloseLog(t.Context(), ref(a)); err != nil {
		t.Fatal(err)
	}
	if err := giveUp(t, s, l.Replicas[1].DaemonID); !errors.Is(err, ErrLastCopies) {
		t.Errorf("the second of two copies was given up: %v", err)
	}
	if _, there := s.View().Daemon(l.Replicas[1].DaemonID); !there {
		t.Error("it is gone")
	}
}

// tellsOf sends what a daemon says of its replica, at once.
func tellsOf(t *testing.T, s *Store, l *Log, i int, edit func(r *ReplicaSummary)) {
	t.Helper()
	r := ReplicaSummary{ReplicaID: l.Replicas[i].ReplicaID, LogID: l.LogID, Bytes: l.ReplicaBytes, Epoch: 1}
	edit(&r)
	_, err := s.Heartbeat(t.Context(), HeartbeatRequest{
		DaemonID: l.Replicas[i].DaemonID, Incarnation: 1, Free: 1 << 20, Replicas: []ReplicaSummary{r},
	})
	if err != nil {
		t.Fatal(err)
	}
}

func durable(lsn uint64) func(*ReplicaSummary) {
	return func(r *ReplicaSummary) { r.DurableLSN, r.TailLSN = lsn, lsn }
}

// lacking is what each replica lacks, after the view has all that etcd has.
func lacking(t *testing.T, s *Store, l *Log) (LogState, [3]Lack) {
	t.Helper()
	if err := s.view.WaitRevision(t.Context(), etcdRevision(t, s)); err != nil {
		t.Fatal(err)
	}
	now, _ := s.View().Log(l.LogID)
	return now.State, [3]Lack{now.Replicas[0].Lacks, now.Replicas[1].Lacks, now.Replicas[2].Lacks}
}

// What each replica lacks, and the state that follows, through all that may become of
// a log. The first two replicas are present where nothing else is said.
func TestWhatAReplicaLacks(t *testing.T) {
	t.Parallel()
	s := shared.store
	closes := func(t *testing.T, l *Log, a *OpenAnswer, copies ...int) {
		w := ref(a)
		for _, i := range copies {
			w.Copies = append(w.Copies, l.Replicas[i].ReplicaID)
		}
		if err := s.CloseLog(t.Context(), w); err != nil {
			t.Fatal(err)
		}
	}
	says := func(t *testing.T, l *Log, a *OpenAnswer, copies ...int) {
		w := ref(a)
		for _, i := range copies {
			w.Copies = append(w.Copies, l.Replicas[i].ReplicaID)
		}
		if _, err := s.Renew(t.Context(), w); err != nil {
			t.Fatal(err)
		}
	}
	vanishes := func(t *testing.T, l *Log) { expire(t, s, schema.PrefixWriters+l.LogID) }
	dies := func(t *testing.T, l *Log, i int) { expire(t, s, schema.PrefixLive+l.Replicas[i].DaemonID) }
	for _, tc := range []struct {
		name    string
		present []int
		do      func(t *testing.T, l *Log, a *OpenAnswer)
		state   LogState
		lacks   [3]Lack
	}{
		{"no ack quorum is present yet", []int{0}, func(*testing.T, *Log, *OpenAnswer) {}, LogOpen, [3]Lack{}},
		{"one was never filled", []int{0, 1}, func(*testing.T, *Log, *OpenAnswer) {}, LogDegraded, [3]Lack{2: LackAll}},
		{"one was never filled and another dies", []int{0, 1}, func(t *testing.T, l *Log, _ *OpenAnswer) { dies(t, l, 1) }, LogUnavailable, [3]Lack{1: LackDaemon, 2: LackAll}},
		{"the writer says who is behind", []int{0, 1, 2}, func(t *testing.T, l *Log, a *OpenAnswer) { says(t, l, a, 0, 2) }, LogDegraded, [3]Lack{1: LackNewest}},
		{"and that it is not any more", []int{0, 1, 2}, func(t *testing.T, l *Log, a *OpenAnswer) {
			says(t, l, a, 0, 2)
			says(t, l, a, 0, 1, 2)
		}, LogOpen, [3]Lack{}},
		{"reports of different moments", []int{0, 1, 2}, func(t *testing.T, l *Log, _ *OpenAnswer) {
			tellsOf(t, s, l, 0, durable(100))
			tellsOf(t, s, l, 1, durable(900))
			tellsOf(t, s, l, 2, durable(500))
		}, LogOpen, [3]Lack{}},
		{"and before its close", []int{0, 1, 2}, func(t *testing.T, l *Log, a *OpenAnswer) {
			tellsOf(t, s, l, 0, durable(100))
			tellsOf(t, s, l, 1, durable(900))
			closes(t, l, a, 0, 1, 2)
		}, LogClosed, [3]Lack{}},
		{"closed with one behind", []int{0, 1, 2}, func(t *testing.T, l *Log, a *OpenAnswer) { closes(t, l, a, 0, 2) }, LogDegraded, [3]Lack{1: LackNewest}},
		{"and opened by another", []int{0, 1, 2}, func(t *testing.T, l *Log, a *OpenAnswer) {
			closes(t, l, a, 0, 2)
			open(t, s, l.LogID)
		}, LogDegraded, [3]Lack{1: LackNewest}},
		{"a reader that does not reach all", []int{0, 1, 2}, func(t *testing.T, l *Log, a *OpenAnswer) {
			closes(t, l, a, 0, 2)
			reader := open(t, s, l.LogID)
			w := ref(reader)
			w.Copies, w.Untouched = []string{l.Replicas[0].ReplicaID}, true
			if err := s.CloseLog(t.Context(), w); err != nil {
				t.Fatal(err)
			}
		}, LogDegraded, [3]Lack{1: LackNewest}},
		{"such a reader behind one that vanished", []int{0, 1, 2}, func(t *testing.T, l *Log, _ *OpenAnswer) {
			vanishes(t, l)
			reader := open(t, s, l.LogID)
			w := ref(reader)
			w.Copies, w.Untouched = []string{l.Replicas[0].ReplicaID, l.Replicas[2].ReplicaID}, true
			if err := s.CloseLog(t.Context(), w); err != nil {
				t.Fatal(err)
			}
		}, LogDegraded, [3]Lack{1: LackNewest}},
		{"closed without a word", []int{0, 1, 2}, func(t *testing.T, l *Log, a *OpenAnswer) {
			tellsOf(t, s, l, 0, durable(900))
			tellsOf(t, s, l, 1, durable(100))
			tellsOf(t, s, l, 2, durable(900))
			closes(t, l, a)
		}, LogDegraded, [3]Lack{1: LackNewest}},
		{"the writer vanished and left an uneven tail", []int{0, 1, 2}, func(t *testing.T, l *Log, _ *OpenAnswer) {
			tellsOf(t, s, l, 0, durable(920)) // nobody else has the last record
			tellsOf(t, s, l, 1, durable(900))
			tellsOf(t, s, l, 2, durable(900))
			vanishes(t, l)
		}, LogClosed, [3]Lack{}},
		{"and one that may have acknowledged it is away", []int{0, 1, 2}, func(t *testing.T, l *Log, _ *OpenAnswer) {
			tellsOf(t, s, l, 0, durable(920))
			tellsOf(t, s, l, 1, durable(900))
			vanishes(t, l)
			dies(t, l, 2)
		}, LogUnavailable, [3]Lack{1: LackNewest, 2: LackDaemon}},
		{"a longer tail of an older epoch", []int{0, 1, 2}, func(t *testing.T, l *Log, _ *OpenAnswer) {
			open(t, s, l.LogID, takeover)
			newer := func(r *ReplicaSummary) { r.Epoch, r.DurableLSN = 2, 900 }
			tellsOf(t, s, l, 0, durable(5000))
			tellsOf(t, s, l, 1, newer)
			tellsOf(t, s, l, 2, newer)
			vanishes(t, l)
		}, LogDegraded, [3]Lack{0: LackNewest}},
		{"the writer vanished after its word", []int{0, 1, 2}, func(t *testing.T, l *Log, a *OpenAnswer) {
			says(t, l, a, 0, 2)
			vanishes(t, l)
		}, LogDegraded, [3]Lack{1: LackNewest}},
		{"an address that fails", []int{0, 1, 2}, func(t *testing.T, l *Log, _ *OpenAnswer) {
			_, err := s.Heartbeat(t.Context(), HeartbeatRequest{DaemonID: l.Replicas[1].DaemonID, Incarnation: 1, Health: Health{Status: "unreachable"}})
			if err != nil {
				t.Fatal(err)
			}
		}, LogDegraded, [3]Lack{1: LackReach}},
		{"one has lost something", []int{0, 1, 2}, func(t *testing.T, l *Log, _ *OpenAnswer) {
			tellsOf(t, s, l, 1, func(r *ReplicaSummary) { r.Suspect = true })
		}, LogDegraded, [3]Lack{1: LackRecords}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			l, a := acked(t, s, tc.present...)
			tc.do(t, l, a)
			if state, lacks := lacking(t, s, l); state != tc.state || lacks != tc.lacks {
				t.Errorf("%s, lacking %q; want %s, %q", state, lacks, tc.state, tc.lacks)
			}
		})
	}
}

// An etcd that was restored to before a log's first open knows nothing of what its
// replicas hold; they do.
func TestADaemonIsNotLostWhereTheRecordIsOlderThanItsReplicas(t *testing.T) {
	t.Parallel()
	s := shared.store
	l := makeLog(t, s)
	for i := range 2 {
		tellsOf(t, s, l, i, func(r *ReplicaSummary) { r.Epoch, r.DurableLSN = 7, 900 })
	}
	if err := giveUp(t, s, l.Replicas[1].DaemonID); !errors.Is(err, ErrLastCopies) {
		t.Errorf("the second of two copies was given up: %v", err)
	}
}

// Under a writer, positions are recorded now and then; when the last word is missing they
// are needed, and come with the next heartbeat.
func TestReportsThatAreComparedAreRecordedAtOnce(t *testing.T) {
	t.Parallel()
	s := shared.store // which has the usual time between two records, half a minute
	l, _ := acked(t, s, 0, 1, 2)
	at := func() uint64 {
		lacking(t, s, l)
		now, _ := s.View().Log(l.LogID)
		return now.Replicas[0].Reported.DurableLSN
	}
	tellsOf(t, s, l, 0, durable(100))
	tellsOf(t, s, l, 0, durable(200))
	if got := at(); got != 100 {
		t.Errorf("durable to %d is recorded while a writer lives, want 100", got)
	}
	expire(t, s, schema.PrefixWriters+l.LogID)
	tellsOf(t, s, l, 0, durable(200))
	if got := at(); got != 200 {
		t.Errorf("durable to %d is recorded after it has vanished, want 200", got)
	}
}
