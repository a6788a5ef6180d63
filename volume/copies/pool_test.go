package copies

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

func TestPartsShareALine(t *testing.T) {
	t.Parallel()
	d, pool := withCopy(t), NewPool(nil, 0)
	defer pool.Close()
	h := &counted{Handler: Handler(d)}
	address := serve(t, d, h).address
	var last *Client
	for i := range 16 {
		c := NewClient(ClientOptions{Disk: d.marker.Disk, Copy: partid.NewCopy(partid.New()), Address: address, Pool: pool, Volume: ownerID})
		defer c.Close()
		if err := c.Create(t.Context(), ownerID); err != nil {
			t.Fatal(err)
		}
		name, b := put(t, c, format.KindSegment, uint64(i+1), 1)
		got := make([]byte, len(b))
		if err := c.Get(t.Context(), name, 0, got); err != nil || !bytes.Equal(got, b) {
			t.Fatalf("part %d: %v", i, err)
		}
		last = c
	}
	if h.lines.Load() != 1 || h.plain.Load() != 0 {
		t.Errorf("%d lines and %d plain reads", h.lines.Load(), h.plain.Load())
	}
	name, _ := object(t, format.KindSegment, 1, 1)
	if err := last.Get(t.Context(), name, 0, make([]byte, 1)); !errors.Is(err, objects.ErrNotExist) {
		t.Errorf("an object of another part: %v", err)
	}
}

func TestRebuildsShareADisksRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p fillPace
		admitted := 0
		for range 1000 { // 10 s
			if time.Sleep(10 * time.Millisecond); p.admit("200000000", 10e6) == nil {
				admitted += 10
			}
		}
		if admitted < 2000 || admitted > 2410 {
			t.Errorf("%d MB were admitted", admitted)
		}
	})
}
