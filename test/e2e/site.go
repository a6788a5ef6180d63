package e2e

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/control"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/fleet"
)

// Site is a cluster of processes with an etcd of its own that tests take apart.
type Site struct {
	*fleet.Fleet
	T       *testing.T
	API     string
	Control *control.Client
}

// EmptySite has no processes yet. It reports what goes wrong with those that it will have.
func EmptySite(t *testing.T) *Site {
	InstallEtcd(t)
	s := &Site{Fleet: fleet.New(t.ArtifactDir()), T: t}
	t.Cleanup(func() {
		for _, died := range s.Died() {
			t.Error(died)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		scandals, err := s.Scandals()
		if err != nil || len(scandals) > 0 {
			t.Error(err, scandals)
		}
	})
	return s
}

// NewSite starts one etcd member, with more flags for it, two API servers and as
// many agents.
func NewSite(t *testing.T, lease time.Duration, agents int, etcd ...string) *Site {
	t.Helper()
	s := EmptySite(t)
	s.OK(s.AddEtcd(1, etcd...))
	s.OK(s.StartEtcd(s.Ctx()))
	for range 2 {
		srv, err := s.AddServer("--ttl", lease.String())
		s.OK(err)
		s.OK(srv.Start())
		s.OK(srv.Ready(s.Ctx()))
	}
	s.API = strings.Join(s.URLs(), ",")
	for i := range agents {
		a, err := s.AddAgent("d"+string(rune('1'+i)), 32<<20, true)
		s.OK(err)
		s.OK(a.Start())
	}
	s.Up()
	s.Control = control.New(s.Show().Client().API(), "test", 0)
	return s
}

// Ctx ends when what has to happen has not.
func (s *Site) Ctx() context.Context {
	ctx, cancel := context.WithTimeout(s.T.Context(), Patience)
	s.T.Cleanup(cancel)
	return ctx
}

// OK fails the test for an error.
func (s *Site) OK(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

// Until waits for a condition that no event announces across processes.
func (s *Site) Until(what string, cond func() bool) {
	s.T.Helper()
	await.Until(s.T, func() string { return what }, cond)
}

// Graven runs a command that has to succeed.
func (s *Site) Graven(args ...string) string {
	s.T.Helper()
	return Must(s.T, append(args, "--api", s.API)...)
}

// Tool runs one of etcd's own programs.
func (s *Site) Tool(name string, args ...string) string {
	s.T.Helper()
	out, err := exec.CommandContext(s.Ctx(), name, args...).CombinedOutput()
	if err != nil {
		s.T.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// Shown decodes what a command prints with -o json.
func Shown[T any](s *Site, args ...string) T {
	s.T.Helper()
	return Decoded[T](s.T, s.Graven(append(args, "-o", "json")...))
}

// Status is the cluster's, whatever is wrong with it.
func (s *Site) Status() openapi.Status {
	s.T.Helper()
	return s.Show().Status()
}

// Up waits until every agent that runs is registered.
func (s *Site) Up() {
	s.T.Helper()
	for _, a := range s.Agents() {
		if !a.Running() {
			continue
		}
		s.Until(a.ID+" is up", func() bool {
			d, err := s.Show().TryDaemon(a.ID)
			return err == nil && d.State == openapi.DaemonUp
		})
	}
}

// Create creates a log with three replicas.
func (s *Site) Create(name string, more ...string) openapi.Log {
	s.T.Helper()
	s.Graven(append([]string{"log", "create", name, "--replicas", "3", "--ack", "2", "--capacity", "1MiB"}, more...)...)
	return s.Show().Log(name)
}

// Writer opens a log, waiting for daemons that are on their way back.
func (s *Site) Writer(log string) *replog.Writer {
	s.T.Helper()
	w, err := replog.Open(s.Ctx(), s.Control, replog.OpenRequest{Log: log, Takeover: true}, replog.Options{ReplaceAfter: -1})
	s.OK(err)
	s.T.Cleanup(func() { _ = w.Close() })
	return w
}

// Write appends records and returns once all are acknowledged.
func (s *Site) Write(w *replog.Writer, records ...string) {
	s.T.Helper()
	for _, r := range records {
		if _, err := w.Append(s.Ctx(), format.Record{Payload: []byte(r)}); err != nil {
			s.T.Fatalf("append %q: %v", r, err)
		}
	}
}

// Append opens a log, appends, and closes it.
func (s *Site) Append(log string, records ...string) uint64 {
	s.T.Helper()
	w := s.Writer(log)
	s.Write(w, records...)
	s.OK(w.Settle(s.Ctx()))
	s.OK(w.Close())
	return w.Grant().Term.Epoch
}

// Holds opens a log and compares all its records.
func (s *Site) Holds(log string, want ...string) uint64 {
	s.T.Helper()
	w := s.Writer(log)
	var got []string
	_, err := w.Read(w.TrimLSN(), func(_ format.Header, p []byte) error {
		got = append(got, string(p))
		return nil
	})
	s.OK(err)
	if !slices.Equal(got, want) {
		s.T.Errorf("log %s holds %q, want %q", log, got, want)
	}
	s.OK(w.Close())
	return w.Grant().Term.Epoch
}

// EtcdClient talks to the site's etcd.
func (s *Site) EtcdClient() *clientv3.Client {
	s.T.Helper()
	c, err := s.Client()
	s.OK(err)
	s.T.Cleanup(func() {
		if err := c.Close(); err != nil && !errors.Is(err, context.Canceled) {
			s.T.Error(err)
		}
	})
	return c
}

// Alarms are the kinds that the status shows.
func (s *Site) Alarms() []openapi.AlarmKind {
	s.T.Helper()
	var kinds []openapi.AlarmKind
	for _, a := range s.Status().Alarms {
		kinds = append(kinds, a.Kind)
	}
	return kinds
}

// RemoveAll deletes a folder.
func (s *Site) RemoveAll(dir string) {
	s.T.Helper()
	s.OK(os.RemoveAll(dir))
}

// Journal are the entries of a kind.
func (s *Site) Journal(kind string) []openapi.JournalEntry {
	s.T.Helper()
	return Shown[openapi.JournalList](s, "events", "ls", "--kind", kind).Items
}

// Agent returns the agent with this ID.
func (s *Site) Agent(id string) *fleet.Agent {
	s.T.Helper()
	agents := s.Agents()
	i := slices.IndexFunc(agents, func(a *fleet.Agent) bool { return a.ID == id })
	if i < 0 {
		s.T.Fatalf("no agent %s", id)
	}
	return agents[i]
}

// Fetch is what a path answers, whatever the status.
func (s *Site) Fetch(address string) string {
	s.T.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	rsp, err := client.Get(address)
	if err != nil {
		return err.Error()
	}
	defer rsp.Body.Close()
	body, err := io.ReadAll(rsp.Body)
	s.OK(err)
	return string(body)
}
