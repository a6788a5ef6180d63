package manage

import (
	"testing"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/openapi"
)

func TestEveryKindHasAFunction(t *testing.T) {
	t.Parallel()
	lacking := jobkind.Where(func(k jobkind.Kind) bool { return jobFuncs()[openapi.JobKind(k.Name)] == nil })
	if lacking != nil {
		t.Errorf("agents claim the kinds %v, and can't do them", lacking)
	}
}
