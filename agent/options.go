package agent

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/rdmaio/verbs"
)

// The media that a pool may lie on.
const (
	MediaFile     = "file"     // a file or block device, synced with fdatasync
	MediaPmem     = "pmem"     // persistent memory: a file on DAX, or a device-dax
	MediaVolatile = "volatile" // memory of the process: each start creates a new pool
)

// DefaultPoolSize is the size of a new pool, in bytes.
const DefaultPoolSize = 4 << 30

// DefaultRecoverBytes is the capacity of the largest log that an agent recovers, in bytes.
const DefaultRecoverBytes = 1 << 30

// DefaultScrubRate is how fast a pool is scrubbed, in bytes a second.
const DefaultScrubRate = 64 << 20

// DefaultCreateRate limits how fast new replicas are written before a writer needs them, in
// bytes a second.
const DefaultCreateRate = 64 << 20

// DefaultScrubEvery is after how long without a scrub an agent starts one.
const DefaultScrubEvery = 24 * time.Hour

// Bounds of Options. The server may require a longer lease.
const (
	minTTL       = time.Second
	maxTTL       = time.Hour
	maxLabels    = 32
	maxVersion   = 128 // bytes
	minScrubRate = 64 << 10
	maxPoolSize  = 1 << 50 // bytes; a server registers no larger pool
)

