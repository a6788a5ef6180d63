package volume

import (
	"context"
	"fmt"
	"testing"
)

// parts returns the parts of a range as text: d for data, h for holes, each with its length in bytes.
func parts(t *testing.T, v *Volume, off, n uint64) string {
	t.Helper()
	text, length, was := "", uint64(0), false
	add := func() {
		if length > 0 {
			text += fmt.Sprintf("%c%d ", map[bool]rune{true: 'h', false: 'd'}[was], length)
		}
	}
	err := v.Allocation(context.Background(), off, n, func(n uint64, hole bool) bool {
		if hole != was {
			add()
			length, was = 0, hole
		}
		length += n
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	add()
	return text
}

// Data and holes are told apart wherever they are: in the log, in segments, and in the map.
func TestAllocation(t *testing.T) {
	skipShort(t)
	d := newDisk(t)
	d.edit = func(o *Options) { o.Size, o.CheckpointSegments = 1<<40, 100 }
	v := d.open()
	const size, far = uint64(1 << 40), uint64(1 << 39)
	d.write(v, 1, 8192, 4*block)
	d.write(v, 2, far, block)
	if err := v.Discard(context.Background(), 12288, block); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("h8192 d4096 h4096 d8192 h%d d4096 h%d ", far-24576, size-far-block)
	check := func(where string) {
		t.Helper()
		if got := parts(t, v, 0, size); got != want {
			t.Errorf("%s: %s, want %s", where, got, want)
		}
		if got := parts(t, v, 9000, 5000); got != "d3288 h1712 " {
			t.Errorf("%s, from within a block: %s", where, got)
		}
	}
	check("in the log")
	if err := v.pack(context.Background()); err != nil {
		t.Fatal(err)
	}
	check("in a segment")
	kill(v)
	d.edit = func(o *Options) { o.Size, o.CheckpointSegments = 1<<40, 1 }
	v = d.open()
	defer kill(v)
	checkpoint(t, v)
	check("in the map")
	asked := 0
	if err := v.Allocation(context.Background(), 0, size, func(uint64, bool) bool { asked++; return asked < 2 }); err != nil || asked != 2 {
		t.Errorf("it goes on after false: %d parts, %v", asked, err)
	}
	if err := v.Allocation(context.Background(), size-block, 2*block, nil); err == nil {
		t.Error("beyond the end of the disk")
	}
}
