package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// minRounds is how often each test runs, however long that takes.
	minRounds = 2
	// maxLoad bounds -load.
	maxLoad = 1024
)

// runner repeats suites. Each run is a new process, so TestMain looks for leaks each time.
type runner struct {
	root     string
	duration time.Duration
	load     int
	out      io.Writer
}

// run returns an error if a test has failed, or if all tests were skipped.
func (r runner) run(ctx context.Context, suites []suite) error {
	if r.load < 0 || r.load > maxLoad {
		return fmt.Errorf("LOAD is %d: must be 0 to %d threads", r.load, maxLoad)
	}
	if len(suites) == 0 {
		fmt.Fprintln(r.out, "No test is new or changed. Name an earlier commit with SINCE, or tests with RUN or PKG.")
		return nil
	}
	work, err := os.MkdirTemp("", "stress")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	for _, s := range suites {
		fmt.Fprintf(r.out, "building %s for %s\n", s.folder, strings.Join(s.tests, " "))
		if out, err := r.command(ctx, s, "go", "test", "-c", "-race", "-vet=off", "-o", s.binary(work)).CombinedOutput(); err != nil {
			return fmt.Errorf("build the tests of %s: %w\n%s", s.folder, err, out)
		}
	}
	fmt.Fprintf(r.out, "repeating for %v, beside %d busy threads\n", r.duration, r.load)
	results := r.repeat(ctx, suites, work)
	return errors.Join(results.report(r.out), context.Cause(ctx))
}

// binary has the name that go test would choose, because a gateway judges its clients by name.
func (s suite) binary(work string) string {
	folder := filepath.Join(work, "graven", s.folder)
	return filepath.Join(folder, filepath.Base(folder)+".test")
}

// timeout ends a run that hangs. It grows with the suite, because a test with a cluster takes minutes under load.
func (s suite) timeout() time.Duration {
	return 20*time.Minute + time.Duration(len(s.tests))*2*time.Minute
}

// repeat runs the suites in turn. It prints the output of each test's first failure.
func (r runner) repeat(ctx context.Context, suites []suite, work string) tally {
	defer keepBusy(r.load)()
	results := tally{}
	for round, begun := 0, time.Now(); round < minRounds || time.Since(begun) < r.duration; round++ {
		for _, s := range suites {
			out, err := r.command(ctx, s, s.binary(work), "-test.v", "-test.paniconexit0", "-test.timeout="+s.timeout().String(),
				"-test.run=^("+strings.Join(s.tests, "|")+")$").CombinedOutput()
			if ctx.Err() != nil {
				return results
			}
			if results.add(s, string(out), err != nil) {
				fmt.Fprintf(r.out, "\n== %s, run %d: %v\n%s", s.folder, round+1, err, out)
			}
		}
		if results.total().passed == 0 && round+1 >= minRounds {
			break
		}
	}
	return results
}

// command returns a command in the suite's folder. Its children end with ctx, too.
func (r runner) command(ctx context.Context, s suite, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.WaitDelay = filepath.Join(r.root, s.folder), time.Minute
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// keepBusy has threads compete for the CPUs until stop is called.
func keepBusy(threads int) (stop func()) {
	before := runtime.GOMAXPROCS(threads + 1)
	ctx, cancel := context.WithCancel(context.Background())
	var busy sync.WaitGroup
	for range threads {
		busy.Go(func() {
			for ctx.Err() == nil {
				continue
			}
		})
	}
	return func() {
		cancel()
		busy.Wait()
		runtime.GOMAXPROCS(before)
	}
}
