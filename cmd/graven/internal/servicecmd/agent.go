package servicecmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"regexp"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/rdmaio/verbs"
)

// AgentFlags are the flags of `graven agent`.
type AgentFlags struct {
	ID, Dir, Path, Listen, Advertise, Media, Durability, Metrics, level string
	labels                                                              []string
	Pool, recovered, scrubRate, createRate                              ui.Size
	Store                                                               StoreDiskFlags
	jobs                                                                jobFlags
	nbd                                                                 nbdFlags
	ttl, scrubEvery                                                     time.Duration
	spin                                                                ui.SpinFlags
	RDMA                                                                RDMAFlags
	insecure, untried, thin, Sized                                      bool // Sized: --pool-size is set
}

// NewAgentFlags returns the flags with their defaults.
func NewAgentFlags() AgentFlags {
	return AgentFlags{Pool: agent.DefaultPoolSize, recovered: agent.DefaultRecoverBytes, scrubRate: agent.DefaultScrubRate, createRate: agent.DefaultCreateRate}
}

const thinHelp = "make a pool in a file thin, permanently: only open logs take their space"

// Register adds the flags. All are settings.
func (fl *AgentFlags) Register(f *pflag.FlagSet) {
	f.StringVar(&fl.ID, "id", "", "`ID` of the daemon: a-z, 0-9, '.', '_' and '-' (default the one in the pool)")
	f.StringVar(&fl.Dir, "dir", "", "`FOLDER` for the agent's pool and state")
	f.StringVar(&fl.Path, "pool", "", "`PATH` of an existing pool: a file, a block device or a device-dax (default a file in --dir, which is created)")
	f.StringVar(&fl.Listen, "listen", "127.0.0.1:0", "`HOST:PORT` to serve writers on; port 0 picks a free port")
	f.StringVar(&fl.Advertise, "advertise", "", "`HOST` or HOST:PORT at which writers connect (default that of --listen)")
	f.BoolVar(&fl.untried, "advertise-untried", false, "register the --advertise address even if this host can't connect to it")
	f.StringArrayVar(&fl.labels, ui.LabelName, nil, "label of the daemon, `KEY=VALUE`; repeatable; host (default this machine's name), rack and zone are failure domains")
	f.StringVar(&fl.Media, "media", agent.MediaFile, "`MEDIUM` of the pool: file, pmem (persistent memory) or volatile (memory, for tests)")
	ui.DurabilityFlag(f, &fl.Durability)
	f.Var(&fl.Pool, "pool-size", "size of the pool; a smaller one grows to it, a larger one stays; its file is sparse until it is used")
	f.BoolVar(&fl.thin, "thin", false, thinHelp)
	f.Var(&fl.recovered, "recover-bytes", "largest log this agent recovers on its own; uses that much RAM while it does")
	ui.DurationVar(f, &fl.scrubEvery, "scrub-every", agent.DefaultScrubEvery,
		"start a scrub after this time without one; the control plane normally requests them earlier; "+
			"0 or less for never")
	ui.AllowNegative(f, "scrub-every")
	f.Var(&fl.scrubRate, "scrub-rate", "read rate of a scrub, in bytes a second")
	f.Var(&fl.createRate, "create-rate", "write rate of a new log's replica until a writer needs it, in bytes a second")
	fl.Store.register(f)
	fl.jobs.register(f)
	fl.nbd.register(f)
	ui.DurationVar(f, &fl.ttl, "ttl", 0, "lease to request, in whole seconds (default the server's)")
	f.StringVar(&fl.Metrics, "metrics-listen", "", "`HOST:PORT` to serve /metrics and /healthz on (default none)")
	f.StringVar(&fl.RDMA.Addr, "rdma-addr", "", "IP `ADDRESS` of the network card for RDMA (default the card that receives the connection)")
	fl.spin.Register(f)
	insecureFlag(f, &fl.insecure)
	f.StringVar(&fl.level, "log-level", "info", "lowest `LEVEL` to log: debug, info, warn or error")
	ui.AsSettings(f)
}

