package serving

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

// Gateways on several hosts and sockets start, crash and migrate, while their requests are delayed or lost, and etcd is restored.
// A guest that has missed a write never writes again, and a guest that nobody has disturbed is never refused.
func TestRandomStaleGuests(t *testing.T) {
	t.Parallel()
	seed, runs := testseed.New(t), uint64(1000)
	if testing.Short() {
		runs = 150
	}
	seen := map[string]int{}
	for run := range runs {
		r := &randomWorld{world: newWorld(t), rng: rand.New(rand.NewPCG(seed, run)), seen: seen}
		for _, name := range []string{"a1", "b1", "a2", "c1"}[:2+run%3] {
			r.sockets = append(r.sockets, &randomSocket{control: control{r.world, name[:1]}, r: r, name: name})
		}
		for range 150 {
			r.step()
		}
	}
	for _, what := range []string{"writes", "writes after a restore", "writes after a migration", "is refused"} {
		if seen[what] == 0 {
			t.Errorf("no guest %s", what)
		}
	}
	t.Log(seen)
}

// randomWorld runs in one goroutine. A request is delayed by taking other steps in its course.
type randomWorld struct {
	*world
	rng     *rand.Rand
	sockets []*randomSocket
	late    []func() // requests that their gateway has given up
	restore func()   // of the last backup
	story   []string
	seen    map[string]int
}

// randomSocket has one gateway and one guest at a time.
type randomSocket struct {
	control
	r       *randomWorld
	name    string
	memory  Memory
	gateway *Gateway // nil while none runs
	busy    bool     // the gateway waits for an answer
	guest   *randomGuest
}

type randomGuest struct {
	pid        int
	generation uint64              // in which it has started
	leave      func(byClient bool) // nil without a connection
	refused    bool
	// incoming says that it is the target of a migration, and gets the writes on other hosts with the guest's memory.
	incoming bool
	// failed says that its migration has failed, and spans that etcd was restored during or after the migration. With both, the
	// gateway would join the same source again, so the test ends the guest, as QEMU does.
	failed, spans bool
	missed        bool // a write
	disturbed     bool // another writer may have come between
}

func (r *randomWorld) tell(format string, args ...any) {
	r.story = append(r.story, fmt.Sprintf(format, args...)+"; the hosts were "+r.hosts())
}

func (r *randomWorld) fail(s *randomSocket, what string) {
	r.t.Fatalf("%s\nthe guest at %s %s\nmemory %+v\nlist %+v", strings.Join(r.story, "\n"), s.name, what, s.memory, r.list)
}

func (r *randomWorld) guests(f func(*randomSocket, *randomGuest)) {
	for _, s := range r.sockets {
		if s.guest != nil {
			f(s, s.guest)
		}
	}
}

func (r *randomWorld) step() {
	s := r.sockets[r.rng.IntN(len(r.sockets))]
	switch n := r.rng.IntN(100); {
	case n < 22:
		r.command(s.host, n)
	case n < 32:
		r.accident(n - 22)
	case s.busy:
	case s.gateway == nil && n < 70:
		s.start()
	case s.gateway == nil:
	case n < 44:
		s.stop(n%2 == 0)
	case n < 50:
		s.turns()
	default:
		s.use(n < 85)
	}
}

// follow calls a change of the list, and notes which migrations begin and fail.
func (r *randomWorld) follow(change func() error) error {
	before := r.list
	err := change()
	r.guests(func(s *randomSocket, g *randomGuest) {
		if i := r.list.Index(s.host); i > 0 {
			g.incoming = true
		} else if i < 0 && before.Index(s.host) >= 0 && g.incoming {
			if g.incoming, g.failed, g.disturbed = false, true, true; g.spans {
				s.endGuest()
			}
		}
	})
	return err
}

