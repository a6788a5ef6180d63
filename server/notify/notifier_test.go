package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/internal/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// site is etcd, the incidents and the destinations of some servers. It runs on synctest's clock.
type site struct {
	*testing.T
	folder Folder

	mu        sync.Mutex
	records   map[string]Entry
	revision  int64
	full      bool // etcd refuses writes
	incidents []Incident
	hanging   string              // the destination that does not answer
	got       map[string][]string // "EVENT KIND", by destination
	// serve, if set, is the other end of each connection that a server makes. The messages are then really sent.
	serve func(server string, conn net.Conn)
}

func newSite(t *testing.T, kinds map[string]Kind) *site {
	t.Helper()
	s := &site{T: t, folder: Folder(t.TempDir()), records: map[string]Entry{}, got: map[string][]string{}}
	for name, kind := range kinds {
		if err := s.folder.Write(&Destination{Name: name, Kind: kind, URL: "http://127.0.0.1:1/secret"}); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (s *site) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// pass lets some time pass, with these incidents.
func (s *site) pass(d time.Duration, incidents ...string) {
	s.change(func() {
		s.incidents = nil
		for _, text := range incidents {
			s.incidents = append(s.incidents, incident(text))
		}
	})
	time.Sleep(d)
	synctest.Wait()
}

// want checks the messages since its last call.
func (s *site) want(name, want string) {
	s.Helper()
	s.change(func() {
		s.Helper()
		if got := strings.Join(s.got[name], ", "); got != want {
			s.Errorf("%s has got %q, want %q", name, got, want)
		}
		delete(s.got, name)
	})
}

// server is an API server. If it is cut off, it reaches neither etcd nor a destination, as after a power cut.
type server struct {
	*Notifier
	site   *site
	cutOff atomic.Bool
	// walled says that a firewall keeps it from the destinations.
	walled atomic.Bool
	stop   func()
}

var errNoEtcd = errors.New("etcd does not work")

func (s *site) start(name string, folder Folder) *server {
	v, started := &server{site: s}, time.Now()
	v.Notifier = New(Options{
		Folder: folder, Records: v, Logger: slog.New(slog.DiscardHandler),
		Origin: func() Origin {
			if time.Since(started) < time.Second { // it has not read etcd yet
				return Origin{Server: name}
			}
			return Origin{ClusterID: "c1", Server: name}
		},
		Incidents: func() (all []Incident) {
			s.change(func() { all = s.incidents })
			return all
		},
	})
	v.send = func(d *Destination, ctx context.Context, m *message, from Origin, within time.Duration) error {
		if s.serve != nil {
			piped := *d
			piped.dial = v.dial
			return piped.send(ctx, m, from, within)
		}
		hangs := v.cutOff.Load()
		s.change(func() {
			if hangs = hangs || s.hanging == d.Name; !hangs {
				s.got[d.Name] = append(s.got[d.Name], strings.TrimSpace(fmt.Sprint(m.Event, " ", m.Kind)))
			}
		})
		if hangs {
			return errors.Join(wait.Sleep(ctx, within), errors.New("no answer"))
		}
		return nil
	}
	v.stop = sync.OnceFunc(wait.Background(s.Context(), v.Run))
	s.Cleanup(v.stop)
	s.pass(time.Second)
	return v
}

func (v *server) Read(_ context.Context, prefix string) (all map[string]Entry, _ error) {
	if v.cutOff.Load() {
		return nil, errNoEtcd
	}
	v.site.change(func() { all = maps.Clone(v.site.records) })
	maps.DeleteFunc(all, func(key string, _ Entry) bool { return !strings.HasPrefix(key, prefix) })
	return all, nil
}

func (v *server) Swap(_ context.Context, key string, value []byte, revision int64) (made int64, err error) {
	s := v.site
	s.change(func() {
		switch {
		case v.cutOff.Load() || s.full:
			err = errNoEtcd
		case revision < 0 || revision == s.records[key].Revision:
			s.revision++
			if s.records[key], made = (Entry{value, s.revision}), s.revision; value == nil {
				delete(s.records, key)
			}
		}
	})
	return made, err
}

func (v *server) failing() (names string) {
	for _, d := range v.Failing() {
		names += d.Name
	}
	return names
}

func TestAnotherServerGoesOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]Kind{"ops": Webhook})
		a, b := s.start("a", s.folder), s.start("b", s.folder)
		s.start("c", s.folder)
		s.pass(10*time.Minute, "daemon-down d1")
		s.want("ops", "begin daemon-down")

		a.cutOff.Store(true)
		s.pass(10*time.Minute, "daemon-down d1")
		a.cutOff.Store(false) // its memory is outdated
		b.stop()
		s.pass(10*time.Minute, "daemon-down d1")
		s.want("ops", "")
		s.pass(10 * time.Minute)
		s.want("ops", "end daemon-down")
	})
}

func TestSenderDiesWithItsHost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]Kind{"ops": Webhook})
		a := s.start("a", s.folder)
		s.start("b", s.folder)
		a.cutOff.Store(true)
		s.pass(takeOverAfter+DefaultDelay+3*lookEvery, "daemon-down d1")
		s.want("ops", "begin daemon-down")
	})
}

