package store

import (
	"errors"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// A number that a client sends can't use up a log's epochs: neither one that is out
// of reach, nor many that are not.
func TestMinEpochIsBounded(t *testing.T) {
	t.Parallel()
	s := shared.store
	l := makeLog(t, s)
	for _, least := range []uint64{
		MaxEpoch, MaxEpoch - 1, 1 << 52, (forgottenGenerations + 1) << view.GenerationShift,
	} {
		_, err := s.OpenLog(t.Context(), OpenLogRequest{Log: l.Name, MinEpoch: least})
		var e *InvalidError
		if !errors.As(err, &e) || e.Field != "min_epoch" {
			t.Errorf("min_epoch %d: %v", least, err)
		}
	}
	if a := open(t, s, l.Name); a.Epoch != 1 {
		t.Errorf("epoch %d after refusals", a.Epoch)
	}
	// What a restored etcd may have forgotten is believed.
	highest := uint64(forgottenGenerations<<view.GenerationShift) + MaxEpochJump
	for _, least := range []uint64{1 + MaxEpochJump, 3<<view.GenerationShift + 5, highest} {
		if a := open(t, s, l.Name, func(r *OpenLogRequest) { r.Takeover, r.MinEpoch = true, least }); a.Epoch != least {
			t.Errorf("min_epoch %d: epoch %d", least, a.Epoch)
		}
	}
	if a := open(t, s, l.Name, func(r *OpenLogRequest) { r.Takeover = true }); a.Epoch != highest+1 {
		t.Errorf("the open after: epoch %d", a.Epoch)
	}
}

// atTheEnd makes a log's record that of one whose epochs were used up.
func atTheEnd(t *testing.T, s *Store, logID string, epoch uint64) {
	t.Helper()
	rec, _ := recordIn[schema.LogRecord](t, s, schema.PrefixLogs+logID)
	rec.Epoch = epoch
	if _, err := plant(t.Context(), s, txn.Put(schema.PrefixLogs+logID, rec)); err != nil {
		t.Fatal(err)
	}
}

// A record at the end of the epochs goes back to what the replicas have promised.
func TestALogComesBackFromTheLastEpoch(t *testing.T) {
	t.Parallel()
	s := shared.store
	for _, epoch := range []uint64{MaxEpoch, MaxEpoch - 1000} {
		p := newPatient(t, s, 0)
		atTheEnd(t, s, p.LogID, epoch)
		a := open(t, s, p.Name) // as one that no replica has heard of
		if a.Epoch <= unfencedEpochs || a.Epoch > 2*unfencedEpochs {
			t.Errorf("from epoch %d, without promises: %d", epoch, a.Epoch)
		}
		if err := s.CloseLog(t.Context(), ref(a)); err != nil {
			t.Fatal(err)
		}
		const promised = 5 << view.GenerationShift
		r := p.Replicas[1]
		if _, err := s.Heartbeat(t.Context(), HeartbeatRequest{
			DaemonID: r.DaemonID, Incarnation: 1, Free: 1 << 29,
			Replicas: []ReplicaSummary{{ReplicaID: r.ReplicaID, LogID: p.LogID, Bytes: p.ReplicaBytes, Epoch: promised}},
		}); err != nil {
			t.Fatal(err)
		}
		atTheEnd(t, s, p.LogID, epoch)
		if a := open(t, s, p.Name); a.Epoch <= promised+unfencedEpochs || a.Epoch > promised+2*unfencedEpochs {
			t.Errorf("from epoch %d, with a promise of %d: %d", epoch, uint64(promised), a.Epoch)
		}
	}
}

func TestNextEpoch(t *testing.T) {
	t.Parallel()
	const last = MaxLife << view.GenerationShift
	for _, c := range []struct {
		name                  string
		recorded, life, least uint64
		promised              view.Promises
		want                  uint64 // 0: refused
		kind                  error
	}{
		{name: "the next one", recorded: 7, want: 8},
		{name: "in a new life", recorded: 7, life: 3, want: 3 << view.GenerationShift},
		{name: "a promise that the record has forgotten", recorded: 7, least: 10, want: 10},
		{
			name: "a promise of a life that nobody knows of", recorded: 7, life: 1, least: 9<<view.GenerationShift + 1,
			want: 9<<view.GenerationShift + 1,
		},
		{
			name: "a promise that a daemon has told of", recorded: 7, least: 4000<<view.GenerationShift + 1,
			promised: view.Promises{Epoch: 4000 << view.GenerationShift}, want: 4000<<view.GenerationShift + 1,
		},
		{name: "out of reach", recorded: 7, least: 4000<<view.GenerationShift + 1, kind: ErrInvalid},
		{name: "at the end", recorded: MaxEpoch, promised: view.Promises{Epoch: 7}, want: 7 + unfencedEpochs + 1},
		{
			name: "at the end, in a later life", recorded: MaxEpoch, life: 2, promised: view.Promises{Epoch: 7},
			want: 2<<view.GenerationShift + unfencedEpochs + 1,
		},
		{
			name: "at the end, and one is silent", recorded: MaxEpoch,
			promised: view.Promises{Epoch: 7, Silent: []string{"d1"}}, want: 7 + unfencedEpochs + 1,
		},
		{
			name: "at the end, and too many are silent", recorded: MaxEpoch,
			promised: view.Promises{Silent: []string{"d1", "d2"}}, kind: ErrConflict,
		},
		{
			name: "near the end, and too many are silent", recorded: last + 5,
			promised: view.Promises{Silent: []string{"d1", "d2"}}, want: last + 6,
		},
		{
			name: "a replica has promised the last one", recorded: MaxEpoch, promised: view.Promises{Epoch: MaxEpoch},
			kind: ErrConflict,
		},
		{name: "the last life", recorded: last + 5, life: MaxLife, want: last + 6},
		{name: "no life is left", recorded: 7, life: MaxLife + 1, kind: ErrConflict},
	} {
		got, err := nextEpoch(&schema.LogRecord{Name: "l1", Epoch: c.recorded, AckQuorum: 2}, c.life, c.least, &c.promised)
		if got != c.want || !errors.Is(err, c.kind) {
			t.Errorf("%s: epoch %d, %v; want %d, %v", c.name, got, err, c.want, c.kind)
		}
	}
}

// What a daemon says of a set or of its keys is no reason to use up their versions.
func TestDaemonsCountersAreBounded(t *testing.T) {
	t.Parallel()
	b := newBehind(t, shared.store)
	m := b.Replicas[1]
	b.reports(t, b.spare[0], []string{b.newer})
	b.reports(t, m.DaemonID, []string{m.ReplicaID}, seal(m.ReplicaID, MaxEpoch, b.set))
	if err := b.adopts(t.Context(), b.s); err != nil {
		t.Fatal(err)
	}
	if got := b.record(t).SetVersion; got != 1 {
		t.Errorf("set version %d was taken from a seal", got)
	}
}

// A daemon that claims keys which there are not is not taken to have them.
func TestKeysToComeAreNobodys(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	d := daemon(t, s, func(r *RegisterRequest) { r.KeysVersion = MaxEpoch })
	ring, err := s.RotateKeys(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(ring.Waiting) != 1 || ring.Waiting[0] != d.DaemonID {
		t.Errorf("the published key waits for %v, want %s", ring.Waiting, d.DaemonID)
	}
}
