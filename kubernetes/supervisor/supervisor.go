package supervisor

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/internal/wait"
)

const (
	notesDir   = "notes"
	startedDir = "started"
	enabledDir = "/etc/systemd/system/multi-user.target.wants"
)

// Options say what a supervisor runs.
type Options struct {
	Root    string          // precedes the paths of units, and those in them; "" except in tests
	Dir     string          // the supervisor's folder
	Environ func() []string // is called for each process
	Output  io.Writer       // gets each line of the services in one call, from any goroutine
	Logger  *slog.Logger
}

type supervisor struct {
	Options
	started, enabled marks

	mu       sync.Mutex
	services map[string]*service // the newest of each unit, until it has been stopped
	wanted   map[string]bool
	stopping bool
}

// Run waits until no other supervisor has the folder, and calls ready when it takes requests. When ctx ends, it stops
// all services.
func Run(ctx context.Context, o Options, ready func()) error {
	s := &supervisor{
		Options: o, services: map[string]*service{}, wanted: map[string]bool{},
		started: marks(filepath.Join(o.Dir, startedDir)), enabled: marks(filepath.Join(o.Root, enabledDir)),
	}
	lock, err := s.lock(ctx)
	if lock == nil {
		return err
	}
	defer lock.Close()
	ln, err := s.listen()
	if err != nil {
		return err
	}

	// A service may send requests until it has stopped.
	defer wait.Background(context.WithoutCancel(ctx), func(ctx context.Context) {
		wait.Accept(ctx, ln, func(conn net.Conn) { s.answer(ctx, conn) })
	})()
	defer s.stopAll()
	if err := s.resume(); err != nil {
		o.Logger.Warn("a service can't be started", "err", err)
	}
	ready()
	<-ctx.Done()
	return nil
}

// lock returns no file and no error if ctx ends first.
func (s *supervisor) lock(ctx context.Context) (*os.File, error) {
	if err := makeReachable(s.Dir); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(filepath.Join(s.Dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	tell := sync.OnceFunc(func() { s.Logger.Info("waiting until this node's former pod has stopped") })
	for {
		err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return file, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, errors.Join(err, file.Close())
		}
		if tell(); wait.Sleep(ctx, 100*time.Millisecond) != nil {
			return nil, file.Close()
		}
	}
}

// makeReachable makes a folder that the services' users can pass through, whatever the umask.
func makeReachable(dir string) error {
	return errors.Join(os.MkdirAll(dir, 0o711), os.Chmod(dir, 0o711))
}

// listen removes the sockets of the last supervisor, and makes one that only this user can connect to.
func (s *supervisor) listen() (net.Listener, error) {
	socket, notes := systemctl.SocketIn(s.Dir), filepath.Join(s.Dir, notesDir)
	if err := errors.Join(os.RemoveAll(socket), os.RemoveAll(notes), makeReachable(notes)); err != nil {
		return nil, err
	}
	ln, err := net.Listen("unix", socket)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(socket, 0o600); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	return ln, nil
}

// resume starts what the last supervisor has run.
func (s *supervisor) resume() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := slices.Concat(s.enabled.all(), s.started.all())
	for _, name := range names {
		_, failed := s.start(name, names)
		err = errors.Join(err, failed)
	}
	return err
}

func (s *supervisor) isActive(name string) bool {
	return s.wanted[name] && !s.services[name].hasEnded()
}

// start first starts the units that this one wants, and those of a batch that it comes after. The lock is held.
func (s *supervisor) start(name string, batch []string) (outcome func(context.Context) error, _ error) {
	if s.stopping {
		return nil, errors.New("the pod is stopping")
	}
	if s.isActive(name) {
		return s.services[name].await, nil
	}
	u, err := readUnit(s.Root, name)
	if err != nil {
		return nil, err
	}
	var before []*service
	for _, other := range u.words["After"] {
		if unitName.MatchString(other) && (slices.Contains(u.words["Wants"], other) || slices.Contains(batch, other)) {
			if _, err := s.start(other, batch); err != nil {
				return nil, err
			}
		}
		if s.isActive(other) {
			before = append(before, s.services[other])
		}
	}
	if err := s.started.add(name); err != nil {
		return nil, err
	}

	ctx, stop := context.WithCancel(context.Background())
	former := s.services[name]
	next := &service{unit: u, stop: stop, ended: make(chan struct{}), tried: make(chan struct{})}
	s.services[name], s.wanted[name] = next, true
	go func() {
		if former != nil {
			<-former.ended
		}
		next.keep(ctx, s.Options, before)
		close(next.ended)
		s.forget(next)
	}()
	return next.await, nil
}

func (s *supervisor) forget(ended *service) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.services[ended.name] == ended {
		delete(s.services, ended.name)
		delete(s.wanted, ended.name)
	}
}

// halt begins to end a unit's process, and returns its service or nil. The lock is held.
func (s *supervisor) halt(name string) *service {
	delete(s.wanted, name)
	running := s.services[name]
	if running != nil {
		running.stop()
	}
	return running
}

// stop also keeps the next supervisor from starting the unit. The lock is held.
func (s *supervisor) stop(name string) (outcome func(context.Context) error, _ error) {
	if err := s.started.remove(name); err != nil {
		return nil, err
	}
	running := s.halt(name)
	if running == nil {
		return nil, nil
	}
	return func(ctx context.Context) error {
		select {
		case <-running.ended:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}, nil
}

// stopAll stops each service when those that come after it have ended.
func (s *supervisor) stopAll() {
	s.mu.Lock()
	s.stopping = true
	all := slices.Collect(maps.Values(s.services))
	s.mu.Unlock()
	var stopping sync.WaitGroup
	for _, one := range all {
		stopping.Go(func() {
			for _, later := range all {
				if slices.Contains(later.words["After"], one.name) {
					<-later.ended
				}
			}
			one.stop()
			<-one.ended
		})
	}
	stopping.Wait()
}
