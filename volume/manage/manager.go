package manage

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/control"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// Daemons connects to the daemons of a cluster. *graven.Daemons implements it, and documents the
// methods.
type Daemons interface {
	Control(api *openapi.ClientWithResponses, name string) *control.Client
	Options(o replog.Options) replog.Options
	Proof() (clientKey string, config func(host string) (*tls.Config, error))
}

// Options configure a [Manager].
type Options struct {
	API     *openapi.ClientWithResponses
	Daemons Daemons

	// Hostname is the name of this host in the volumes' lists of hosts. The default is the machine's name.
	Hostname string
	// ReplaceAfter is how long a replica or a copy may be unavailable before it is replaced: 10
	// minutes if 0, never if negative.
	ReplaceAfter time.Duration
	// CollectRate limits garbage collection while a volume is idle, and CopyRate limits rebuilds and
	// moves. Both are in bytes a second, at least 1 MiB; 0 selects the default.
	CollectRate, CopyRate int64
	// NoDeferral sends each write to all replicas of its volume's log at once; see replog.Options.
	NoDeferral bool

	// OpenTimeout is how long a call that opens a volume waits while too few replicas, or the store,
	// answer. It then fails with [ErrUnavailable]: after 30 s if 0, never if negative. A deadline of
	// the call's context takes its place. Serve, Recover and Adopt wait until their context ends.
	OpenTimeout time.Duration
	// Memory is how many bytes the volumes that this Manager has open plan for together. The default
	// is the limit of the process's cgroup.
	Memory int64

	// Targets is the folder with the files of the backup targets that this process may use; "" for none.
	Targets string

	// Dedicated says that the process does little else. An open volume then sets the memory limit of
	// the Go runtime by the process's cgroup, lowers GOGC for a large heap, and forces a garbage
	// collection after a burst of requests.
	Dedicated bool
	// Logger gets the log of the volumes that this process opens; nil for none.
	Logger *slog.Logger
}

const (
	defaultReplaceAfter = 10 * time.Minute // leaves a host the time that a restart takes
	defaultOpenTimeout  = 30 * time.Second
	minRate             = 1 << 20
)

// Manager runs operations on the volumes of one cluster. Make it with [New]. Each method takes a
// volume's name or its ID.
type Manager struct {
	cluster  gateway.Cluster // without Feedback
	notify   func(feedback.Notice)
	progress func(feedback.Progress)
	asJobs   bool // see WithJobs
	targets  targetfile.Folder
	offered  *offeredTargets // nil unless the manager is an agent's
	silent   *sync.Map       // by their names, when targets have last failed a failover
}

// New checks the options. It does not connect.
func New(o Options) (*Manager, error) {
	host, err := limits.Hostname(o.Hostname)
	switch {
	case err != nil:
		return nil, err
	case o.API == nil || o.Daemons == nil:
		return nil, fault.Invalidf("manage: Options.API and Options.Daemons must be set")
	case o.Memory != 0 && o.Memory < volume.MinMemory:
		return nil, fault.Invalidf("the memory for volumes is %d bytes: must be %s or more", o.Memory, words.FlagSize(int64(volume.MinMemory)))
	case o.CollectRate != 0 && o.CollectRate < minRate:
		return nil, fault.Invalidf("the rate of garbage collection is %s: must be 1MiB or more", words.Size(o.CollectRate))
	case o.CopyRate != 0 && o.CopyRate < minRate:
		return nil, fault.Invalidf("the rate of copying is %s: must be 1MiB or more", words.Size(o.CopyRate))
	}
	return &Manager{targets: targetfile.Folder(o.Targets), silent: &sync.Map{}, cluster: gateway.Cluster{
		API: o.API, Daemons: o.Daemons, Logger: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), Hostname: host, Dedicated: o.Dedicated,
		ReplaceAfter: cmp.Or(o.ReplaceAfter, defaultReplaceAfter), CollectRate: o.CollectRate, CopyRate: o.CopyRate, NoDeferral: o.NoDeferral,
		OpenTimeout: cmp.Or(o.OpenTimeout, defaultOpenTimeout), Memory: &gateway.MemoryBudget{Limit: uint64(o.Memory)},
	}}, nil
}

// begin returns the cluster for one operation.
func (m *Manager) begin() *gateway.Cluster {
	c := m.cluster
	c.Feedback = &feedback.Sink{Notify: m.notify, Progress: m.progress}
	c.DataKeys = cmp.Or(c.DataKeys, &gateway.DataKeys{})
	return &c
}

// Find returns the record of a volume.
func (m *Manager) Find(ctx context.Context, name string) (_ *openapi.Volume, err error) {
	defer classify(ctx, &err)
	v, err := m.cluster.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	return &v, nil
}

// Result is what every operation returns.
type Result struct {
	Volume   string // the name
	VolumeID string
	// Warnings name risks to the data, and work that the operation has left undone.
	Warnings []string
}

func resultOf(c *gateway.Cluster, v *openapi.Volume) Result {
	return Result{Volume: v.Name, VolumeID: v.VolumeID, Warnings: c.Feedback.Warnings()}
}
