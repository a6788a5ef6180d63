package spread

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

func TestAbsentNeedsEveryPart(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		if err := c.read(s, 9); !errors.Is(err, objects.ErrNotExist) {
			t.Errorf("an object that no part has: %v", err)
		}
		c.setDown(true, c.copiesOf(1)...)
		r := c.reader()
		c.ok(errors.Join(c.read(r, 0), c.read(r, 2)))
		c.wantDoubt("an object of the unavailable part", c.read(r, 1))
		c.wantDoubt("a listing", r.List(t.Context(), "", func(string, int64) error { return nil }))
	})
}

func TestReaderNeedsACompleteListOfParts(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		r := c.reader()
		c.edit(func() { c.spare = 2 })
		c.fill(s, 1)
		c.ok(s.Close())
		c.away = true
		c.wantDoubt("without the control plane", c.read(r, 3))
		all, first := c.parts, c.parts[0].Copies
		c.away, c.parts, first[0].Complete, first[1].Complete = false, all[:3], false, false
		c.wantDoubt("after a restore of etcd", c.read(r, 3))
		c.parts, first[0].Complete = all, true
		c.ok(r.first.Reload(t.Context()))
		c.ok(c.read(r, 3))
	})
}

func TestReaderFindsANewPart(t *testing.T) {
	inCluster(t, func(_ *testing.T, c *cluster, s *Store) {
		r := c.reader()
		c.edit(func() { c.spare = 2 })
		c.fill(s, 1)
		c.ok(c.read(r, 3))
	})
}

func TestPendingPartIsNotAsked(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, _ *Store) {
		c.edit(func() { c.place(partid.New()) })
		if err := c.read(c.reader(), 9); !errors.Is(err, objects.ErrNotExist) {
			t.Error(err)
		}
	})
}

func TestStrayIsListedOnceAndDeleted(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		c.stray(2, c.copiesOf(1)[0])
		count := 0
		c.ok(s.List(t.Context(), "", func(string, int64) error { count++; return nil }))
		c.ok(s.Delete(t.Context(), c.name(2).String()))
		if err := c.read(c.reader(), 2); count != 3 || !errors.Is(err, objects.ErrNotExist) {
			t.Errorf("%d objects were listed; after the deletion: %v", count, err)
		}
	})
}

func TestPutGoesToAPartThatWorks(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		c.setDown(true, slices.Concat(c.copiesOf(0), c.copiesOf(1))...)
		c.edit(func() { c.away = true })
		c.ok(s.Put(t.Context(), c.name(3).String(), c.segment(3)))
		if in := c.copiesOf(2); !c.has(in[0], 3) || !c.has(in[1], 3) {
			t.Error("the working part lacks the object")
		}
	})
}

func TestRepairTakesBytesFromAnotherPart(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		s = c.gateway(s)
		time.Sleep(time.Minute)
		c.stray(2, c.copiesOf(1)[0])
		c.lose(2, c.copiesOf(2)...)
		c.ok(c.read(s, 2))
		time.Sleep(5 * time.Minute)
		if in := c.copiesOf(2); !c.has(in[0], 2) || !c.has(in[1], 2) || c.has(c.copiesOf(0)[0], 2) {
			t.Error("the object was not put back into its part, and only there")
		}
	})
}

func TestUnavailableCopyStaysWhileAnObjectIsUnaccountedFor(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		c.ok(s.Close())
		lacking, only := c.copiesOf(1)[0], c.copiesOf(1)[1]
		c.lose(1, lacking)
		c.setDown(true, only)
		c.spare = 1
		s = c.gateway(s)
		time.Sleep(5 * time.Minute)
		if got := c.copiesOf(1); len(got) != 3 {
			t.Fatalf("the part must get a new copy, and keep both others: %+v", got)
		}
		c.setDown(false, only)
		time.Sleep(5 * time.Minute)
		if got := c.copiesOf(1); len(got) != 2 || !c.has(got[0], 1) || !c.has(got[1], 1) || !s.Settled() {
			t.Errorf("the part was not repaired: %+v", got)
		}
	})
}

