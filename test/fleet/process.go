package fleet

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
)

// Process is a program that can be started repeatedly.
type Process struct {
	// Name identifies the process in messages and names its log file.
	Name string

	dir  string // folder of the log file
	path string
	args []string
	env  []string // further variables

	mu       sync.Mutex
	child    *subprocess.Process // nil while the process does not run
	waited   chan struct{}       // closed when the process has ended
	expected bool                // the process may end
	died     []string            // messages about unexpected ends
	starts   int
	stopped  bool // by SIGSTOP
}

func (f *Fleet) process(name, program string, args ...string) (*Process, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return nil, fmt.Errorf("fleet: find %s: %w; the package's TestMain must put it into the PATH", program, err)
	}
	p := &Process{Name: name, dir: f.dir, path: path, args: args}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.processes = append(f.processes, p)
	return p, nil
}

// Log returns the path of the file with the process's output.
func (p *Process) Log() string { return filepath.Join(p.dir, p.Name+".log") }

// Args returns the process's arguments, for running it by hand.
func (p *Process) Args() []string { return p.args }

// AddArgs appends arguments for the next start. The process must not be running.
func (p *Process) AddArgs(more ...string) { p.args = append(p.args, more...) }

// Use makes the next start run another program, as an upgrade does.
func (p *Process) Use(program string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.path = program
}

// Running reports whether the process runs, paused or not.
func (p *Process) Running() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.child != nil
}

// PID returns the process ID, or 0 if the process does not run.
func (p *Process) PID() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.child == nil {
		return 0
	}
	return p.child.PID()
}

// Starts returns how often the process was started.
func (p *Process) Starts() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.starts
}

// Start starts the process. It fails if the process runs already.
func (p *Process) Start() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.child != nil {
		return fmt.Errorf("fleet: %s is already running", p.Name)
	}
	log, err := os.OpenFile(p.Log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("fleet: log of %s: %w", p.Name, err)
	}
	defer log.Close()
	cmd := exec.Command(p.path, p.args...)
	cmd.Env = append(os.Environ(), p.env...)
	cmd.Stdout, cmd.Stderr = log, log
	child, err := subprocess.Start(cmd, syscall.SIGKILL)
	if err != nil {
		return fmt.Errorf("fleet: start %s: %w", p.Name, err)
	}
	waited := make(chan struct{})
	go func() {
		p.ended(child, child.Err())
		close(waited)
	}()
	p.child, p.waited, p.expected, p.stopped = child, waited, false, false
	p.starts++
	return nil
}

func (p *Process) ended(child *subprocess.Process, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.child = nil
	if !p.expected {
		p.died = append(p.died, fmt.Sprintf("%s (pid %d) ended unexpectedly: %v; see %s", p.Name, child.PID(), err, p.Log()))
	}
}

// Kill sends SIGKILL and waits until the process has ended. It does nothing if the process does
// not run.
func (p *Process) Kill() error { return p.end(syscall.SIGKILL, time.Minute) }

// Stop sends SIGTERM and waits until the process has ended. It resumes a paused process first.
func (p *Process) Stop() error {
	if err := p.Resume(); err != nil {
		return err
	}
	return p.end(syscall.SIGTERM, 2*time.Minute)
}

func (p *Process) end(s syscall.Signal, timeout time.Duration) error {
	p.mu.Lock()
	child, waited := p.child, p.waited
	p.expected = true
	p.mu.Unlock()
	if child == nil {
		return nil
	}
	if err := child.Signal(s); err != nil && p.Running() {
		return fmt.Errorf("fleet: signal %s: %w", p.Name, err)
	}
	select {
	case <-waited:
		return nil
	case <-time.After(timeout):
		return fmt.Errorf("fleet: %s did not end within %v after the signal %v; see %s", p.Name, timeout, s, p.Log())
	}
}

// Pause sends SIGSTOP, to simulate a machine that hangs.
func (p *Process) Pause() error { return p.signal(syscall.SIGSTOP, true) }

// Resume sends SIGCONT to a paused process.
func (p *Process) Resume() error { return p.signal(syscall.SIGCONT, false) }

func (p *Process) signal(s syscall.Signal, stopped bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.child == nil || p.stopped == stopped {
		return nil
	}
	if err := p.child.Signal(s); err != nil {
		return fmt.Errorf("fleet: signal %s: %w", p.Name, err)
	}
	p.stopped = stopped
	return nil
}

// Wait waits until the process has ended. It fails if ctx ends first.
func (p *Process) Wait(ctx context.Context) error {
	p.mu.Lock()
	waited := p.waited
	p.mu.Unlock()
	if waited == nil {
		return nil
	}
	select {
	case <-waited:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("fleet: %s is still running: %w", p.Name, context.Cause(ctx))
	}
}

// Expect declares that the process may end on its own, so that Died does not report it.
func (p *Process) Expect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expected = true
}
