package replog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/test/await"
)

// A follower sees each committed record once, in order, through writers and laps of the ring.
func TestFollower(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{capacity: 64 << 10})
	f, next, sent := NewFollower(0), uint32(0), uint32(0)
	follow := func() error {
		_, err := f.Next(t.Context(), c.view(), c.options(), func(_ format.Header, payload []byte) error {
			if got := binary.BigEndian.Uint32(payload); got != next {
				t.Fatalf("record %d follows %d", got, next)
			}
			next++
			return nil
		})
		return err
	}
	for range 5 {
		w := c.open(OpenRequest{})
		for range 200 {
			payload := binary.BigEndian.AppendUint32(make([]byte, 0, 600), sent)[:600]
			if _, err := w.Append(t.Context(), format.Record{Payload: payload}); err != nil {
				t.Fatal(err)
			}
			if sent++; sent%40 == 0 {
				if err := w.Settle(t.Context()); err != nil {
					t.Fatal(err)
				}
				if err := follow(); err != nil {
					t.Fatal(err)
				}
				if next != sent {
					t.Fatalf("%d of %d records were seen", next, sent)
				}
				if err := w.Trim(w.Commit()); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	w := c.open(OpenRequest{})
	defer w.Close()
	for range 2 {
		if _, err := w.Append(t.Context(), format.Record{Payload: make([]byte, 100)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Trim(w.Commit()); err != nil {
		t.Fatal(err)
	}
	if err := w.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the replicas are trimmed", func() bool {
		probe := *f
		_, err := probe.Next(t.Context(), c.view(), c.options(), func(format.Header, []byte) error { return nil })
		return errors.Is(err, ErrTrimmed)
	})
}

// Where a replica is damaged, a follower goes on with another one.
func TestFollowerPassesDamage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{})
	w := c.open(OpenRequest{})
	defer w.Close()
	appendRecords(t, w, 0, 10)
	settle(t, w)
	c.daemons[0].flip(5)
	settle(t, w)
	seen := 0
	at, err := NewFollower(0).Next(testContext(t), c.view(), c.options(), func(_ format.Header, p []byte) error {
		if !bytes.Equal(p, payload(seen)) {
			t.Errorf("%.20q instead of record %d", p, seen)
		}
		seen++
		return nil
	})
	if err != nil || seen != 10 || at != w.Commit() {
		t.Errorf("%d of 10 records up to %d of %d: %v", seen, at, w.Commit(), err)
	}
}
