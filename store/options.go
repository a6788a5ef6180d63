package store

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/view"
)

// Limits of requests.
const (
	// ReplicaOverheadBytes is the space that a replica uses besides its ring: two header slots,
	// and a page for the acknowledged watermark, of 4 KiB each.
	ReplicaOverheadBytes = 3 * 4096
	// MinLeaseTTL is the shortest lease. Shorter ones would expire during an election of etcd.
	MinLeaseTTL = 2 * time.Second
	// MaxLeaseTTL is the longest lease.
	MaxLeaseTTL = time.Hour
	// MaxBytes is the limit of every size, so that sums can't overflow.
	MaxBytes = view.MaxBytes
	// MaxEpoch is the highest epoch. It is the highest integer that all JSON readers support.
	MaxEpoch = view.MaxEpoch
	// MaxIncarnationJump is by how much an incarnation may exceed the recorded one. All starts of
	// a daemon count, also those without a registration; one restart a second for a century stays
	// below the limit. A higher number can't be a count of starts, and if it were recorded, the
	// real daemon could never register again.
	MaxIncarnationJump = uint64(1) << 32
	// MaxReplicas is the maximum number of replicas of a log.
	MaxReplicas = view.MaxReplicas
	// MaxInventory is the maximum number of replicas that a daemon may report.
	MaxInventory = view.MaxInventory
)

// Options configure a Store. The zero value uses the defaults.
type Options struct {
	// Logger gets the messages of Run; slog.Default() if nil.
	Logger *slog.Logger
	// CallTimeout limits how long a call waits for etcd before it returns ErrUnavailable; 5 s if
	// zero.
	CallTimeout time.Duration
	// MaxLag is how old the view may be before Ready fails; 5 s if zero.
	MaxLag time.Duration
	// DaemonTTL and WriterTTL are the default leases; 10 s if zero.
	DaemonTTL, WriterTTL time.Duration
	// ReportEvery is the minimum time between two updates of a daemon's replica summaries in etcd;
	// 30 s if zero.
	ReportEvery time.Duration
	// IdempotencyTTL is how long answers to requests with an idempotency key are kept at least; 1 h
	// if zero.
	IdempotencyTTL time.Duration
	// JournalTTL is how long journal entries are kept at least, unless there are too many; 7 days
	// if zero.
	JournalTTL time.Duration
	// OperatorTTL is how long ended tasks are listed at least; 6 h if zero.
	OperatorTTL time.Duration
	// JournalEntries is the maximum number of journal entries of each class, with 1 KiB for each on
	// average; 4096 if zero. The classes are: decisions of operators and failures, routine events,
	// outages, and refusals, which get a quarter as many. The limit may be exceeded for a moment.
	JournalEntries int
	// RefusalWindow is how long repeated refusals of a host are counted before they get one common
	// entry; 10 min if zero.
	RefusalWindow time.Duration
	// RecoverAfter is how long after its writer's lease has expired a log is recovered, if the
	// writer did not close it: the writer may be alive and continue to write. 1 min if zero.
	RecoverAfter time.Duration
	// GatherOutages is how long the leader waits for related outages or recoveries, before it
	// writes one journal entry for all of them; 4 s if zero.
	GatherOutages time.Duration
	// HistoryStep is the time between the points of a history, of which there are 240; 15 s if
	// zero.
	HistoryStep time.Duration
	// ServerName is this server's name where the leader is shown; host name and process ID if
	// empty.
	ServerName string
	// ElectionTTL is the maximum time without a leader after the last one was partitioned; 10 s if
	// zero.
	ElectionTTL time.Duration
	// GrantPeriod is how long a new grant is valid for a first fence at least, and half of the
	// maximum; 30 min if zero.
	GrantPeriod time.Duration
	// SubscriberBuffer is how many changes are kept for a slow subscriber before its subscription
	// ends with ErrSlow; 256 if zero.
	SubscriberBuffer int
	// FullPercent is the usage above which a store disk is nearly full. Such a disk raises an
	// alarm, and copies move to other disks. 1 to 100; [DefaultFullPercent] if zero.
	FullPercent int
	// CompressVolumes has new volumes compressed, unless they are encrypted, or their request says otherwise.
	CompressVolumes bool
	// VolumeCopies is how many copies new volumes have on store disks: 2 or 3; 2 if zero.
	VolumeCopies int
	// PartBytes is the size to which a part of a volume grows, at least MinPartBytes; 0 lets each gateway choose.
	PartBytes int64
	// AllowDowngrade keeps etcd readable for servers of the previous release: all servers refuse the features that
	// would raise the version of the cluster's record.
	AllowDowngrade bool
	// Lease sends keep-alives to etcd. It is required for a client without a connection (see
	// Embedded), and nil otherwise.
	Lease pb.LeaseClient
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	def := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	def(&o.CallTimeout, 5*time.Second)
	def(&o.MaxLag, 5*time.Second)
	def(&o.DaemonTTL, 10*time.Second)
	def(&o.WriterTTL, 10*time.Second)
	def(&o.ReportEvery, 30*time.Second)
	def(&o.IdempotencyTTL, time.Hour)
	def(&o.JournalTTL, 7*24*time.Hour)
	def(&o.OperatorTTL, 6*time.Hour)
	def(&o.RecoverAfter, time.Minute)
	def(&o.GatherOutages, 4*time.Second)
	def(&o.HistoryStep, 15*time.Second)
	def(&o.ElectionTTL, 10*time.Second)
	if o.ServerName == "" {
		host, _ := os.Hostname() // may be empty
		o.ServerName = fmt.Sprintf("%s:%d", host, os.Getpid())
	}
	def(&o.RefusalWindow, 10*time.Minute)
	if o.JournalEntries == 0 {
		o.JournalEntries = 4096
	}
	def(&o.GrantPeriod, 30*time.Minute)
	if o.SubscriberBuffer == 0 {
		o.SubscriberBuffer = 256
	}
	return o
}

