package hostcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/backupcmd"
	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/poolcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/cmd/graven/internal/volumecmd"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testseed"
)

// world is a cluster with the volume v, and an operator who follows the hints.
type world struct {
	t       *testing.T
	random  *rand.Rand
	network hosttest.Network
	numbers int // of names and addresses
	hosts   []*server
	content []byte
	// interrupts makes the operator interrupt commands, and repeat them.
	interrupts bool

	backup, authority string // in a safe place
}

// server is a host with a store disk of its own.
type server struct {
	*host
	name, address string
}

const storeDisk = "/srv/disk"

// recoverVolume is a command line; read-only.
var recoverVolume = []string{"volume", "recover", "v", "--yes"}

func newWorld(t *testing.T, hosts int, volumeFlags ...string) *world {
	t.Helper()
	if testing.Short() {
		t.Skip("it waits for elections and rebuilds")
	}
	t.Parallel()
	w := &world{t: t, random: rand.New(rand.NewPCG(testseed.New(t), 0)), network: hosttest.NewNetwork()}
	first := w.newServer()
	w.must(first, append([]string{"cluster", "init"}, first.setup()...)...)
	for w.hosts = []*server{first}; len(w.hosts) < hosts; {
		w.add()
	}
	w.must(first, append([]string{"volume", "create", "v", "--size", "1MiB", "--capacity", "64MiB"}, volumeFlags...)...)
	w.write()
	w.heal()
	w.save()
	return w
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) newAddress() string {
	w.numbers++
	return w.network.Address(w.numbers).String()
}

func (w *world) newServer() *server {
	s := &server{address: w.newAddress()}
	s.host = newHost(w.t, w.network, w.numbers)
	s.name = s.Hostname
	w.check(os.MkdirAll(s.Path(storeDisk), 0o755))
	return s
}

func (s *server) setup() []string {
	return []string{"--address", s.address, "--label", "host=" + s.name, "--pool-size", "512MiB", "--store-dir", s.Path(storeDisk)}
}

