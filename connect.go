package graven

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/control"
	"github.com/gravenio/graven/volume/manage"
)

// Config says how to reach a cluster, and how logs and volumes are opened. The zero value reaches the
// same cluster as the command line: empty fields come from the variables GRAVEN_API, GRAVEN_TLS_CA,
// GRAVEN_TLS_CERT, GRAVEN_TLS_KEY, GRAVEN_TOKEN, GRAVEN_TOKEN_FILE, GRAVEN_VIA, GRAVEN_TCP_SPIN and GRAVEN_NO_DEFERRAL,
// or from the file that GRAVEN_CONFIG names. Volumes also take these settings of `graven volume serve`:
// hostname, replace-after, collect-rate, copy-rate, read-cache, read-cache-size, page-cache, no-staging,
// memory-budget, migration-listen, socket-user and rdma-spin.
type Config struct {
	// API has the URLs of the API servers, separated by commas. The default is http://127.0.0.1:7070.
	API string
	// CA, Cert and Key are PEM files: the authorities to trust, and this program's certificate and private key.
	CA, Cert, Key string
	// Token authenticates this program in place of a certificate. TokenFile names a file with one, which is read again for
	// each request.
	Token, TokenFile string
	// NoEnvironment ignores the variables and the file.
	NoEnvironment bool

	// Via is the transport of records: any (RDMA if both ends support it, else TCP), tcp, or verbs. RDMA is not
	// encrypted, so the default, auto, is tcp in a cluster with TLS, and otherwise any.
	Via string
	// TCPSpin is how long an append that waits alone polls the TCP connections to the daemons before it sleeps, such as 20 µs.
	// That saves the time of waking up if this program and the daemons have free CPUs. It has no effect with TLS. The default is 0.
	TCPSpin time.Duration
	// NoDeferral sends each record, and each write to a volume, to all replicas at once. By default, the replicas beyond
	// the ack quorum get them up to 20 ms later while appends follow each other closely, which saves syncs and CPU time.
	NoDeferral bool
	// Name, Takeover, WaitForSpace and QuorumTimeout apply only to logs.

	// Name is what the control plane shows other users about this writer. The default is the program's name.
	Name string
	// Takeover opens a log although another writer has it open. That writer is fenced.
	Takeover bool
	// WaitForSpace makes an append to a full log wait for a trim. Without it the append fails with ErrFull.
	WaitForSpace bool
	// QuorumTimeout is how long an append waits while too few replicas work, before it fails with ErrNoQuorum; 0 means for
	// ever.
	QuorumTimeout time.Duration
	// ReplaceAfter is how long a replica may be unavailable before it is replaced; 10 minutes if 0, never if negative.
	ReplaceAfter time.Duration
	// Memory is how many bytes the open volumes plan for together. The default is the limit of the process's cgroup.
	Memory int64
	// Logger gets the log of writers and gateways, and the warnings of operations; nil for none.
	// Warnings about misspelt settings then go to the default logger.
	Logger *slog.Logger
}

const defaultAPI = "http://127.0.0.1:7070"

// given are the settings from the environment and the config file, by name.
type given map[string]settings.Value

func (g given) text(name string) string { return strings.Join(g[name].Texts, ",") }

// complete fills in what the configuration leaves to the settings.
func (c *Config) complete(g given) error {
	text := g.text
	if c.Token == "" && c.TokenFile == "" {
		c.Token, c.TokenFile = text("token"), text("token-file")
	}
	for field, name := range map[*string]string{&c.API: "api", &c.CA: "tls-ca", &c.Cert: "tls-cert", &c.Key: "tls-key", &c.Via: "via"} {
		*field = cmp.Or(*field, text(name))
	}
	c.API, c.Via, c.Name = cmp.Or(c.API, defaultAPI), strings.ToLower(cmp.Or(c.Via, string(verbs.Auto))), cmp.Or(c.Name, filepath.Base(os.Args[0]))
	if !slices.Contains(verbs.Modes(), verbs.Mode(c.Via)) {
		return fmt.Errorf("graven: Config.Via is %q: must be auto, any, tcp or verbs", c.Via)
	}
	if err := parse(g, "tcp-spin", &c.TCPSpin, words.ParseDuration); err != nil {
		return err
	}
	if c.TCPSpin < 0 || c.TCPSpin > time.Second {
		return fmt.Errorf("graven: Config.TCPSpin is %v: must be 0 to 1s", c.TCPSpin)
	}
	return parse(g, "no-deferral", &c.NoDeferral, settings.ParseBool)
}

// Cluster is a connection to a cluster. Make it with [Connect].
type Cluster struct {
	cfg    Config
	client *apiclient.Client
	tls    *identity.TLS // nil without TLS
	given  *given

	volumes *func() (*manage.Manager, error) // made once; the pointer keeps Cluster comparable

	// Daemons connects to the daemons of logs.
	Daemons *Daemons
}

// Connect prepares the connection to a cluster. It does not connect yet, so its errors are of the
// kind [ErrInvalid].
func Connect(cfg Config) (*Cluster, error) {
	c, err := connect(cfg)
	return c, fault.Mark(err, ErrInvalid)
}

