package main

import (
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/spf13/cobra"
	"go.etcd.io/etcd/etcdctl/v3/ctlv3"
	"go.etcd.io/etcd/etcdutl/v3/etcdutl"
	"go.etcd.io/etcd/server/v3/etcdmain"
	"go.uber.org/goleak"

	"github.com/gravenio/graven/internal/test/disk"
)

// TestMain puts this test binary into the PATH as graven, so that scripts and
// end-to-end tests run the real program, its agents included; and as etcd and its
// tools, of the version that go.mod names.
func TestMain(m *testing.M) {
	testscript.Main(leakChecked{m}, programs())
}

// programs are what this binary is when it is started by another name.
func programs() map[string]func() {
	return map[string]func(){
		"graven":     main,
		"etcd":       func() { etcdmain.Main(os.Args) },
		"etcdctl":    ctlv3.MustStart,
		"etcdutl":    etcdutlMain,
		"sitectl":    sitectl,
		"csi-sanity": csiSanity,
	}
}

// etcdutlMain is what etcdutl's own main package puts together.
func etcdutlMain() {
	root := &cobra.Command{Use: "etcdutl"}
	root.PersistentFlags().DurationVar(&etcdutl.FlockTimeout, "timeout", 10*time.Second, "time to wait for the lock of a database")
	root.PersistentFlags().StringVarP(&etcdutl.OutputFormat, "write-out", "w", "simple", "output format")
	root.AddCommand(etcdutl.NewSnapshotCommand(), etcdutl.NewDefragCommand())
	if root.Execute() != nil {
		os.Exit(1)
	}
}

// leakChecked fails when tests leave goroutines behind.
type leakChecked struct{ m *testing.M }

func (l leakChecked) Run() int {
	disk.Temp()
	if signal.Ignored(syscall.SIGHUP) { // under nohup; the programs that tests start would inherit that
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	if parallel := flag.Lookup("test.parallel"); runtime.GOMAXPROCS(0) < 4 { // most tests here wait for leases; the command line still wins
		_ = parallel.Value.Set("4")
	}
	code := l.m.Run()
	if code != 0 {
		return code
	}
	if err := goleak.Find(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}
