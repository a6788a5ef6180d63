package scatter

import (
	"iter"
	"maps"
)

// copysets is in how many copysets a disk should be.
const copysets = 4

// Target returns the scatter width for parts with this number of copies.
func Target(copies int) int { return copysets * (copies - 1) }

// Graph has, for each disk, the number of parts that it shares with each other disk.
type Graph map[node]map[string]int

type node struct {
	copies int
	disk   string
}

// Add counts a part that wants this number of copies, and has them on these disks.
func (g Graph) Add(copies int, disks []string) { g.count(copies, disks, 1) }

// Remove undoes Add.
func (g Graph) Remove(copies int, disks []string) { g.count(copies, disks, -1) }

func (g Graph) count(copies int, disks []string, change int) {
	for _, a := range disks {
		n := node{copies, a}
		if g[n] == nil {
			g[n] = map[string]int{}
		}
		for _, b := range disks {
			if g[n][b] += change; g[n][b] == 0 || a == b {
				delete(g[n], b)
			}
		}
		if len(g[n]) == 0 {
			delete(g, n)
		}
	}
}

// Width returns a disk's scatter width.
func (g Graph) Width(copies int, disk string) int { return len(g[node{copies, disk}]) }

// Excess returns how many partners beyond the target all disks together gain if a disk joins others in a part.
func (g Graph) Excess(copies int, others []string, disk string) (n int) {
	partners := g[node{copies, disk}]
	width := len(partners)
	for _, other := range others {
		if partners[other] > 0 {
			continue
		}
		if width++; width > Target(copies) {
			n++
		}
		if g.widthAmong(copies, other, others) >= Target(copies) {
			n++
		}
	}
	return n
}

// widthAmong returns the width of a disk once it shares a part with some disks.
func (g Graph) widthAmong(copies int, disk string, some []string) int {
	partners := g[node{copies, disk}]
	width := len(partners)
	for _, other := range some {
		if other != disk && partners[other] == 0 {
			width++
		}
	}
	return width
}

// Partners returns the disks with which a disk shares parts.
func (g Graph) Partners(copies int, disk string) iter.Seq[string] {
	return maps.Keys(g[node{copies, disk}])
}

// Crowding returns by how much a disk exceeds an even share of another disk's parts, from 0 to 0.75, at worst among others.
func (g Graph) Crowding(copies int, others []string, disk string) (worst float64) {
	for _, other := range others {
		partners, all := g[node{copies, other}], 0
		if partners[disk] == 0 {
			continue
		}
		for _, n := range partners {
			all += n
		}
		worst = max(worst, min(1, float64(partners[disk]*(copies-1))/float64(all))-1.0/copysets)
	}
	return worst
}
