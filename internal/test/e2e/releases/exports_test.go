package releases

import (
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
)

// A checked full export records the block size in bytes that release 0.8.0 ignores.
func TestOlderReleaseReadsCheckedExports(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	old := e2e.ReleasedProgram(t, e2e.BeforeJobs)
	m.Must("create v1 --size 1MiB --block-size 4096")
	m.Day("v1", "mon", 1, 1<<20)
	tue := m.Day("v1", "tue", 2, 1<<20)
	e2e.Output(t, old, m.Args("create copy --from "+m.File("mon", m.Must("export v1@mon --checked")))...)
	e2e.Output(t, old, m.Args("import copy "+m.File("tue", m.Must("export v1@tue --checked --from mon")))...)
	m.Has("copy", tue)
}
