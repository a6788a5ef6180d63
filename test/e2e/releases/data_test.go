package releases

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// released is the data of a released program's cluster, which testdata/released/README.md describes, and the cluster that serves it.
type released struct {
	*e2e.Dev
	t       *testing.T
	dir     string
	program string   // that serves and reads the data
	flags   []string // more for `graven dev`
}

// TestReleasedData opens what the programs of earlier releases have stored before everything was killed, compares all of it, and writes
// more. The last release must then read that, as after a downgrade.
func TestReleasedData(t *testing.T) {
	e2e.Long(t)
	for _, archive := range releasedArchives(t, "testdata/released") {
		version := strings.TrimSuffix(filepath.Base(archive), ".tar.gz")
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			r := &released{t: t, dir: t.TempDir(), program: "graven"}
			unpackSparse(t, archive, r.dir)
			r.start(3)
			r.checkControl()
			r.checkDaemons()
			logs := r.logs()
			for _, log := range logs {
				r.checkRecords(log)
			}
			r.checkVolumes()
			r.checkFiles()
			r.ok(r.Stop())

			r.start(4)
			r.AwaitState("d4", openapi.DaemonUp)
			for _, log := range logs {
				r.goOn(log)
			}
			r.writeVolume()
			r.checkStatus()
			r.ok(r.Stop())
			for i := range 4 {
				e2e.Must(t, "pool", "check", filepath.Join(r.dir, "data", fmt.Sprint("d", i+1)))
			}
			if version == lastFormats() {
				r.goBack(version, logs)
			}
		})
	}
}

var onlyLastRelease = flag.Bool("last-release", false, "open only the data of the last release")

// releasedArchives returns the archives in a folder that this run opens, at least one.
func releasedArchives(t *testing.T, folder string) []string {
	t.Helper()
	version := "*"
	if *onlyLastRelease {
		version = lastFormats()
	}
	pattern := filepath.Join(folder, version+".tar.gz")
	archives, err := filepath.Glob(pattern)
	if err != nil || len(archives) == 0 {
		t.Fatalf("no archive matches %s: %v", pattern, err)
	}
	return archives
}

// lastFormats returns the minor release that has the same formats as the last release.
func lastFormats() string {
	version := release.Last().Version
	return version[:strings.LastIndex(version, ".")] + ".0"
}

// A release without data would not be tested.
func TestLastReleaseHasData(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{"testdata/released", volumeArchives, featureArchives, protectionArchives} {
		if _, err := os.Stat(filepath.Join(dir, lastFormats()+".tar.gz")); err != nil {
			t.Errorf("%v: see testdata/released/README.md", err)
		}
	}
}

func (r *released) start(daemons int) {
	r.t.Helper()
	r.Dev = e2e.StartDevOf(r.t, r.program, filepath.Join(r.dir, "data"), append([]string{"--daemons", fmt.Sprint(daemons), "--ttl", e2e.ShortLease.String(), "--pool-size", "512MiB"}, r.flags...)...)
}

// run runs a command of the program, which has to succeed.
func (r *released) run(args ...string) string {
	r.t.Helper()
	return e2e.Output(r.t, r.program, append(args, "--api", r.API)...)
}

