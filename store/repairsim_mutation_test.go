package store

import (
	"testing"

	"github.com/gravenio/graven/test/mutate"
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
		one("a misplaced copy moves", "balance.go", "b.wrong.Plan(t.copies, &limits, now)", "nil"),
		never("a scan notices new labels", "internal/copies/move_misplaced.go", "!maps.Equal(was.labels, is.labels)"),
		one("a successor may be in the same domain", "internal/copies/successor.go", "r.Replicas > 1",
			"true"),
		one("no wall clock times a failure", "internal/copies/table_disks.go",
			"return max(1, time.Since(row.FailingAt))",
			"if d := t.Daemons[DaemonOfDisk(name)]; d.Live == nil { return max(1, time.Since(d.Rec.DownSince)) }; "+
				"return max(1, time.Since(row.FailingAt))"),
		one("a rebuild leaves room for guests", "internal/copies/disk_room.go",
			"headroom.ForGuests(disk.CapacityBytes, t.maxFillPercent())",
			"headroom.ForGuests(disk.CapacityBytes, 100)"),
		one("placement measures fill as df does", "internal/copies/disk_room.go",
			"float64(r.Rec.UsedBytes+r.incoming)/r.share()",
			"float64(r.Rec.UsedBytes+r.incoming)/float64(r.Rec.SizeBytes)"),
		one("a small disk gets a small share", "placement/place.go", "< 2*weight(p.index.daemons[other])", "< 1<<60"),
		one("a part needs only min_copies", "internal/copies/parts_place.go", "least = max(1, set.MinCopies)",
			"least = set.Wanted()"),
		one("a part has all copies while another part has room", "internal/copies/parts_place.go",
			"!t.hasOpenPart(volumeID, full)", "true"),
		one("the loss of each host is estimated", "internal/copies/space_hostloss.go", "range e.hosts {",
			"range e.hosts[:1] {"),
		one("an estimate counts the other copies", "internal/copies/space_hostloss.go", "load += other.bytes",
			"load = g.bytes + 0*other.bytes"),
		never("a host with all copies may not go down", "internal/copies/redundancy_survey.go", "a.OnOneHost >= 0"),
		never("a stuck drain raises an alarm", "internal/copies/redundancy_survey.go", "a.Going != 0"),
		never("no move is undone", "internal/copies/move_departures.go",
			"time.Since(d.at) < returnGraces*time.Duration(t.Planner.Limits.GraceSeconds)*time.Second"),
	}
}

// TestMutationOfRepair expects the simulation to notice when one of the rules is removed.
func TestMutationOfRepair(t *testing.T) {
	mutate.Scenarios{Args: []string{"-test.run", "^TestRepair", "-repair-seeds", "600"}, TimeOut: "in vain"}.Notice(t, "..", repairMutations())
}