// Options configure an agent. Endpoints, Dir (unless the medium is volatile) and ID are
// required; ID may be omitted once the pool is bound to it.
type Options struct {
	// ID is the daemon's ID: 1 to 63 of a-z, 0-9, '.', '_' and '-', beginning with a
	// letter or digit. A pool stays bound to the ID that it was first registered under.
	ID string

	// Dir is the folder of the pool, created if it doesn't exist. With MediaVolatile it may
	// be empty: the grant keys are then kept in memory, too.
	Dir string

	// Pool is the pool's path, if it is not the file "pool" in Dir: a file, a block device or
	// a device-dax. This pool must exist; the agent only creates the one in Dir.
	Pool string

	// Media is MediaFile (the default), MediaPmem or MediaVolatile.
	Media string

	// Durability says why stores to a pool of MediaPmem are persistent. The default,
	// pmemlog.DurabilityAuto, takes it from the kernel.
	Durability pmemlog.Durability

	// PoolSize is the size of the pool in bytes. A smaller pool grows to it; a larger one keeps
	// its size, which is logged. 0 means DefaultPoolSize for a new pool, and leaves another one
	// as it is. A pool file is sparse.
	PoolSize int64

	// Thin makes a pool in a file thin, permanently: a replica takes its space when its log is
	// opened, and gives it back a minute after the log is closed. PoolSize then limits the
	// space in use, not the sum of the logs' capacities. A pool that can't have holes stays as it
	// is, which is logged.
	Thin bool

	// Listen is the address to serve writers on, host:port; 127.0.0.1:0 by default. Port 0
	// means a free one.
	Listen string

	// Advertise is the address that writers dial: a host, with the port of Listen, or
	// host:port if a forwarded port leads here. The default is the host of Listen; it must be
	// set if Listen means all addresses.
	Advertise string

	// AdvertiseUntried skips the test connection to that address. It is for hosts that can't
	// dial it themselves although writers can.
	AdvertiseUntried bool

	// StoreDir is the folder of the store disk, where the agent keeps copies of volumes; empty for none. The agent
	// creates one in Dir at its first start; another one must have been formatted. If its file system is not mounted later, or fails, the
	// agent serves its replicas all the same, and reports what is wrong.
	StoreDir string
	// MoreStoreDirs are the folders of further store disks. StoreSize and StoreWeight apply to each disk.
	MoreStoreDirs []string

	// StoreSize is how many bytes the copies may take; 0 for what the disk's file system has.
	StoreSize int64
	// StoreKeepFree is the percentage of a file system that the copies leave free if the store disk is only a part of
	// it; 0 for 5%, and at most 10 GiB.
	StoreKeepFree int
	// StoreWeight scales the disk's share of the data; 1 if nil. With 0, the disk gets no new copies.
	StoreWeight *float64
	// PageCache makes the first read of a block for another host fill the page cache. Otherwise only a read that is repeated within a minute does.
	// It also makes the writes to store disks fill the page cache.
	PageCache bool

	// StoreListen is the address to serve the copies on, host:port. The default is the host of Listen with DefaultStorePort, or with a free
	// port if Listen has port 0.
	StoreListen string

	// StoreAdvertise is the address at which gateways reach the copies, a host or host:port, if it is not that of StoreListen or Advertise.
	StoreAdvertise string

	// Tend makes the copies of a volume complete that no gateway serves, and gives way to any gateway. The agent calls it for one volume at a
	// time, and again after an error. Nil: other agents do so.
	Tend func(ctx context.Context, volumeID string) error
	// TakeJobs does the jobs of volumes until its context ends. If it fails, the agent logs the error
	// and continues without jobs. Nil: other agents do them.
	TakeJobs func(ctx context.Context, daemonID string) error
	// Publish serves published volumes until its context ends. If it fails, so does the agent. Nil: other agents serve them.
	Publish func(ctx context.Context, daemonID string) error
	// PublishMetrics, unless nil, are shown with the agent's metrics.
	PublishMetrics prometheus.Collector

	// Endpoints are the API servers, as http or https URLs. The agent uses one until it
	// fails, then another.
	Endpoints []string

	// API configures the connections to them: TLS, token, time-outs.
	API apiclient.Options

	// LeaseTTL is the duration of the lease, in whole seconds from 1 s to 1 h. With zero the
	// server chooses it.
	LeaseTTL time.Duration

	// Labels say where the daemon is; host, rack and zone are failure domains. The default
	// for host is the machine's host name, so that the control plane knows that two agents
	// on one machine fail together.
	Labels map[string]string

	// Version is the program's version, as reported to the control plane.
	Version string

	// MetricsListen is the address that serves /metrics and /healthz, host:port; empty for
	// none. Without TLS, the Host of a request must be an IP address or one of this agent's names.
	MetricsListen string

	// MetricsTLS configures TLS for MetricsListen; nil for none.
	MetricsTLS *tls.Config

	// OnListening, if not nil, is called when the agent serves its pool.
	OnListening func()

	// Registry registers the agent's metrics; a new one by default.
	Registry *prometheus.Registry

	// Logger is slog.Default by default.
	Logger *slog.Logger

	// TCP tunes the sessions. Its Logger is the agent's by default; its TLS fields are set
	// from those below.
	TCP tcp.Options

	// TLS configures sessions with TLS 1.3. A writer must then prove the key that its grant
	// names, and readers need a grant, too. With nil, sessions are neither encrypted nor
	// authenticated.
	TLS *tls.Config

	// Revocations says which certificates are revoked. The agent refuses the grants that were
	// issued to them, and ends their sessions. With nil, none are.
	Revocations *identity.TLS

	// CertificateExpires returns when the certificate of TLS expires, for the metrics; nil
	// without one.
	CertificateExpires func() time.Time

	// DialTLS configures connections to other daemons, which the agent makes to recover a
	// log; see tcp.Options. It must be set if TLS is.
	DialTLS func(daemon, host string) (*tls.Config, error)

	// RDMAAddr is the address of the RDMA card by which writers write to the pool, if its
	// medium allows that. By default it is the local address of each writer's connection.
	// Several daemons may share a card.
	RDMAAddr netip.Addr

	// RDMASpin is how long a lane polls the card before it sleeps. Polling uses CPU and
	// avoids the latency of waking up.
	RDMASpin time.Duration

	// LeaveTimeout limits two waits when Run ends: for the I/O of the sessions, and for the
	// control plane to confirm that the daemon has left; 5 s by default.
	LeaveTimeout time.Duration

	// RecoverBytes is the capacity of the largest log that the agent recovers on its own,
	// DefaultRecoverBytes by default. It uses that much memory while it recovers a log, one
	// log at a time. A larger log stays unrecovered until a client opens it.
	RecoverBytes int64

	// RecoverPatience is after how long without progress a recovery is stopped, to be retried
	// later; 10 minutes by default. A small log has less time to open: it may wait for
	// unreachable daemons while other logs could be recovered.
	RecoverPatience time.Duration

	// ScrubEvery is after how long without a scrub the agent starts one; 24 hours by default,
	// negative for never. Normally the control plane schedules scrubs, more often than that.
	ScrubEvery time.Duration

	// ScrubRate limits how fast a scrub reads, in bytes a second; DefaultScrubRate by
	// default, at least 64 KiB.
	ScrubRate int64

	// CreateRate limits how fast the replicas of new logs are written before a writer needs
	// them, in bytes a second; DefaultCreateRate by default, at least 64 KiB. If it is
	// negative, a replica is created when a writer first connects to it.
	CreateRate int64

	// now is the clock; tests set it.
	now func() time.Time

	// cards opens RDMA cards; tests set it.
	cards verbs.Cards

	// slow is how long an access to the medium may take; tests shorten it.
	slow time.Duration

	// grace is how long a closed log keeps its space in a thin pool; tests set it.
	grace time.Duration

	// wrap lets a test put a medium between pool and file.
	wrap func(pmemlog.Medium) pmemlog.Medium

	anySize     bool // PoolSize was not set: an existing pool keeps its size
	hostAssumed bool // the label host is the machine's name, and was not set
}

