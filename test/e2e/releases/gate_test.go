package releases

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/fleet"
)

const (
	// tooOld is the newest release that the gate refuses.
	tooOld  = "0.11.0"
	refusal = "this program is older than " + release.Oldest
)

// logs waits until a process has logged a text.
func logs(s *e2e.Site, p *fleet.Process, text string) {
	s.T.Helper()
	s.Until(p.Name+" logs: "+text, func() bool {
		all, err := os.ReadFile(p.Log())
		return err == nil && strings.Contains(string(all), text)
	})
}

// An agent, a gateway, commands and a server that are too old are refused while a guest writes. Nothing is fenced or
// lost.
func TestOldProgramsAreRefused(t *testing.T) {
	e2e.Long(t)
	old, h := e2e.ReleasedProgram(t, tooOld), e2e.NewCopiesSite(t, e2e.LongLease, 3, 3)
	image, content := filepath.Join(t.TempDir(), "image"), e2e.RandomBytes(1, 1<<20)
	e2e.WriteFile(t, image, string(content))
	h.Graven("volume", "create", "idle", "--from", image, "--capacity", "64MiB", "--store", "cluster://")
	h.Graven("volume", "snapshot", "create", "idle@s")
	h.MoreBatches(5)
	epoch := func() int64 { return h.Show().Volume("v1").Log.Epoch }
	before, socket := epoch(), filepath.Join(t.TempDir(), "s")

	for _, line := range []string{
		"serve idle --socket " + socket, "serve v1 --takeover --hostname h9 --socket " + socket,
		"takeover v1 --hostname h9", "import idle " + image + " --yes", "snapshot rollback idle@s --yes",
	} {
		p := e2e.StartProgram(t, nil, old, strings.Fields("volume "+line+" --api "+h.API)...)
		if status := p.Exit(t); status == e2e.ExitOK || !strings.Contains(p.Stderr(), refusal) {
			t.Errorf("%s: got the exit status %d, want the refusal:\n%s", line, status, p.Stderr())
		}
	}

	agent := h.Agents()[0]
	h.OK(agent.Stop())
	agent.Use(old)
	h.OK(agent.Start())
	logs(h.Site, agent.Process, refusal)
	_ = agent.Stop() // it may have ended
	agent.Use("graven")
	h.OK(agent.Start())
	h.Up()

	first, second := h.Servers()[0], h.Servers()[1]
	h.OK(second.Stop())
	second.Use(old)
	h.OK(second.Start())
	logs(h.Site, second.Process, "/graven/cluster has schema version 5")
	logs(h.Site, first.Process, "an API server is too old for this cluster")
	rm := e2e.StartProgram(t, nil, old, "volume", "rm", "idle", "--snapshots", "--yes", "--api", second.URL)
	if rm.Exit(t) == e2e.ExitOK {
		t.Error("the old server has deleted a volume")
	}

	h.MoreBatches(5)
	if after := epoch(); after != before {
		t.Errorf("the served volume's epoch is %d, and was %d", after, before)
	}
	h.CompareDisk(h.Areas...)
	h.Graven("volume", "snapshot", "create", "idle@after")
	e2e.Compare(t, []byte(h.Graven("volume", "export", "idle@after", "--format", "raw")), content)
}

// An operator skips a release. The new server waits, and the old cluster works on until it has the predecessor.
func TestSkippedRelease(t *testing.T) {
	e2e.Long(t)
	old, predecessor := e2e.ReleasedProgram(t, tooOld), e2e.ReleasedProgram(t, release.Oldest)
	s := e2e.EmptySite(t)
	s.OK(s.AddEtcd(1))
	s.OK(s.StartEtcd(s.Ctx()))
	for range 2 {
		srv, err := s.AddServer()
		s.OK(err)
		s.Serves(srv, old)
	}
	first, second := s.Servers()[0], s.Servers()[1]
	s.API = second.URL
	agent, err := s.AddAgent("d1", 256<<20, true)
	s.OK(err)
	agent.Use(old)
	s.OK(agent.Start())
	s.Up()
	etcd := s.EtcdClient()
	s.Until("both servers stand for election", func() bool {
		got, err := etcd.Get(s.Ctx(), "/graven/election/", clientv3.WithPrefix())
		return err == nil && got.Count == 2
	})

	s.OK(first.Stop())
	first.Use("graven")
	s.OK(first.Start())
	logs(s, first.Process, "first upgrade agent d1 and server ")
	both := first.URL + "," + second.URL
	e2e.Output(t, old, "log", "create", "l1", "--replicas", "1", "--capacity", "1MiB", "--api", both)

	s.OK(agent.Stop())
	agent.Use(predecessor)
	s.OK(agent.Start())
	s.Serves(second, predecessor)
	s.OK(first.Ready(s.Ctx()))
	s.API = first.URL
	s.Up()
	s.Graven("log", "verify", "l1")

	// The predecessor never lowers the record, not even on its own way back.
	s.OK(first.Stop())
	second.AddArgs("--allow-downgrade")
	s.Serves(second, predecessor)
	e2e.Output(t, predecessor, "log", "verify", "l1", "--api", second.URL)
	got, err := etcd.Get(s.Ctx(), "/graven/cluster")
	s.OK(err)
	if !strings.HasPrefix(string(got.Kvs[0].Value), `{"v":5,`) {
		t.Errorf("the cluster's record is %s, want version 5", got.Kvs[0].Value)
	}
}