// runFor runs a command as root on a host, and interrupts it after a time.
func (w *world) runFor(limit time.Duration, on *server, args ...string) (out, errs string, ok bool) {
	command := map[string]cmdtest.Command{
		"cluster": on.cluster, "volume": volumecmd.New, "daemon": clustercmd.NewDaemon, "status": clustercmd.NewStatus,
		"pool": poolcmd.New, "store": poolcmd.NewStore, "backup": backupcmd.New, "target": backupcmd.NewTarget,
	}[args[0]]
	line := args
	if args[0] != "cluster" {
		line = append(slices.Clone(args), "--config", on.Path(machine.AdminFile))
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	defer time.AfterFunc(limit, cancel).Stop()
	var stdout, stderr bytes.Buffer
	var writing sync.Mutex
	watched := cmdtest.WriterFunc(func(b []byte) (int, error) {
		if bytes.Contains(b, []byte("if they are permanently lost, `graven volume recover v --new-log`")) && slices.Equal(args, recoverVolume) {
			cancel() // the command would wait for the lost replicas
		}
		writing.Lock()
		defer writing.Unlock()
		return stderr.Write(b)
	})
	status := command.Run(ctx, line, ui.Streams{In: strings.NewReader(""), Out: &stdout, Err: watched})
	if !slices.Contains(args, "json") {
		w.t.Logf("%s %s# graven %s: exit status %d\n%s", time.Now().Format(time.TimeOnly), on.name, strings.Join(args, " "), status, &stderr)
	}
	return stdout.String(), stderr.String(), status == ui.ExitOK
}

func (w *world) run(on *server, args ...string) (out, errs string, ok bool) {
	return w.runFor(2*await.Patience, on, args...)
}

func (w *world) must(on *server, args ...string) string {
	w.t.Helper()
	if w.interrupts && args[0] == "cluster" && w.random.IntN(2) == 0 {
		w.runFor(time.Millisecond<<w.random.IntN(13), on, args...)
	}
	out, errs, ok := w.run(on, args...)
	if !ok {
		w.t.Fatalf("graven %s on %s has failed:\n%s%s", args, on.name, out, errs)
	}
	return strings.TrimSpace(out)
}

// refused runs a command that must fail with a remedy.
func (w *world) refused(on *server, remedy string, args ...string) {
	w.t.Helper()
	if _, errs, ok := w.run(on, args...); ok || !strings.Contains(errs, remedy) {
		w.t.Fatalf("graven %s on %s must fail and name %q:\n%s", args, on.name, remedy, errs)
	}
}

// get decodes a command's output, and reports whether it had any.
func (w *world) get(to any, args ...string) bool {
	out, _, _ := w.run(w.hosts[0], append(args, "-o", "json")...)
	return json.Unmarshal([]byte(out), to) == nil
}

func (w *world) drop(s *server) {
	w.hosts = slices.DeleteFunc(slices.Clone(w.hosts), func(other *server) bool { return other == s })
}

func (w *world) add() {
	s := w.newServer()
	w.must(s, append([]string{"cluster", "join", w.must(w.hosts[0], "cluster", "add", s.name)}, s.setup()...)...)
	w.hosts = append(w.hosts, s)
}

// rejoin lets a host return under its name.
func (w *world) rejoin(s *server, flags ...string) {
	w.t.Helper()
	token := w.must(w.hosts[0], "cluster", "add", s.name, "--replace")
	w.must(s, append([]string{"cluster", "join", token, "--keep-data"}, flags...)...)
	w.hosts = append(w.hosts, s)
}

// wipe installs a host anew. It keeps the store disk, and on request the agent's folder with the pool.
func (w *world) wipe(s *server, keepPool bool) {
	w.drop(s)
	old := s.host
	old.PowerOff()
	s.host = newHost(w.t, w.network, 0)
	s.Hostname = s.name
	w.check(os.Rename(old.Path("/srv"), s.Path("/srv")))
	if keepPool {
		w.check(s.Remove(machine.AgentDir))
		w.check(os.Rename(old.Path(machine.AgentDir), s.Path(machine.AgentDir)))
	}
}

func (w *world) members() []*server {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(s *server) bool { return !s.IsEnabled(machine.ServerUnit) })
}

// save takes a backup and the authority's folder to a safe place.
func (w *world) save() {
	s, safe := w.members()[0], w.t.TempDir()
	w.backup, w.authority = filepath.Join(safe, "etcd.db"), filepath.Join(safe, "authority")
	w.check(os.Link(w.must(s, "cluster", "backup"), w.backup))
	w.check(os.CopyFS(w.authority, os.DirFS(s.Path(machine.AuthorityDir))))
}

func (w *world) restoreOn(s *server) {
	w.t.Helper()
	w.must(s, append([]string{"cluster", "restore", w.backup, "--authority", w.authority, "--keep-data", "--yes"}, s.setup()...)...)
	w.hosts = append([]*server{s}, w.hosts...)
}

// write gives the volume a new content.
func (w *world) write() {
	w.t.Helper()
	w.content = make([]byte, 1<<20)
	_, err := io.ReadFull(rand.NewChaCha8([32]byte{byte(w.random.Int()), byte(w.random.Int())}), w.content)
	w.check(err)
	image := filepath.Join(w.t.TempDir(), "image")
	w.check(os.WriteFile(image, w.content, 0o600))
	w.must(w.hosts[0], "volume", "import", "v", image, "--format", "raw", "--yes")
}

func (w *world) verify() {
	w.t.Helper()
	image, snapshot := filepath.Join(w.t.TempDir(), "image"), fmt.Sprint("v@s", w.random.Uint32())
	w.must(w.hosts[0], "volume", "snapshot", "create", snapshot)
	w.must(w.hosts[0], "volume", "export", snapshot, "--format", "raw", "--out", image)
	if got, err := os.ReadFile(image); err != nil || !bytes.Equal(got, w.content) {
		w.t.Fatalf("the volume has other data: %v", err)
	}
}

