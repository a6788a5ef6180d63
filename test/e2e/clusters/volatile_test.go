package clusters

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// `graven dev` in a folder that is memory says so, and what it suggests works there.
func TestDevInMemory(t *testing.T) {
	t.Parallel()
	folder := disk.Tmpfs(t, 1<<30) + "data"
	c := e2e.StartDev(t, folder, "--daemons", "1", "--pool-size", "64MiB")
	c.Process.Await(t, `(?m)^ready .*, media volatile \(--data is in memory: lost when the machine restarts\)`)
	create := c.Process.Await(t, `(?m)^  \S+ (log create .*)$`)[1]
	for _, tt := range []struct{ command, says string }{
		{create, `log +l1`},
		{"status", `volatile-media: .*d1`},
		{"daemon ls", `d1 +up +volatile`},
	} {
		cmd := exec.Command("graven", append(strings.Fields(tt.command), "--api", c.API)...)
		if out, err := cmd.CombinedOutput(); err != nil || !regexp.MustCompile(tt.says).Match(out) {
			t.Errorf("graven %s: %v\n%s", tt.command, err, out)
		}
	}
	if err := c.Stop(); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("graven", "pool", "info", folder+"/d1").CombinedOutput(); err != nil || !strings.Contains(string(out), "volatile: tmpfs is memory") {
		t.Errorf("pool info: %v\n%s", err, out)
	}
}
