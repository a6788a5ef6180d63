package store

import (
	"testing"

	"github.com/gravenio/graven/internal/test/mutate"
)

// repairMutations lists the rules of redundancy, placement and room.
func repairMutations() []mutate.Mutation {
	one := func(rule, file, old, weak string) mutate.Mutation {
		return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{{File: "store/" + file, Old: old, New: weak}}}
	}
	never := func(rule, file, condition string) mutate.Mutation {
		return one(rule, file, condition, "false && ("+condition+")")
	}
	const account = "internal/redundancy/redundancy.go"
	return []mutate.Mutation{
		one("copies in one domain count as one", account, "a.Independent &^= r.doubles(copies, a.Independent, 0)", "_ = doubles"),
		never("a copy needs the volume's labels", account, `r.MissingLabel(c) != ""`),
		never("a gateway removes the second copy of a domain", account, "surplus > 0 && unlabeled|doubles != 0"),
		one("a misplaced copy moves", "balance.go", "b.wrong.plan(t, &limits, now)", "nil"),
		never("a scan notices new labels", "copymove_misplaced.go", "!maps.Equal(was.labels, is.labels)"),
		one("a successor may be in the same domain", "volume_copies_successor.go", "r.Replicas > 1 || w.older", "true"),
		one("not beside an older server", "volume_copies_successor.go", "len(t.serversBelow(domainsLevel)) == 0", "true"),
		one("no wall clock times a failure", "view_disks.go", "return max(1, time.Since(row.failingAt))",
			"if d := t.daemons[daemonOfDisk(name)]; d.live == nil { return max(1, time.Since(d.rec.DownSince)) }; return max(1, time.Since(row.failingAt))"),
		one("a rebuild leaves room for guests", "disk_room.go", "headroom.ForGuests(disk.CapacityBytes, t.maxFillPercent())", "headroom.ForGuests(disk.CapacityBytes, 100)"),
		one("placement measures fill as df does", "disk_room.go", "float64(r.rec.UsedBytes+r.incoming)/r.share()", "float64(r.rec.UsedBytes+r.incoming)/float64(r.rec.SizeBytes)"),
		one("a small disk gets a small share", "placement/place.go", "< 2*weight(p.index.daemons[other])", "< 1<<60"),
		one("a part needs only min_copies", "volume_parts_place.go", "least = max(1, set.MinCopies)", "least = set.Wanted()"),
		one("a part has all copies while another part has room", "volume_parts_place.go", "!t.hasOpenPart(volumeID, full)", "true"),
		one("the loss of each host is estimated", "space_hostloss.go", "range e.hosts {", "range e.hosts[:1] {"),
		one("an estimate counts the other copies", "space_hostloss.go", "load += other.bytes", "load = g.bytes + 0*other.bytes"),
		never("a host with all copies may not go down", "redundancy_survey.go", "a.OnOneHost >= 0"),
		never("a stuck drain raises an alarm", "redundancy_survey.go", "a.Going != 0"),
		never("no move is undone", "copymove_departures.go", "time.Since(d.at) < returnGraces*time.Duration(t.planner.Limits.GraceSeconds)*time.Second"),
	}
}

// TestMutationOfRepair expects the simulation to notice when one of the rules is removed.
func TestMutationOfRepair(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.run", "^TestRepair", "-repair-seeds", "600"}, TimeOut: "in vain"}.Notice(t, "..", repairMutations())
}
