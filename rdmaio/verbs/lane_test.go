package verbs

import (
	"errors"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/card"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
	"github.com/gravenio/graven/test/softcard"
)

const ringSize = 1 << 20

// bed is a daemon with a card, and a client with another one.
type bed struct {
	*testing.T
	fabric  *softcard.Fabric
	replica *rdmaiotest.Replica
	address string
	dialer  *Dialer
	mirror  *rdmaiotest.Mirror
}

func newBed(t *testing.T, o Options) *bed {
	t.Helper()
	b := &bed{T: t, fabric: softcard.New(t, 1), replica: rdmaiotest.NewReplica(t, ringSize), mirror: rdmaiotest.NewMirror(t, ringSize)}
	b.address = serve(t, "127.0.0.1", b.replica, HostOptions{Cards: b.fabric.Open})
	if o.Cards == nil {
		o.Cards = b.fabric.Open
	}
	b.dialer = NewDialer(o)
	return b
}

// dial opens a session that ends with the test.
func (b *bed) dial(epoch uint64) (*session, *rdmaiotest.Recorder) {
	b.Helper()
	r := rdmaiotest.NewRecorder(b)
	s, _, err := b.dialer.Dial(b.Context(), b.address, rdmaio.Hello{
		Term: format.Term{Epoch: epoch, Nonce: 1}, Capacity: ringSize, Mirror: b.mirror.Memory,
	}, r.Events())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { b.must(s.Close()) })
	return s.(*session), r
}

func (b *bed) must(err error) {
	b.Helper()
	if err != nil {
		b.Error(err)
	}
}

// append posts a record and waits until it is persistent.
func (b *bed) append(s *session, r *rdmaiotest.Recorder, size int) {
	b.Helper()
	b.must(s.Post(b.mirror.Add(size)))
	r.Durable(b.mirror.Tail())
}

// If one side has no usable card, posts go by TCP and the route says why. If RDMA is required,
// the fence fails with the reason instead.
func TestWithoutLane(t *testing.T) {
	t.Parallel()
	none := func(at netip.Addr) (card.Card, error) { return nil, card.ErrNoCard }
	for _, test := range []struct {
		name   string
		near   Cards
		faults softcard.Faults
		want   error
	}{
		{"no card here", none, softcard.Faults{}, card.ErrNoCard},
		{"card can't be opened", nil, softcard.Faults{Open: card.ErrPermission}, card.ErrPermission},
		{"memory can't be registered", nil, softcard.Faults{Register: card.ErrMemoryLimit}, card.ErrMemoryLimit},
		{"invalid MTU", nil, softcard.Faults{MTU: 1500}, rdmaio.ErrLane},
	} {
		for _, mode := range []Mode{Auto, Verbs} {
			b := newBed(t, Options{Cards: test.near, Mode: mode})
			b.fabric.Set(test.faults)
			s, r := b.dial(1)
			_, err := s.Fence(t.Context())
			if mode == Verbs {
				if !errors.Is(err, rdmaio.ErrLane) || !errors.Is(err, test.want) {
					t.Errorf("%s: a fence that insists on a lane: %v, want %v", test.name, err, test.want)
				}
				continue
			}
			b.must(err)
			if route := s.Route(); route.Transport != "tcp" || !errors.Is(route.Why, test.want) {
				t.Errorf("%s: %+v, want tcp since %v", test.name, route, test.want)
			}
			b.append(s, r, 1000)
		}
	}
}

// Both sides use the card of the address that the connection runs on, unless the daemon has another
// one for lanes.
func TestWhichCard(t *testing.T) {
	t.Parallel()
	for _, other := range []string{"", "127.0.0.9"} {
		b := newBed(t, Options{})
		o, want, opened := HostOptions{}, "127.0.0.1", make(chan string, 1)
		if other != "" {
			o.Addr, want = netip.MustParseAddr(other), other
		}
		o.Cards = func(at netip.Addr) (card.Card, error) {
			opened <- at.String()
			return b.fabric.Open(at)
		}
		b.address = serve(t, "127.0.0.1", b.replica, o)
		s, _ := b.dial(1)
		_, err := s.Fence(t.Context())
		b.must(err)
		if got := <-opened; got != want {
			t.Errorf("the daemon uses the card at %s, want %s", got, want)
		}
		if route := s.Route(); route.Card != "soft127.0.0.1" {
			t.Errorf("%+v, want the client's card at 127.0.0.1", route)
		}
	}
}

