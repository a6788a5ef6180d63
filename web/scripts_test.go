package web

import (
	"os/exec"
	"testing"

	"github.com/gravenio/graven/test/disk"
)

func TestScripts(t *testing.T) {
	t.Parallel()
	node := exec.CommandContext(t.Context(), disk.Tool(t, "node"), "--test",
		"testdata/retryafter.test.mjs", "testdata/compression.test.mjs", "testdata/overview.test.mjs")
	if out, err := node.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
