package clients

import (
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/test/browser"
	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/internal/volumes/spec"
)

func TestDashboardTakesEveryOption(t *testing.T) {
	o := newOperator(t)
	e2e.Must(t, "policy", "set", "nightly", "--every", "daily", "--keep-last", "1", "--api", o.API)
	unmeetable := []string{"label", "media", "encrypt", "master-key"} // in this cluster
	steps := []step{press("create"), fill("name", "db"), browser.Press("#ask summary")}
	var want spec.Spec
	for _, option := range spec.Options() {
		if slices.Contains(unmeetable, option.Name) {
			continue
		}
		if err := option.Parse(&want, option.Example); err != nil {
			t.Fatal(err)
		}
		steps = append(steps, fill("spec-"+option.Name, option.Example))
	}
	o.refused("label", "label", append(steps, fill("spec-label", "site=nowhere"))...)
	o.answer("options", "Created volume db", fill("spec-label", ""))
	if unmet := spec.Unmet(want, o.Volume("db").Spec); unmet != nil {
		t.Errorf("the volume lacks %v", unmet)
	}
	o.look("placement", o.open("volumes/db"), browser.Shows("#detail", "failure domain daemon"))
}