// The client gets the daemon's reason for refusing a lane.
func TestRefusedByFarEnd(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{})
	b.replica.Fail("Lend", &rdmaio.Error{Kind: rdmaio.ErrLane, Detail: "the pool is a file"})
	s, r := b.dial(1)
	_, err := s.Fence(t.Context())
	b.must(err)
	if route := s.Route(); route.Transport != "tcp" || !errors.Is(route.Why, rdmaio.ErrLane) || !strings.Contains(route.Why.Error(), "the pool is a file") {
		t.Errorf("%+v, want tcp and the far end's reason", route)
	}
	b.append(s, r, 1000)
}

// If the daemon's card can't be used, the client is told why, writes by TCP, and nothing of the
// card stays open.
func TestFarCardRefuses(t *testing.T) {
	t.Parallel()
	for want, faults := range map[error]softcard.Faults{
		card.ErrNoLibrary:    {Open: card.ErrNoLibrary},
		card.ErrNoCard:       {Open: card.ErrNoCard},
		card.ErrPermission:   {Open: card.ErrPermission},
		card.ErrMemoryLimit:  {Register: card.ErrMemoryLimit},
		card.ErrUnregistered: {Register: card.ErrUnregistered},
	} {
		b := newBed(t, Options{})
		far := softcard.New(t, 1)
		far.Set(faults)
		b.address = serve(t, "127.0.0.1", b.replica, HostOptions{Cards: far.Open})
		s, r := b.dial(1)
		_, err := s.Fence(t.Context())
		b.must(err)
		if route := s.Route(); route.Transport != "tcp" || !errors.Is(route.Why, rdmaio.ErrLane) || !strings.Contains(route.Why.Error(), want.Error()) {
			t.Errorf("%v: %+v, want tcp and that reason", want, route)
		}
		if n := far.Opened(); n != 0 {
			t.Errorf("%v: %d objects of the daemon's card are still open", want, n)
		}
		b.append(s, r, 1000)
	}
}

// All sessions of a writer share one registration of its mirror, since registering pins all of it.
func TestMirrorIsRegisteredOnce(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{Mode: Verbs})
	for epoch := range uint64(3) {
		s, _ := b.dial(epoch + 1)
		_, err := s.Fence(t.Context())
		b.must(err)
	}
	if n := b.fabric.Registered(b.mirror.Ring); n != 1 {
		t.Errorf("the mirror was registered %d times for 3 sessions, want once", n)
	}
}

// A client that breaks the rules of a lane changes nothing outside the ring, and is told why its
// session has ended.
func TestClientMisusesLane(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		request func(l *lane) card.Request
		want    error
		text    string
	}{
		"reports a record that has not landed": {func(*lane) card.Request {
			return card.Request{Op: card.WriteImm, Imm: 1, Signaled: true}
		}, rdmaio.ErrChain, ""},
		"reports more than the ring holds": {func(*lane) card.Request {
			return card.Request{Op: card.WriteImm, Imm: ringSize/format.Align + 1, Signaled: true}
		}, rdmaio.ErrRange, ""},
		"writes behind the ring": {func(l *lane) card.Request {
			return card.Request{Op: card.Write, Local: l.card.base, LocalKey: l.card.key, Length: 64, Remote: l.far.Ring + ringSize, RemoteKey: l.far.Key, Signaled: true}
		}, rdmaio.ErrLane, "status 10"},
	} {
		b := newBed(t, Options{})
		s, r := b.dial(1)
		_, err := s.Fence(t.Context())
		b.must(err)
		b.must(s.lane.pair.Post([]card.Request{test.request(s.lane)}))
		if err := r.End(); !errors.Is(err, test.want) || !strings.Contains(err.Error(), test.text) {
			t.Errorf("%s: the session ended with %v, want %v %s", name, err, test.want, test.text)
		}
	}
}

