package rdmaiotest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// The host gets the client's Hello, and the client gets the host's Welcome.
func hello(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	b := newBed(t, p, host)
	m := NewMirror(t, ringSize)
	h := helloOf(m, 4)
	w := b.dial(m, h)
	h.Mirror = nil // is not sent
	got := host.Greeted()
	h.Peer = got.Peer // checked by the provider's own tests
	if got != h {
		t.Errorf("the host was told %+v, want %+v", got, h)
	}
	want := rdmaio.Welcome{Daemon: "d1", Pool: format.ID{7}, Media: "volatile", FlushMode: "ack", Created: true, Version: w.welcome.Version}
	if w.welcome != want || want.Version == 0 {
		t.Errorf("welcome %+v, want %+v", w.welcome, want)
	}
}

func refusedHello(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	host.Fail("Hello", &rdmaio.Error{Kind: rdmaio.ErrGrant, Detail: "expired"})
	_, _, err := newBed(t, p, host).link.Dial(t.Context(), helloOf(NewMirror(t, ringSize), 1), rdmaio.Events{})
	if !errors.Is(err, rdmaio.ErrGrant) || !strings.Contains(err.Error(), "expired") {
		t.Errorf("Dial: %v", err)
	}
}

// Each request arrives with its arguments, and its answer comes back complete.
func requests(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	w := newBed(t, p, host).open(1)
	w.append(100)
	half := w.mirror.End()
	w.append(1000)
	w.flushed()
	end := w.mirror.End()
	seal := rdmaio.SealIn{
		Seals: []format.Seal{
			{Epoch: 1, Nonce: 2, T: half.LSN, Prev: half.CRC, SetVersion: 3},
			{Epoch: 4, Nonce: 5, T: end.LSN, Prev: end.CRC, SetVersion: 6},
		},
		Set: []format.ID{{1}, {2}, {3}}, Hint: format.Position{Epoch: 1, LSN: end.LSN}, Tail: end.LSN,
	}
	err := errors.Join(
		w.Align(t.Context(), end.LSN), w.Seal(t.Context(), seal), w.Reseal(t.Context(), 7, seal.Set[1:]),
		w.Trim(t.Context(), half))
	if err != nil {
		t.Fatal(err)
	}
	info, err := w.Info(t.Context())
	if want, _ := host.answers(); err != nil || fmt.Sprintf("%+v", info) != fmt.Sprintf("%+v", want) {
		t.Errorf("Info: %+v, %v, want %+v", info, err, want)
	}
	report, err := w.Fence(t.Context())
	if _, want := host.answers(); err != nil || fmt.Sprintf("%+v", report) != fmt.Sprintf("%+v", want) {
		t.Errorf("Fence: %+v, %v, want %+v", report, err, want)
	}
	if err := w.Reset(t.Context(), end); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, c := range host.Calls() {
		got = append(got, c.What)
	}
	want := []string{
		"Fence", fmt.Sprintf("Align %d", end.LSN), fmt.Sprintf("Seal %+v", seal), fmt.Sprintf("Reseal 7 %v", seal.Set[1:]),
		fmt.Sprintf("Trim %v", half), "Info", "Fence", fmt.Sprintf("Reset %v", end),
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the target saw\n%q, want\n%q", got, want)
	}
}

// Reads of any length return the ring's bytes, also across its end and concurrently.
func reads(t *testing.T, p Provider) {
	host := NewReplica(t, bigRing)
	w := newBed(t, p, host).open(1)
	for w.mirror.Tail() < bigRing+bigRing/2 {
		w.append(200_000)
	}
	w.flushed()
	const part = 256 << 10
	from := uint64(bigRing - part/2)
	var wg sync.WaitGroup
	for _, n := range []uint64{0, 1, 64, part - 1, part, part + 1, 5*part + 77} {
		wg.Go(func() {
			got := make([]byte, n)
			err := w.Read(t.Context(), from, got)
			if want := bytes.Join(w.mirror.Ring.Segments(nil, from, from+n), nil); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%d bytes read, and not what the ring holds; %v", n, err)
			}
		})
	}
	wg.Wait()
	if err := w.Read(t.Context(), w.trimmed+bigRing-10, make([]byte, 20)); !errors.Is(err, rdmaio.ErrRange) {
		t.Errorf("a read past the end: %v", err)
	}
	if _, err := w.Info(t.Context()); err != nil {
		t.Errorf("after a refused read: %v", err)
	}
}

