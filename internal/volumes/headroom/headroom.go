package headroom

import "slices"

// Of returns the reserve of a store, in bytes: 48 MiB, or a quarter of a small store.
func Of[Bytes int64 | uint64](size Bytes) Bytes { return min(48<<20, size/4) }

// DefaultMaxFill is the percent for ForGuests until an operator sets another with
// `graven operator limits --max-fill`. Agents get the value in the answer to each report of a disk.
const DefaultMaxFill = 90

// ForGuests returns how many bytes rebuilds, moves and jobs must leave free on a store disk, if they
// may fill it to this percent. size is the sum of its used and its free bytes. Guests can't write to
// the reserve, so a small disk keeps more than its share.
func ForGuests(size int64, percent int) int64 {
	rest, reserve := int64(100-percent), Of(size)
	return max(size*rest/100, reserve+5*reserve*rest/100)
}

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

// TightPercent is the fill of a store disk above which garbage gives way to data.
const TightPercent = 70

// IsTight reports whether a store disk with so many used and free bytes is beyond [TightPercent].
func IsTight[Bytes int64 | uint64](used, free Bytes) bool { return used*100 > (used+free)*TightPercent }
