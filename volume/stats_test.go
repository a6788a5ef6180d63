package volume

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// What a volume tells about itself while its store is away, and about a request that waited for it.
func TestStats(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		var mu sync.Mutex
		var requests []Request
		var logged bytes.Buffer
		d.edit = func(o *Options) {
			o.Observe = func(r *Request) {
				mu.Lock()
				defer mu.Unlock()
				requests = append(requests, *r)
			}
			o.Logger = slog.New(slog.NewTextHandler(&logged, nil))
		}
		v := d.open()
		d.write(v, 1, 0, 64<<12)
		if err := v.Discard(context.Background(), 0, 16<<12); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // the changes are in a segment
		if s := v.Stats(); s.Used != 48<<12 || s.Unstored < 64<<12 || s.UnstoredSince.IsZero() || s.Fill <= 0 || s.StoreError != nil {
			t.Errorf("with everything in the log: %+v", s)
		}
		if err := v.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		v = d.open()
		synctest.Wait() // the store is counted
		if s := v.Stats(); s.Used != 48<<12 || s.Unstored != 0 || !s.UnstoredSince.IsZero() || s.Stored < 48<<12 {
			t.Errorf("with everything stored: %+v", s)
		}

		away := errors.New("away")
		d.store.fail(away)
		read := make(chan error)
		go func() { read <- v.Read(context.Background(), make([]byte, 4096), 20<<12) }()
		time.Sleep(10 * time.Second)
		if s := v.Stats(); !errors.Is(s.StoreError, away) {
			t.Errorf("while the store is away: %+v", s)
		}
		d.store.fail(nil)
		if err := <-read; err != nil {
			t.Error(err)
		}
		if s := v.Stats(); s.StoreError != nil {
			t.Errorf("when it is back: %+v", s)
		}
		kill(v)
		mu.Lock()
		defer mu.Unlock()
		if len(requests) != 3 {
			t.Fatalf("%d requests were observed: %+v", len(requests), requests)
		}
		if r := requests[0]; r.Op != OpWrite || r.Bytes != 64<<12 || r.Err != nil {
			t.Errorf("a write: %+v", r)
		}
		if r := requests[2]; r.Op != OpRead || r.Store < 10*time.Second || r.Took < r.Store {
			t.Errorf("a slow read: %+v", r)
		}
		if text := logged.String(); !strings.Contains(text, "slow request") || !strings.Contains(text, "offset=81920") {
			t.Errorf("logged: %s", text)
		}
	})
}

// slowListing is a store that begins to list when it is told to.
type slowListing struct {
	*memory
	begin chan struct{}
}

func (s slowListing) List(ctx context.Context, prefix string, visit func(string, int64) error) error {
	<-s.begin
	return s.memory.List(ctx, prefix, visit)
}

// A gateway counts the store while it writes. An object that it has stored meanwhile counts once.
func TestStoredBytesWhenWritesOvertakeTheListing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		begin := make(chan struct{})
		d, store := newSpace(t, 64<<20, func(*Options) {})
		kill(d.open()) // a new volume waits for a listing
		first := d.edit
		d.edit = func(o *Options) {
			first(o)
			o.Store = slowListing{store, begin}
		}
		for round := range uint64(2) { // the second gateway finds objects, too
			v := d.open()
			d.write(v, 1, round*20<<20, 20<<20)
			time.Sleep(5 * time.Minute)
			begin <- struct{}{}
			time.Sleep(5 * time.Minute)
			if got, want := int(v.Stats().Stored), store.size(); got != want {
				t.Errorf("gateway %d reports %d stored bytes, and the store holds %d", round, got, want)
			}
			kill(v)
		}
	})
}
