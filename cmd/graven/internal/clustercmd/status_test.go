package clustercmd

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest/scene"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/golden"
)

// openLogs creates and opens logs on some daemons.
func openLogs(s *scene.Scene, names, daemons string) {
	s.Helper()
	for name := range strings.FieldsSeq(names) {
		_, err := s.Store.CreateLog(s.Context(), store.CreateLogRequest{Name: name, Daemons: strings.Fields(daemons), AckQuorum: 2, CapacityBytes: 1 << 20})
		s.Must(err)
		s.Open(store.OpenLogRequest{Log: name})
	}
}

// statusOf returns the output of `graven status` without what changes from run to run.
func statusOf(s *scene.Scene, args ...string) string {
	text := s.Command(cmdtest.Command(NewStatus).Run, append([]string{"status"}, args...)...)
	for _, r := range [][2]string{
		{`\d\d:\d\d UTC`, "03:00 UTC"},
		{`\d{4}-\d\d-\d\dT[\d:]+Z`, "2026-01-01T03:00:00Z"},
		{`(?m)^(cluster|view|tasks)( +).*$`, "$1$2…"},
		{`(?m)^(  detail +).*etcd.*$`, "$1…"},
	} {
		text = regexp.MustCompile(r[0]).ReplaceAllString(text, r[1])
	}
	return text
}

func TestStatusOfBrokenClusters(t *testing.T) {
	t.Parallel()
	const three, ten = "d1 d2 d3", "db1 db2 mail vm1 vm2 vm3 vm4 vm5 web1 web2"
	waiting := store.VolumeReport{WaitsFor: "replicas of the log (on d2, d3)", WaitingSince: time.Now()}
	for name, c := range map[string]struct {
		daemons int
		breaks  func(s *scene.Scene)
	}{
		"healthy": {3, func(s *scene.Scene) { s.Volumes("db1 web1", three, "h1") }},
		"two-of-three-hosts": {3, func(s *scene.Scene) {
			s.Volumes(ten, three, "h1")
			openLogs(s, "l1 l2 l3", three)
			s.Kill("d2 d3")
			s.Report("db1 mail", waiting)
		}},
		"one-host-with-its-gateways": {3, func(s *scene.Scene) {
			s.Volumes("db1 db2 mail", three, "h1")
			s.Volumes("web1 web2", three, "h2")
			s.Kill("d2 web1 web2")
		}},
		"rack": {9, func(s *scene.Scene) {
			s.Volumes("db1 db2", "d1 d4 d5", "h1")
			s.Volumes("web1 web2 web3", "d1 d4 d7", "h1")
			openLogs(s, "l1 l2 l3", "d2 d6 d8")
			s.Kill("d4 d5 d6")
		}},
		"agent-stopped": {3, func(s *scene.Scene) {
			s.Volumes("db1", three, "h1")
			s.Must(s.Store.Leave(s.Context(), "d3", 1))
		}},
		"gateway-killed": {3, func(s *scene.Scene) {
			s.Volumes("db1 web1", three, "h1")
			s.Report("db1", store.VolumeReport{UnstoredBytes: 1 << 20})
			s.Kill("db1")
		}},
		"store-full": {3, func(s *scene.Scene) {
			s.Volumes("db1 db2 web1", three, "h1")
			s.Report("db1", store.VolumeReport{StoreError: "the store is full: no space left", WritesFail: true, WaitingSince: time.Now()})
		}},
		"store-away": {3, func(s *scene.Scene) {
			s.Volumes("db1 db2 web1", three, "h1")
			s.Report("db2 web1", store.VolumeReport{StoreError: "connection refused"})
			s.Report("db1", store.VolumeReport{StoreError: "connection refused", WaitsFor: "the store, because the log is full", WaitingSince: time.Now()})
		}},
		"gateway-cut-off": {3, func(s *scene.Scene) {
			s.Volumes("db1 web1", three, "h1")
			s.Report("db1", waiting)
		}},
		"flapping-and-unreachable": {4, func(s *scene.Scene) {
			openLogs(s, "l1 l2", three)
			for range store.FlapReturns {
				s.Register("d4")
			}
			_, err := s.Store.Heartbeat(s.Context(), store.HeartbeatRequest{
				DaemonID: "d2", Incarnation: 1, Free: 4 << 30, Health: store.Health{Status: "unreachable", Detail: "127.0.0.1:7002: no route to host"},
			})
			s.Must(err)
		}},
		"damaged-and-unstored": {3, func(s *scene.Scene) {
			s.Volumes("db1 old", three, "h1")
			s.Report("db1", store.VolumeReport{Damage: "object s/0000002a: checksum mismatch"})
			s.Report("old", store.VolumeReport{UnstoredBytes: 30 << 20, StoreError: "connection refused"})
			s.Must(s.Store.CloseLog(s.Context(), s.Gateways["old"]))
		}},
		"etcd-away": {3, func(s *scene.Scene) {
			s.Volumes("db1", three, "h1")
			s.Must(s.Etcd.Close())
			await.Until(s, func() string { return "the server is ready" }, func() bool { return s.Store.Ready() != nil })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var o store.Options
			if name == "etcd-away" {
				o.MaxLag = 3 * time.Second
			}
			s := scene.New(t, c.daemons, o)
			c.breaks(s)
			golden.Text(t, filepath.Join("testdata", "status", name+".txt"), statusOf(s, "--alarms=false")) // as in a terminal
			if each := statusOf(s); regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}`).MatchString(each) || name != "healthy" && !strings.Contains(each, "\nalarm ") {
				t.Errorf("the alarms are missing, or have an ID:\n%s", each)
			}
		})
	}
}

// What gateways report stays text on one line.
func TestStatusWithControlCharacters(t *testing.T) {
	t.Parallel()
	s := scene.New(t, 3, store.Options{})
	s.Volumes("v1", "d1 d2 d3", "h1")
	s.Report("v1", store.VolumeReport{StoreError: "磁盘\x1b[2J\nalarms\tnone\u202e"})
	out := statusOf(s, "--alarms")
	if strings.ContainsAny(out, "\x1b\u202e") || strings.Count(out, `磁盘\x1b[2J\nalarms\tnone\u202e`) != 2 {
		t.Errorf("%q", out)
	}
}
