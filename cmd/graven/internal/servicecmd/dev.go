package servicecmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
)

// maxDevDaemons bounds --daemons: each is a process.
const maxDevDaemons = 64

// devFlags are the flags of `graven dev`.
type devFlags struct {
	data, api, media, durability string
	daemons                      int
	ttl, spin                    time.Duration
	pool                         ui.Size
	tls, thin, sized             bool // sized: --pool-size is set
	downgrade                    bool
	full                         percent
	part                         partSize
	targets                      string
	keys                         server.KeyOptions
	compress                     bool
	origins, jobStores           []string
	strangers                    bool // GRAVEN_API or the config file names another cluster
}

// NewDev returns the command `graven dev`.
func NewDev(a *ui.App) *cobra.Command {
	fl := devFlags{pool: agent.DefaultPoolSize}
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a whole cluster on this machine",
		Long: `Run a whole cluster on this machine: etcd and the API in this process, and each
agent in its own. It serves this machine only. All data is in --data, and the
next start continues with it (except on --media volatile). Ctrl-C stops the
cluster.

Volumes have two copies, each on the disk of another agent. With --daemons 1,
they are in one folder.

With --tls, all parts authenticate with certificates that are made in
--data/tls. Set GRAVEN_CONFIG to --data/cli.yaml for the other commands.

An agent that ends is not restarted, so that you can try failures: restart it
with the command printed for it.`,
		Example: `  graven dev
  graven dev --data ~/graven --api 127.0.0.1:0 --daemons 5 --ttl 5s
  graven dev --tls              # then set GRAVEN_CONFIG for other commands
  graven dev --media volatile   # faster; data is lost at the end
  graven dev --media pmem --data /mnt/pmem0/graven
  graven dev --media pmem --durability flush --data /dev/shm/graven  # volatile`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.StringVar(&fl.data, "data", defaultDevData, "`FOLDER` for all data")
	f.StringVar(&fl.api, "api", ui.DefaultAPI, "`HOST:PORT` to serve the API on; port 0 picks a free port")
	f.IntVar(&fl.daemons, "daemons", 3, "number of agents")
	ui.DurationVar(f, &fl.ttl, "ttl", 10*time.Second, "lease of the daemons and writers, in whole seconds")
	f.StringVar(&fl.media, "media", agent.MediaFile, "`MEDIUM` of the pools: file (fdatasync), pmem (persistent memory), or volatile (memory)")
	ui.DurabilityFlag(f, &fl.durability)
	f.BoolVar(&fl.thin, "thin", false, thinHelp)
	f.Var(&fl.pool, "pool-size", "size of each pool; smaller ones grow to it, larger ones stay; their files are sparse until they are used")
	ui.TCPSpinFlag(f, &fl.spin)
	originsFlag(f, &fl.origins)
	f.BoolVar(&fl.tls, "tls", false, "use TLS and certificates everywhere: API, daemons and etcd")
	jobStoreFlag(f, &fl.jobStores)
	f.StringVar(&fl.targets, "targets", "", "`FOLDER` with the files of the backup targets (default --data/targets)")
	fullFlag(f, &fl.full)
	fl.part.register(f)
	keyFlags(f, &fl.keys)
	compressFlag(f, &fl.compress)
	downgradeFlag(f, &fl.downgrade)
	ui.AsSettings(f, "api")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		fl.sized = f.Changed("pool-size")
		fl.listenWhereClientsLook(a)
		if err := checkJobStores(fl.jobStores); err != nil {
			return err
		}
		if err := fl.check(); err != nil {
			return err
		}
		for _, name := range []string{"tls-ca", "tls-cert", "tls-key"} {
			if _, set := a.Given[name]; f.Changed(name) && !set {
				return fault.Invalidf("--%s is for other commands: `graven dev --tls` makes its own certificates", name)
			}
		}
		return runDev(cmd.Context(), a, fl)
	}
	return cmd
}

// listenWhereClientsLook listens at the address that GRAVEN_API or the config file sets for the
// other commands, if that is a loopback address. It ignores their other settings, such as
// certificates, which may be those of the cluster in --data.
func (fl *devFlags) listenWhereClientsLook(a *ui.App) {
	g, ok := a.Given["api"]
	if !ok {
		return
	}
	u, err := apiclient.ParseURL(strings.Join(g.Texts, ","))
	if err != nil || !ui.Loopback(u.Hostname()) || u.Port() == "" {
		delete(a.Given, "api")
		fl.strangers = true
		return
	}
	fl.api = u.Host
}

func (fl *devFlags) check() error {
	host, _, err := net.SplitHostPort(fl.api)
	if err != nil {
		return fault.Invalidf("--api is %q: must be HOST:PORT", fl.api)
	}
	if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return fault.Invalidf("--api is %q: a development cluster serves loopback only: use an address such as %s", fl.api, ui.DefaultAPI)
	}
	if fl.daemons < 1 || fl.daemons > maxDevDaemons {
		return fault.Invalidf("--daemons is %d: must be 1 to %d", fl.daemons, maxDevDaemons)
	}
	if fl.pool < 1 {
		return fault.Invalidf("--pool-size must be positive")
	}
	if err := ui.CheckPoolMedia(fl.media, fl.durability); err != nil {
		return err
	}
	if err := checkOrigins(fl.origins); err != nil {
		return err
	}
	return cmp.Or(ui.CheckSpin(ui.TCPSpin, fl.spin), checkTTL(fl.ttl), fl.keys.Check())
}

