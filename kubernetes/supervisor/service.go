package supervisor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/internal/wait"
)

var errStopped = errors.New("it was stopped")

// service is a unit between a start and a stop.
type service struct {
	*unit
	stop  context.CancelFunc
	ended chan struct{} // closed when no process runs, and none will
	tried chan struct{} // closed when the first process is ready, or has ended
	once  sync.Once

	mu      sync.Mutex
	failure error // nil while the process is ready
}

func (s *service) settle(failure error) {
	s.mu.Lock()
	s.failure = failure
	s.mu.Unlock()
	s.once.Do(func() { close(s.tried) })
}

// await returns nil if the service is ready, once its first start has an outcome.
func (s *service) await(ctx context.Context) error {
	select {
	case <-s.tried:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

func (s *service) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// keep runs one process after the other until ctx ends. It first waits for the services that come before.
func (s *service) keep(ctx context.Context, o Options, before []*service) {
	defer s.settle(errStopped)
	for _, other := range before {
		_ = other.await(ctx) // as with systemd, a failure only ends the wait
	}
	for ctx.Err() == nil && s.meetsCondition() {
		err := s.run(ctx, o)
		s.settle(fmt.Errorf("%s has ended: %w", s.name, err))
		if ctx.Err() == nil {
			o.Logger.Warn("a service has ended, and is started again", "unit", s.name, "err", err)
		}
		_ = wait.Sleep(ctx, s.seconds("RestartSec", 100*time.Millisecond)) // the loop looks at ctx
	}
}

// run returns why the process has ended.
func (s *service) run(ctx context.Context, o Options) error {
	cmd, err := s.command(o.Environ())
	if err != nil {
		return err
	}
	notes, err := listenForNotes(o.Dir, cmd.SysProcAttr.Credential)
	if err != nil {
		return err
	}
	defer notes.close()
	cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+notes.path)
	out := &output{to: o.Output, prefix: strings.TrimSuffix(s.name, ".service") + ": "}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, time.Second
	p, err := subprocess.Start(cmd, syscall.SIGKILL)
	if err != nil {
		return err
	}

	select {
	case <-notes.ready:
		s.settle(nil)
	case <-p.Done():
	case <-ctx.Done():
	}
	select {
	case <-p.Done():
		return fmt.Errorf("status %d: %s", p.ExitCode(), out.reason)
	case <-ctx.Done():
		if killed := subprocess.Stop(s.seconds("TimeoutStopSec", usualStopTime), p); len(killed) > 0 {
			o.Logger.Warn("a service has not stopped in time, and was killed", "unit", s.name)
		}
		return errStopped
	}
}