func (o Options) withDefaults() Options {
	if o.Media == "" {
		o.Media = MediaFile
	}
	if o.PoolSize == 0 {
		o.PoolSize, o.anySize = DefaultPoolSize, true
	}
	if o.Durability == "" {
		o.Durability = pmemlog.DurabilityAuto
	}
	if o.Listen == "" {
		o.Listen = "127.0.0.1:0"
	}
	o.storeDefaults()
	if o.Labels["host"] == "" {
		o.hostAssumed = true
		o.Labels = withHost(o.Labels)
	}
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.TCP.Logger == nil {
		o.TCP.Logger = o.Logger
	}
	o.TCP.TLS, o.TCP.DialTLS = o.TLS, o.DialTLS
	if o.LeaveTimeout == 0 {
		o.LeaveTimeout = 5 * time.Second
	}
	if o.RecoverBytes == 0 {
		o.RecoverBytes = DefaultRecoverBytes
	}
	if o.RecoverPatience == 0 {
		o.RecoverPatience = 10 * time.Minute
	}
	if o.ScrubEvery == 0 {
		o.ScrubEvery = DefaultScrubEvery
	}
	if o.ScrubRate == 0 {
		o.ScrubRate = DefaultScrubRate
	}
	if o.CreateRate == 0 {
		o.CreateRate = DefaultCreateRate
	}
	if o.now == nil {
		o.now = time.Now
	}
	if o.slow == 0 {
		o.slow = slowAccess
	}
	o.grace = cmp.Or(o.grace, shrinkGrace)
	if o.wrap == nil {
		o.wrap = func(m pmemlog.Medium) pmemlog.Medium { return m }
	}
	return o
}

