package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
)

// Patience is how long a test waits for what must happen; what takes longer
// hangs.
const Patience = 60 * time.Second

// The exit statuses of graven.
const (
	ExitOK     = 0
	ExitFailed = 1
	ExitUsage  = 2
)

// T is what the harness needs of a test or a script.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
	Cleanup(f func())
}

// Process is a running program whose output is kept.
type Process struct {
	*subprocess.Process
	Name string // the program with its arguments

	Mu    sync.Mutex
	Out   bytes.Buffer // stdout
	err   bytes.Buffer // stderr
	Grown chan struct{}
}

// Start runs graven; the process is killed, if it still runs, when the test ends.
func Start(t T, stdin io.Reader, args ...string) *Process {
	t.Helper()
	return StartProgram(t, stdin, "graven", args...)
}

// StartProgram is start for another program.
func StartProgram(t T, stdin io.Reader, program string, args ...string) *Process {
	t.Helper()
	Install(t)
	path, err := exec.LookPath(program)
	if err != nil {
		t.Fatalf("find %s: %v", program, err)
	}
	p := &Process{Name: program + " " + strings.Join(args, " "), Grown: make(chan struct{})}
	cmd := exec.Command(path, args...)
	cmd.Stdin = stdin
	cmd.Stdout, cmd.Stderr = &capture{p: p, buf: &p.Out}, &capture{p: p, buf: &p.err}
	// A process that inherits the output, such as an agent of a killed dev, must not
	// keep Done from closing.
	cmd.WaitDelay = time.Second
	if p.Process, err = subprocess.Start(cmd, syscall.SIGKILL); err != nil {
		t.Fatalf("start %s: %v", p.Name, err)
	}
	t.Cleanup(func() {
		_ = p.Signal(syscall.SIGKILL)
		<-p.Done()
	})
	return p
}

// capture appends to a process's buffer and wakes who waits for it to grow.
type capture struct {
	p   *Process
	buf *bytes.Buffer
}

func (c *capture) Write(b []byte) (int, error) {
	c.p.Mu.Lock()
	defer c.p.Mu.Unlock()
	close(c.p.Grown)
	c.p.Grown = make(chan struct{})
	return c.buf.Write(b)
}

// Stdout returns the standard output so far.
func (p *Process) Stdout() string {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return p.Out.String()
}

// Stderr returns the standard error so far.
func (p *Process) Stderr() string {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return p.err.String()
}

// Await returns the first match of the pattern in stdout or stderr, with its
// groups.
func (p *Process) Await(t T, pattern string) []string {
	t.Helper()
	re := regexp.MustCompile(pattern)
	deadline := time.After(Patience)
	for {
		p.Mu.Lock()
		grown := p.Grown
		m := re.FindStringSubmatch(p.Out.String())
		if m == nil {
			m = re.FindStringSubmatch(p.err.String())
		}
		p.Mu.Unlock()
		if m != nil {
			return m
		}
		select {
		case <-grown:
		case <-p.Done():
			if m := re.FindStringSubmatch(p.Stdout() + p.Stderr()); m != nil {
				return m
			}
			t.Fatalf("%s ended (%v) without saying %q:\n%s%s", p.Name, p.Err(), pattern, p.Stdout(), p.Stderr())
		case <-deadline:
			t.Fatalf("%s never said %q:\n%s%s", p.Name, pattern, p.Stdout(), p.Stderr())
		}
	}
}

// Exit waits for the end and returns the exit status, -1 for a killed process.
func (p *Process) Exit(t T) int {
	t.Helper()
	return p.ExitWithin(t, Patience)
}

// ExitWithin is exit for what may take longer.
func (p *Process) ExitWithin(t T, limit time.Duration) int {
	t.Helper()
	select {
	case <-p.Done():
	case <-time.After(limit):
		t.Fatalf("%s does not end:\n%s%s", p.Name, p.Stdout(), p.Stderr())
	}
	return p.ExitCode()
}

// Send sends a signal, which must arrive.
func (p *Process) Send(t T, s syscall.Signal) {
	t.Helper()
	if err := p.Signal(s); err != nil {
		t.Fatalf("signal %s: %v", p.Name, err)
	}
}

// Run runs a command to its end and returns what it wrote and its status.
func Run(t T, stdin io.Reader, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	p := Start(t, stdin, args...)
	status = p.Exit(t)
	return p.Stdout(), p.Stderr(), status
}

// Must is graven for a command that has to succeed.
func Must(t T, args ...string) string {
	t.Helper()
	out, errs, status := Run(t, nil, args...)
	if status != 0 {
		t.Fatalf("graven %s: exit status %d\n%s%s", strings.Join(args, " "), status, out, errs)
	}
	return out
}

// Decoded returns the JSON that a command has printed.
func Decoded[V any](t T, out string) (v V) {
	t.Helper()
	if err := json.Unmarshal([]byte(out), &v); err != nil {
		t.Fatalf("%v in:\n%s", err, out)
	}
	return v
}

// Output is must for the program of another release.
func Output(t T, program string, args ...string) string {
	t.Helper()
	p := StartProgram(t, nil, program, args...)
	if status := p.Exit(t); status != 0 {
		t.Fatalf("%s: exit status %d\n%s%s", p.Name, status, p.Stdout(), p.Stderr())
	}
	return p.Stdout()
}