// heal follows the hints until the cluster has exactly the world's hosts, no alarm, and all data.
func (w *world) heal() {
	w.t.Helper()
	var status openapi.Status
	var c manager.Cluster
	state := func() string {
		return fmt.Sprintf("the cluster stays unhealthy: %+v\n%+v\n%+v", status.Alarms, status.Etcd, c)
	}
	await.Within(w.t, 3*await.Patience, state, func() bool {
		status, c = openapi.Status{}, manager.Cluster{}
		if !w.get(&status, "status") || !w.get(&c, "cluster", "ls") || status.Etcd == nil {
			return false
		}
		for _, l := range c.Hosts {
			if !slices.ContainsFunc(w.hosts, func(s *server) bool { return s.name == l.Name }) {
				w.giveUp("cluster", "remove", l.Name, "--lost")
			}
		}
		isWell := len(c.Hosts) == len(w.hosts) && count(c, func(l manager.Listed) bool { return l.State != manager.StateUp }) == 0
		for _, a := range status.Alarms {
			if isWell && a.Kind == openapi.AlarmDaemonDown && count(c, func(l manager.Listed) bool { return l.Daemon == a.DaemonID }) == 0 {
				w.giveUp("daemon", "rm", a.DaemonID, "--lost")
			}
			if isWell && status.Daemons.Down == 0 {
				w.cleanUp(a, status.Alarms)
			}
		}
		return isWell && !slices.ContainsFunc(status.Alarms, ownAlarm) && status.Daemons == openapi.DaemonCounts{Up: len(w.hosts)} &&
			len(status.Etcd.Members) == 3 && status.Etcd.Tolerates == 1 && len(w.members()) == 3
	})
	w.verify()
}

// giveUp runs a command that gives up a daemon, and the commands that its refusal names.
func (w *world) giveUp(args ...string) {
	if out, errs, ok := w.run(w.hosts[0], args...); !ok && strings.Contains(out+errs, "graven volume recover") {
		w.recover()
	}
}

// cleanUp follows the advice of an alarm that a restore has left.
func (w *world) cleanUp(a openapi.Alarm, all []openapi.Alarm) {
	if a.Kind == openapi.AlarmVolumeUnreconciled {
		w.giveUp("volume", "reconcile")
	}
	var d openapi.Daemon
	i := slices.IndexFunc(w.hosts, func(s *server) bool { return w.daemonOf(s) == a.DaemonID })
	if i < 0 || !ownAlarm(a) || slices.ContainsFunc(all, func(a openapi.Alarm) bool { return a.LogID != "" }) || !w.get(&d, "daemon", "show", a.DaemonID) {
		return
	}
	s := w.hosts[i]
	for _, disk := range apicall.DisksOf(&d) {
		for _, c := range disk.Unlisted {
			w.run(s, "store", "remove", a.DaemonID, c.CopyID, "--yes")
		}
	}
	for _, replica := range d.Quarantined {
		w.check(s.Stop(w.t.Context(), machine.AgentUnit))
		w.run(s, "pool", "remove", s.Path(machine.AgentDir), replica, "--yes")
		w.check(s.Start(w.t.Context(), machine.AgentUnit))
	}
}

func (w *world) recover() {
	if _, errs, ok := w.run(w.hosts[0], recoverVolume...); !ok && strings.Contains(errs, "--new-log") {
		w.run(w.hosts[0], "volume", "recover", "v", "--yes", "--new-log")
	}
}

// daemonOf returns the ID of a host's daemon.
func (w *world) daemonOf(s *server) string {
	_, id, err := (&manager.Host{Machine: s.Machine}).Name()
	w.check(err)
	return id
}
