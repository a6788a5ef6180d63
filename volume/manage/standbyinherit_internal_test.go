package manage

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

func TestDrillThatTakesSnapshotsInheritsNoPolicy(t *testing.T) {
	t.Parallel()
	for target, want := range map[string][]string{"": nil, "offsite": {"nightly"}} {
		s := &backup.Site{Policies: []openapi.Policy{{Name: "own", Backup: target}}}
		s.Record.Policies, s.Record.Primary = []string{"own"}, &openapi.FollowedPrimary{Policies: []string{"nightly"}}
		if got := lackedPolicies(s); !slices.Equal(got, want) {
			t.Errorf("with the target %q: got %v, want %v", target, got, want)
		}
	}
}
