package volumecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/ports"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/gateway/freeze"
	"github.com/gravenio/graven/volume/gateway/socket"
	"github.com/gravenio/graven/volume/manage"
)

// serveFlags are the flags of `volume serve`.
type serveFlags struct {
	freezeSocket           string
	socket, metrics, level string
	metricsFrom            string // the variable or the line that sets metrics; "" for the flag
	hostname, socketUser   string
	migration              portsFlag
	takeover, flusher      bool
	replaceAfter           time.Duration
	collectRate, copyRate  ui.Size
	readCache              string
	readCacheSize, memory  ui.Size
	mapOnly, pageCache     bool
	noStaging              bool
	noDeferral             bool
	transport              ui.TransportFlags
}

// portsFlag is a range of ports as a flag.
type portsFlag struct{ ports.Range }

func (*portsFlag) Type() string { return "PORTS" }

func newServe(a *ui.App) *cobra.Command {
	fl := serveFlags{replaceAfter: ui.DefaultReplaceAfter, collectRate: 32 << 20, copyRate: 96 << 20, readCacheSize: 4 << 30, migration: portsFlag{ports.Default()}}
	cmd := &cobra.Command{
		Use:   "serve NAME",
		Short: "Serve a volume as a disk, over NBD on a unix socket",
		Long: `Serve a volume as a disk until interrupted. This process is the volume's
gateway. Whoever can open the socket can read and write the disk. The command
prints how QEMU, the kernel and other tools use it.

A write is durable when it is answered. If the gateway crashes, start it again:
clients that reconnect notice only a pause. When the gateway is stopped, it
spends up to a minute moving the log's writes to the store, so that the next
start is quick. No data is lost if it can't finish.

A volume has one gateway at a time. A gateway takes a volume over at once from
its own crashed predecessor on the same socket. While the volume is on another
host, the gateway waits, and refuses clients: ` + "`graven volume takeover`" + ` and
` + "`graven volume join`" + ` bring the volume here. A client that connects also brings
it here, if the other host has no gateway and the volume is not pinned there.`,
		Example: `  graven volume serve v1
  graven volume serve v1 --socket /run/vms/v1.sock
  graven volume serve v1 --metrics-listen 127.0.0.1:9100
  graven volume serve v1 --takeover  # its host is gone`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.StringVar(&fl.socket, "socket", "", "`PATH` of the unix socket (default NAME.sock in a folder for sockets)")
	f.BoolVar(&fl.takeover, "takeover", false, "fence another gateway of the volume and take its place")
	f.BoolVar(&fl.flusher, "io-flusher", false, "prevent a deadlock on this volume's own disk when memory is short; for attached volumes, with CAP_SYS_RESOURCE")
	ui.HostnameFlag(f, &fl.hostname)
	f.StringVar(&fl.socketUser, "socket-user", "", "another `USER` who may open the socket, such as libvirt-qemu")
	f.Var(&fl.migration, "migration-listen", "where the other host of a live migration reads, as [ADDRESS]:PORT[-PORT]; without an address, the one by which this host reaches the daemons")
	f.StringVar(&fl.metrics, "metrics-listen", "", "`HOST:PORT` on this machine to serve /metrics on")
	a.MetricsUserFlag(f)
	ui.DurationVar(f, &fl.replaceAfter, "replace-after", fl.replaceAfter, "replace a replica that is unavailable, or far behind, for this time; 0 or less for never")
	ui.AllowNegative(f, "replace-after")
	f.Var(&fl.collectRate, "collect-rate", "rate of garbage collection in the store while the guest is idle, in bytes a second")
	f.Var(&fl.copyRate, "copy-rate", "how fast an incomplete copy on a daemon's disk is filled, in bytes a second")
	f.StringVar(&fl.readCache, "read-cache", "", "`FOLDER` in which this host's gateways cache the blocks that they read from other hosts or from S3, such as /var/cache/graven (default: no cache)")
	f.Var(&fl.readCacheSize, "read-cache-size", "size of the read cache for all its gateways together, 64MiB to 1TiB; 0 for no cache")
	f.BoolVar(&fl.mapOnly, "map-only-snapshots", true,
		"make new snapshots keep only their map, which takes less space than a full checkpoint")
	ui.PageCacheFlag(f, &fl.pageCache)
	ui.NoStagingFlag(f, &fl.noStaging)
	f.StringVar(&fl.freezeSocket, "freeze-socket", freeze.DefaultSocket,
		"`PATH` of the socket of graven freezer, through which policies freeze the guest")
	ui.MemoryBudgetFlag(f, &fl.memory)
	ui.NoDeferralFlag(f, &fl.noDeferral)
	fl.transport.Register(f, verbs.Auto)
	f.StringVar(&fl.level, "log-level", "info", "lowest `LEVEL` to log: debug, info, warn or error")
	f.StringVar(&a.APIFile, "api-file", "", ui.APIFileUsage)
	ui.AsSettings(f, "takeover") // as a lasting setting, it would make two gateways take the volume from each other endlessly
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return fl.serve(cmd.Context(), a, args[0]) }
	return cmd
}