func (r *released) ok(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// expected decodes a file that says what was there before the crash.
func expected[T any](r *released, name string) (v T) {
	r.t.Helper()
	b, err := os.ReadFile(filepath.Join(r.dir, "expect", name))
	r.ok(err)
	r.ok(json.Unmarshal(b, &v))
	return v
}

// asked decodes what a command prints with -o json.
func asked[T any](r *released, args ...string) (v T) {
	r.t.Helper()
	r.ok(json.Unmarshal([]byte(e2e.Must(r.t, append(args, "--api", r.API, "-o", "json")...)), &v))
	return v
}

// checkControl compares what etcd holds.
func (r *released) checkControl() {
	r.t.Helper()
	want, got := expected[openapi.LogList](r, "logs.json").Items, asked[openapi.LogList](r, "log", "ls").Items
	if len(got) != len(want) {
		r.t.Errorf("%d logs, want %d", len(got), len(want))
	}
	for i := range min(len(got), len(want)) {
		if want[i].Name == "torn" { // its replicas were first written after this list
			want[i].Replicas = got[i].Replicas
		}
		if got, want := logIdentity(&got[i]), logIdentity(&want[i]); got != want {
			r.t.Errorf("log\n%s, want\n%s", got, want)
		}
	}
	for log, want := range map[string]openapi.LogState{"behind": openapi.LogDegraded, "full": openapi.LogClosed} {
		r.AwaitLog(log, want)
	}
	if l := asked[openapi.OperatorSettings](r, "operator", "limits").Limits; l.GraceSeconds != 420 || l.MaxDownPercent != 40 {
		r.t.Errorf("limits %+v, want a grace of 420 s and at most 40%% down", l)
	}
	var keys []string
	for _, k := range asked[openapi.KeyRing](r, "key", "ls").Items {
		keys = append(keys, string(k.State))
	}
	if slices.Sort(keys); !slices.Equal(keys, []string{"signing", "verifying"}) {
		r.t.Errorf("keys are %q", keys)
	}
	kinds := map[openapi.JournalKind]int{}
	for _, e := range asked[openapi.JournalList](r, "events", "ls").Items {
		kinds[e.Kind]++
	}
	for kind, n := range expected[map[openapi.JournalKind]int](r, "events.json") {
		if kinds[kind] < n {
			r.t.Errorf("the journal has %d entries %s, want %d", kinds[kind], kind, n)
		}
	}
}

// logIdentity is what stays of a log while nothing replaces its replicas.
func logIdentity(l *openapi.Log) string {
	text := fmt.Sprint(l.Name, l.LogID, l.CapacityBytes, l.AckQuorum, l.Volume)
	for _, r := range l.Replicas {
		text += fmt.Sprint(" ", r.ReplicaID, r.DaemonID, r.State)
	}
	return text
}

// checkDaemons looks for the daemon that was killed, and starts the one that was given up as lost, which must end by itself.
func (r *released) checkDaemons() {
	r.t.Helper()
	r.AwaitState("d4", openapi.DaemonDown)
	lost := e2e.Start(r.t, nil, "agent", "--id", "d5", "--dir", filepath.Join(r.dir, "data", "d5"), "--listen", "127.0.0.1:0", "--api", r.API)
	if status := lost.Exit(r.t); status != e2e.ExitFailed || !strings.Contains(lost.Stderr(), "was removed") {
		r.t.Errorf("the lost daemon ends with %d: %s", status, lost.Stderr())
	}
}

// logs returns the names of the logs that no volume has.
func (r *released) logs() (names []string) {
	r.t.Helper()
	for _, l := range expected[openapi.LogList](r, "logs.json").Items {
		if l.Volume == "" {
			names = append(names, l.Name)
		}
	}
	return names
}

// checkFiles uses the files that users keep: tokens, a certificate authority and an agent's settings.
func (r *released) checkFiles() {
	r.t.Helper()
	files := filepath.Join(r.dir, "files")
	tokens := e2e.Must(r.t, "token", "ls", "--file", filepath.Join(files, "tokens"))
	if !strings.Contains(tokens, "viewer") || !strings.Contains(tokens, "client") {
		r.t.Errorf("tokens: %s", tokens)
	}
	e2e.Must(r.t, "ca", "issue", "admin", "later", "--dir", filepath.Join(files, "ca"), "--out", r.t.TempDir())
	p := e2e.Start(r.t, nil, "agent", "--config", filepath.Join(files, "agent.yaml"), "--dir", filepath.Join(r.dir, "d7"), "--listen", "127.0.0.1:0", "--api", r.API)
	r.AwaitState("d7", openapi.DaemonUp)
	if d := asked[openapi.Daemon](r, "daemon", "show", "d7"); d.Labels["zone"] != "z7" || d.Labels["rack"] != "r1" {
		r.t.Errorf("the agent's labels are %v", d.Labels)
	}
	p.Send(r.t, syscall.SIGTERM)
	p.Exit(r.t)
}

// checkStatus waits until nothing is left to do, or wrong.
func (r *released) checkStatus() {
	r.t.Helper()
	var s openapi.Status
	await.Until(r.t, func() string { return fmt.Sprintf("%+v, %+v", s.Bytes, s.Alarms) }, func() bool {
		s = r.Show().Status()
		return s.Bytes.Condemned == 0 && !slices.ContainsFunc(s.Alarms, func(a openapi.Alarm) bool {
			stopped := a.Kind == openapi.AlarmGatewayLost && strings.Contains(a.Detail, "was stopped")   // under this process, their client
			return a.Kind != openapi.AlarmVolatileMedia && a.Kind != openapi.AlarmDaemonDown && !stopped // d7, which has ended
		})
	})
}

func TestCompareRecords(t *testing.T) {
	t.Parallel()
	sent := []string{"0 1 a", "128 1 b", "- 1 c", "- 1 d", "256 1 e"}
	for _, tt := range []struct {
		name string
		got  []string
		ok   bool
	}{
		{"without those that were not acknowledged", []string{"0 1 a", "128 1 b", "256 1 e"}, true},
		{"with one of them", []string{"0 1 a", "128 1 b", "192 1 c", "256 1 e"}, true},
		{"with the second one only", []string{"0 1 a", "128 1 b", "192 1 d", "256 1 e"}, false},
		{"an acknowledged one is lost", []string{"0 1 a", "256 1 e"}, false},
		{"the last one is lost", []string{"0 1 a", "128 1 b"}, false},
		{"another content", []string{"0 1 a", "128 1 x", "256 1 e"}, false},
		{"at another LSN", []string{"0 1 a", "192 1 b", "256 1 e"}, false},
		{"one too many", []string{"0 1 a", "128 1 b", "256 1 e", "320 1 e"}, false},
	} {
		if err := compareRecords(tt.got, sent); (err == nil) != tt.ok {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}
