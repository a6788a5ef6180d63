package recovery

import (
	"fmt"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// BenchmarkPlan has guests of two disks with 20 backups each. Ten times the guests should take ten times as long.
func BenchmarkPlan(b *testing.B) {
	requests := map[string]Request{
		"restore": {Action: openapi.RecoveryRestore, Target: "offsite", Of: "all"},
		"follow":  {Action: openapi.RecoveryFollow, Policy: "nightly", Of: "all"},
		"force":   {Action: openapi.RecoveryPromote, Force: true, Of: "all"},
	}
	for _, action := range []string{"restore", "follow", "force"} {
		for _, shape := range []string{"plain", "one-group-name", "jobs"} {
			for _, guests := range []int{200, 2000} {
				b.Run(fmt.Sprint(action, "/", shape, "/", guests), func(b *testing.B) {
					r := requests[action]
					f := manyGuests(guests, shape, r.Force)
					for b.Loop() {
						if _, err := Plan(&r, f); err != nil {
							b.Fatal(err)
						}
					}
				})
			}
		}
	}
}

// manyGuests gives each guest a tenant. A restore finds a quarter of the guests in the cluster.
func manyGuests(guests int, shape string, hasStandbys bool) *Facts {
	s := history()
	s.Policies = []openapi.Policy{nightly()}
	for i := range 2 * guests {
		group, got := fmt.Sprint("vm", i/2), ""
		if shape == "one-group-name" {
			group = "vm"
		}
		common := fmt.Sprintf("partners=v%d owner=t%d", i^1, i/2)
		for n := range 20 {
			if got += fmt.Sprint(",s", n); !hasStandbys {
				s.backUp(fmt.Sprintf("v%d s%d %[2]d moment=%[2]d together=%s %s", i, n, group, common))
			}
		}
		if hasStandbys {
			s.addVolume(fmt.Sprintf("v%d standby policies=nightly group=%s got=%s %s", i, group, got, common))
		} else if i/2%4 == 0 {
			s.addVolume(fmt.Sprintf("v%d group=%s %s", i, group, common))
		}
	}
	for i := 0; shape == "jobs" && i < 500; i++ {
		s.addVolume(fmt.Sprintf("job restore v%d v%[1]d@s19", i))
	}
	return &s.Facts
}