// dev is a running cluster.
type dev struct {
	*ui.App
	devFlags
	began  time.Time
	folder *devFolder
	url    string // of the API
	self   string // path of this binary
	ln     net.Listener
	etcd   *store.Embedded
	store  *store.Store
	agents []*devAgent

	// With --tls.
	ca        *DevTLS
	etcdFiles identity.Files
	who       *identity.Authenticator
	serving   *tls.Config

	print sync.Mutex
}

func runDev(ctx context.Context, a *ui.App, fl devFlags) (err error) {
	d := &dev{App: a, devFlags: fl, began: time.Now()}
	if d.self, err = os.Executable(); err != nil {
		return fmt.Errorf("find this binary: %w", err)
	}
	if d.folder, err = openDevFolder(ctx, fl.data); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.folder.close()) }()
	if d.ln, err = ListenTCP("--api", fl.api); err != nil {
		return err
	}
	defer d.ln.Close()
	if err := d.folder.claim(fl.media); err != nil {
		return err
	}
	d.url = "http://" + d.ln.Addr().String()
	if err := d.secure(); err != nil {
		return err
	}
	return d.run(ctx)
}

// say prints a line for the user.
func (d *dev) say(w io.Writer, format string, args ...any) {
	d.print.Lock()
	defer d.print.Unlock()
	fmt.Fprintln(w, words.PrintableBut(fmt.Sprintf(format, args...), "\n"))
}

// run starts the parts in order, waits, and stops them in reverse order.
func (d *dev) run(ctx context.Context) error {
	logFile, err := d.folder.logFile("server")
	if err != nil {
		return err
	}
	defer logFile.Close()
	log, err := ui.NewLogger(logFile, "info")
	if err != nil {
		return err
	}
	d.say(d.Out, "data    %s (log files in %s)", d.folder.path, d.folder.logs())
	if d.etcd, err = store.StartEmbedded(ctx, d.folder.etcd(), store.EmbeddedOptions{Logger: log, TLS: d.etcdFiles, Failed: d.giveUp}); err != nil {
		return err
	}
	defer d.etcd.Close()
	d.say(d.Out, "etcd    pid %-7d %s", os.Getpid(), d.etcd.Endpoint())
	d.store, err = store.New(d.etcd.Client, store.Options{
		Logger: log, DaemonTTL: d.ttl, WriterTTL: d.ttl, PartBytes: int64(d.part.Size), FullPercent: int(d.full),
		CompressVolumes: d.compress, AllowDowngrade: d.downgrade, Lease: d.etcd.Lease,
	})
	if err != nil {
		return err
	}
	volumes, err := d.volumeStore(ctx)
	if err != nil {
		return err
	}
	if d.keys.Folder, err = d.folder.masterKeys(); err != nil {
		return err
	}
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	served := make(chan error, 1)
	go func() {
		served <- serveAPI(serving, d.store, d.ln, server.Options{
			Logger: log, Version: d.Build.Version, LoopbackOnly: true, Origins: d.origins, Identities: d.who, TLS: d.serving, VolumeStore: volumes,
			Keys: d.keys, Destinations: filepath.Join(d.folder.path, "destinations"),
		})
	}()
	d.say(d.Out, "server  pid %-7d %s", os.Getpid(), d.url)

	err = d.supervise(ctx, served)
	d.stopAgents()
	stopServing()
	err = errors.Join(err, <-served)
	if ctx.Err() != nil && err == nil {
		d.say(d.Out, "stopped; the data is in %s", d.folder.path)
	}
	return err
}

// volumeStore returns the default store for volumes: the agents' store disks if there are several
// agents.
func (d *dev) volumeStore(ctx context.Context) (url string, err error) {
	if d.daemons > 1 {
		return store.ClusterStore, nil
	}
	return d.folder.volumes(ctx)
}

// giveUp ends the process after a failure of the embedded etcd. The agents end with it.
func (d *dev) giveUp(err error) {
	if errors.Is(err, syscall.ENOSPC) {
		err = fault.WithHint(fmt.Errorf("no space is left for %s: %w", d.folder.path, err),
			"free some space, or choose another folder with --data; the next start continues with the existing data")
	}
	d.print.Lock() // never unlocked: this is the last output
	ui.Report(d.Err, "graven dev", "", err)
	os.Exit(ui.ExitFailed)
}

// supervise brings the cluster up, and returns when the cluster must end. If served delivers the
// server's error, supervise puts nil back for run.
func (d *dev) supervise(ctx context.Context, served chan error) error {
	up, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		select {
		case err := <-served:
			served <- nil
			stop(fmt.Errorf("the API server ended: %w", err))
		case err := <-d.etcd.Err():
			stop(fmt.Errorf("etcd ended: %w", err))
		case <-up.Done():
		}
	}()
	err := d.bringUp(up)
	if err == nil {
		<-up.Done()
	}
	if cause := context.Cause(up); up.Err() != nil {
		err = nil
		if ctx.Err() == nil {
			err = cause
		}
	}
	stop(nil)
	<-watched
	return err
}

// bringUp starts the agents and returns when a log can be created.
func (d *dev) bringUp(ctx context.Context) error {
	if err := d.store.WaitReady(ctx); err != nil {
		return fmt.Errorf("the API server did not become ready: %w", err)
	}
	before := d.registrations()
	for i := range d.daemons {
		c, err := d.startAgent(fmt.Sprintf("d%d", i+1))
		if err != nil {
			return err
		}
		d.agents = append(d.agents, c)
	}
	up, err := d.waitUp(ctx, before)
	if err != nil {
		return err
	}
	d.announce(up)
	return nil
}

func (d *dev) logPath(part string) string { return filepath.Join(d.folder.logs(), part+".log") }
