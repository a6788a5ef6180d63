package gateway

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog/logopen"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// Daemons connects to the daemons of a cluster.
type Daemons interface {
	logopen.Daemons
	Proof() (clientKey string, config func(host string) (*tls.Config, error))
}

// Cluster is how an operation reaches a cluster and its user.
type Cluster struct {
	API      *openapi.ClientWithResponses
	Daemons  Daemons
	Logger   *slog.Logger
	Feedback *feedback.Sink

	Hostname              string        // of this host, in the volumes' lists of hosts
	ReplaceAfter          time.Duration // of unavailable replicas and copies; negative for never
	CollectRate, CopyRate int64         // in bytes a second; 0 for the defaults
	NoDeferral            bool          // see replog.Options

	// OpenTimeout is how long an open without a deadline waits for what does not answer; forever unless positive.
	OpenTimeout time.Duration
	// Memory is shared by all operations.
	Memory *MemoryBudget
	// Dedicated lets a gateway set GOGC and the memory limit of the Go runtime, and return memory to the system.
	Dedicated bool
	// GivesWay says that the operation reads snapshots in the background; see [Cluster.OpenPacedStore].
	GivesWay bool
	// Owner is nil unless the operation is a job.
	Owner *Owner
	// DataKeys may be nil.
	DataKeys *DataKeys
}

// Find returns the record of a volume, by its name or ID.
func (c *Cluster) Find(ctx context.Context, name string) (openapi.Volume, error) {
	return apicall.FindVolume(ctx, c.API, name)
}

// ID returns the cluster's ID.
func (c *Cluster) ID(ctx context.Context) (string, error) {
	status, err := apicall.Answer[openapi.Status](c.API.GetStatusWithResponse(ctx))
	return status.ClusterID, err
}

// findUsable is Find for a volume that is to be opened.
func (c *Cluster) findUsable(ctx context.Context, name string) (openapi.Volume, error) {
	v, err := c.Find(ctx, name)
	if err == nil && v.State == openapi.VolumeDeleting {
		err = fault.WithHint(fault.Mark(fmt.Errorf("volume %s is being deleted", v.Name), ErrDeleting), "`graven volume rm %s` completes that", v.Name)
	}
	return v, err
}

// findServable is findUsable for a guest. The control plane refuses a standby as it does a volume on another host,
// for which a gateway would wait.
func (c *Cluster) findServable(ctx context.Context, name string) (openapi.Volume, error) {
	v, err := c.findUsable(ctx, name)
	if err == nil && v.Protection != nil && v.Protection.Standby {
		err = fault.WithHint(InUsef("volume %s is a standby, which no gateway may serve", v.Name),
			"run `graven volume promote %s`, or clone one of its snapshots", v.Name)
	}
	return v, err
}

// grace is how long a copy may be unavailable before it is replaced.
func (c *Cluster) grace() time.Duration {
	if c.ReplaceAfter < 0 {
		return math.MaxInt64
	}
	return c.ReplaceAfter
}

// RecordedCheckpoint returns the name of the newest checkpoint that the control plane knows, or "".
func RecordedCheckpoint(v *openapi.Volume) string {
	if v.Report == nil {
		return ""
	}
	return v.Report.Checkpoint
}