// A card that disappears on either side ends the session with that reason. The next one goes by
// TCP, whichever side has noticed first.
func TestDisappearedCard(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"near", "far"} {
		b := newBed(t, Options{})
		s, r := b.dial(1)
		_, err := s.Fence(t.Context())
		b.must(err)
		b.append(s, r, 1000)
		gone := softcard.Faults{Gone: true}
		if end == "near" {
			b.fabric.Set(gone)
			if err := s.Post(b.mirror.Add(1000)); !errors.Is(err, card.ErrGone) {
				t.Errorf("a post by a card that has disappeared: %v, want %v", err, card.ErrGone)
			}
		} else {
			arrived, release := b.replica.Block("Write")
			b.must(s.Post(b.mirror.Add(1000)))
			<-arrived
			b.fabric.Set(gone)
			release()
		}
		if err := r.End(); !errors.Is(err, rdmaio.ErrLane) || !strings.Contains(err.Error(), card.ErrGone.Error()) {
			t.Errorf("%s: the session ended with %v, want %v", end, err, card.ErrGone)
		}
		if b.dialer.avoided(b.address) == nil {
			t.Errorf("%s: the next session would have a lane again", end)
		}
	}
}

// A lane that fails while TCP works ends its session. The daemon is then written by TCP for ten
// minutes, and by a lane again after that.
func TestLaneFails(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{})
	now := time.Now()
	b.dialer.now = func() time.Time { return now }
	s, r := b.dial(1)
	_, err := s.Fence(t.Context())
	b.must(err)
	b.append(s, r, 1000)

	b.fabric.Set(softcard.Faults{Cut: true})
	b.must(s.Post(b.mirror.Add(1000)))
	var status *StatusError
	if err := r.End(); !errors.Is(err, rdmaio.ErrLane) || !errors.As(err, &status) || !strings.Contains(err.Error(), "4791") {
		t.Errorf("the session ended with %v, want %v that names the port", err, rdmaio.ErrLane)
	}
	for _, test := range []struct {
		after time.Duration
		cut   bool
		want  string
	}{{0, true, "tcp"}, {9 * time.Minute, true, "tcp"}, {2 * time.Minute, false, "verbs"}} {
		now = now.Add(test.after)
		b.fabric.Set(softcard.Faults{Cut: test.cut})
		s, r := b.dial(2)
		report, err := s.Fence(t.Context())
		b.must(err)
		if route := s.Route(); route.Transport != test.want {
			t.Errorf("%v later: %+v, want %s", test.after, route, test.want)
		}
		b.must(s.Post(report.Tail, b.mirror.Ring.Segments(nil, report.Tail, b.mirror.Tail())))
		b.append(s, r, 1000)
	}
}

// If RDMA is required, the next session fails with the reason of the lane's failure, and soon a
// lane may be opened again.
func TestInsistedLaneFails(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{Mode: Verbs})
	now := time.Now()
	b.dialer.now = func() time.Time { return now }
	s, r := b.dial(1)
	_, err := s.Fence(t.Context())
	b.must(err)
	b.fabric.Set(softcard.Faults{Cut: true})
	b.must(s.Post(b.mirror.Add(1000)))
	_ = r.End()
	b.fabric.Set(softcard.Faults{})
	s, _ = b.dial(2)
	var status *StatusError
	if _, err := s.Fence(t.Context()); !errors.Is(err, rdmaio.ErrLane) || !errors.As(err, &status) {
		t.Errorf("back at once: %v, want why the lane has failed", err)
	}
	now = now.Add(requiredBackoff + 1)
	s, _ = b.dial(3)
	_, err = s.Fence(t.Context())
	b.must(err)
}

// When the daemon goes away, its lane fails, too. That is no reason to avoid lanes.
func TestFarEndGone(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{})
	s, r := b.dial(1)
	_, err := s.Fence(t.Context())
	b.must(err)
	b.replica.Fail("Write", rdmaio.ErrMedium)
	b.must(s.Post(b.mirror.Add(1000)))
	if err := r.End(); !errors.Is(err, rdmaio.ErrMedium) {
		t.Errorf("the session ended with %v, want %v", err, rdmaio.ErrMedium)
	}
	if err := b.dialer.avoided(b.address); err != nil {
		t.Errorf("lanes to the daemon are avoided: %v", err)
	}
}

