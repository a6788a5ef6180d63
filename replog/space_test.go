package replog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/test/await"
)

func TestFullLog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{capacity: 8 << 10})
	w := c.open(OpenRequest{})
	settle(t, w)
	ctx := testContext(t)
	rec := format.Record{Payload: make([]byte, 1024-64)}
	for range 8 {
		if _, err := w.Append(ctx, rec); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := w.Append(ctx, rec); !errors.Is(err, ErrFull) || w.Free() != 0 {
		t.Fatalf("append to a full log with %d bytes free: %v", w.Free(), err)
	}
	if _, err := w.Append(ctx, format.Record{Payload: make([]byte, w.MaxPayload()+1)}); !errors.Is(err, ErrTooLarge) {
		t.Fatalf("a record that is too large: %v", err)
	}
	for _, lsn := range []uint64{512, 1000, 9 << 10, ^uint64(0)} {
		if err := w.Trim(lsn); !errors.Is(err, core.ErrTrim) || !strings.Contains(err.Error(), fmt.Sprint(lsn)) {
			t.Errorf("trim to LSN %d: %v", lsn, err)
		}
	}
	if err := w.Trim(1024); err != nil {
		t.Fatal(err)
	}
	if err := w.Trim(512); err != nil {
		t.Fatalf("trim to what is trimmed already: %v", err)
	}
	if _, err := w.Append(ctx, rec); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Read(0, nil); !errors.Is(err, ErrTrimmed) || !strings.Contains(err.Error(), "begins at LSN 1024") {
		t.Errorf("read below the trim LSN: %v", err)
	}
	// A full log can be opened, and is still full.
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	w = c.open(OpenRequest{})
	if _, err := w.Append(ctx, rec); !errors.Is(err, ErrFull) {
		t.Fatalf("append to a full log: %v", err)
	}
}

// What Trim has removed stays removed after Close, as long as an ack quorum can persist that.
func TestTrimIsKept(t *testing.T) {
	t.Parallel()
	for _, daemons := range []int{1, 2, 3} {
		c := newCluster(t, setup{daemons: daemons})
		for i := range 10 {
			w := c.open(OpenRequest{})
			appendRecords(t, w, i, i+1)
			want := w.Commit()
			if err := errors.Join(w.Trim(want), w.Close()); err != nil {
				t.Fatal(err)
			}
			w = c.open(OpenRequest{})
			if got := w.TrimLSN(); got != want {
				t.Errorf("%d replicas: trimmed to %d, and the next open begins at %d", daemons, want, got)
			}
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// Close does not wait for a replica that is not needed, and says when too few have persisted the trim.
func TestCloseAfterTrimWithStuckReplicas(t *testing.T) {
	t.Parallel()
	for stuckReplicas, want := range []error{nil, nil, ErrTrimLost} {
		c := newCluster(t, setup{})
		var on atomic.Bool
		w := c.open(OpenRequest{}, func(o *Options) {
			o.DialTimeout = time.Second
			for _, d := range c.daemons[:stuckReplicas] {
				c.wrapped(d.address(), func(s rdmaio.Session) rdmaio.Session { return stuck{s, &on} })(o)
			}
		})
		appendRecords(t, w, 0, 3)
		settle(t, w)
		on.Store(true)
		if err := w.Trim(w.Commit()); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); !errors.Is(err, want) {
			t.Errorf("%d of 3 replicas don't answer: %v, want %v", stuckReplicas, err, want)
		}
	}
}

func TestReadWhereNoRecordBegins(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{daemons: 1, capacity: 8 << 10})
	w := c.open(OpenRequest{})
	for range 7 {
		if _, err := w.Append(testContext(t), format.Record{Payload: make([]byte, 1024-64)}); err != nil {
			t.Fatal(err)
		}
	}
	fake := make([]byte, 512) // a payload that looks like a record which crosses the end of the ring
	format.EncodeHeader(fake[448:], &format.Header{Kind: format.KindData, LSN: 7<<10 + 512})
	h := make([]byte, 64+2048)
	format.EncodeHeader(h, &format.Header{Kind: format.KindData, LSN: 7<<10 + 512, Length: 2048})
	copy(fake[448:], h[:64])
	if _, err := w.Append(testContext(t), format.Record{Payload: fake}); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Append(testContext(t), format.Record{Payload: make([]byte, 384)}); err != nil {
		t.Fatal(err)
	}
	for _, lsn := range []uint64{64, 1, 1023, 7<<10 + 512, 8<<10 - 10} {
		if _, err := w.Read(lsn, func(format.Header, []byte) error { return nil }); err == nil || !strings.Contains(err.Error(), "no record begins there") {
			t.Errorf("read at LSN %d: %v", lsn, err)
		}
	}
	stop := errors.New("enough")
	if at, err := w.Read(1024, func(format.Header, []byte) error { return stop }); !errors.Is(err, stop) || at != 1024 {
		t.Errorf("a reader that stops: %d, %v", at, err)
	}
	if at, err := w.Read(w.Commit(), nil); err != nil || at != w.Commit() {
		t.Errorf("read at the end: %d, %v", at, err)
	}
}

// TestRingWraps writes many laps of the ring, with records of all sizes.
func TestRingWraps(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{capacity: 8 << 10})
	w := c.open(OpenRequest{}, func(o *Options) { o.WaitForSpace = true })
	var ends []uint64
	first := 0
	for i := range 400 {
		ticket, err := w.Submit(testContext(t), format.Record{Payload: payload(i)})
		if err != nil {
			t.Fatal(err)
		}
		if err := ticket.Wait(testContext(t)); err != nil {
			t.Fatal(err)
		}
		ends = append(ends, ticket.End)
		if w.Free() < 2048 {
			first = i - 2
			if err := w.Trim(ends[first-1]); err != nil {
				t.Fatal(err)
			}
		}
	}
	if w.Tail() < 20*(8<<10) {
		t.Fatalf("only %d laps", w.Tail()/(8<<10))
	}
	wantRecords(t, w, first, 400)
	settle(t, w)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	w = c.open(OpenRequest{})
	wantRecords(t, w, first, 400)
}