func TestAgentAuditsAPart(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		c.ok(s.Close())
		audit := func(o mirror.Copy) (missing []string, err error) {
			d := c.disks[o.Daemon]
			err = d.Audit(t.Context(), copies.Audit{Copy: o.ID.String(), Round: 2, Segment: c.name(2).Number.String(), Spread: true})
			return d.Copies()[0].Damaged, err
		}
		lacking := c.copiesOf(1)[0]
		c.lose(1, lacking)
		for _, o := range slices.Concat(c.copiesOf(0), c.copiesOf(1), c.copiesOf(2)) {
			if missing, err := audit(o); err != nil || slices.Equal(missing, []string{c.name(1).String()}) != (o == lacking) || o != lacking && len(missing) > 0 {
				t.Errorf("the copy on %s lacks %v: %v", o.Daemon, missing, err)
			}
		}
		c.setDown(true, c.copiesOf(2)...)
		_, err := audit(lacking)
		c.wantDoubt("an audit while another part is unavailable", err)
	})
}

func TestFillsTakeTurns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, begun, seconds := newFills(1), time.Now(), make([]int, 7)
		var wg sync.WaitGroup
		for i, w := range []struct{ disk, intact int }{{1, 2}, {1, 2}, {1, 1}, {2, 2}, {3, 2}, {4, 2}, {5, 2}} {
			wg.Go(func() {
				_, done, _ := f.await(t.Context(), format.ID{byte(w.disk)}, w.intact)
				seconds[i] = int(time.Since(begun) / time.Second)
				time.Sleep(time.Second)
				done()
			})
			synctest.Wait()
		}
		if wg.Wait(); !slices.Equal(seconds, []int{0, 2, 1, 0, 0, 0, 1}) {
			t.Errorf("the rebuilds began in the rounds %v", seconds)
		}
	})
}

func TestWhenAVolumeNeedsAnotherPart(t *testing.T) {
	t.Parallel()
	open := candidate{Load: parts.Load{Healthy: true, Free: 1 << 40, Size: 1 << 40}, left: 50, target: 100}
	grown, full, degraded := open, open, open
	grown.left, full.Free, degraded.Healthy = 20, 1<<20, false
	for name, c := range map[string]struct {
		all  []candidate
		want bool
	}{
		"a small volume":              {[]candidate{open}, false},
		"a small volume in an outage": {[]candidate{degraded}, false},
		"near the target size":        {[]candidate{grown}, true},
		"on a full disk":              {[]candidate{full}, true},
		"a large volume in an outage": {[]candidate{grown, degraded}, true},
		"too few open parts":          {[]candidate{grown, grown, grown, open}, true},
		"at the limit":                {slices.Repeat([]candidate{grown}, partid.MaxParts), false},
	} {
		if isShort(c.all) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}

// A gateway died during a move, when one copy had taken the object.
func TestMoveStoresAStrayAgain(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		c.stray(7, c.copiesOf(1)[0])
		stored, err := needs.StoredIn(t.Context(), s, s.opts.Volume)
		if _, stray := stored[c.name(7)]; err != nil || stray || len(stored) != 3 {
			t.Errorf("stored: %v, %v", stored, err)
		}
		c.setDown(true, c.copiesOf(1)[1])
		if stored, err := needs.StoredIn(t.Context(), s, s.opts.Volume); err == nil {
			t.Errorf("without the answer of a copy: %v", stored)
		}
	})
}

// A list from before the volume's deletion must not confirm a copy that its agent has removed since.
func TestFreshRequestGetsNoEarlierAnswer(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		p := s.own.all()[1]
		_, err := p.Change(t.Context(), mirror.Change{Fresh: true})
		c.ok(err)
		c.edit(func() { c.away = true })
		_, err = p.Change(t.Context(), mirror.Change{})
		c.ok(err)
		if _, err := p.Change(t.Context(), mirror.Change{Fresh: true}); !errors.Is(err, errDown) {
			t.Errorf("without the control plane: %v", err)
		}
	})
}
