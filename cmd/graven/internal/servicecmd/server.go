package servicecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/server/notify"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/volume/objects"
)

// followEvery is how often a server with --follow-members looks for new members of etcd.
const followEvery = 2 * time.Second

// ServerFlags are the flags of `graven server`.
type ServerFlags struct {
	Endpoints                     []string
	Listen, level, Audit, volumes string
	destinations                  string
	ttl                           time.Duration
	downgrade, follow             bool
	full                          percent
	part                          partSize
	copies                        ui.CopyCount
	Identity                      IdentityFlags
	keys                          server.KeyOptions
	compress                      bool
}

// Register adds the flags. All are settings.
func (fl *ServerFlags) Register(f *pflag.FlagSet) {
	f.StringSliceVar(&fl.Endpoints, "etcd-endpoints", nil, "`URLS` of etcd, separated by commas")
	f.BoolVar(&fl.follow, "follow-members", false, "each member of etcd has an API server on its host, on the port of --listen: use new members, and name their servers to clients")
	f.StringVar(&fl.Listen, "listen", ui.DefaultAPI, "`HOST:PORT` to serve the API on")
	ui.DurationVar(f, &fl.ttl, "ttl", 10*time.Second, "default lease of daemons and writers")
	fl.Identity.flags(f)
	f.StringVar(&fl.Audit, "audit-log", "", "append audit records, as JSON lines, to this `FILE` (default the server's log)")
	f.StringVar(&fl.volumes, "volume-store", "", "`FOLDER`, S3 URL or cluster:// where clients create volumes unless they name another store")
	f.StringVar(&fl.level, "log-level", "info", "lowest `LEVEL` to log: debug, info, warn or error")
	fl.copies = 2
	f.Var(&fl.copies, "volume-copies", "copies that new volumes have on the daemons' disks, 2 or 3")
	compressFlag(f, &fl.compress)
	fullFlag(f, &fl.full)
	fl.part.register(f)
	f.StringVar(&fl.keys.Folder, "master-keys", string(masterkey.DefaultFolder),
		"`FOLDER` with the master keys of encrypted volumes, as NAME.key")
	keyFlags(f, &fl.keys)
	f.StringVar(&fl.destinations, "destinations", string(notify.DefaultFolder),
		"`FOLDER` with the destinations of notifications, as NAME.yaml")
	downgradeFlag(f, &fl.downgrade)
	ui.AsSettings(f)
}

func fullFlag(f *pflag.FlagSet, full *percent) {
	*full = store.DefaultFullPercent
	f.Var(full, "store-full", "raise an alarm for a store disk, and move copies off it, when it is more than `PERCENT` full")
}

func downgradeFlag(f *pflag.FlagSet, allow *bool) {
	f.BoolVar(allow, "allow-downgrade", false,
		"refuse the features that would rule out a downgrade to "+release.Oldest)
}

// NewServer returns the command `graven server`.
func NewServer(a *ui.App) *cobra.Command {
	var fl ServerFlags
	cmd := &cobra.Command{
		Use:   "server",
		Short: "Run an API server, with its state in etcd",
		Long: `Run an API server. It is stateless: any number of servers can share one etcd
cluster, behind any load balancer.

With --tls-cert and --tls-key the server uses TLS, and clients authenticate
with a certificate of --tls-ca, a token of --tokens, or a JSON Web Token.
Without TLS, the server listens on loopback only, unless --insecure is set.
Without TLS and tokens, every client is an admin, and of this machine's users
only root and the server's own user and group may connect.
docs/operate/security.md describes roles and rights.

Whoever can write to etcd is an admin, too. So the server needs a client
certificate for etcd, unless --etcd-insecure is set.`,
		Example: `  graven server --etcd-endpoints https://10.0.0.1:2379,https://10.0.0.2:2379 \
    --etcd-ca ca.crt --etcd-cert api1.crt --etcd-key api1.key
  graven server --etcd-endpoints https://10.0.0.1:2379 \
    --etcd-ca ca.crt --etcd-cert api1.crt --etcd-key api1.key \
    --tls-ca ca.crt --tls-cert api1.crt --tls-key api1.key \
    --listen 10.0.0.9:7070 --tokens tokens`,
		Args: ui.Exactly(),
	}
	fl.Register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		log, err := ui.NewLogger(a.LogTo(), fl.level)
		if err != nil {
			return err
		}
		o, dial, err := fl.Options(a, log)
		if err != nil {
			return err
		}
		records, endAudit, err := openAudit(fl.Audit, log)
		if err != nil {
			return err
		}
		defer endAudit()
		o.Audit = records
		ln, err := ListenTCP("--listen", fl.Listen)
		if err != nil {
			return err
		}
		defer watchExpiry(cmd.Context(), a.Loaded, fl.Identity.etcdLoaded)()
		return serveExternal(cmd.Context(), fl.Endpoints, dial, ln, store.Options{
			DaemonTTL: fl.ttl, WriterTTL: fl.ttl, PartBytes: int64(fl.part.Size), FullPercent: int(fl.full),
			VolumeCopies: int(fl.copies), CompressVolumes: fl.compress, AllowDowngrade: fl.downgrade,
		}, o)
	}
	return cmd
}