func (r *randomWorld) command(host string, n int) {
	r.guests(func(s *randomSocket, g *randomGuest) {
		if n < 15 && s.host == host && g.pid == 0 && g.disturbed { // as the manual asks before a volume is moved back
			s.endGuest()
		}
	})
	_ = r.follow(func() error {
		switch {
		case n < 6:
			r.tell("takeover on %s", host)
			r.takeOver(host)
		case n < 15:
			r.tell("join on %s", host)
			return control{r.world, host}.Join(r.t.Context())
		case r.list.Index(host) >= 0:
			r.tell("release on %s", host)
			r.release(host)
		}
		return nil
	})
}

func (r *randomWorld) accident(n int) {
	switch {
	case n < 3:
		r.tell("the lease expires")
		r.writer = nil
	case n < 5 && len(r.late) > 0:
		r.tell("a late request arrives")
		r.late[0]()
		r.late = r.late[1:]
	case n == 5:
		r.tell("backup")
		tenure, epoch := r.tenure, uint64(r.epoch)
		r.restore = func() { r.tenure = tenure.AfterRestore(epoch, uint64(r.epoch)) }
	case (n == 6 || n == 7) && r.restore != nil:
		r.tell("restore")
		r.restore()
		r.generation, r.list, r.rewritten = r.generation+1, hostlist.List{}, false
		r.guests(func(s *randomSocket, g *randomGuest) {
			g.disturbed = g.disturbed || g.incoming || s.memory.Claim.Epoch != uint64(r.epoch)
			if g.spans = g.incoming; g.failed {
				s.endGuest()
			}
		})
	case n == 8 && r.writer == nil:
		r.tell("a command takes a snapshot")
		r.epoch++
	case n == 9 && r.writer == nil:
		r.tell("a command rewrites the disk")
		r.epoch++
		r.rewritten, r.tenure = true, hostlist.Tenure{Holder: "command", Epoch: uint64(r.epoch)}
		r.guests(func(_ *randomSocket, g *randomGuest) { g.missed, g.disturbed = true, true })
	}
}

func (s *randomSocket) start() {
	s.r.tell("%s starts", s.name)
	s.gateway = New(Options{
		Name: "v1", Host: s.host, Control: s, Open: s.open, Logger: slog.New(slog.DiscardHandler),
		Memory: s.memory, Remember: func(m Memory) { s.memory = m },
	})
	if s.turns(); s.gateway != nil {
		s.gateway.starting = false
	}
}

func (s *randomSocket) stop(crash bool) {
	s.r.tell("%s stops; by a crash: %v", s.name, crash)
	if g := s.guest; g != nil && g.leave != nil {
		if !crash {
			g.leave(false)
		}
		g.leave, g.refused = nil, false
	}
	if !crash {
		_ = s.gateway.Close(s.t.Context(), false)
	}
	s.gateway = nil
}

func (s *randomSocket) turns() {
	s.busy = true
	defer func() { s.busy = false }()
	for range 5 {
		again, err := s.gateway.turn(s.t.Context())
		if _, final := err.(ended); final { //nolint:errorlint // turn does not wrap it
			s.stop(false)
		}
		if !again {
			return
		}
	}
}

func (s *randomSocket) endGuest() {
	s.r.tell("the guest at %s ends", s.name)
	forget := func(m *Memory) {
		m.Clients = slices.DeleteFunc(slices.Clone(m.Clients), func(p Process) bool { return p.PID != 0 })
	}
	if s.guest.leave != nil {
		s.guest.leave(true)
	}
	if forget(&s.memory); s.gateway != nil { // the next guest has the same process
		s.gateway.clients.change(forget)
	}
	s.guest = nil
}

// use has the socket's guest, or a new one, connect and read or write.
func (s *randomSocket) use(write bool) {
	waiting := &s.gateway.reads
	if write {
		waiting = &s.gateway.writes
	}
	if (s.guest == nil || s.guest.leave == nil) && !s.connect() {
		return
	}
	if !s.gateway.route.Load().first && !s.guest.refused {
		waiting.Add(1)
		s.turns()
		waiting.Add(-1)
	}
	switch g := s.guest; {
	case g == nil || s.gateway == nil:
	case g.refused && !g.disturbed:
		s.r.fail(s, "is refused without a reason")
	case g.refused:
		if s.r.seen["is refused"]++; s.r.rng.IntN(2) == 0 {
			s.endGuest()
		}
	case write:
		if t := s.gateway.Start(s.t.Context(), []byte{1}, 0); t != nil && t.Wait() == nil {
			s.wrote(g)
		}
	}
}