func connect(cfg Config) (*Cluster, error) {
	var g given
	if !cfg.NoEnvironment {
		loaded, warnings, err := settings.Load(os.Environ())
		if err != nil {
			return nil, fmt.Errorf("graven: %w", err)
		}
		for _, text := range warnings {
			cmp.Or(cfg.Logger, slog.Default()).Warn("graven: " + text)
		}
		g = loaded
	}
	if err := cfg.complete(g); err != nil {
		return nil, err
	}
	var urls []string
	secured := false
	for _, text := range textfile.List(cfg.API) {
		u, err := apiclient.ParseURL(text)
		if err != nil {
			return nil, fmt.Errorf("graven: the API's address: %w", err)
		}
		if secured = secured || u.Scheme == "https"; cfg.hasToken() && u.Scheme != "https" && !isLoopback(u) {
			return nil, fmt.Errorf("graven: %s would get the token unencrypted: use https://", u)
		}
		urls = append(urls, u.String())
	}
	o := apiclient.Options{Logger: cfg.Logger}
	files := identity.Files{CA: cfg.CA, Cert: cfg.Cert, Key: cfg.Key}
	var t *identity.TLS
	if secured || !files.Empty() {
		var err error
		if t, err = identity.LoadClient(files, cfg.Logger); err != nil {
			return nil, fmt.Errorf("graven: %w", err)
		}
		o.DialTLS, o.CurrentTLS = t.DialContext, t.CurrentClient // a transport dials itself behind a proxy, and sets the host
	}
	if cfg.hasToken() {
		if _, err := cfg.token(); err != nil {
			return nil, err
		}
		o.Token = cfg.token
	}
	client, err := apiclient.New(urls, o)
	if err != nil {
		return nil, fmt.Errorf("graven: %w", err)
	}
	daemons, err := NewDaemons(t, verbs.Options{Mode: verbs.Mode(cfg.Via), TCP: tcp.Options{Spin: cfg.TCPSpin}})
	if err != nil {
		return nil, err
	}
	c := &Cluster{cfg: cfg, client: client, tls: t, given: &g, Daemons: daemons}
	c.volumes = new(sync.OnceValues(c.newManager))
	return c, nil
}

// API returns a client for the cluster's HTTP API, which fails over between its servers.
func (c *Cluster) API() *openapi.ClientWithResponses { return c.client.API() }

// Close closes idle connections to the API. Logs and volumes must have been closed.
func (c *Cluster) Close() { c.client.Close() }

func (c *Config) hasToken() bool { return c.Token != "" || c.TokenFile != "" }

// token returns the token for a request.
func (c *Config) token() (string, error) {
	text := c.Token
	if text == "" {
		b, err := smallfile.Read(c.TokenFile, smallfile.MaxText)
		if err != nil {
			return "", fmt.Errorf("graven: read the token: %w", err)
		}
		if text, err = textfile.DecodeWord(b); err != nil {
			return "", fmt.Errorf("graven: read the token in %s: %w", c.TokenFile, err)
		}
	}
	text = textfile.Word(text)
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", errors.New("graven: the token must be one word of printable ASCII characters")
	}
	return text, nil
}

func isLoopback(u *url.URL) bool {
	ip := net.ParseIP(u.Hostname())
	return u.Hostname() == "localhost" || ip != nil && ip.IsLoopback()
}

// Daemons connects to the daemons that hold a log's replicas. If the API uses TLS, so do they: this program then has a key of
// its own, which its grants name.
type Daemons struct {
	key  *tcp.Key // nil without TLS
	tls  *identity.TLS
	dial replog.Dialer
}

// NewDaemons returns the connection settings for daemons. t is the TLS configuration that is used with the API, or nil.
func NewDaemons(t *identity.TLS, o verbs.Options) (*Daemons, error) {
	if t == nil {
		return &Daemons{dial: verbs.NewDialer(o).Dial}, nil
	}
	key, err := tcp.NewKey()
	if err != nil {
		return nil, err
	}
	o.TCP.Key = key
	o.TCP.DialTLS = func(_, host string) (*tls.Config, error) { return t.Client(host), nil }
	return &Daemons{key: key, tls: t, dial: verbs.NewDialer(o).Dial}, nil
}

// digest names the key; "" without one.
func (d *Daemons) digest() string {
	if d.key == nil {
		return ""
	}
	return d.key.Digest()
}

// Proof returns the key that grants for this program name, and the TLS configuration with which it connects to a host's daemon to prove it. Both are
// empty without TLS.
func (d *Daemons) Proof() (clientKey string, config func(host string) (*tls.Config, error)) {
	if d.key == nil {
		return "", nil
	}
	return d.key.Digest(), func(host string) (*tls.Config, error) { return d.key.Prove(d.tls.Client(host), host), nil }
}

// ClientTLS returns the configuration with which this program presents its own certificate to a host, or nil in a cluster without TLS.
func (d *Daemons) ClientTLS(host string) *tls.Config {
	if d.key == nil {
		return nil
	}
	return d.tls.Client(host)
}

// Control returns the client by which replog opens a log. The control plane shows name to other users.
func (d *Daemons) Control(api *openapi.ClientWithResponses, name string) *control.Client {
	return control.New(api, name, 0).Proving(d.digest())
}

// Options adds the dialer of the daemons.
func (d *Daemons) Options(o replog.Options) replog.Options {
	o.Dial = d.dial
	return o
}

// ReadGrant returns the grant by which this program may read a log that another client writes, or "" if the daemons require
// none.
func (d *Daemons) ReadGrant(ctx context.Context, api *openapi.ClientWithResponses, log string) (string, error) {
	if d.key == nil {
		return "", nil
	}
	rsp, err := api.GrantReadWithResponse(ctx, log, openapi.ReadGrantRequest{ClientKey: d.digest()})
	if err == nil {
		err = openapi.Check(rsp)
	}
	if err != nil || rsp.JSON200 == nil {
		return "", err
	}
	return rsp.JSON200.Grant, nil
}
