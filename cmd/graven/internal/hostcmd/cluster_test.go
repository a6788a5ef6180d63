package hostcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
)

func TestMain(m *testing.M) {
	os.Exit(hosttest.Main(m, func(ctx context.Context, file string) int {
		etcd := cmdtest.Command(func(*ui.App) *cobra.Command { return NewEtcd() })
		return etcd.Run(ctx, []string{"etcd", "--config-file", file}, ui.Streams{Out: io.Discard, Err: os.Stderr})
	}))
}

// host runs the commands that the package's units run, with the files that `graven cluster` writes.
type host struct {
	*machine.Machine
	*hosttest.Services
	cluster cmdtest.Command
	flags   []string
}

func newHost(t *testing.T, network hosttest.Network, number int) *host {
	t.Helper()
	name := fmt.Sprint("h", number)
	h := &host{flags: []string{"--address", network.Address(number).String(), "--label", "host=" + name, "--pool-size", "512MiB"}}
	find := func() (*machine.Machine, error) { return h.Machine, nil }
	h.cluster = func(a *ui.App) *cobra.Command { return New(a, find) }
	h.Machine, h.Services = hosttest.NewMachine(t, name, func(ctx context.Context, u machine.Unit) error {
		command, args := cmdtest.Command(func(a *ui.App) *cobra.Command { return NewManager(a, find) }), []string{"manager"}
		switch u {
		case machine.AgentUnit:
			command, args = servicecmd.NewAgent, []string{"agent", "--config", h.Path(machine.AgentFile)}
			args = append(args, "--targets", h.Path(string(targetfile.Default)))
		case machine.ServerUnit:
			command, args = servicecmd.NewServer, []string{"server", "--config", h.Path(machine.ServerFile)}
		case machine.EtcdUnit:
			return hosttest.RunEtcd(ctx, t, h.Machine)
		}
		command.Run(ctx, args, ui.Streams{Out: io.Discard, Err: t.Output()})
		return nil
	})
	hosttest.QuietEtcd(t, h.Machine, "")
	return h
}

func (h *host) awaitStatus(t *testing.T, is func(openapi.Status) bool) {
	t.Helper()
	var out, errs string
	await.Until(t, func() string { return "the status stays: " + out + errs }, func() bool {
		out, errs, _ = cmdtest.Command(clustercmd.NewStatus).Output(t, "status", "-o", "json", "--config", h.Path(machine.AdminFile))
		var s openapi.Status
		return json.Unmarshal([]byte(out), &s) == nil && s.Etcd != nil && is(s)
	})
}

func (h *host) wantFailure(t *testing.T, status int, text string, args ...string) {
	t.Helper()
	if _, errs, got := h.cluster.Output(t, append([]string{"cluster"}, args...)...); got != status || !strings.Contains(errs, text) || strings.Count(errs, "\n") != 2 {
		t.Errorf("%s: exit status %d, want %d, %q and a hint:\n%s", args, got, status, text, errs)
	}
}

