package publications

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"
)

func TestPortalsAreSpread(t *testing.T) {
	t.Parallel()
	var all []portal // two zones, with two racks of two hosts each, and two agents on each host
	for i := range 16 {
		domains := [3]string{fmt.Sprint(i / 8), fmt.Sprint(i / 4), fmt.Sprint(i / 2)}
		all = append(all, portal{daemonID: fmt.Sprint("d", i), domains: domains})
	}
	const volumes = 800
	uses := map[string]int{}
	for i := range volumes {
		chosen := choosePortals(uuid.NewSHA1(uuid.Nil, fmt.Append(nil, i)).String(), all)
		zones, racks := map[string]bool{}, map[string]bool{}
		for _, p := range chosen {
			zones[p.domains[0]], racks[p.domains[1]] = true, true
			uses[p.daemonID]++
		}
		if len(chosen) != 3 || len(zones) != 2 || len(racks) != 3 {
			t.Fatalf("the portals are %v", chosen)
		}
	}
	for _, p := range all {
		if fair := volumes * 3 / len(all); uses[p.daemonID] < fair/2 || uses[p.daemonID] > 2*fair {
			t.Errorf("agent %s is the portal of %d volumes, want about %d", p.daemonID, uses[p.daemonID], fair)
		}
	}
	all[0].isDraining = true // although it is alone in its zone
	if got := choosePortals("v", append(all[:1:1], all[13:]...)); slices.Contains(got, all[0]) {
		t.Errorf("a draining agent is among the portals %v", got)
	}
	if got := choosePortals("v", all[:2]); len(got) != 2 {
		t.Errorf("two agents on one host give the portals %v", got)
	}
}