// NewAgent returns the command `graven agent`.
func NewAgent(a *ui.App) *cobra.Command {
	fl := NewAgentFlags()
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Run a replica daemon that serves one pool",
		Long: `Run a replica daemon. It serves its pool to writers, and registers with the
API.

The pool stores the daemon's ID. At its first start, the agent creates a pool
in --dir. A pool that --pool names must exist: create it with
` + "`graven pool format`" + `.

With --store-dir, the agent also keeps copies of volumes. It creates that folder
only if the folder is inside --dir. A disk that is mounted elsewhere must be
prepared once, with ` + "`graven store format`" + `. If the disk fails or is not mounted
later, the agent still serves its pool.

The agent does the jobs of volumes that no gateway serves, such as snapshots,
clones and rollbacks. It uses a folder or a bucket only if --job-store names it.

With --nbd-listen, the agent accepts NBD clients of all published volumes, and
runs the gateways of some of them.`,
		Example: `  graven agent --id d1 --dir /var/lib/graven --listen 10.0.0.1:7071 \
    --api http://10.0.0.9:7070 --label host=h1 --label zone=z1
  graven agent --id d2 --dir /var/lib/graven --listen 10.0.0.2:7071 \
    --api http://10.0.0.9:7070 --media pmem --pool /mnt/pmem0/graven
  graven agent --id d3 --dir /var/lib/graven --listen 10.0.0.3:7071 \
    --api http://10.0.0.9:7070 --store-dir /mnt/disk1
  graven agent --check-rdma --media pmem --pool /dev/dax0.0
  graven agent --id d4 --dir ./d4 --pool-size 1GiB  # joins ` + "`graven dev`" + ``,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	fl.Register(f)
	a.TargetsFlag(f)
	f.BoolVar(&fl.RDMA.check, "check-rdma", false, "check whether writers can use RDMA here, and exit; fails if they can't")
	ui.AsSettings(f)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if fl.RDMA.check {
			return checkRDMA(cmd.Context(), a, &fl, f.Changed("listen"))
		}
		fl.Sized = f.Changed("pool-size")
		o, err := fl.Options(a)
		if err != nil {
			return err
		}
		o.Tend = func(ctx context.Context, volumeID string) error {
			m, err := quietVolumes(a, o.Logger, verbs.TCP)
			if err != nil {
				return err
			}
			return m.RepairCopies(ctx, volumeID, "agent "+fl.ID)
		}
		defer watchExpiry(cmd.Context(), a.Loaded)()
		if o.Media != agent.MediaPmem { // a fault in a mapped pool keeps its processor while it waits for a disk
			a.ScaleProcessors(cmd.Context(), fl.spin)
			a.ReturnMemory(cmd.Context())
		}
		return asFlag(agent.Serve(cmd.Context(), o))
	}
	return cmd
}

// optionFlags are the flags that set fields of agent.Options which only that package checks;
// read-only.
var optionFlags = map[string]string{
	"ID": "id", "Listen": "listen", "MetricsListen": "metrics-listen", "Advertise": "advertise", "Labels": ui.LabelName,
	"RDMAAddr": "rdma-addr", "PoolSize": "pool-size",
	"StoreKeepFree": "store-keep-free",

	"StoreDir": "store-dir", "StoreSize": "store-size", "StoreWeight": "store-weight", "StoreListen": "store-listen", "StoreAdvertise": "store-advertise",
}

// asFlag turns an error about a field of agent.Options into a usage error about the field's flag.
func asFlag(err error) error {
	var option *agent.OptionError
	if !errors.As(err, &option) || optionFlags[option.Field] == "" {
		return err
	}
	return fault.Invalidf("--%s: %s", optionFlags[option.Field], option.Rule)
}

var idPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)

const minScrubRate = 64 << 10 // bytes a second

