package gateway

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume/gateway/serving"
)

const (
	// ownerOpenTime is how long a job's owner waits for the replicas of a log before it gives the job back.
	ownerOpenTime = 20 * time.Second
	// ownerPatience is how long a job's owner waits for replicas or a store that don't answer, and then for its probe.
	ownerPatience = ownerOpenTime / 2
	// firstOpenTime replaces ownerOpenTime for a new log, if the job can't be given back.
	firstOpenTime = 2 * time.Minute
	// lockPoll is how often a gateway tries to open a volume that a job has locked.
	lockPoll = 250 * time.Millisecond
)

// Owner says how the owner of a job opens volumes. It never takes a volume's usual socket. In the
// mode [Command] it gives way to any gateway. It does not look for guests: the control plane has
// done so when it locked the volume for the job.
type Owner struct {
	Name string // that other clients see
	// DaemonID is set for an agent.
	DaemonID string
	// Shared says that the process has other work, so the limit of its cgroup is not the volume's.
	Shared bool
	// Serves says that the owner is the volume's gateway, and opens no volume for a job.
	Serves bool
	// Reaches, unless nil, returns an error for a folder or a bucket that the owner must not use.
	Reaches func(url string) error
	// Listen, unless nil, listens for the API server of a download or an upload. peers are HOST:PORT.
	Listen func(peers []string) (net.Listener, error)
	// Once says that the job fails if the owner gives up, as an upload does.
	Once bool
	// Deadline, unless zero, ends an open.
	Deadline time.Time
	// GiveUp, unless nil, ends the work with ErrStalled if the store of an open volume has an outage.
	GiveUp context.CancelCauseFunc

	opened atomic.Bool
}

// HasOpened reports whether the owner has opened a volume, and so may have changed it.
func (o *Owner) HasOpened() bool { return o.opened.Load() }

// jobOpenTime returns how long a job's owner waits for the replicas of the log. Those of a new log answer only when
// they are zeroed, which takes long on busy disks.
func (g *Gateway) jobOpenTime() time.Duration {
	if g.Owner.Once && g.Record.Report == nil {
		return firstOpenTime
	}
	return ownerOpenTime
}

// MayUse returns an error if this process must not use the store at a URL.
func (c *Cluster) MayUse(url string) error {
	if c.Owner == nil || c.Owner.Reaches == nil || NamesCluster(url) {
		return nil
	}
	return c.Owner.Reaches(url)
}

// yield makes the request of a job's owner one that any gateway takes over. The request itself
// takes the log from a repair or a move, which can last for hours and is continued later.
func (g *Gateway) yield(r *replog.OpenRequest) (writer string) {
	r.Recovering, r.KeepsClones, r.Role = true, true, apicall.RoleJob
	if w := g.Record.Log.Writer; w != nil && w.Recovering && apicall.RoleOf(w) != apicall.RoleJob {
		r.TakeoverFrom = w.WriterID
	}
	return g.Owner.Name + apicall.JobWriterSuffix
}

// IsTakenOver reports whether an operation has failed because another writer has the volume's log.
func IsTakenOver(err error) bool {
	for _, kind := range []error{ErrInUse, replog.ErrInUse, replog.ErrFenced, replog.ErrSuperseded} {
		if errors.Is(err, kind) {
			return true
		}
	}
	return openapi.IsProblem(err, openapi.ProblemSuperseded) || openapi.IsProblem(err, openapi.ProblemLogInUse)
}

// lockingJob returns the ID of the job whose lock has refused an open, or "".
func lockingJob(err error) string {
	if p, ok := errors.AsType[*openapi.ProblemError](err); ok && p.Problem.Type == openapi.ProblemLogInUse {
		return p.Problem.JobID
	}
	return ""
}

// lockAdvice says how to end a job's lock, which lasts even if no agent can take the job. An abandoned restore
// would leave half a disk, so --abandon is only for the jobs that can't be cancelled.
func lockAdvice(job string) string {
	return fmt.Sprintf("`graven job wait %s` waits for the job, and does it if no agent can; "+
		"`graven job cancel %[1]s` ends it, with --abandon if it refuses", job)
}

// locked explains an open that a job's lock has refused. It names a command that has the volume open.
func (g *Gateway) locked(ctx context.Context, err error) error {
	if g.o.Mode != serve && g.Owner == nil {
		if v, ferr := g.Find(ctx, g.Record.VolumeID); ferr == nil && v.Log.Writer != nil && v.Log.Writer.Name == apicall.CommandWriter && !WasKilledHere(&v) {
			return InCommand(&v)
		}
	}
	return fault.WithHint(fault.Mark(err, ErrInUse), "%s", lockAdvice(lockingJob(err)))
}

// begin starts the disk. While a job has locked the volume, it waits.
func (s *Server) begin(ctx context.Context) (serving.Place, error) {
	patience := s.c.patience(ctx)
	for said, begun := "", time.Now(); ; {
		place, err := s.Disk.Begin(ctx)
		job := lockingJob(err)
		if job == "" || s.o.Program && patience > 0 && time.Since(begun) > patience {
			return place, err
		}
		if job != said {
			s.c.Feedback.Waiting(fmt.Sprintf("job %s has locked volume %s; waiting until the job has ended. %s", job, s.Name(), lockAdvice(job)))
		}
		if said = job; wait.Sleep(ctx, lockPoll) != nil {
			return place, err
		}
	}
}

// servingClient is a client that adds to the open of a log what only a serving gateway says: the kinds of jobs that it takes, and its tenure.
type servingClient struct {
	openapi.ClientInterface
	kinds []string
	as    serving.Opening
}

// OpenLog implements openapi.ClientInterface.
func (c servingClient) OpenLog(ctx context.Context, log openapi.LogRef, params *openapi.OpenLogParams, body openapi.OpenLogJSONRequestBody, edit ...openapi.RequestEditorFn) (*http.Response, error) {
	if len(c.kinds) > 0 {
		body.TakesJobs = &c.kinds
	}
	body.Holder, body.TenureEpoch = c.as.Holder, int64(c.as.TenureEpoch)
	return c.ClientInterface.OpenLog(ctx, log, params, body, edit...)
}

// logAPI returns the client with which the gateway opens its log.
func (g *Gateway) logAPI() *openapi.ClientWithResponses {
	if g.o.Mode != serve {
		return g.API
	}
	metered := meteredClient{g.API.ClientInterface, g.meter}
	return &openapi.ClientWithResponses{ClientInterface: servingClient{metered, g.o.server.o.JobKinds, g.o.opening}}
}

// WriterID returns the ID under which the gateway has opened the volume's log.
func (g *Gateway) WriterID() string { return g.who.WriterID }

// ListenNear listens on one of a serving gateway's ports for migrations, at the address from which it reaches some peers.
func (g *Gateway) ListenNear(peers []string) (net.Listener, error) {
	return g.o.server.o.Migration.Listen(peers)
}
