package hosttest

import (
	"context"
	"crypto/rand"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/wait"
)

// Network is a range of loopback addresses. It is chosen at random, because all hosts of a cluster have the same ports.
type Network [2]byte

// NewNetwork returns a network that other tests very probably don't use.
func NewNetwork() (n Network) {
	for n[0] == 0 {
		_, _ = rand.Read(n[:]) // it never fails
	}
	return n
}

// Address returns the address with a number.
func (n Network) Address(number int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, n[0], n[1], byte(number)})
}

// NewMachine returns a machine whose services call run. They end with the test.
func NewMachine(tb testing.TB, hostname string, run func(context.Context, machine.Unit) error) (*machine.Machine, *Services) {
	tb.Helper()
	user := machine.User{UID: os.Getuid(), GID: os.Getgid()}
	s := &Services{tb: tb, name: hostname, run: run, units: map[machine.Unit]*unit{}}
	m := &machine.Machine{
		Root: tb.TempDir(), Hostname: hostname, Services: s, Admin: user, Service: user, Etcd: user,
		Ports: machine.Ports{
			API: 17070, Agent: 17071, Metrics: 17072, Store: 17073, Manager: 17074, NBD: 17075, NVMe: 17069,
			Etcd: 17076, EtcdPeer: 17077,
		},
	}
	for _, dir := range []string{machine.SettingsDir, machine.AgentDir, "/var/log/graven"} { // as the package and systemd do
		if err := os.MkdirAll(m.Path(dir), 0o755); err != nil {
			tb.Fatal(err)
		}
	}
	tb.Cleanup(s.PowerOff)
	return m, s
}

// Services plays systemd: it starts a service again when that has ended.
type Services struct {
	// Before may make a call of Start or Stop fail. Set it before the first call.
	Before func() error

	tb   testing.TB
	name string
	run  func(context.Context, machine.Unit) error

	mu      sync.Mutex
	off     bool
	units   map[machine.Unit]*unit
	allowed []string
}

type unit struct {
	enabled bool
	starts  int
	cancel  context.CancelFunc
	ended   chan struct{} // nil if it has never run
}

func (s *Services) before() error {
	if s.Before == nil {
		return nil
	}
	return s.Before()
}

// Start implements machine.Services.
func (s *Services) Start(_ context.Context, u machine.Unit) error {
	if err := s.before(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.units[u] == nil {
		s.units[u] = &unit{}
	}
	s.units[u].enabled = true
	s.units[u].starts++
	s.launch(u)
	return nil
}

func (s *Services) launch(name machine.Unit) {
	u := s.units[name]
	if s.off || u.cancel != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	former, ended := u.ended, make(chan struct{})
	u.cancel, u.ended = cancel, ended
	go func() {
		defer close(ended)
		if former != nil {
			<-former
		}
		for ctx.Err() == nil {
			if err := s.run(ctx, name); err != nil && ctx.Err() == nil {
				s.tb.Logf("%s: %s: %v", s.name, name, err)
			}
			_ = wait.Sleep(ctx, 200*time.Millisecond) // the loop looks at ctx
		}
	}()
}

// Stop implements machine.Services.
func (s *Services) Stop(_ context.Context, name machine.Unit) error {
	if err := s.before(); err != nil {
		return err
	}
	if ended := s.halt(name, true); ended != nil && name != machine.ManagerUnit {
		<-ended
	}
	return nil
}

// Restart implements machine.Services.
func (s *Services) Restart(ctx context.Context, name machine.Unit) error {
	if err := s.before(); err != nil {
		return err
	}
	if ended := s.halt(name, false); ended != nil {
		<-ended
	}
	return s.Start(ctx, name)
}

// Reload implements machine.Services.
func (*Services) Reload(context.Context) error { return nil }

// Allow implements machine.Services.
func (s *Services) Allow(_ context.Context, _ machine.Unit, dir string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.allowed = append(s.allowed, dir)
	return nil
}

// Allowed returns the folder of each call of Allow.
func (s *Services) Allowed() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.allowed)
}

func (s *Services) halt(name machine.Unit, disable bool) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.units[name]
	if u == nil {
		return nil
	}
	if u.cancel != nil {
		u.cancel()
	}
	u.cancel, u.enabled = nil, u.enabled && !disable
	return u.ended
}

// IsEnabled reports whether a service starts with the machine.
func (s *Services) IsEnabled(name machine.Unit) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.units[name] != nil && s.units[name].enabled
}

// Starts returns how often Start was called for a service.
func (s *Services) Starts(name machine.Unit) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.units[name] == nil {
		return 0
	}
	return s.units[name].starts
}

// PowerOff ends all services until PowerOn.
func (s *Services) PowerOff() {
	s.mu.Lock()
	s.off = true
	s.mu.Unlock()
	for _, name := range []machine.Unit{machine.ManagerUnit, machine.AgentUnit, machine.ServerUnit, machine.EtcdUnit} {
		if ended := s.halt(name, false); ended != nil {
			<-ended
		}
	}
}

// PowerOn starts the services that are enabled.
func (s *Services) PowerOn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.off = false
	for name, u := range s.units {
		if u.enabled {
			s.launch(name)
		}
	}
}