var (
	idPattern   = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)
	hostPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.:%_-]{0,254}$|^::[A-Za-z0-9.:%_-]{0,253}$`)
)

// withHost returns the labels with the machine's host name as host.
func withHost(given map[string]string) map[string]string {
	name, _ := os.Hostname() // without one, the daemon is its own host
	out := maps.Clone(given)
	if out == nil {
		out = map[string]string{}
	}
	if name = hostLabel(name); name != "" {
		out["host"] = name
	}
	return out
}

// hostLabel replaces the characters of a host name that a label can't have. Names that every machine may have name none.
func hostLabel(name string) string {
	if first, _, _ := strings.Cut(name, "."); first == "localhost" || first == "localhost6" || name == "(none)" {
		return ""
	}
	name = strings.Map(func(r rune) rune {
		if labels.IsValue(string(r)) {
			return r
		}
		return '-'
	}, name)
	return name[:min(len(name), 63)]
}

func bad(field, format string, args ...any) error {
	return &OptionError{Field: field, Rule: fmt.Sprintf(format, args...)}
}

func (o *Options) validate() error {
	if o.ID != "" && !idPattern.MatchString(o.ID) {
		return bad("ID", "%q must be 1 to 63 of a-z, 0-9, '.', '_' and '-' and begin with a letter or digit", o.ID)
	}
	switch {
	case o.Media != MediaFile && o.Media != MediaPmem && o.Media != MediaVolatile:
		return bad("Media", "%q must be %s, %s or %s", o.Media, MediaFile, MediaPmem, MediaVolatile)
	case o.Media != MediaVolatile && o.Dir == "":
		return bad("Dir", "must be the folder for the pool and the daemon's files")
	case o.Media == MediaVolatile && o.Pool != "":
		return bad("Pool", "%q can't be used with medium %s, which is in memory", o.Pool, MediaVolatile)
	case !slices.Contains(pmemlog.Durabilities(), o.Durability):
		return bad("Durability", "%q must be one of %v", o.Durability, pmemlog.Durabilities())
	case o.Durability != pmemlog.DurabilityAuto && o.Media != MediaPmem:
		return bad("Durability", "%q is for medium %s only, this is %s", o.Durability, MediaPmem, o.Media)
	case o.Media == MediaVolatile && o.ID == "":
		return bad("ID", "must be set: a volatile pool does not store it")
	case o.TLS != nil && o.DialTLS == nil:
		return bad("DialTLS", "must be set with TLS: the agent connects to other daemons to recover a log")
	case o.PoolSize < 0:
		return bad("PoolSize", "%d must be positive", o.PoolSize)
	case o.PoolSize > maxPoolSize:
		return bad("PoolSize", "%d must be at most %d, which is 1 PiB", o.PoolSize, maxPoolSize)
	case len(o.Version) > maxVersion:
		return bad("Version", "has %d bytes, at most %d", len(o.Version), maxVersion)
	case o.RDMAAddr.IsValid() && o.RDMAAddr.IsUnspecified():
		return bad("RDMAAddr", "%v must be the address of one network card", o.RDMAAddr)
	case o.RDMASpin < 0:
		return bad("RDMASpin", "%v must not be negative", o.RDMASpin)
	case o.LeaveTimeout < 0:
		return bad("LeaveTimeout", "%v must be positive", o.LeaveTimeout)
	case o.RecoverBytes < 0:
		return bad("RecoverBytes", "%d must be positive", o.RecoverBytes)
	case o.RecoverPatience < 0:
		return bad("RecoverPatience", "%v must be positive", o.RecoverPatience)
	case o.ScrubRate < minScrubRate:
		return bad("ScrubRate", "%d bytes a second must be at least %d; a negative ScrubEvery turns the agent's own scrubs off", o.ScrubRate, minScrubRate)
	case o.CreateRate >= 0 && o.CreateRate < minScrubRate:
		return bad("CreateRate", "%d bytes a second must be at least %d", o.CreateRate, minScrubRate)
	case o.LeaseTTL != 0 && (o.LeaseTTL < minTTL || o.LeaseTTL > maxTTL || o.LeaseTTL%time.Second != 0):
		return bad("LeaseTTL", "%v must be whole seconds from %v to %v", o.LeaseTTL, minTTL, maxTTL)
	}
	if err := o.validateAddresses(); err != nil {
		return err
	}
	return o.validateLabels()
}

func (o *Options) validateAddresses() error {
	host, err := hostOf("Listen", o.Listen)
	if err != nil {
		return err
	}
	if ip, err := netip.ParseAddr(host); o.Advertise == "" && (host == "" || err == nil && ip.IsUnspecified()) {
		return bad("Advertise", "must be set to a host that writers can dial, since Listen %q means all addresses", o.Listen)
	}
	if o.Advertise != "" {
		if _, _, err := splitAdvertise("Advertise", o.Advertise); err != nil {
			return err
		}
	}
	if err := o.validateStore(); err != nil {
		return err
	}
	if o.MetricsListen != "" {
		if _, err := hostOf("MetricsListen", o.MetricsListen); err != nil {
			return err
		}
	}
	if len(o.Endpoints) == 0 || len(o.Endpoints) > apiclient.MaxServers {
		return bad("Endpoints", "are %d, must be 1 to %d URLs of API servers", len(o.Endpoints), apiclient.MaxServers)
	}
	for _, e := range o.Endpoints {
		if !strings.Contains(e, "://") {
			return bad("Endpoints", "%q must be an http or https URL such as http://127.0.0.1:7070", e)
		}
		if _, err := apiclient.ParseURL(e); err != nil {
			return bad("Endpoints", "%v", err)
		}
	}
	return nil
}

func (o *Options) validateLabels() error {
	if len(o.Labels) > maxLabels {
		return bad("Labels", "are %d, at most %d", len(o.Labels), maxLabels)
	}
	for k, v := range o.Labels {
		if !labels.IsKey(k) || !labels.IsValue(v) {
			return bad("Labels", "%q=%q: %s", k, v, labels.Rule)
		}
	}
	return nil
}

// hostOf checks an address of the form host:port and returns its host.
func hostOf(field, address string) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", bad(field, "%q must be host:port", address)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", bad(field, "%q: port must be 0 to 65535, not %q", address, port)
	}
	if host != "" && !hostPattern.MatchString(host) {
		return "", bad(field, "%q: %q is no IP address or host name", address, host)
	}
	return host, nil
}

// splitAdvertise returns the host, and the port or "". An IPv6 address without a port needs
// no brackets.
func splitAdvertise(field, text string) (host, port string, err error) {
	host = text
	if _, err := netip.ParseAddr(text); err != nil && strings.Contains(text, ":") {
		if host, port, err = net.SplitHostPort(text); err != nil {
			return "", "", bad(field, "%q must be a host or host:port, an IPv6 address with a port in brackets", text)
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return "", "", bad(field, "%q: port must be 1 to 65535, not %q", text, port)
		}
	}
	if !hostPattern.MatchString(host) {
		return "", "", bad(field, "%q: %q is no IP address or host name", text, host)
	}
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		return "", "", bad(field, "%q means all addresses: set the one that writers dial", text)
	}
	return host, port, nil
}
