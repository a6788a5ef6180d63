package releases

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/fleet"
	"github.com/gravenio/graven/test/testseed"
)

var upgradeSeed = flag.Uint64("upgradeseed", 0, "seed of TestRollingUpgrade; 0 for the usual one")

// TestRollingUpgrade replaces the servers, agents, writers and the gateway of the last release by today's, one at a time and in any order,
// and takes some back, while clients write. In the end, everything goes back to the last release.
func TestRollingUpgrade(t *testing.T) {
	e2e.Long(t)
	seed := *upgradeSeed
	if seed == 0 {
		seed = testseed.New(t)
	}
	t.Logf("seed %d: -upgradeseed repeats the order and the requests, but not their timing", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	today, err := exec.LookPath("graven")
	if err != nil {
		t.Fatal(err)
	}
	old := e2e.ReleasedProgram(t, release.Last().Version)
	u := newUpgrade(t, old, random)
	parts := u.parts()
	todo, done := random.Perm(len(parts)), []int(nil)
	for n := 0; len(todo) > 0; n++ {
		u.replace(parts[todo[0]], today)
		todo, done = todo[1:], append(done, todo[0])
		if n == 2 || n == 5 {
			i := random.IntN(len(done))
			u.replace(parts[done[i]], old)
			todo, done = append(todo, done[i]), slices.Delete(done, i, i+1)
		}
		if n%4 == 0 {
			u.newLog(fmt.Sprint("new", n), old, today)
		}
	}
	u.check(today)
	u.checkVersions(today, old)
	u.run(today, "volume", "set", "v1", "--store", u.Store) // the last release must read what this leaves
	u.replaceAll(old)
	for _, args := range [][]string{{"events", "ls"}, {"volume", "show", "v1"}, {"log", "ls"}, {"daemon", "ls"}} {
		u.run(old, args...)
	}
	u.check(old)
}

// checkVersions lets both releases list agents of both releases.
func (u *upgrade) checkVersions(today, old string) {
	u.T.Helper()
	u.restart(u.Agents()[0].Process, old)
	u.whole()
	reported := e2e.Decoded[struct{ Version string }](u.T, e2e.Output(u.T, old, "version", "-o", "json"))
	want := regexp.MustCompile(fmt.Sprintf(`(?m)^d1 .* %s\nd2 .* %s$`, regexp.QuoteMeta(release.Number(reported.Version)), release.Version()))
	u.Until("daemon ls shows the version of each agent", func() bool { return want.MatchString(u.run(today, "daemon", "ls")) })
	if shown := u.run(old, "daemon", "show", "d2"); !strings.Contains(shown, release.Version()) {
		u.T.Errorf("the last release shows an agent of %s as\n%s", release.Version(), shown)
	}
}

// upgrade is a cluster whose processes are replaced by those of another release, with a volume and logs under load.
type upgrade struct {
	*e2e.VolumeSite
	logs []*recordLoad
}

func newUpgrade(t *testing.T, program string, random *rand.Rand) *upgrade {
	t.Helper()
	s := e2e.EmptySite(t)
	s.OK(s.AddEtcd(1))
	s.OK(s.StartEtcd(s.Ctx()))
	for range 2 {
		srv, err := s.AddServer("--ttl", e2e.LongLease.String())
		s.OK(err)
		srv.Use(program)
		s.OK(srv.Start())
		s.OK(srv.Ready(s.Ctx()))
	}
	s.API = strings.Join(s.URLs(), ",")
	for i := range 3 {
		a, err := s.AddAgent(fmt.Sprint("d", i+1), 256<<20, true)
		s.OK(err)
		a.Use(program)
		s.OK(a.Start())
	}
	s.Up()
	u := &upgrade{VolumeSite: s.NewVolumeLoad(program, 1, random)}
	for i := range 2 {
		l := &recordLoad{t: t, api: s.API, log: fmt.Sprint("l", i+1), random: rand.New(rand.NewPCG(random.Uint64(), 0))}
		s.Graven("log", "create", l.log, "--capacity", "16MiB")
		l.start(program)
		u.logs = append(u.logs, l)
	}
	for _, l := range u.logs {
		l.more() // a program that has just started can't be interrupted in order
	}
	return u
}

// part is a process that can be replaced.
type part struct {
	name    string
	replace func(program string)
}

func (u *upgrade) parts() []part {
	all := []part{{"the gateway", func(program string) {
		u.Program = program
		u.StopGateway()
	}}}
	for _, s := range u.Servers() {
		all = append(all, part{s.Name, func(program string) {
			u.restart(s.Process, program)
			u.OK(s.Ready(u.Ctx()))
		}})
	}
	for _, a := range u.Agents() {
		all = append(all, part{a.Name, func(program string) {
			u.restart(a.Process, program)
			u.whole()
		}})
	}
	for _, l := range u.logs {
		all = append(all, part{"the writer of " + l.log, func(program string) {
			l.stop()
			l.start(program)
		}})
	}
	return all
}

func (u *upgrade) restart(p *fleet.Process, program string) {
	u.T.Helper()
	u.OK(p.Stop())
	p.Use(program)
	u.OK(p.Start())
}

// replace replaces a part, and returns when all clients have gone on.
func (u *upgrade) replace(p part, program string) {
	u.T.Helper()
	u.T.Logf("%s becomes %s", p.name, filepath.Base(program))
	p.replace(program)
	u.goOn()
}

func (u *upgrade) goOn() {
	u.T.Helper()
	u.MoreBatches(10)
	for _, l := range u.logs {
		l.more()
	}
}

// whole waits for what docs/operate/upgrade.md says to wait for between two upgrades.
func (u *upgrade) whole() {
	u.T.Helper()
	u.Until("all daemons are up, and all replicas complete", func() bool {
		alarms := u.Alarms()
		return !slices.Contains(alarms, openapi.AlarmDaemonDown) && !slices.Contains(alarms, openapi.AlarmLogDegraded)
	})
}

// New creates, writes and reads a log, each with the command of either release.
func (u *upgrade) newLog(name string, programs ...string) {
	u.T.Helper()
	either := func() string { return programs[u.Random.IntN(len(programs))] }
	file, want := filepath.Join(u.T.TempDir(), name), e2e.RandomBytes(u.Random.Uint64(), 100_000)
	e2e.WriteFile(u.T, file, string(want))
	u.run(either(), "log", "create", name, "--capacity", "1MiB")
	u.run(either(), "log", "append", name, file)
	e2e.Compare(u.T, []byte(u.run(either(), "log", "read", name)), want)
}

// run runs a command of a release, which has to succeed.
func (u *upgrade) run(program string, args ...string) string {
	u.T.Helper()
	return e2e.Output(u.T, program, append(args, "--api", u.API)...)
}

// replaceAll stops everything, and starts it as another release.
func (u *upgrade) replaceAll(program string) {
	u.T.Helper()
	for _, l := range u.logs {
		l.stop()
	}
	for _, s := range u.Servers() {
		u.Serves(s, program)
	}
	for _, a := range u.Agents() {
		u.restart(a.Process, program)
	}
	u.Program = program
	u.StopGateway()
	for _, l := range u.logs {
		l.start(program)
	}
	u.goOn()
}

// check compares the whole disk and all logs, and lets the logs' writers go on.
func (u *upgrade) check(program string) {
	u.T.Helper()
	u.CompareDisk(u.Areas...)
	for _, l := range u.logs {
		l.stop()
		if err := compareRecords(records([]byte(u.run(program, "log", "read", l.log, "--framed"))), l.sent); err != nil {
			u.T.Errorf("log %s: %v", l.log, err)
		}
		u.run(program, "log", "verify", l.log)
		l.start(program)
	}
	u.goOn()
}
