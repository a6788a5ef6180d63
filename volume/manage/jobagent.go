package manage

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/ports"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/owner"
	"github.com/gravenio/graven/volume/objects"
)

const (
	defaultParallelJobs = 4
	defaultJobMemory    = 1 << 30 // bytes
	// memoryPatience is how long an agent keeps a job for which it has no memory, before it leaves the job to others.
	memoryPatience = time.Second
	maxJobStores   = 64
	// targetsAtOnce is how many backup targets can each have all their jobs running.
	targetsAtOnce = 4
)

// AgentOptions configure [Manager.TakeJobs].
type AgentOptions struct {
	// DaemonID names the agent's daemon.
	DaemonID string
	// Stores are the folders and the S3 URLs whose jobs the agent takes, besides the jobs of volumes on
	// the daemons' disks. Each includes the places below it. The agent uses no other place.
	Stores []string
	// Parallel is how many short jobs run at a time; 4 if 0. Half as many long jobs, such as moves,
	// run beside them, and again half as many for each backup target.
	Parallel int
	// Memory limits the sum of the capacities of the logs that short jobs have open, and again that of
	// long jobs, in bytes; 1 GiB if 0. A job with a larger log runs alone.
	Memory int64
	// TransferListen is where the agent waits for the API server of a download or an upload, as
	// [ADDRESS]:PORT[-PORT]. The default is :7100-7199. Twice Parallel downloads run at a time.
	TransferListen string
}

// Check returns an error of the kind [ErrInvalid] if a limit or a store is wrong.
func (o *AgentOptions) Check() error {
	_, err := o.places()
	if err == nil {
		_, err = o.listener()
	}
	return err
}

func (o *AgentOptions) listener() (func(peers []string) (net.Listener, error), error) {
	at := ports.Default()
	if o.TransferListen != "" {
		if err := at.Set(o.TransferListen); err != nil {
			return nil, fault.Invalidf("the address for downloads and uploads is %q: %s", o.TransferListen, err)
		}
	}
	return func(peers []string) (net.Listener, error) { return at.ListenAs("--transfer-listen", peers) }, nil
}

func (o *AgentOptions) places() (all places, _ error) {
	switch {
	case o.Parallel < 0 || o.Memory < 0:
		return nil, fault.Invalidf("the limits of jobs are %d at a time and %d bytes: must not be negative", o.Parallel, o.Memory)
	case len(o.Stores) > maxJobStores:
		return nil, fault.Invalidf("%d stores are named for jobs: name at most %d; each includes the places below it", len(o.Stores), maxJobStores)
	}
	for _, text := range slices.DeleteFunc(slices.Clone(o.Stores), gateway.NamesCluster) {
		where, err := locate(text)
		if err != nil {
			return nil, fault.Invalidf("a store for jobs: %s", err)
		}
		all = append(all, where)
	}
	return all, nil
}

// TakeJobs does jobs and sends downloads as an agent, until ctx ends. It then gives its unfinished jobs back. It returns
// an error only for wrong options, and waits quietly while the API servers have no jobs.
func (m *Manager) TakeJobs(ctx context.Context, o AgentOptions) error {
	stores, err := o.places()
	if err != nil {
		return err
	}
	listen, err := o.listener()
	if err != nil {
		return err
	}
	name, slots, most := "agent "+o.DaemonID, cmp.Or(o.Parallel, defaultParallelJobs), cmp.Or(o.Memory, defaultJobMemory)
	agent := m.WithFeedback(nil, nil)
	agent.cluster.Dedicated = false
	memory := map[bool]*semaphore.Weighted{false: semaphore.NewWeighted(most), true: semaphore.NewWeighted(most)}
	remoteMemory, half := semaphore.NewWeighted(most), (slots+1)/2
	short := jobkind.Where(func(k jobkind.Kind) bool { return !k.Slow && !k.HasTarget })
	long := jobkind.Where(func(k jobkind.Kind) bool { return k.Slow && !k.HasTarget })
	remote := jobkind.Where(func(k jobkind.Kind) bool { return k.HasTarget })
	loop := &owner.Loop{
		API: m.cluster.API, Logger: m.cluster.Logger, TargetSlots: half,
		Request: openapi.ClaimJobRequest{Owner: name, DaemonID: o.DaemonID, Stores: stores.urls()},
		Lanes: []owner.Lane{
			{Kinds: append(short, jobkind.Undo), Slots: slots},
			{Kinds: append(long, imported.CleanupKind), Slots: half},
			{Kinds: append(remote, jobkind.Guest), Slots: targetsAtOnce * half},
		},
		Work: func(ctx context.Context, c *owner.Claim) (*openapi.JobResult, error) {
			lane, needs := memory[jobkind.Of(c.Job.Kind).Slow], min(most, ringOf(ctx, c))
			if c.Job.Cancelling {
				lane = memory[false]
			} else if jobkind.Of(c.Job.Kind).HasTarget {
				lane = remoteMemory
			}
			soon, cancel := context.WithTimeout(ctx, memoryPatience)
			defer cancel()
			if lane.Acquire(soon, needs) != nil {
				return nil, owner.Wait(fmt.Errorf("an agent with free memory; %s has other jobs with large logs", name), true)
			}
			defer lane.Release(needs)
			return agent.doJob(ctx, c, &gateway.Owner{Name: name, DaemonID: o.DaemonID, Shared: true, Reaches: stores.reach, Listen: listen}, nil)
		},
	}
	if m.targets != "" {
		agent.offered = newOfferedTargets(m.targets, m.cluster.Logger)
		defer agent.offered.wait()
		loop.Targets = func() ([]string, []openapi.TargetError) { return agent.offered.announce(ctx) }
	}
	defer wait.Background(ctx, func(ctx context.Context) {
		who := openapi.ClaimTransferRequest{DaemonID: o.DaemonID, Stores: stores.urls()}
		agent.sendDownloads(ctx, &gateway.Owner{Name: name, Shared: true, Reaches: stores.reach, Listen: listen}, who, 2*slots)
	})()
	loop.Run(ctx)
	return nil
}