// The sender is lost with etcd's majority, and the backup of etcd is from before its last messages.
func TestRestoredEtcdForgetsNoMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]Kind{"ops": Webhook})
		a, _, c := s.start("a", s.folder), s.start("b", s.folder), s.start("c", s.folder)
		s.pass(10*time.Minute, "policy-late v")
		var backup map[string]Entry
		var revision int64
		s.change(func() { backup, revision = maps.Clone(s.records), s.revision })
		s.pass(10 * time.Minute)
		s.pass(time.Hour, "daemon-down d1")
		s.want("ops", "begin policy-late, end policy-late, begin daemon-down")

		a.cutOff.Store(true)
		c.cutOff.Store(true)
		s.change(func() { s.records, s.revision = backup, revision })
		s.pass(10 * time.Minute)
		s.want("ops", "end daemon-down")
		c.cutOff.Store(false) // it remembers a higher revision, but an older record
		s.pass(10 * time.Minute)
		s.want("ops", "")
	})
}

func TestMessagesWaitForADestinationThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]Kind{"ops": Webhook, "chat": Slack})
		s.hanging = "ops"
		a, b := s.start("a", s.folder), s.start("b", s.folder)
		s.pass(DefaultDelay+2*lookEvery, "daemon-down d1")
		s.want("chat", "begin daemon-down")
		s.pass(10 * time.Minute)
		if a.failing() != "ops" || b.failing() != "ops" || b.Failing()[0].WaitingMessages != 2 {
			t.Errorf("failing are %+v and %+v", a.Failing(), b.Failing())
		}

		a.stop()
		s.change(func() { s.hanging = "" })
		s.pass(time.Minute)
		s.want("ops", "begin daemon-down, end daemon-down")
		if b.failing() != "" {
			t.Errorf("failing are %+v", b.Failing())
		}
	})
}

func TestEachServerTellsOfEtcd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]Kind{"ops": Webhook})
		s.start("a", s.folder)
		s.pass(10*time.Minute, "policy-late v")
		s.want("ops", "begin policy-late")
		s.change(func() { s.full = true })
		s.pass(10*time.Minute, "not-ready! a") // the view is outdated, so the other incident has not ended
		s.want("ops", "begin not-ready")
		s.pass(10*time.Minute, "etcd-no-space! e", "policy-late v")
		s.want("ops", "end not-ready, begin etcd-no-space")
		s.pass(10*time.Minute, "etcd-no-space! e", "daemon-down d1", "policy-late v")
		s.want("ops", "begin daemon-down")
	})
}

func TestHeartbeatStopsWithTheCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]Kind{"alive": Heartbeat})
		a := s.start("a", s.folder)
		s.start("b", s.folder)
		if err := a.Silence(t.Context(), AllKinds, time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		s.pass(5*time.Minute, "daemon-down! d1")
		s.pass(10*time.Minute, "not-ready! a")
		if n := len(s.got["alive"]); n != 6 {
			t.Errorf("%d requests, want one for each minute in which the cluster worked", n)
		}
	})
}

func TestAlertmanagerGetsOpenAlertsAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]Kind{"am": Alertmanager})
		s.start("a", s.folder)
		s.pass(2*time.Minute+3*lookEvery, "daemon-down d1")
		s.want("am", "begin daemon-down, begin daemon-down")
		s.pass(10 * time.Minute)
		if got := s.got["am"]; got[len(got)-1] != "end daemon-down" {
			t.Errorf("the last requests are %q", got)
		}
	})
}

func TestSilenceReachesTheSender(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]Kind{"ops": Webhook})
		s.start("a", s.folder)
		b := s.start("b", "")
		if err := b.Silence(t.Context(), AllKinds, time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		s.pass(59*time.Minute, "daemon-down d1")
		s.want("ops", "")
		s.pass(2*time.Minute, "daemon-down d1")
		s.want("ops", "begin daemon-down")
	})
}

func TestFileIsRemovedOnOneServerAfterTheOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, other := newSite(t, map[string]Kind{"hook": Webhook}), Folder(t.TempDir())
		if err := os.Link(s.folder.Path("hook"), other.Path("hook")); err != nil {
			t.Fatal(err)
		}
		s.start("a", s.folder)
		s.pass(10*time.Minute, "daemon-down d1")
		s.start("b", other)
		for _, folder := range []Folder{s.folder, other} {
			if err := folder.Remove("hook"); err != nil {
				t.Fatal(err)
			}
			s.pass(10*time.Minute, "daemon-down d1")
		}
		s.want("hook", "begin daemon-down")
		if len(s.records) > 0 {
			t.Errorf("the records are %v", s.records)
		}
	})
}

func TestLostAndRemovedDestinations(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]Kind{"removed": Webhook, "lost": Webhook})
		a, b := s.start("a", s.folder), s.start("b", "")
		if err := errors.Join(s.folder.Remove("removed"), os.WriteFile(s.folder.Path("lost"), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		s.pass(10*time.Minute, "daemon-down d1")
		s.want("removed", "")
		s.want("lost", "begin daemon-down") // by the file's last valid content
		if a.failing() != "lost" || b.failing() != "" {
			t.Errorf("with a damaged file, failing are %+v and %+v", a.Failing(), b.Failing())
		}

		a.stop()
		if s.pass(orphanedAfter + 2*lookEvery); b.failing() != "lost" {
			t.Errorf("without a sender, failing are %+v", b.Failing())
		}
		if err := b.Forget(t.Context(), "lost"); err != nil || b.failing() != "" || len(s.records) > 0 {
			t.Errorf("forgotten: %v, %+v", err, b.Failing())
		}
	})
}
