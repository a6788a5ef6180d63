package main

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/test/fleet"
	"github.com/gravenio/graven/internal/test/testseed"
	"github.com/gravenio/graven/openapi"
)

var upgradeSeed = flag.Uint64("upgradeseed", 0, "seed of TestRollingUpgrade; 0 for the usual one")

// Releases with a certain lack. internal/release has their commits, and knows the last release.
const (
	beforeGuard  = "0.6.0" // the last one whose servers can't read a cluster's record that stops older ones
	beforeShort  = "0.4.0" // the last one without short checkpoints
	beforeClones = "0.3.0" // the last one without clones, store disks and lists of hosts
	firstVolumes = "0.2.0" // the last one that makes volumes of format version 1
)

// releasedProgram builds the program of a release from its commit. It stays in the folder GRAVEN_RELEASES, if that is set.
func releasedProgram(t *testing.T, version string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("builds an earlier release")
	}
	all := release.All()
	i := slices.IndexFunc(all, func(r release.Release) bool { return r.Version == version && r.Commit != "" })
	if i < 0 {
		t.Fatalf("%s is not a release: %v", version, all)
	}
	commit := all[i].Commit
	if exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		if os.Getenv("GRAVEN_REQUIRE") == "all" {
			t.Fatalf("this clone lacks commit %s, but GRAVEN_REQUIRE=all requires every test to run", commit)
		}
		t.Skipf("this clone lacks commit %s", commit)
	}
	graven, err := exec.LookPath("graven")
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(cmp.Or(os.Getenv("GRAVEN_RELEASES"), filepath.Dir(graven)), "graven-"+commit)
	if out, err := exec.Command("../../tools/release", commit, program).CombinedOutput(); err != nil {
		t.Fatalf("build release %s: %v\n%s", version, err, out)
	}
	return program
}

// TestRollingUpgrade replaces the servers, agents, writers and the gateway of the last release by today's, one at a time and in any order,
// and takes some back, while clients write. In the end, everything goes back to the last release.
func TestRollingUpgrade(t *testing.T) {
	skipShort(t)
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
	old := releasedProgram(t, release.Last().Version)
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
	u.run(today, "volume", "set", "v1", "--store", u.store) // the last release must read what this leaves
	u.replaceAll(old)
	for _, args := range [][]string{{"events", "ls"}, {"volume", "show", "v1"}, {"log", "ls"}, {"daemon", "ls"}} {
		u.run(old, args...)
	}
	u.check(old)
}

// checkVersions lets both releases list agents of both releases.
func (u *upgrade) checkVersions(today, old string) {
	u.t.Helper()
	u.restart(u.Agents()[0].Process, old)
	u.whole()
	reported := decoded[struct{ Version string }](u.t, runOf(u.t, old, "version", "-o", "json"))
	want := regexp.MustCompile(fmt.Sprintf(`(?m)^d1 .* %s\nd2 .* %s$`, regexp.QuoteMeta(release.Number(reported.Version)), release.Version()))
	u.until("daemon ls shows the version of each agent", func() bool { return want.MatchString(u.run(today, "daemon", "ls")) })
	if shown := u.run(old, "daemon", "show", "d2"); !strings.Contains(shown, release.Version()) {
		u.t.Errorf("the last release shows an agent of %s as\n%s", release.Version(), shown)
	}
}

// upgrade is a cluster whose processes are replaced by those of another release, with a volume and logs under load.
type upgrade struct {
	*torture
	logs []*recordLoad
}

func newUpgrade(t *testing.T, program string, random *rand.Rand) *upgrade {
	t.Helper()
	s := emptySite(t)
	s.ok(s.AddEtcd(1))
	s.ok(s.StartEtcd(s.ctx()))
	for range 2 {
		srv, err := s.AddServer("--ttl", siteTTL.String())
		s.ok(err)
		srv.Use(program)
		s.ok(srv.Start())
		s.ok(srv.Ready(s.ctx()))
	}
	s.api = strings.Join(s.URLs(), ",")
	for i := range 3 {
		a, err := s.AddAgent(fmt.Sprint("d", i+1), 256<<20, true, "--ttl", siteTTL.String())
		s.ok(err)
		a.Use(program)
		s.ok(a.Start())
	}
	s.up()
	u := &upgrade{torture: s.newVolumeLoad(program, 1, random)}
	for i := range 2 {
		l := &recordLoad{t: t, api: s.api, log: fmt.Sprint("l", i+1), random: rand.New(rand.NewPCG(random.Uint64(), 0))}
		s.graven("log", "create", l.log, "--capacity", "16MiB")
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
		u.program = program
		u.stopGateway()
	}}}
	for _, s := range u.Servers() {
		all = append(all, part{s.Name, func(program string) {
			u.restart(s.Process, program)
			u.ok(s.Ready(u.ctx()))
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
	u.t.Helper()
	u.ok(p.Stop())
	p.Use(program)
	u.ok(p.Start())
}

// replace replaces a part, and returns when all clients have gone on.
func (u *upgrade) replace(p part, program string) {
	u.t.Helper()
	u.t.Logf("%s becomes %s", p.name, filepath.Base(program))
	p.replace(program)
	u.goOn()
}

func (u *upgrade) goOn() {
	u.t.Helper()
	u.moreBatches(10)
	for _, l := range u.logs {
		l.more()
	}
}

// whole waits for what docs/operate/upgrade.md says to wait for between two upgrades.
func (u *upgrade) whole() {
	u.t.Helper()
	u.until("all daemons are up, and all replicas complete", func() bool {
		alarms := u.alarms()
		return !slices.Contains(alarms, openapi.AlarmDaemonDown) && !slices.Contains(alarms, openapi.AlarmLogDegraded)
	})
}

// New creates, writes and reads a log, each with the command of either release.
func (u *upgrade) newLog(name string, programs ...string) {
	u.t.Helper()
	either := func() string { return programs[u.random.IntN(len(programs))] }
	file, want := filepath.Join(u.t.TempDir(), name), randomBytes(u.random.Uint64(), 100_000)
	writeFile(u.t, file, string(want))
	u.run(either(), "log", "create", name, "--capacity", "1MiB")
	u.run(either(), "log", "append", name, file)
	compare(u.t, []byte(u.run(either(), "log", "read", name)), want)
}

// run runs a command of a release, which has to succeed.
func (u *upgrade) run(program string, args ...string) string {
	u.t.Helper()
	return runOf(u.t, program, append(args, "--api", u.api)...)
}

// replaceAll stops everything, and starts it as another release.
func (u *upgrade) replaceAll(program string) {
	u.t.Helper()
	for _, l := range u.logs {
		l.stop()
	}
	for _, s := range u.Servers() {
		u.serves(s, program)
	}
	for _, a := range u.Agents() {
		u.restart(a.Process, program)
	}
	u.program = program
	u.stopGateway()
	for _, l := range u.logs {
		l.start(program)
	}
	u.goOn()
}

// check compares the whole disk and all logs, and lets the logs' writers go on.
func (u *upgrade) check(program string) {
	u.t.Helper()
	u.compareDisk(u.areas...)
	for _, l := range u.logs {
		l.stop()
		if err := compareRecords(records([]byte(u.run(program, "log", "read", l.log, "--framed"))), l.sent); err != nil {
			u.t.Errorf("log %s: %v", l.log, err)
		}
		u.run(program, "log", "verify", l.log)
		l.start(program)
	}
	u.goOn()
}
