package copies

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// A gateway stores, reads, lists and deletes objects of true size, as in a folder.
func TestClientIsAStore(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c, ctx := serve(t, d, Handler(d)), t.Context()
	all := map[string][]byte{}
	for i, kind := range []format.Kind{format.KindSegment, format.KindPages, format.KindCheckpoint, format.KindCopy} {
		name, b := put(t, c, kind, uint64(i+1), 2048)
		if err := c.Put(ctx, name, b); err != nil {
			t.Errorf("a repeated Put: %v", err)
		}
		all[name] = b
	}
	seed := testseed.New(t)
	random := rand.New(rand.NewPCG(seed, 0))
	for name, b := range all {
		for range 50 {
			off := random.IntN(len(b))
			p := make([]byte, random.IntN(len(b)-off)+1)
			if err := c.Get(ctx, name, int64(off), p); err != nil || !bytes.Equal(p, b[off:][:len(p)]) {
				t.Fatalf("seed %d: %d bytes from %d on differ, %v", seed, len(p), off, err)
			}
		}
		size := int64(len(b))
		for _, most := range []int64{1, 192, format.MaxTail, size, 2 * size} {
			if got, err := c.Tail(ctx, name, most); err != nil || !bytes.Equal(got, b[size-min(most, size):]) {
				t.Errorf("the last %d bytes: %d, %v", most, len(got), err)
			}
		}
		for _, off := range []int64{size - 1, size, 3 * size} {
			if err := c.Get(ctx, name, off, make([]byte, 2)); !errors.Is(err, objects.ErrShort) {
				t.Errorf("beyond the end, from %d: %v", off, err)
			}
		}
	}
	var listed []string
	list := func(prefix string) []string {
		t.Helper()
		listed = nil
		err := c.List(ctx, prefix, func(name string, size int64) error {
			if size != int64(len(all[name])) {
				t.Errorf("%s is listed with %d bytes", name, size)
			}
			listed = append(listed, name)
			return nil
		})
		if err != nil {
			t.Errorf("list %q: %v", prefix, err)
		}
		return listed
	}
	if got := list(ownerID + "/"); len(got) != len(all) || !slices.IsSorted(got) {
		t.Errorf("the copy has %v", got)
	}
	if got := list(ownerID + "/s/"); len(got) != 1 || !strings.Contains(got[0], "/s/") {
		t.Errorf("segments are %v", got)
	}
	stop := errors.New("stop")
	if err := c.List(ctx, "", func(string, int64) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("a list that is stopped: %v", err)
	}
	used := d.Copies()[0]
	if used.Objects != 4 || used.Bytes != d.Status().Used || used.Bytes < 16<<20 || len(used.Damaged) > 0 {
		t.Errorf("the copy is %+v", used)
	}
	for name := range all {
		for range 2 {
			if err := c.Delete(ctx, name); err != nil {
				t.Error(err)
			}
		}
		if err := c.Get(ctx, name, 0, make([]byte, 1)); !errors.Is(err, objects.ErrNotExist) {
			t.Errorf("a deleted object: %v", err)
		}
		if _, err := c.Tail(ctx, name, 1); !errors.Is(err, objects.ErrNotExist) {
			t.Errorf("the end of a deleted object: %v", err)
		}
	}
	if used := d.Copies()[0]; used.Objects != 0 || used.Bytes != 0 || d.Status().Used != 0 {
		t.Errorf("the empty copy is %+v", used)
	}
	left, size, err := c.Room()
	if err != nil || left == 0 || size < left {
		t.Errorf("free are %d bytes of %d, %v", left, size, err)
	}
}

