package headroom

import "slices"

// Of returns the reserve of a store, in bytes: 48 MiB, or a quarter of a small store.
func Of[Bytes int64 | uint64](size Bytes) Bytes { return min(48<<20, size/4) }

// Usable returns how much data fits into hosts with these rooms, if no host has two copies of a byte.
func Usable(rooms []int64, copies int) int64 {
	var rest int64
	for _, r := range rooms {
		rest += r
	}
	slices.Sort(rooms)
	usable := rest / int64(copies)
	for i := 1; i < copies && i <= len(rooms); i++ { // the largest hosts take one copy each
		rest -= rooms[len(rooms)-i]
		usable = min(usable, rest/int64(copies-i))
	}
	return usable
}
