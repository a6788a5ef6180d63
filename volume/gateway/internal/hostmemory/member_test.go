package hostmemory

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"
)

func TestShareOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		others []uint64
		want   uint64
	}{
		{nil, 1000},
		{[]uint64{10, 30}, 960},
		{[]uint64{400}, 600},
		{[]uint64{900}, 500},
		{[]uint64{900, 100, 900}, 300},
		{[]uint64{1 << 63, 1 << 63, 1 << 63}, 250},
	} {
		if got := shareOf(1000, c.others); got != c.want {
			t.Errorf("beside %v: got %d, want %d", c.others, got, c.want)
		}
	}
}

// host has members with a budget of 1000, and one clock.
type host struct {
	t      *testing.T
	folder string
	now    time.Duration
	log    bytes.Buffer
}

func (h *host) join() *Member {
	m := Join(h.folder, 1000, slog.New(slog.NewTextHandler(&h.log, nil)))
	m.now = func() time.Duration { return h.now }
	h.t.Cleanup(m.Leave)
	return m
}

func (h *host) want(what string, m *Member, share uint64) {
	h.t.Helper()
	if got := m.Share(900); got != share {
		h.t.Errorf("%s: the share is %d, want %d", what, got, share)
	}
}

func TestMembersShareTheBudget(t *testing.T) {
	t.Parallel()
	h := &host{t: t, folder: t.TempDir(), now: time.Hour}
	a, b, light := h.join(), h.join(), h.join()
	h.want("alone", a, 1000)
	light.Share(100)
	h.want("beside a light gateway", a, 900)
	h.want("the second busy gateway", b, 450)
	h.want("the first one then", a, 450)
	light.Leave()
	h.want("the light gateway has left", a, 500)
	h.now += lifetime
	h.want("the second gateway has crashed", a, 1000)

	if err := os.Remove(a.path); err != nil {
		t.Fatal(err)
	}
	h.want("in a new file", h.join(), 1000)
	h.want("the first gateway follows", a, 500)
	if h.log.Len() > 0 {
		t.Errorf("logged: %s", &h.log)
	}
}

func TestFileThatOthersCanWriteIsNotUsed(t *testing.T) {
	t.Parallel()
	h := &host{t: t, folder: t.TempDir(), now: time.Hour}
	a, b := h.join(), h.join()
	a.Share(900)
	if err := os.Chmod(a.path, 0o666); err != nil {
		t.Fatal(err)
	}
	h.want("first", b, 1000)
	h.want("again", b, 1000)
	if n := strings.Count(h.log.String(), "level=WARN"); n != 1 {
		t.Errorf("%d warnings: %s", n, &h.log)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\x05\x00\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff torn"), 1)
	f.Fuzz(func(t *testing.T, all []byte, except int) {
		others := decode(all, except, 1)
		if share := shareOf(1<<30, others); share > 1<<30 || share < 1<<30/uint64(len(others)+1) {
			t.Errorf("the share beside %v is %d", others, share)
		}
	})
}
