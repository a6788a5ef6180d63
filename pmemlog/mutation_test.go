package pmemlog_test

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/mutate"
)

// mutationTries is how many random losses are tried at each boundary. A missing call must
// fail with one of them; with all calls the same losses do no harm.
const mutationTries = 12

// watched lists the tests for sites that no crash of a simulated medium can test.
func watched() map[string]string {
	return map[string]string{
		"zero.go:device.zero#1":               "^TestCreateSyncsAsItZeroes$",
		"device.go:device.confirm#1":          "^TestSyncTellsABadPlaceFromAFailedMedium$",
		"device.go:device.confirm#2":          "^TestFileSystemThatHasShutDown$/pmem",
		"media/memory.go:PMem.SyncFile#1":     "^TestFileSystemThatHasShutDown$/pmem",
		"media/mapping.go:mapping.SyncFile#1": "^TestFileSystemThatHasShutDown$/pmem",
		"media/file.go:File.Sync#1":           "^TestSubmittedSyncIsWritten$",
		"media/file.go:File.Sync#2":           "^TestFileSyncIsWritten$",
		"header.go:Replica.renewHeader#1":     "Scrub",
		"media/mapping.go:mapping.Flush#1":    "^TestMsyncIsWritten$",
		"media/mapping.go:mapping.Stream#1":   "^TestMsyncIsWritten$",
		"media/mapping.go:mapping.Zero#2":     "^TestMsyncIsWritten$",
		"media/mapping.go:mapping.Rewrite#1":  "^TestRewriteIsWritten$",
		"directory.go:formatDirectory#1":      "^TestFormatPersistsOnePartAfterTheOther$",
		"failure.go:device.fail#1":            "^TestFailedPoolLendsNothing$",
		"hinttimer.go:HintTimer.tick#1":       "^TestHintTimer",
		"lend.go:Pool.takeBack#1":             "^TestFailedPoolLendsNothing$",
		"pool.go:Pool.Close#1":                "^TestPoolIsClosedWhenNothingIsLent$",
		"probe.go:Pool.Probe#1":               "^TestProbeFindsRoom$",
		"session.go:Session.Close#1":          "^TestCloseTakesBackWhatTheSessionHasLent$",
		"superblock.go:layOut#1":              "^TestClaimIsWholeOrNothing$",
	}
}

// unnoticed lists the sites that no test can notice, and why.
func unnoticed() map[string]string {
	const (
		folder = "whether the disk has a file's name or its blocks shows only when a real disk loses power"
		cpu    = "what an instruction has made the CPU's caches do shows only when a real machine loses power; package persist tests that it is the right instruction"
		dax    = "only a device-dax gets here, which takes the hardware"
	)
	return map[string]string{
		"device.go:device.writeAndSync#1":  "only volatile pools take what has arrived without being asked to persist it, and they have nothing to make persistent",
		"media/mapping.go:mapping.Fence#1": cpu,
		"media/mapping.go:mapping.Flush#2": cpu,
		"media/mapping.go:mapping.Zero#1":  dax,
		"media/mapping.go:mapping.put#1":   dax,
		"media/extend.go:File.Extend#1":    folder,
		"media/newfile.go:publish#1":       folder,
		"media/newfile.go:NewFile.Map#1":   folder,
	}
}

// TestMutation removes one call at a time that makes something persistent, or that revokes
// the access to a lent ring. The crash tests must then fail. If they don't, the call is
// redundant, or the tests are too weak. The calls are found in the source, so a new one
// needs no entry here.
func TestMutation(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the tests once more and runs them for every sync, flush and fence")
	}
	t.Parallel()
	all := findSites(t)
	binary := buildMutants(t, all)
	tests, reasons := watched(), unnoticed()
	for i, test := range slices.Compact(append([]string{""}, slices.Sorted(maps.Values(tests))...)) {
		t.Run(fmt.Sprint("control-", i), func(t *testing.T) { // with all calls, the same tests and losses do no harm
			t.Parallel()
			if noticed := runMutant(t, binary, "", test, mutationTries); noticed != "" {
				t.Fatal(noticed)
			}
		})
	}
	for _, m := range mutants(all) {
		test, reason := ofSite(tests, m), ofSite(reasons, m)
		t.Run(m, func(t *testing.T) {
			t.Parallel()
			if reason != "" {
				t.Skip("can't be noticed: " + reason)
			}
			noticed := runMutant(t, binary, m, test, 2) // most mutants need no more
			if noticed == "" {
				noticed = runMutant(t, binary, m, test, mutationTries)
			}
			for again := 0; noticed == "" && test != "" && again < 4; again++ { // the system may have written the data in time on its own
				noticed = runMutant(t, binary, m, test, mutationTries)
			}
			if noticed == "" {
				t.Fatalf("without the call %s nothing was lost", m)
			}
			t.Logf("without the call: %s", noticed)
		})
	}
	maps.Copy(tests, reasons)
	for name := range tests {
		if !slices.Contains(mutants(all), name) {
			t.Errorf("%s is no call that makes something persistent: it has moved, mend the table", name)
		}
	}
}