func (o Options) validate() error {
	for _, f := range []struct {
		name string
		v    time.Duration
	}{
		{"CallTimeout", o.CallTimeout},
		{"MaxLag", o.MaxLag},
		{"ReportEvery", o.ReportEvery},
		{"IdempotencyTTL", o.IdempotencyTTL},
		{"JournalTTL", o.JournalTTL},
		{"OperatorTTL", o.OperatorTTL},
		{"RecoverAfter", o.RecoverAfter},
		{"RefusalWindow", o.RefusalWindow},
		{"GatherOutages", o.GatherOutages},
		{"HistoryStep", o.HistoryStep},
		{"GrantPeriod", o.GrantPeriod},
	} {
		if f.v < 0 {
			return refuse.Invalid(f.name, "must not be negative")
		}
	}
	if o.JournalEntries < 1 {
		return refuse.Invalid("JournalEntries", "must be positive")
	}
	if err := cmp.Or(copies.CheckCopyCount("VolumeCopies", o.VolumeCopies),
		copies.CheckPartBytes(o.PartBytes)); err != nil {
		return err
	}
	if o.FullPercent < 0 || o.FullPercent > 100 {
		return refuse.Invalid("FullPercent", "must be 1 to 100, not %d", o.FullPercent)
	}
	if o.SubscriberBuffer < 1 {
		return refuse.Invalid("SubscriberBuffer", "must be positive")
	}
	if err := checkTTL("DaemonTTL", o.DaemonTTL); err != nil {
		return err
	}
	if err := checkTTL("WriterTTL", o.WriterTTL); err != nil {
		return err
	}
	return checkTTL("ElectionTTL", o.ElectionTTL)
}

func checkTTL(field string, d time.Duration) error {
	if d < MinLeaseTTL || d > MaxLeaseTTL {
		return refuse.Invalid(field, "must be between %v and %v, not %v", MinLeaseTTL, MaxLeaseTTL, d)
	}
	return nil
}