// Options checks the flags, and reads the files that they name.
func (fl *AgentFlags) Options(a *ui.App) (agent.Options, error) {
	var o agent.Options
	labels, err := labels.Parse(fl.labels)
	if err != nil {
		return o, err
	}
	if err := ui.CheckPoolMedia(fl.Media, fl.Durability); err != nil {
		return o, err
	}
	if fl.Media != agent.MediaVolatile && fl.Dir == "" {
		return o, fault.Invalidf("--dir is missing: name the folder of the pool")
	}
	if fl.Media == agent.MediaVolatile && fl.Path != "" {
		return o, fault.Invalidf("--pool is %q: a volatile pool is in memory and has no path", fl.Path)
	}
	if fl.ID == "" && fl.Media == agent.MediaVolatile {
		return o, fault.Invalidf("--id is missing: a volatile pool does not store it")
	}
	if fl.ID != "" && !idPattern.MatchString(fl.ID) {
		return o, fault.Invalidf("--id is %q: must be 1 to 63 of a-z, 0-9, '.', '_' and '-', the first one a letter or digit", fl.ID)
	}
	if err := fl.checkExposed(a.Files.Cert != ""); err != nil {
		return o, err
	}
	if fl.ttl != 0 {
		if err := checkTTL(fl.ttl); err != nil {
			return o, err
		}
	}
	at, err := fl.RDMA.parse()
	if err != nil {
		return o, err
	}
	if err := fl.spin.Check(); err != nil {
		return o, err
	}
	if fl.Pool < 1 {
		return o, fault.Invalidf("--pool-size must be positive")
	}
	if fl.recovered < 1 {
		return o, fault.Invalidf("--recover-bytes must be positive")
	}
	if fl.scrubRate < minScrubRate {
		return o, fault.Invalidf("--scrub-rate must be at least 64KiB; --scrub-every 0 turns this agent's own scrubs off, not those that the control plane requests")
	}
	if fl.scrubEvery == 0 { // in agent.Options, 0 is the default
		fl.scrubEvery = -1
	}
	if fl.createRate < minScrubRate {
		return o, fault.Invalidf("--create-rate must be at least 64KiB")
	}
	endpoints, err := ui.ParseEndpoints(a.Endpoints)
	if err != nil {
		return o, err
	}
	log, err := ui.NewLogger(a.LogTo(), fl.level)
	if err != nil {
		return o, err
	}
	api, err := a.APIOptions(endpoints, log)
	if err != nil {
		return o, err
	}
	api.Logger, api.Named = log, &a.Named
	o = agent.Options{
		Endpoints: endpoints, API: api,
		ID: fl.ID, Dir: fl.Dir, Pool: fl.Path, Media: fl.Media, Durability: pmemlog.Durability(fl.Durability), PoolSize: int64(fl.Pool),
		Listen: fl.Listen, Advertise: fl.Advertise, AdvertiseUntried: fl.untried, MetricsListen: fl.Metrics,
		LeaseTTL: fl.ttl, Labels: labels, Version: a.Build.Version, Logger: log, OnListening: ui.NotifyReady,
		RDMAAddr: at, RDMASpin: fl.spin.RDMA, TCP: tcp.Options{Spin: fl.spin.TCP},
		RecoverBytes: int64(fl.recovered), ScrubEvery: fl.scrubEvery, ScrubRate: int64(fl.scrubRate),
		CreateRate: int64(fl.createRate), Thin: fl.thin,
	}
	fl.Store.set(&o)
	if o.TakeJobs, err = fl.jobs.taker(a, log); err != nil {
		return o, err
	}
	if !fl.Sized {
		o.PoolSize = 0 // the default is for new pools only
	}
	metrics := &NVMeMetrics{}
	o.PublishMetrics = metrics
	o.Publish, err = fl.publisher(a, log, metrics)
	return o, cmp.Or(err, fl.secure(a, &o))
}

// checkExposed refuses addresses at which other machines could connect without authentication.
func (fl *AgentFlags) checkExposed(secured bool) error {
	if err := checkExposed("--listen", fl.Listen, secured, fl.insecure); err != nil {
		return err
	}
	if fl.Store.Listen != "" {
		if err := checkExposed("--store-listen", fl.Store.Listen, secured, fl.insecure); err != nil {
			return err
		}
	}
	if fl.Metrics == "" {
		return nil
	}
	return checkExposed("--metrics-listen", fl.Metrics, secured, fl.insecure)
}

// secure turns TLS on if the agent has a certificate. Writers authenticate with the key in their
// grant; clients that read metrics need a certificate of the authorities.
func (fl *AgentFlags) secure(a *ui.App, o *agent.Options) error {
	t, err := a.TLS(false, o.Logger)
	if err != nil || t == nil || a.Files.Cert == "" {
		return err
	}
	if o.TLS, err = t.Server(tls.RequireAnyClientCert); err != nil {
		return ui.TrimIdentityError(err)
	}
	o.Revocations, o.CertificateExpires = t, func() time.Time { return t.Expiry().At }
	o.DialTLS = func(_, host string) (*tls.Config, error) { return t.Client(host), nil }
	if fl.Metrics == "" {
		return nil
	}
	if o.MetricsTLS, err = t.Server(tls.RequireAndVerifyClientCert); err != nil {
		return ui.TrimIdentityError(err)
	}
	return nil
}