// A long list has all objects once.
func TestLongList(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	put(t, c, format.KindCheckpoint, 1, 1) // makes the folders
	put(t, c, format.KindSegment, 1, 1)
	name, _ := object(t, format.KindSegment, 1, 1)
	dir := onDisk(d, name[:strings.LastIndexByte(name, '/')])
	for i := range 10000 {
		n := format.Number{Number: uint64(i + 2), Term: format.Term{Epoch: 1, Nonce: 1}}
		if err := os.WriteFile(dir+"/"+n.String(), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	seen := map[string]bool{}
	if err := c.List(t.Context(), "", func(name string, _ int64) error { seen[name] = true; return nil }); err != nil {
		t.Fatal(err)
	}
	if want := 10002; len(seen) != want {
		t.Errorf("%d objects are listed, want %d", len(seen), want)
	}
}

// What a disk can't answer is told from what it doesn't have.
func TestAbsentCopyIsNoAbsentObject(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	h := Handler(d)
	c := serve(t, d, h)
	name, b := put(t, c, format.KindSegment, 1, 3)
	other, third := serve(t, d, h), serve(t, d, h)
	other.copy, third.disk = newID(), newID()
	check := func(c *Client, want error) {
		t.Helper()
		_, tail := c.Tail(t.Context(), name, 1)
		_, _, _, ask := c.Check(t.Context())
		for what, err := range map[string]error{
			"Get": c.Get(t.Context(), name, 0, make([]byte, 1)), "Tail": tail, "Check": ask, "Put": c.Put(t.Context(), name, b),
			"Delete": c.Delete(t.Context(), name), "List": c.List(t.Context(), "", func(string, int64) error { return nil }),
		} {
			if !errors.Is(err, want) || errors.Is(err, objects.ErrNotExist) {
				t.Errorf("%s: %v, want %v", what, err, want)
			}
		}
	}
	check(other, ErrNoCopy)
	check(third, ErrOtherDisk)
	if err := os.RemoveAll(Folder(d.dir, copyID)); err != nil { // as an operator might
		t.Fatal(err)
	}
	check(c, ErrNoCopy)
	if _, err := os.Stat(Folder(d.dir, copyID)); err == nil {
		t.Error("a request has made the copy again")
	}
}

// Bytes that are not the object's are refused, and other bytes never replace whole ones.
func TestPutChecksBytes(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c, ctx := serve(t, d, Handler(d)), t.Context()
	name, b := object(t, format.KindSegment, 1, 2048)
	b[5000000]++
	if err := c.Put(ctx, name, b); !errors.Is(err, ErrDamaged) {
		t.Errorf("a damaged object: %v", err)
	}
	b[5000000]--
	if err := c.Put(ctx, strings.Replace(name, "/s/", "/p/", 1), b); !errors.Is(err, ErrDamaged) {
		t.Errorf("an object under another name: %v", err)
	}
	if got := d.Copies()[0]; got.Objects != 0 || got.Bytes != 0 {
		t.Errorf("something was stored: %+v", got)
	}
	if err := c.Put(ctx, name, b); err != nil {
		t.Fatal(err)
	}
	_, short := object(t, format.KindSegment, 1, 7)
	if err := c.Put(ctx, name, short); !errors.Is(err, ErrConflict) {
		t.Errorf("other bytes: %v", err)
	}
	if err := c.Get(ctx, name, 0, make([]byte, len(b))); err != nil { // the file is open now
		t.Fatal(err)
	}
	file, err := os.OpenFile(onDisk(d, name), os.O_RDWR, 0)
	if err == nil {
		_, err = file.WriteAt([]byte{b[4096] + 1}, 4096+4096)
	}
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	if err := c.Put(ctx, name, b); err != nil {
		t.Errorf("the same bytes after damage: %v", err)
	}
	p := make([]byte, len(b))
	if err := c.Get(ctx, name, 0, p); err != nil || !bytes.Equal(p, b) {
		t.Errorf("the object is still damaged (%v)", err)
	}
	if got := d.Copies()[0]; got.Objects != 1 || got.Bytes != uint64(len(b)) {
		t.Errorf("the copy has %+v", got)
	}
	for _, bad := range []string{"v1/s/1", name + "0", strings.Replace(name, "f", "e", 1), ownerID + "/s/../../graven-copy"} {
		if err := c.Put(ctx, bad, b); err == nil {
			t.Errorf("%s was stored", bad)
		}
		if err := c.Get(ctx, bad, 0, p); err == nil || errors.Is(err, objects.ErrNotExist) {
			t.Errorf("%s is read: %v", bad, err)
		}
	}
}

// A client that is told another address or grant uses it from then on.
func TestClientMoves(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	one, two := serve(t, d, Handler(d)), serve(t, d, Handler(d))
	name, _ := put(t, one, format.KindSegment, 1, 3)
	address := two.address
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	two.SetAddress(strings.TrimPrefix(other.URL, "http://"))
	if err := two.Get(t.Context(), name, 0, make([]byte, 1)); err == nil || errors.Is(err, objects.ErrNotExist) {
		t.Errorf("a server of another kind: %v", err)
	}
	two.SetAddress(address)
	if err := two.Get(t.Context(), name, 0, make([]byte, 1)); err != nil {
		t.Error(err)
	}
}

// Many requests at a time work, and a busy agent delays them only.
func TestManyPuts(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	errs := make(chan error)
	for i := range 3 * maxPuts {
		name, b := object(t, format.KindSegment, uint64(i+1), 100)
		go func() {
			err := c.Put(context.Background(), name, b)
			if p := make([]byte, len(b)); err == nil {
				if err = c.Get(context.Background(), name, 0, p); err == nil && !bytes.Equal(p, b) {
					err = fmt.Errorf("%s has changed", name)
				}
			}
			errs <- err
		}()
	}
	for range 3 * maxPuts {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	if got := d.Copies()[0]; got.Objects != 3*maxPuts || d.reserved != 0 || len(d.writing) != 0 {
		t.Errorf("%+v; reserved are %d bytes", got, d.reserved)
	}
}

// A gateway creates its copy, as often as it likes, and learns what is damaged in it.
func TestCreateAndCheck(t *testing.T) {
	t.Parallel()
	d := opened(t, formatted(t, t.TempDir()), Options{})
	c, ctx := serve(t, d, Handler(d)), t.Context()
	if _, _, _, err := c.Check(ctx); !errors.Is(err, ErrNoCopy) {
		t.Errorf("before it is created: %v", err)
	}
	for range 2 {
		if err := c.Create(ctx, ownerID); err != nil {
			t.Fatal(err)
		}
	}
	for _, volume := range []string{newID(), "", "../x"} {
		if err := c.Create(ctx, volume); !errors.Is(err, ErrRequest) {
			t.Errorf("for volume %q: %v", volume, err)
		}
	}
	name, b := put(t, c, format.KindSegment, 1, 3)
	if free, size, damaged, err := c.Check(ctx); err != nil || free == 0 || size < free || len(damaged) > 0 {
		t.Errorf("Check = %d, %d, %v, %v", free, size, damaged, err)
	}
	d.isDamaged(d.copies[copyID], name)
	if _, _, damaged, err := c.Check(ctx); err != nil || !slices.Equal(damaged, []string{name}) {
		t.Errorf("damaged are %v, %v", damaged, err)
	}
	if err := c.Put(ctx, name, b); err != nil {
		t.Fatal(err)
	}
	if _, _, damaged, err := c.Check(ctx); err != nil || len(damaged) > 0 {
		t.Errorf("after another Put, damaged are %v, %v", damaged, err)
	}
}
