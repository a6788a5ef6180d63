package hostmemory

import (
	"slices"

	"golang.org/x/sys/unix"
)

// DefaultBudget returns a 32nd of the machine's memory, and at least what one volume needs for full speed.
func DefaultBudget() uint64 {
	const least = 512 << 20
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return least
	}
	return max(least, uint64(info.Totalram)*uint64(info.Unit)/32) //nolint:unconvert // it has 32 bits on some platforms
}

// shareOf returns what a gateway may use if it wants more than all others: the level up to which the budget fills all
// wants. It sorts others.
func shareOf(budget uint64, others []uint64) uint64 {
	slices.Sort(others)
	for i, wants := range others {
		if level := budget / uint64(len(others)-i+1); wants >= level {
			return level
		}
		budget -= wants
	}
	return budget
}