// options checks the flags, and returns the gateway's options.
func (fl *serveFlags) options(a *ui.App) (o manage.Options, err error) {
	if err := cmp.Or(checkRate("--collect-rate", fl.collectRate), checkRate("--copy-rate", fl.copyRate)); err != nil {
		return o, err
	}
	if err := fl.ownMetrics(a); err != nil {
		return o, err
	}
	log, err := ui.NewLogger(a.LogTo(), fl.level)
	if err != nil {
		return o, err
	}
	host, err := limits.Hostname(fl.hostname)
	if err != nil {
		return o, err
	}
	o, err = a.VolumeOptions(fl.transport)
	o.Logger, o.Hostname, o.CollectRate, o.CopyRate = log, host, int64(fl.collectRate), int64(fl.copyRate)
	o.ReplaceAfter = cmp.Or(fl.replaceAfter, -1) // as a flag, 0 means never
	o.NoDeferral = fl.noDeferral
	return o, err
}

func checkRate(flag string, rate ui.Size) error {
	if rate < 1<<20 {
		return fault.Invalidf("%s is %s: must be 1MiB or more", flag, words.Size(rate))
	}
	return nil
}

func (fl *serveFlags) serve(ctx context.Context, a *ui.App, name string) error {
	o, err := fl.options(a)
	if err != nil {
		return err
	}
	if fl.flusher {
		ui.BecomeFlusher(ctx, o.Logger)
	}
	a.ScaleProcessors(ctx, fl.transport.Spin)
	m, err := a.VolumesWith(o)
	if err != nil {
		return err
	}
	if fl.readCacheSize == 0 {
		fl.readCache = ""
	}
	var current currentMetrics
	stopMetrics := func() {}
	defer func() { stopMetrics() }()
	return m.Serve(ctx, name, manage.GatewayOptions{
		Socket: fl.socket, SocketUser: fl.socketUser, MigrationListen: fl.migration.String(), Takeover: fl.takeover, Attached: fl.flusher,
		ReadCache: fl.readCache, ReadCacheSize: int64(fl.readCacheSize), FullSnapshots: !fl.mapOnly,
		PageCache: fl.pageCache, NoStaging: fl.noStaging, Monitor: current.monitor,
		MemoryBudget: int64(fl.memory), FreezeSocket: fl.freezeSocket,
	}, func(s manage.Served) error {
		switch stop, err := a.ServeMetrics(fl.metrics, &current); {
		case err == nil:
			stopMetrics = sync.OnceFunc(stop)
			context.AfterFunc(ctx, stopMetrics) // a successor may want the port before the volume is closed
		case fl.metricsFrom == "":
			return err
		default:
			fl.withoutMetrics(a, err)
		}
		return sayReady(a, s)
	})
}

// sayReady tells the user and systemd that clients can connect.
func sayReady(a *ui.App, s manage.Served) error {
	defer ui.NotifyReady()
	state, more := "serving", ""
	switch {
	case s.Published:
		more = "It is published, so this host is a client of an agent's gateway. One program at a time can use the disk here."
	case s.Joined:
		state, more = "joined", fmt.Sprintf("It is being migrated from host %s. The first write here brings it to this host.", s.Host)
	case !s.Open && s.Host != "":
		state, more = "waiting", fmt.Sprintf("It is on host %s, so this gateway waits. `graven volume takeover %s` brings it to this host.", s.Host, s.Volume)
	case !s.Open:
		state, more = "waiting", fmt.Sprintf("Another process has it, so this gateway waits. `graven volume show %s` names it.", s.Volume)
	}
	return a.ShowValue(map[string]any{"volume": s.Volume, "socket": s.Socket, "uri": s.URI, "state": state}, func(t *ui.Table) {
		t.Row(fmt.Sprintf("volume %s of %s is ready at %s", s.Volume, words.Size(s.Size), s.Socket))
		if more != "" {
			t.Row(more)
		}
		if !ui.IsService() {
			t.Row(ui.Lines(socket.Export{Volume: s.Volume, Socket: s.Socket}.Clients()))
			t.Row("Ctrl-C stops the gateway.")
		}
	})
}

// ownMetrics checks the address for metrics. An address from a variable or a file may be the host's agent's, or that of several
// gateways. It then gives way, because a disk matters more than its metrics, and the agent needs its port.
func (fl *serveFlags) ownMetrics(a *ui.App) error {
	set, ok := a.Given["metrics-listen"]
	err := ui.CheckMetricsAddress(fl.metrics)
	if !ok {
		return err
	}
	fl.metricsFrom = set.Where
	if other := beside(a.Given, set, "dir", "id", "listen", "pool"); other != "" {
		err = errors.New("it belongs to an agent, as " + other + " does")
	}
	if err != nil {
		fl.withoutMetrics(a, err)
		fl.metrics = ""
	}
	return nil
}

func (fl *serveFlags) withoutMetrics(a *ui.App, why error) {
	ui.Note(a.Err, "warning: the gateway serves no metrics at the address in %s: %v; --metrics-listen sets one for this gateway", fl.metricsFrom, why)
}

// beside returns where one of the names is set in the same place as v: in variables, or in the file. It returns "" if none is.
func beside(given map[string]settings.Value, v settings.Value, names ...string) string {
	inVariable := func(v settings.Value) bool { return strings.HasPrefix(v.Where, settings.Prefix+"_") }
	for _, name := range names {
		if other, ok := given[name]; ok && inVariable(other) == inVariable(v) {
			return other.Where
		}
	}
	return ""
}
