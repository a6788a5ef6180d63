package clustercmd

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestEtcdWithoutAMajority(t *testing.T) {
	t.Parallel()
	for states, lacks := range map[string]bool{
		"up learner learner": false, "up up down": false, "down unknown unknown": false,
		"down learner learner": true, "up down": true, "up down down": true,
		"up up leaderless": false, "leaderless leaderless down": true,
	} {
		var e openapi.EtcdStatus
		for state := range strings.FieldsSeq(states) {
			e.Members = append(e.Members, openapi.EtcdMember{Name: "h", State: state})
		}
		if text := etcdText(&e); strings.Contains(text, "; no majority: ") != lacks {
			t.Errorf("%s: %s", states, text)
		}
	}
}

func TestNoOtherHostMayGoDownDuringAMaintenance(t *testing.T) {
	t.Parallel()
	for hosts, want := range map[string]string{
		"":      "one host may go down",
		"h1 h1": "only the host in maintenance may go down",
		"h1 h2": "wait: several hosts are in maintenance",
	} {
		var in []openapi.MaintainedDaemon
		for host := range strings.FieldsSeq(hosts) {
			in = append(in, openapi.MaintainedDaemon{Host: host})
		}
		if got := maintenanceVerdict(&openapi.Maintenance{Safe: true}, in); got != want {
			t.Errorf("%q: %s", hosts, got)
		}
		if got := maintenanceVerdict(&openapi.Maintenance{Reason: "why"}, in); got != "wait: why" {
			t.Errorf("%q, not safe: %s", hosts, got)
		}
	}
}