// ofSite returns the entry of a mutant, or that of its site.
func ofSite(table map[string]string, mutant string) string {
	site, _, _ := strings.Cut(mutant, "@")
	return cmp.Or(table[mutant], table[site])
}

// mutants returns the name of each mutant: one for each site, and for one in a loop also
// one for the first round and one for the second.
func mutants(all sites) []string {
	var names []string
	for _, file := range slices.Sorted(maps.Keys(all)) {
		for _, s := range all[file] {
			names = append(names, s.name)
			if s.looped {
				names = append(names, s.name+"@1", s.name+"@2")
			}
		}
	}
	return names
}

// leaveOut is a source file that is added to each mutated package.
const leaveOut = `package %s

import (
	"fmt"
	"os"
)

var leftOut = os.Getenv("PMEMLOG_LEAVE_OUT")

func unlessLeftOut(site string, round *int, call func() error) error {
	if round != nil {
		*round++
		if leftOut == fmt.Sprint(site, "@", *round) {
			return nil
		}
	}
	if leftOut == site {
		return nil
	}
	return call()
}
`

// buildMutants builds the tests of a package in which an environment variable selects the
// site to leave out. The product itself has no such variable.
func buildMutants(t *testing.T, all sites) string {
	t.Helper()
	here := get[string](t)(os.Getwd())
	sources := map[string]string{
		filepath.Join(here, "leave_out.go"):       fmt.Sprintf(leaveOut, "pmemlog"),
		filepath.Join(here, "media/leave_out.go"): fmt.Sprintf(leaveOut, "media"),
	}
	for name, list := range all {
		sources[filepath.Join(here, name)] = withSwitches(string(get[[]byte](t)(os.ReadFile(name))), list)
	}
	return mutate.BuildWith(t, sources)
}

// withSwitches changes a source so that each site can be left out.
func withSwitches(source string, list []site) string {
	edits := map[int]string{} // text to insert, by offset
	for _, s := range list {
		round := "nil"
		if s.looped {
			round = "&rounds" + fmt.Sprint(s.begin)
			edits[s.body] += fmt.Sprintf(" var rounds%d int;", s.begin)
		}
		before, after := "func() error { return ", " })"
		if s.silent {
			before, after = "func() error { ", "; return nil })"
		}
		edits[s.begin] += fmt.Sprintf("unlessLeftOut(%q, %s, %s", s.name, round, before)
		edits[s.end] += after
	}
	var out strings.Builder
	at := 0
	for _, next := range slices.Sorted(maps.Keys(edits)) {
		out.WriteString(source[at:next] + edits[next])
		at = next
	}
	return out.String() + source[at:]
}

// runMutant runs the crash tests, or the given test, without a site, and returns the first
// failure.
func runMutant(t *testing.T, binary, leftOut, test string, tries int) string {
	t.Helper()
	run := exec.Command(binary, "-test.run", cmp.Or(test, "^TestCrash"), "-test.v", "-test.failfast", "-test.parallel=1",
		"-test.timeout=5m", "-seed", fmt.Sprint(baseSeed()), "-tries", fmt.Sprint(tries))
	run.Env = append(os.Environ(), "PMEMLOG_LEAVE_OUT="+leftOut, "GOMAXPROCS=1")
	out, err := run.CombinedOutput()
	if err == nil && test != "" && bytes.Contains(out, []byte("--- SKIP: ")) {
		t.Skipf("%s is skipped here:\n%s", test, out)
	}
	if err == nil {
		return ""
	}
	if !bytes.Contains(out, []byte("--- FAIL: ")) || mutate.Crashed(string(out)) {
		t.Fatalf("the mutated tests ended without naming what was lost: %v\n%s", err, out)
	}
	return firstComplaint(string(out))
}

// firstComplaint returns the first message of a failed test, with the test's name.
func firstComplaint(out string) string {
	name, said := "", ""
	for line := range strings.Lines(out) {
		line = strings.TrimSpace(line)
		if said == "" && strings.Contains(line, "_test.go:") {
			said = line[:min(len(line), 400)]
		}
		if failed, ok := strings.CutPrefix(line, "--- FAIL: "); ok && name == "" {
			name = failed
		}
	}
	return name + " " + said
}
