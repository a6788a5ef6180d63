package schema

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/test/testseed"
)

func TestDiskChangesGiveTheReport(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testseed.New(t), 0))
	report := func() *DiskRecord {
		d := &DiskRecord{Header: NewHeader(), ReportedAt: time.Unix(random.Int64N(1<<32), 0)}
		d.SizeBytes, d.UsedBytes, d.FreeBytes = random.Int64(), random.Int64(), random.Int64()
		for i := range 12 {
			if random.IntN(5) > 0 {
				c := StoredCopy{CopyID: fmt.Sprintf("%02d", i), Bytes: random.Int64N(2) << 40, Audited: random.Int64N(9) / 8}
				d.Copies = append(d.Copies, c)
			}
		}
		return d
	}
	for range 1000 {
		base, next := report(), report()
		before := slices.Clone(base.Copies)
		c, ok := base.ChangesTo(next)
		if got := base.With(&c); !ok || !got.SameReport(next) || got.ReportedAt != next.ReportedAt {
			t.Fatalf("%+v with %+v is %+v, want %+v", base, c, got, next)
		}
		if !slices.Equal(base.Copies, before) || next.With(&c) != next {
			t.Fatal("the base has changed, or the changes apply to another base")
		}
	}
}

func TestFailuresNeedANewBase(t *testing.T) {
	t.Parallel()
	base := DiskRecord{Header: NewHeader(), Copies: []StoredCopy{{CopyID: "a"}}}
	for what, edit := range map[string]func(*DiskRecord){
		"an error":        func(d *DiskRecord) { d.Error = "failed" },
		"a restart":       func(d *DiskRecord) { d.Incarnation++ },
		"another disk":    func(d *DiskRecord) { d.DiskID = "b" },
		"a leaving copy":  func(d *DiskRecord) { d.Leaving = []string{"a"} },
		"damaged objects": func(d *DiskRecord) { d.Copies = []StoredCopy{{CopyID: "a", Damaged: 1}} },
	} {
		next := base
		edit(&next)
		if _, ok := base.ChangesTo(&next); ok {
			t.Error(what)
		}
	}
}

func FuzzDiskChanges(f *testing.F) {
	f.Add([]byte{0, 2, 2, 1}, 1)
	f.Add([]byte{0xff}, -1)
	f.Fuzz(func(t *testing.T, grown []byte, removed int) {
		base := DiskRecord{Header: NewHeader(), Copies: make([]StoredCopy, 3)}
		if got := base.With(&DiskChangesRecord{Header: NewHeader(), Grown: grown, Removed: []int{removed}}); len(got.Copies) < 2 {
			t.Errorf("%+v", got)
		}
	})
}
