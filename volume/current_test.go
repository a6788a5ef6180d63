package volume

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// A disk is what a snapshot has until it changes, and again after a rollback.
func TestIsCurrent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk(t)
		v := d.open()
		want := func(name string, want bool) {
			t.Helper()
			s := openSnapshot(t, v, name)
			defer s.Close()
			if is, err := s.IsCurrent(context.Background()); is != want || err != nil {
				t.Errorf("%s is current: %v, %v, want %v", name, is, err, want)
			}
		}
		reopen := func() {
			t.Helper()
			if err := v.Close(context.Background()); err != nil {
				t.Error(err)
			}
			v = d.open()
		}
		d.write(v, 1, 0, 1<<20)
		a := take(t, v, "a")
		want("a", true)
		reopen()
		want("a", true)
		d.write(v, 2, 1<<19, block)
		want("a", false)
		reopen()
		want("a", false)
		take(t, v, "b")
		want("a", false)
		want("b", true)
		if err := v.Rollback(context.Background(), a); err != nil {
			t.Fatal(err)
		}
		reopen()
		want("a", true)
		want("b", false)
		time.Sleep(5 * time.Minute) // space is freed
		want("a", true)
		if err := v.Resize(context.Background(), 2*testSize); err != nil {
			t.Fatal(err)
		}
		want("a", false)
		if err := v.Rollback(context.Background(), a); err != nil {
			t.Fatal(err)
		}
		reopen()
		want("a", true)
		kill(v)
	})
}
