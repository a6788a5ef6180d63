package main

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/golden"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/volume/control"
)

// scene is a control plane whose daemons and gateways the test plays.
type scene struct {
	*testing.T
	etcd     *store.Embedded
	endEtcd  func()
	store    *store.Store
	api      string
	daemons  map[string]*store.RegisterRequest
	gateways map[string]store.WriterRef
}

// newScene registers the daemons d1, d2, … on the hosts h1, h2, …, three in a rack.
func newScene(t *testing.T, daemons int, o store.Options) *scene {
	t.Helper()
	quiet := slog.New(slog.DiscardHandler)
	s := &scene{T: t, daemons: map[string]*store.RegisterRequest{}, gateways: map[string]store.WriterRef{}}
	var err error
	s.etcd, err = store.StartEmbedded(t.Context(), t.TempDir(), store.EmbeddedOptions{Logger: quiet})
	s.must(err)
	s.endEtcd = sync.OnceFunc(func() { s.must(s.etcd.Close()) })
	t.Cleanup(s.endEtcd)
	o.Lease, o.Logger, o.DaemonTTL, o.WriterTTL, o.RecoverAfter, o.GatherOutages = s.etcd.Lease, quiet, time.Hour, time.Hour, time.Hour, time.Millisecond
	s.store, err = store.New(s.etcd.Client, o)
	s.must(err)
	t.Cleanup(wait.Background(context.Background(), func(ctx context.Context) { _ = s.store.Run(ctx) }))
	s.must(s.store.WaitReady(t.Context()))
	srv, err := server.New(s.store, server.Options{Logger: quiet, Version: "1.0"})
	s.must(err)
	web := httptest.NewServer(srv.Handler())
	t.Cleanup(web.Close)
	s.api = web.URL
	for n := 1; n <= daemons; n++ {
		id := fmt.Sprint("d", n)
		s.daemons[id] = &store.RegisterRequest{
			DaemonID: id, PoolID: uuid.NewString(), Addresses: store.Addresses{TCPAddr: "127.0.0.1", TCPPort: 7000 + n}, Capacity: 4 << 30, Free: 4 << 30,
			Media: "file", Transports: []string{"tcp"}, Labels: map[string]string{"host": fmt.Sprint("h", n), "rack": fmt.Sprint("r", (n+2)/3)},
		}
		s.register(id)
	}
	return s
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// register starts the next incarnation of a daemon, with an empty pool.
func (s *scene) register(id string) {
	s.Helper()
	s.daemons[id].Incarnation++
	_, err := s.store.Register(s.Context(), *s.daemons[id])
	s.must(err)
}

func (s *scene) open(r store.OpenLogRequest) store.WriterRef {
	s.Helper()
	a, err := s.store.OpenLog(s.Context(), r)
	s.must(err)
	set := store.SetReplicasRequest{Log: a.LogID, Epoch: a.Epoch, Nonce: a.Nonce, SetVersion: a.SetVersion}
	for _, r := range a.Replicas {
		set.Present = append(set.Present, r.ReplicaID)
	}
	_, err = s.store.SetReplicas(s.Context(), set)
	s.must(err)
	return store.WriterRef{Log: a.LogID, WriterID: a.WriterID, Epoch: a.Epoch}
}

// logs creates and opens logs on some daemons.
func (s *scene) logs(names, daemons string) {
	s.Helper()
	for name := range strings.FieldsSeq(names) {
		_, err := s.store.CreateLog(s.Context(), store.CreateLogRequest{Name: name, Daemons: strings.Fields(daemons), AckQuorum: 2, CapacityBytes: 1 << 20})
		s.must(err)
		s.open(store.OpenLogRequest{Log: name})
	}
}

// volumes creates volumes with their logs on some daemons, and serves them on a host.
func (s *scene) volumes(names, daemons, host string) {
	s.Helper()
	for name := range strings.FieldsSeq(names) {
		v, err := s.store.CreateVolume(s.Context(), store.CreateVolumeRequest{
			Name: name, SizeBytes: 10 << 30, Stores: []store.VolumeStore{{StoreID: uuid.NewString(), URL: "s3://volumes"}},
			Log: store.CreateLogRequest{Daemons: strings.Fields(daemons), AckQuorum: 2, CapacityBytes: store.MinVolumeLog},
		})
		s.must(err)
		entry := uuid.NewString()
		_, err = s.store.ListHost(s.Context(), name, store.ListHostRequest{Action: store.HostEnter, EntryID: entry, Host: host})
		s.must(err)
		s.gateways[name] = s.open(store.OpenLogRequest{Log: v.Log.LogID, Volume: true, Name: control.GatewayName, Host: host, HostEntry: entry})
	}
}

func (s *scene) report(names string, r store.VolumeReport) {
	s.Helper()
	for name := range strings.FieldsSeq(names) {
		s.must(s.store.ReportVolume(s.Context(), name, s.gateways[name], r))
	}
}

// kill ends the leases of daemons, or of volumes' gateways.
func (s *scene) kill(names string) {
	s.Helper()
	for name := range strings.FieldsSeq(names) {
		key := "/graven/live/" + name
		if w, ok := s.gateways[name]; ok {
			key = "/graven/writers/" + w.Log
		}
		rsp, err := s.etcd.Client.Delete(s.Context(), key)
		s.must(err)
		s.must(s.store.View().WaitRevision(s.Context(), rsp.Header.Revision))
	}
}

// run runs a command, and returns both outputs and the exit status as text.
func (s *scene) run(args ...string) string {
	var out bytes.Buffer
	status := run(s.Context(), append(args, "--api", s.api), ui.Streams{Out: &out, Err: &out})
	return fmt.Sprintf("%sexit status %d\n", &out, status)
}

// status returns the output of `graven status` without what changes from run to run.
func (s *scene) status(args ...string) string {
	text := s.run(append([]string{"status"}, args...)...)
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
		breaks  func(s *scene)
	}{
		"healthy": {3, func(s *scene) { s.volumes("db1 web1", three, "h1") }},
		"two-of-three-hosts": {3, func(s *scene) {
			s.volumes(ten, three, "h1")
			s.logs("l1 l2 l3", three)
			s.kill("d2 d3")
			s.report("db1 mail", waiting)
		}},
		"one-host-with-its-gateways": {3, func(s *scene) {
			s.volumes("db1 db2 mail", three, "h1")
			s.volumes("web1 web2", three, "h2")
			s.kill("d2 web1 web2")
		}},
		"rack": {9, func(s *scene) {
			s.volumes("db1 db2", "d1 d4 d5", "h1")
			s.volumes("web1 web2 web3", "d1 d4 d7", "h1")
			s.logs("l1 l2 l3", "d2 d6 d8")
			s.kill("d4 d5 d6")
		}},
		"agent-stopped": {3, func(s *scene) {
			s.volumes("db1", three, "h1")
			s.must(s.store.Leave(s.Context(), "d3", 1))
		}},
		"gateway-killed": {3, func(s *scene) {
			s.volumes("db1 web1", three, "h1")
			s.report("db1", store.VolumeReport{UnstoredBytes: 1 << 20})
			s.kill("db1")
		}},
		"store-full": {3, func(s *scene) {
			s.volumes("db1 db2 web1", three, "h1")
			s.report("db1", store.VolumeReport{StoreError: "the store is full: no space left", WritesFail: true, WaitingSince: time.Now()})
		}},
		"store-away": {3, func(s *scene) {
			s.volumes("db1 db2 web1", three, "h1")
			s.report("db2 web1", store.VolumeReport{StoreError: "connection refused"})
			s.report("db1", store.VolumeReport{StoreError: "connection refused", WaitsFor: "the store, because the log is full", WaitingSince: time.Now()})
		}},
		"gateway-cut-off": {3, func(s *scene) {
			s.volumes("db1 web1", three, "h1")
			s.report("db1", waiting)
		}},
		"flapping-and-unreachable": {4, func(s *scene) {
			s.logs("l1 l2", three)
			for range store.FlapReturns {
				s.register("d4")
			}
			_, err := s.store.Heartbeat(s.Context(), store.HeartbeatRequest{
				DaemonID: "d2", Incarnation: 1, Free: 4 << 30, Health: store.Health{Status: "unreachable", Detail: "127.0.0.1:7002: no route to host"},
			})
			s.must(err)
		}},
		"damaged-and-unstored": {3, func(s *scene) {
			s.volumes("db1 old", three, "h1")
			s.report("db1", store.VolumeReport{Damage: "object s/0000002a: checksum mismatch"})
			s.report("old", store.VolumeReport{UnstoredBytes: 30 << 20, StoreError: "connection refused"})
			s.must(s.store.CloseLog(s.Context(), s.gateways["old"]))
		}},
		"etcd-away": {3, func(s *scene) {
			s.volumes("db1", three, "h1")
			s.endEtcd()
			await.Until(s, func() string { return "the server is ready" }, func() bool { return s.store.Ready() != nil })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var o store.Options
			if name == "etcd-away" {
				o.MaxLag = 3 * time.Second
			}
			s := newScene(t, c.daemons, o)
			c.breaks(s)
			golden.Text(t, filepath.Join("testdata", "status", name+".txt"), s.status("--alarms=false")) // as in a terminal
			if each := s.status(); regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}`).MatchString(each) || name != "healthy" && !strings.Contains(each, "\nalarm ") {
				t.Errorf("the alarms are missing, or have an ID:\n%s", each)
			}
		})
	}
}

// What gateways report stays text on one line.
func TestStatusWithControlCharacters(t *testing.T) {
	t.Parallel()
	s := newScene(t, 3, store.Options{})
	s.volumes("v1", "d1 d2 d3", "h1")
	s.report("v1", store.VolumeReport{StoreError: "磁盘\x1b[2J\nalarms\tnone\u202e"})
	if out := s.status("--alarms"); strings.ContainsAny(out, "\x1b\u202e") || strings.Count(out, "磁盘 [2J alarms none") != 2 {
		t.Errorf("%q", out)
	}
}

func TestPlainAnswers(t *testing.T) {
	t.Parallel()
	s := newScene(t, 3, store.Options{})
	s.volumes("v1 v2", "d1 d2 d3", "h1")
	s.report("v1", store.VolumeReport{UsedBytes: 4096, WaitsFor: "the store", WaitingSince: time.Now()})
	s.kill("v2")
	folder := t.TempDir()
	for command, want := range map[string]string{
		"volume create v1 --size 1G --store " + folder:               "hint: `graven volume show v1` shows that volume",
		"volume create V3 --size 1G --store " + folder:               `must be in lower case: "v3", not "V3"`,
		"volume create v3 --size 1G --capacity 4G --store " + folder: `each needs 4096.1 MiB, and none has that: d1 has 3967.9 MiB, d2 has .* free`,
		"volume show V1": `must be in lower case: "v1", not "V1"`,
		"volume ls":      `(?s)FIGURES\n.*writes wait .* \d+ s old\n.*lost on h1`,
		"volume stop v1": "systemctl stop graven-volume@NAME",
		"stop":           "Ctrl-C or SIGTERM stops",
		"ps":             "did you mean daemon ls or log ls or volume ls",
		"volume PS":      `did you mean ls\?`,
		"Resize v1":      `did you mean volume resize\?`,
		"log resize l1":  "a log keeps its capacity",
		"--help":         `(?s)^Graven serves block volumes.*Examples:.*Volumes:\n  job [^\n]*\n  volume `,
	} {
		if out := s.run(strings.Fields(command)...); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("graven %s: want %s in\n%s", command, want, out)
		}
	}
}
