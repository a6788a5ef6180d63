package e2e

import (
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"go.uber.org/goleak"

	"github.com/gravenio/graven/test/disk"
)

// Main is the TestMain of a package that starts graven. It fails if the tests leave goroutines
// behind. programs are functions of the test binary, which tests can start by these names.
func Main(m *testing.M, programs map[string]func()) {
	testscript.Main(suite{m}, programs)
}

type suite struct{ m *testing.M }

// Run runs the tests. testscript has put a temporary folder at the front of the PATH.
func (s suite) Run() int {
	programFolder = filepath.SplitList(os.Getenv("PATH"))[0]
	disk.Temp()
	if signal.Ignored(syscall.SIGHUP) { // under nohup; the programs that tests start would inherit that
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	if parallel := flag.Lookup("test.parallel"); runtime.GOMAXPROCS(0) < 4 { // many tests wait for leases; the command line still wins
		_ = parallel.Value.Set("4")
	}
	if code := s.m.Run(); code != 0 {
		return code
	}
	if err := goleak.Find(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// Long skips a test under -short, and else runs it in parallel, with graven in the PATH.
func Long(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("runs a cluster of processes")
	}
	Install(t)
	t.Parallel()
}