// A refusal returns its error and does not end the session.
func refusals(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	w := newBed(t, p, host).open(1)
	fenced := &rdmaio.Error{Kind: rdmaio.ErrFenced, Detail: "by a newer writer", Fenced: format.Term{Epoch: 9, Nonce: 8}}
	host.Fail("Fence", fenced)
	host.Fail("Trim", rdmaio.ErrMedium)
	host.Fail("Align", errors.New("no such thing"))
	host.Fail("Reseal", rdmaio.ErrNotSealed)
	if err := w.Trim(t.Context(), format.TrimPoint{}); !errors.Is(err, rdmaio.ErrMedium) {
		t.Errorf("Trim: %v", err)
	}
	if err := w.Reseal(t.Context(), 1, nil); !errors.Is(err, rdmaio.ErrNotSealed) {
		t.Errorf("Reseal: %v", err)
	}
	if err := w.Reseal(t.Context(), 1, make([]format.ID, format.MaxReplicas+1)); !errors.Is(err, rdmaio.ErrRange) {
		t.Errorf("Reseal with a set that is too large: %v", err)
	}
	if err := w.Align(t.Context(), 0); !errors.Is(err, rdmaio.ErrInternal) || !strings.Contains(err.Error(), "no such thing") {
		t.Errorf("Align: %v", err)
	}
	w.append(100)
	w.flushed()
	var got *rdmaio.Error
	if _, err := w.Fence(t.Context()); !errors.As(err, &got) || *got != *fenced {
		t.Errorf("Fence: %v, want %v", err, fenced)
	}
	if _, err := w.Info(t.Context()); err != nil {
		t.Errorf("the session ended by refusals: %v", err)
	}
}

// A read-only session can't change anything.
func readOnly(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	r := newBed(t, p, host).reader(NewMirror(t, ringSize))
	_, fence := r.Fence(t.Context())
	for _, err := range []error{
		fence, r.Post(0, nil), r.Align(t.Context(), 0), r.Reset(t.Context(), format.TrimPoint{}),
		r.Seal(t.Context(), rdmaio.SealIn{}), r.Reseal(t.Context(), 1, nil), r.Trim(t.Context(), format.TrimPoint{}),
	} {
		if !errors.Is(err, rdmaio.ErrReadOnly) {
			t.Errorf("got %v, want %v", err, rdmaio.ErrReadOnly)
		}
	}
	if err := r.Read(t.Context(), 0, make([]byte, 100)); err != nil {
		t.Error(err)
	}
	if calls := host.Calls(); len(calls) != 1 {
		t.Errorf("the target saw %v", calls)
	}
}

// When its context ends, a call returns, and its buffer belongs to the caller again.
func contexts(t *testing.T, p Provider) {
	host := NewReplica(t, bigRing)
	b := newBed(t, p, host)
	w := b.open(1)
	for w.mirror.Tail() < bigRing/2 {
		w.append(100_000)
	}
	w.flushed()
	reading, release := host.Block("Read")
	ctx, cancel := context.WithCancel(t.Context())
	read, buf := make(chan error, 1), make([]byte, 1<<20)
	go func() { read <- w.Read(ctx, 0, buf) }()
	wait(t, "a read begins", reading)
	cancel()
	if err := wait(t, "Read returns", read); !errors.Is(err, context.Canceled) {
		t.Errorf("Read: %v", err)
	}
	clear(buf) // belongs to the caller again
	release()
	if _, err := w.Info(t.Context()); err != nil {
		t.Errorf("after a request that was given up: %v", err)
	}
	if !bytes.Equal(buf, make([]byte, len(buf))) {
		t.Error("the answer to a Read that was given up went into its buffer")
	}

	greeting, _ := host.Block("Hello")
	ctx, cancel = context.WithCancel(t.Context())
	dialled := make(chan error, 1)
	go func() {
		_, _, err := b.link.Dial(ctx, helloOf(w.mirror, 1), rdmaio.Events{})
		dialled <- err
	}()
	wait(t, "a Hello arrives", greeting)
	cancel()
	if err := wait(t, "Dial returns", dialled); !errors.Is(err, context.Canceled) {
		t.Errorf("Dial: %v", err)
	}
}
