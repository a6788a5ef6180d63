package main

import (
	"testing"

	"github.com/gravenio/graven/internal/release"
)

// A checked full export records the block size in bytes that release 0.8.0 ignores.
func TestLastReleaseReadsCheckedExports(t *testing.T) {
	m := newImports(t)
	old := releasedProgram(t, release.Last().Version)
	m.must("create v1 --size 1MiB --block-size 4096")
	m.day("v1", "mon", 1, 1<<20)
	tue := m.day("v1", "tue", 2, 1<<20)
	runOf(t, old, m.args("create copy --from "+m.file("mon", m.must("export v1@mon --checked")))...)
	runOf(t, old, m.args("import copy "+m.file("tue", m.must("export v1@tue --checked --from mon")))...)
	m.has("copy", tue)
}