// ringOf returns the capacity of the logs that a job opens, in bytes. It does not count the origin
// of a clone, which one owner at a time opens for a moment.
func ringOf(ctx context.Context, c *owner.Claim) (sum int64) {
	if u := c.Job.Request.Upload; u != nil && u.Create {
		return cmp.Or(c.Job.Request.LogCapacityBytes, limits.DefaultLogCapacity)
	}
	switch c.Job.Kind {
	case openapi.JobCheck, openapi.JobDelete, openapi.JobCreate,
		openapi.JobBackup, openapi.JobVerify, openapi.JobDeleteBackup:
		return 0
	case openapi.JobClone, openapi.JobRestore:
		return cmp.Or(c.Job.Request.LogCapacityBytes, limits.DefaultLogCapacity)
	default:
	}
	for _, one := range c.Job.Volumes {
		if v, err := (&gateway.Cluster{API: c.API}).Find(ctx, one.VolumeID); err != nil {
			sum += limits.DefaultLogCapacity
		} else if v.State != openapi.VolumeServed {
			sum += v.Log.CapacityBytes
		}
	}
	return sum
}

// places are the folders and buckets that an agent's settings name.
type places []objects.Location

func locate(text string) (objects.Location, error) {
	where, err := objects.ParseLocation(text)
	if err != nil {
		return where, err
	}
	return where.Complete(os.Getenv)
}

func (p places) urls() (all []string) {
	for _, where := range p {
		all = append(all, where.String())
	}
	return all
}

// unnamedError refuses a store that an agent's settings don't name.
type unnamedError struct{ store, asGiven string }

func (e *unnamedError) Error() string { return "the agent's settings don't name the store " + e.store }

// reach returns an error unless a store is at or below one of the places.
func (p places) reach(url string) error {
	store, err := locate(url)
	if err != nil {
		return fault.Mark(err, ErrInvalid)
	}
	err = &unnamedError{store.String(), url}
	for _, named := range p {
		if !includes(named, store) {
			continue
		}
		if !leadsOut(named.Dir, store.Dir) {
			return nil
		}
		// Servers don't see the link, so they would offer the job to this agent again.
		err = fmt.Errorf("a symbolic link leads the store %s out of %s, which the agent's settings name", store, named)
	}
	return fault.WithHint(err, "add it to the agent's --job-store, or use a store that is named there")
}

func isBelow(top, path string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(top, "/")+"/")
}

// includes reports whether a store is at or below a named place.
func includes(named, store objects.Location) bool {
	if named.Dir == "" || store.Dir == "" {
		return named.Bucket == store.Bucket && named.Endpoint == store.Endpoint && isBelow("/"+named.Prefix, "/"+store.Prefix)
	}
	return isBelow(named.Dir, store.Dir)
}

// leadsOut reports whether a symbolic link leads a store's folder out of a named folder. Both are "" for a bucket.
func leadsOut(named, store string) bool {
	path, err := filepath.EvalSymlinks(store)
	if store == "" || err != nil { // opening the store fails, too, and says more
		return false
	}
	top, err := filepath.EvalSymlinks(named)
	return err != nil || !isBelow(top, path)
}