func (s *randomSocket) connect() bool {
	_, remove := s.gateway.askers.add()
	s.turns()
	if remove(); s.gateway == nil {
		return false
	}
	g, r := s.guest, s.gateway.route.Load()
	if g == nil {
		g = &randomGuest{pid: s.r.rng.IntN(2) * os.Getpid(), generation: s.generation, incoming: !r.first}
		if !r.first && s.gateway.state != nil && s.gateway.state.Version != fmt.Sprint(s.version) { // the source would not answer
			return false
		}
		g.disturbed = g.incoming
	}
	v := nbd.Visitor{PID: g.pid, Refuse: func() { g.refused = true }}
	if r.host != "" && s.gateway.checkUnseen() == nil { // without the read through the source
		g.leave = s.gateway.clients.add(&v)
	} else {
		impatient, cancel := context.WithCancel(s.t.Context())
		cancel()
		s.gateway.o.Check = func(ctx context.Context) error { return ctx.Err() }
		if g.leave, _ = s.gateway.Admit(impatient, v); g.leave == nil {
			return false
		}
	}
	s.r.tell("the guest at %s connects as process %d; it is new: %v", s.name, g.pid, s.guest == nil)
	s.guest, g.incoming = g, g.incoming || s.list.Index(s.host) > 0
	return true
}

func (s *randomSocket) wrote(g *randomGuest) {
	r := s.r
	if r.tell("the guest at %s writes", s.name); g.missed {
		r.fail(s, "has written, although it has missed a write")
	}
	if r.seen["writes"]++; g.generation != r.generation {
		r.seen["writes after a restore"]++
	}
	if g.incoming && r.list.Index(s.host) == 0 {
		g.incoming = false
		r.seen["writes after a migration"]++
	}
	r.guests(func(at *randomSocket, other *randomGuest) {
		other.missed = other.missed || at != s && (!other.incoming || at.host == s.host)
	})
}

// send delays a request and its answer, or loses the answer.
func (s *randomSocket) send(what string, request func() error) error {
	r := s.r
	arrive := func() error {
		r.tell("%s: %s", s.name, what)
		return r.follow(request)
	}
	delay := func() {
		if r.rng.IntN(12) == 0 {
			for range r.rng.IntN(20) {
				r.step()
			}
		}
	}
	if r.rng.IntN(20) == 0 {
		r.late = append(r.late, func() { _ = arrive() })
		return errAway
	}
	delay()
	defer delay()
	return arrive()
}

func (s *randomSocket) Hosts(ctx context.Context, _ string) (*State, error) {
	var state *State
	err := s.send("read", func() (err error) { state, err = s.control.Hosts(ctx, ""); return err })
	return state, err
}

func (s *randomSocket) Enter(ctx context.Context, wanted bool, replaces string) error {
	return s.send("enter", func() error { return s.control.Enter(ctx, wanted, replaces) })
}

func (s *randomSocket) Join(ctx context.Context) error {
	return s.send("join", func() error { return s.control.Join(ctx) })
}

func (s *randomSocket) open(ctx context.Context, o Opening) (Volume, error) {
	var v Volume
	err := s.send(fmt.Sprintf("open %+v", o), func() (err error) {
		o.Takeover = s.writer != nil && s.writer.host == s.host
		if v, err = s.control.open(ctx, o); err == nil {
			s.r.tell("%s has epoch %d", s.name, s.epoch)
			s.r.guests(func(at *randomSocket, g *randomGuest) { g.disturbed = g.disturbed || at != s })
		}
		return err
	})
	if err == nil {
		s.gateway.Granted(uint64(v.(*fakeVolume).epoch))
	}
	return v, err
}