// The agent of h2 was started when only h1 had an API server, and outlives h1.
func TestThreeHostsLoseTheFirst(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for leases to expire")
	}
	t.Parallel()
	network := hosttest.NewNetwork()
	h1, h2, h3 := newHost(t, network, 1), newHost(t, network, 2), newHost(t, network, 3)
	h1.cluster.Must(t, append([]string{"cluster", "init"}, h1.flags...)...)
	h1.awaitStatus(t, func(s openapi.Status) bool { return s.Etcd.Tolerates == 0 && !s.Maintenance.Safe })
	h3.flags = append(h3.flags, "--no-store")
	for _, h := range []*host{h2, h3} {
		h.cluster.Must(t, append([]string{"cluster", "join", h1.cluster.Must(t, "cluster", "add", strings.ToUpper(h.Hostname))}, h.flags...)...)
	}
	h3.awaitStatus(t, func(s openapi.Status) bool { return s.Daemons.Up == 3 && s.Maintenance.Safe })
	h2.wantFailure(t, ui.ExitFailed, "h1 is not lost", "remove", "h1", "--lost")
	h2.wantFailure(t, ui.ExitFailed, "can't remove itself", "remove", "h2")
	h2.wantFailure(t, ui.ExitFailed, "has no host h9", "remove", "h9")
	h2.wantFailure(t, ui.ExitFailed, "nothing to restore", "restore")

	cmdtest.Command(clustercmd.NewDaemon).Must(t, "daemon", "drain", "h3", "--config", h2.Path(machine.AdminFile)) // as an interrupted removal has
	h2.awaitStatus(t, func(s openapi.Status) bool { return s.Daemons.Draining == 1 })
	for range 2 {
		h2.cluster.Must(t, "cluster", "remove", "h3", "--cancel")
	}
	h2.awaitStatus(t, func(s openapi.Status) bool { return s.Daemons == openapi.DaemonCounts{Up: 3} })

	// The agents' next heartbeats tell them of the new servers.
	h1.awaitStatus(t, func(s openapi.Status) bool { return s.Maintenance.Safe })
	h2.awaitHeartbeat(t)
	h1.PowerOff()
	h2.awaitStatus(t, func(s openapi.Status) bool {
		if s.Etcd.Tolerates > 0 || s.Maintenance.Safe {
			t.Errorf("the first status after a member's end has %+v, %+v", s.Etcd, s.Maintenance)
		}
		return true
	})
	h2.wantFailure(t, ui.ExitFailed, "h1 does not answer", "remove", "h1")
	for range 2 {
		h2.cluster.Must(t, "cluster", "remove", "h1", "--lost")
	}
	h3.awaitStatus(t, func(s openapi.Status) bool {
		return s.Daemons == openapi.DaemonCounts{Up: 2} && len(s.Etcd.Members) == 2 && !slices.ContainsFunc(s.Alarms, ownAlarm)
	})
}

// ownAlarm reports whether the cluster causes an alarm, and not the full disk of the machine that runs the test.
func ownAlarm(a openapi.Alarm) bool {
	return a.Kind != openapi.AlarmStoreDisk || !strings.Contains(a.Detail, "is nearly full")
}

func TestBadInputChangesNothing(t *testing.T) {
	t.Parallel()
	h := newHost(t, hosttest.NewNetwork(), 1)
	disk := h.Path("/srv/disk")
	if err := os.MkdirAll(disk, 0o755); err != nil {
		t.Fatal(err)
	}
	for text, args := range map[string][]string{
		"must be 3 or 5":          {"init", "--members", "4"},
		"must be from 1m to 365d": {"init", "--certificate-validity", "0"},
		"must be at least 512":    {"init", "--pool-size", "1MiB"},
		"does not exist":          {"init", "--store-dir", disk + "2"},
		"is not a folder":         {"init", "--store-dir", h.Path(machine.EtcdFile)},
		"twice":                   {"init", "--store-dir", disk, "--store-dir", disk + "/"},
		"exclude each other":      {"init", "--store-dir", disk, "--no-store"},
		"key and value must be":   {"init", "--label", "rack=a/b"},
		"does not begin with":     {"join", "h2"},
		"cut off":                 {"join", "graven1abc"},
		"a name of its own":       {"add", "127.0.0.2"},
		"--cancel and --lost":     {"remove", "h2", "--cancel", "--lost"},
		"needs --lost":            {"remove", "h2", "--accept-data-loss"},
	} {
		h.wantFailure(t, ui.ExitUsage, text, args...)
	}
	for _, args := range [][]string{{"add", "h2"}, {"ls"}, {"set"}, {"backup"}, {"restore"}, {"remove", "h2"}} {
		h.wantFailure(t, ui.ExitFailed, "not part of a cluster", args...)
	}
	if h.Has(machine.StateFile) || h.Has(machine.CAFile) {
		t.Error("the host is half set up")
	}
}

// awaitHeartbeat waits until the host's daemon has renewed its lease.
func (h *host) awaitHeartbeat(t *testing.T) {
	t.Helper()
	seen := func() time.Time {
		var d openapi.Daemon
		out := cmdtest.Command(clustercmd.NewDaemon).Must(t, "daemon", "show", h.Hostname, "-o", "json", "--config", h.Path(machine.AdminFile))
		if err := json.Unmarshal([]byte(out), &d); err != nil {
			t.Fatal(err)
		}
		return d.LastSeen
	}
	now := time.Now()
	await.Until(t, "the daemon renews its lease", func() bool { return seen().After(now) })
}