// A fence revokes the access to the ring although the goroutine that serves the lane is in a
// call of the target, waiting for a lock that the fence holds.
func TestRevokeBesideArrived(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{})
	s, r := b.dial(1)
	_, err := s.Fence(t.Context())
	b.must(err)
	arrived, release := b.replica.Block("Write")
	b.must(s.Post(b.mirror.Add(1000)))
	<-arrived
	next, _ := b.dial(2)
	_, err = next.Fence(t.Context())
	b.must(err)
	release()
	if err := r.End(); !errors.Is(err, rdmaio.ErrSessionEnded) {
		t.Errorf("the older session ended with %v, want %v", err, rdmaio.ErrSessionEnded)
	}
}

// A fence fails if the access to the ring can't be revoked.
func TestStuckCard(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{})
	s, _ := b.dial(1)
	_, err := s.Fence(t.Context())
	b.must(err)
	b.fabric.Set(softcard.Faults{Stuck: syscall.EIO})
	next, _ := b.dial(2)
	if _, err := next.Fence(t.Context()); err == nil {
		t.Error("a fence succeeded, though the older writer's card may still write into the ring")
	}
	b.fabric.Set(softcard.Faults{})
	_, err = next.Fence(t.Context())
	b.must(err)
}

// A fence waits for a card for a limited time, and fails until the card has answered: until then
// bytes of the older writer may still land.
func TestCardHangs(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{})
	patient := b.address
	b.address = serve(t, "127.0.0.1", b.replica, HostOptions{Cards: b.fabric.Open, revokeWithin: time.Millisecond})
	s, _ := b.dial(1)
	_, err := s.Fence(t.Context())
	b.must(err)
	answer := make(chan struct{})
	b.fabric.Set(softcard.Faults{Hangs: answer})
	b.address = patient
	next, _ := b.dial(2)
	hangs := func() bool {
		_, err := next.Fence(t.Context())
		if err != nil && !strings.Contains(err.Error(), "has not answered") {
			t.Errorf("fence: %v, want that the card has not answered", err)
			return false
		}
		return err != nil
	}
	for range 2 {
		if !hangs() {
			t.Error("a fence succeeded, though the older writer's card may still write into the ring")
			break
		}
	}
	b.fabric.Set(softcard.Faults{})
	close(answer)
	for hangs() { // until the card's answer has arrived
	}
}

// A card that has answered after revoke had given up is believed at the next call.
func TestLateAnswer(t *testing.T) {
	t.Parallel()
	l := &served{host: NewHost(HostOptions{})}
	for range 100 {
		ended := make(chan struct{})
		close(ended)
		l.closing.ended, l.closing.deadline = ended, time.Now().Add(-time.Minute)
		if err := l.revoke(); err != nil {
			t.Fatal(err)
		}
	}
}

// Posts that are not in the mirror, or are not whole records, are refused.
func TestPostOutsideMirror(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{})
	s, _ := b.dial(1)
	_, err := s.Fence(t.Context())
	b.must(err)
	for name, segments := range map[string][][]byte{
		"elsewhere":     {make([]byte, 64)},
		"another place": {b.mirror.Ring[64:128]},
		"no records":    {b.mirror.Ring[:100]},
	} {
		if err := s.Post(0, segments); !errors.Is(err, rdmaio.ErrRange) {
			t.Errorf("%s: %v, want %v", name, err, rdmaio.ErrRange)
		}
	}
}

// An answer that covers no new post, or more posts than are under way, fails the lane.
func TestInvalidAnswers(t *testing.T) {
	t.Parallel()
	s := instantLane(t)
	lsn := postAndSettle(t, s, make([]card.Completion, batch), 0, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.post(lsn, [][]byte{s.hello.Mirror.Bytes()[lsn:][:4096]}); err != nil {
		t.Fatal(err)
	}
	for posts, want := range map[uint32]error{0: errNonsense, 1: errNonsense, 3: errNonsense, 2: nil} {
		l := *s.lane
		if err := l.answer(answer{posts: posts}); !errors.Is(err, want) {
			t.Errorf("an answer to posts up to %d of 2, 1 of them answered: %v, want %v", posts, err, want)
		}
	}
}

// Invalid options are refused by name.
func TestOptions(t *testing.T) {
	t.Parallel()
	for want, o := range map[string]Options{"Mode": {Mode: "rdma"}, "Spin": {Spin: -1}} {
		if _, _, err := NewDialer(o).Dial(t.Context(), "127.0.0.1:1", rdmaio.Hello{}, rdmaio.Events{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want an error that names %s", o, err, want)
		}
	}
}
