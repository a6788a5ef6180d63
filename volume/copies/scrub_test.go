package copies

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// flip changes a byte of an object on the disk.
func flip(t *testing.T, d *Disk, name string) {
	t.Helper()
	b, err := os.ReadFile(onDisk(d, name))
	if err == nil {
		b[len(b)/2]++
		err = os.WriteFile(onDisk(d, name), b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// scrubbed scrubs what is due after so long, and returns of how many copies that was, and how long the pauses were.
func scrubbed(t *testing.T, d *Disk, later time.Duration) (copies int, waited time.Duration) {
	t.Helper()
	for _, c := range d.copies {
		c.scrub.Done = c.scrub.Done.Add(-later)
	}
	s := &scrub{Disk: d, pass: scrubPass, wait: func(_ context.Context, pause time.Duration) error { waited += pause; return nil }}
	for c := s.next(); c != nil; c = s.next() {
		s.copy(t.Context(), c)
		copies++
	}
	return copies, waited
}

// A scrub finds objects whose bytes have changed. They stay damaged over a restart, until they are stored anew.
func TestScrub(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	good, _ := put(t, c, format.KindCheckpoint, 1, 9)
	name, b := put(t, c, format.KindSegment, 1, 2048)
	short, content := put(t, c, format.KindPages, 2, 3)
	if n, _ := scrubbed(t, d, scrubPass/2); n != 0 {
		t.Errorf("a new copy is due for a scrub")
	}
	if n, waited := scrubbed(t, d, scrubPass); n != 1 || waited < 8*time.Second || len(d.Copies()[0].Damaged) > 0 {
		t.Errorf("%d copies were read, with pauses of %v; damaged are %v", n, waited, d.Copies()[0].Damaged)
	}
	flip(t, d, name)
	if err := os.Truncate(onDisk(d, short), 0); err != nil {
		t.Fatal(err)
	}
	scrubbed(t, d, scrubPass)
	want := []string{short, name}
	if got := d.Copies()[0].Damaged; !slices.Equal(got, want) {
		t.Fatalf("damaged are %v, want %v", got, want)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = opened(t, d.dir, Options{})
	c = serve(t, d, Handler(d))
	if _, _, damaged, err := c.Check(t.Context()); err != nil || !slices.Equal(damaged, want) {
		t.Errorf("after a restart, damaged are %v, %v", damaged, err)
	}
	if err := errors.Join(c.Put(t.Context(), name, b), c.Put(t.Context(), short, content)); err != nil {
		t.Fatal(err)
	}
	scrubbed(t, d, scrubPass)
	if got := d.Copies()[0]; len(got.Damaged) > 0 || got.Objects != 3 {
		t.Errorf("after they were stored anew: %+v, with %s", got, good)
	}
}

// A scrub that was cut off goes on where it was, also after a restart.
func TestScrubGoesOn(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	for i := range 4 {
		put(t, c, format.KindSegment, uint64(i+1), 3)
	}
	ctx, stop := context.WithCancel(t.Context())
	reads := 0
	s := &scrub{Disk: d, wait: func(context.Context, time.Duration) error {
		if reads++; reads > 6 { // three for each object
			stop()
		}
		return ctx.Err()
	}}
	s.copy(ctx, s.next())
	was := d.copies[copyID].scrub
	if err := d.Close(); err != nil || was.After == "" {
		t.Fatalf("%+v, %v", was, err)
	}
	d = opened(t, d.dir, Options{})
	if got := d.copies[copyID].scrub; got.After != was.After || !got.Done.Equal(was.Done) {
		t.Errorf("the progress is %+v, and was %+v", got, was)
	}
	rest := 0
	s = &scrub{Disk: d, wait: func(context.Context, time.Duration) error { rest++; return nil }}
	s.copy(t.Context(), s.next())
	if got := d.copies[copyID].scrub; rest != 6 || got.After != "" || !got.Done.After(was.Done) {
		t.Errorf("the rest took %d reads, %+v", rest, got)
	}
}

// Scrub ends with its context.
func TestScrubStops(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	d := withCopy(t)
	go func() { defer close(done); d.Scrub(ctx) }()
	stop()
	<-done
}

func TestScrubTakesTurns(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	put(t, serve(t, d, Handler(d)), format.KindSegment, 1, 1) // a guest's
	for range 100 {
		d.turns.Turn(time.Second)
	}
	if _, waited := scrubbed(t, d, scrubPass); waited < 10*time.Second {
		t.Errorf("behind other work, the scrub has paused for %v", waited)
	}
}
