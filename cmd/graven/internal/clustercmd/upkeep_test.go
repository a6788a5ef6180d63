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