// Options checks the flags, and reads the files that they name. It opens no connection.
func (fl *ServerFlags) Options(a *ui.App, log *slog.Logger) (o server.Options, dial store.DialOptions, err error) {
	if len(fl.Endpoints) == 0 {
		return o, dial, fault.Invalidf("--etcd-endpoints is missing; `graven dev` runs a cluster without an external etcd")
	}
	if err := checkTTL(fl.ttl); err != nil {
		return o, dial, err
	}
	if err := checkExposed("--listen", fl.Listen, a.Files.Cert != "", fl.Identity.insecure); err != nil {
		return o, dial, err
	}
	if o, err = fl.Identity.options(a, log); err != nil {
		return o, dial, err
	}
	if dial, err = fl.Identity.etcd(fl.Endpoints, log); err != nil {
		return o, dial, err
	}
	o.EtcdTLS, o.EtcdEndpoints = fl.Identity.etcdLoaded, fl.Endpoints
	if fl.follow {
		if o.TLS == nil {
			return o, dial, fault.Invalidf("--follow-members needs TLS: set --tls-ca, --tls-cert and --tls-key")
		}
		_, o.MembersPort, _ = net.SplitHostPort(fl.Listen) // checkExposed has checked it
		dial.FollowEvery = followEvery
	}
	if fl.follow && a.Files.CA != "" { // the hosts' manager writes the file
		if o.Identities.ClusterTokens, err = identity.LoadClusterTokens(a.Files, log); err != nil {
			return o, dial, fault.WithHint(ui.TrimIdentityError(err), "delete the file; the service graven-manager writes it again")
		}
	}
	o.Keys, o.Destinations = fl.keys, fl.destinations
	o.VolumeStore, err = volumeStore(fl.volumes)
	return o, dial, cmp.Or(err, o.Keys.Check())
}

func serveExternal(ctx context.Context, endpoints []string, dial store.DialOptions, ln net.Listener, so store.Options, o server.Options) error {
	defer ln.Close()
	log := o.Logger
	etcd, err := store.Dial(ctx, endpoints, dial)
	if err != nil {
		return fault.WithHint(err, "check --etcd-endpoints (%s), and that etcd is running",
			strings.Join(endpoints, ","))
	}
	defer etcd.Close()
	so.Logger, so.Lease = log, etcd.Lease
	st, err := store.New(etcd.Client, so)
	if err != nil {
		return err
	}
	log.Info("serving the API", "address", ln.Addr().String(), "version", o.Version)
	err = serveAPI(ctx, st, ln, o)
	log.Info("stopped")
	return err
}

// serveAPI runs store and server until ctx ends. It stops the server first.
func serveAPI(ctx context.Context, st *store.Store, ln net.Listener, o server.Options) error {
	srv, err := server.New(st, o)
	if err != nil {
		return err
	}
	storeCtx, stopStore := context.WithCancel(context.WithoutCancel(ctx))
	defer stopStore()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return st.Run(storeCtx) })
	g.Go(func() error {
		if st.WaitReady(ctx) == nil {
			ui.NotifyReady()
		}
		return nil
	})
	g.Go(func() error {
		defer stopStore()
		return srv.Run(ctx, ln)
	})
	return g.Wait()
}

// volumeStore returns the URL of the store that --volume-store names. The server itself never uses
// the store.
func volumeStore(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	if strings.EqualFold(strings.TrimSpace(text), store.ClusterStore) {
		return store.ClusterStore, nil
	}
	where, err := objects.ParseLocation(text)
	if err == nil {
		where, err = where.Complete(os.Getenv)
	}
	if err != nil {
		return "", fault.Invalidf("--volume-store: %s", err)
	}
	return where.String(), nil
}

// checkTTL refuses leases that the store does not support.
func checkTTL(ttl time.Duration) error {
	if ttl < store.MinLeaseTTL || ttl > store.MaxLeaseTTL || ttl%time.Second != 0 {
		return fault.Invalidf("--ttl is %v: must be whole seconds from %v to %v", ttl, store.MinLeaseTTL, store.MaxLeaseTTL)
	}
	return nil
}

// portInUseError is EADDRINUSE, with a text that names the port.
type portInUseError struct{ port, address string }

func (e *portInUseError) Error() string {
	return fmt.Sprintf("port %s is in use: another program listens on %s", e.port, e.address)
}

func (*portInUseError) Unwrap() error { return syscall.EADDRINUSE }

// ListenTCP listens on an address. Its error names the port if another program uses it.
func ListenTCP(flag, address string) (net.Listener, error) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, fault.Invalidf("%s is %q: must be HOST:PORT", flag, address)
	}
	ln, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		_, port, _ := net.SplitHostPort(address)
		return nil, fault.WithHint(&portInUseError{port, address},
			"stop it (`ss -ltnp 'sport = :%s'` shows it), or choose another address with %s", port, flag)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	return ln, nil
}

func originsFlag(f *pflag.FlagSet, origins *[]string) {
	f.StringSliceVar(origins, "origins", nil, "other `SITES` whose web pages may use the API, such as https://ui.example.com; * for all (default none)")
}

func checkOrigins(origins []string) error {
	for _, o := range origins {
		if err := server.CheckOrigin(o); err != nil {
			return fault.Invalidf("--origins: %s", err)
		}
	}
	return nil
}

func compressFlag(f *pflag.FlagSet, on *bool) {
	f.BoolVar(on, "compress-volumes", false,
		"compress new volumes, unless they are encrypted or created with --compress=off")
}
