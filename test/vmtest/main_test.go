package vmtest

import (
	"os"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"go.etcd.io/etcd/server/v3/etcdmain"
)

// patience is how long a test waits for what must happen; what takes longer hangs.
const patience = 90 * time.Second

// TestMain puts this test binary into the PATH as etcd.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"etcd": func() { etcdmain.Main(os.Args) }})
}

// needMachine skips a test on a machine that is not its to break.
func needMachine(t testing.TB) {
	t.Helper()
	if os.Getenv("GRAVEN_TEST_VM") == "" {
		t.Skip("it needs a machine of its own: see `make vmtest` and `make vmbench`")
	}
}

// TestCluster runs twice: the first run ends with the machine's power, and the second
// one goes on with what has outlived that.
func TestCluster(t *testing.T) {
	needMachine(t)
	const dir = "/disk/cluster"
	if err := os.Mkdir(dir, 0o700); err == nil {
		newCluster(t, dir, modules).cutPower(t)
	}
	c := startCluster(t, dir, modules)
	before := c.atRest(t)
	t.Run("power cut", c.powerCut)
	t.Run("replaced by verbs", func(t *testing.T) { c.replaced(t, "verbs") })
	t.Run("replaced by tcp", func(t *testing.T) { c.replaced(t, "tcp") })
	t.Run("fenced", c.fenced)
	t.Run("link fails", c.linkFails)
	t.Run("agents fail", c.agentsFail)
	t.Run("no library", c.withoutLibrary)
	t.Run("nothing held", func(t *testing.T) { c.letsGo(t, before) })
}