// TestWaitForSpace: a trim lets the waiting append go on; a close makes it fail.
func TestWaitForSpace(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{capacity: 8 << 10})
	w := c.open(OpenRequest{}, func(o *Options) { o.WaitForSpace = true })
	settle(t, w)
	rec := format.Record{Payload: make([]byte, 1024-64)}
	for range 8 {
		if _, err := w.Append(testContext(t), rec); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
	defer cancel()
	if _, err := w.Append(ctx, rec); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "waiting for space") {
		t.Fatalf("no space: %v", err)
	}
	got := make(chan error, 3)
	for range 3 {
		go func() {
			_, err := w.Append(testContext(t), rec)
			got <- err
		}()
	}
	if err := w.Trim(1024); err != nil {
		t.Fatal(err)
	}
	if err := <-got; err != nil {
		t.Fatal(err)
	}
	c.open(OpenRequest{Takeover: true})
	for range 2 {
		if err := <-got; !errors.Is(err, ErrFenced) {
			t.Fatalf("waits for space when the writer is fenced: %v", err)
		}
	}
}

func TestCloseWithWaiters(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{capacity: 8 << 10})
	w := c.open(OpenRequest{}, func(o *Options) { o.WaitForSpace = true })
	settle(t, w)
	c.daemons[0].stop()
	c.daemons[1].stop()
	rec := format.Record{Payload: make([]byte, 1024-64)}
	got := make(chan error)
	for range 12 { // 8 fit and wait for a quorum, 4 wait for space
		go func() {
			_, err := w.Append(testContext(t), rec)
			got <- err
		}()
	}
	await.Until(t, "a full ring", func() bool { return w.Free() == 0 })
	settled := make(chan error)
	go func() { settled <- w.Settle(testContext(t)) }()
	var closed sync.WaitGroup
	for range 3 {
		closed.Go(func() {
			if err := w.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	for range 12 {
		if err := <-got; !errors.Is(err, ErrClosed) {
			t.Errorf("waited when the writer was closed: %v", err)
		}
	}
	// Two replicas are away and the third one holds everything: settled, if noticed before the
	// end.
	if err := <-settled; err != nil && !errors.Is(err, ErrClosed) {
		t.Errorf("settle: %v", err)
	}
	closed.Wait()
	for name, err := range map[string]error{"err": w.Err(), "trim": w.Trim(1024), "settle": w.Settle(testContext(t))} {
		if !errors.Is(err, ErrClosed) && name != "trim" || err == nil {
			t.Errorf("%s after close: %v", name, err)
		}
	}
}
