package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/jobcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// call is one run of a command that uses a target.
type call struct {
	*ui.App
	target string
	noWait bool
	warned map[string]bool
}

// newCall adds the flags that choose the target.
func newCall(a *ui.App, cmd *cobra.Command, usual string) *call {
	c := &call{App: a}
	cmd.Flags().StringVar(&c.target, "target", "", "`NAME` of the backup target (default "+usual+")")
	a.TargetsFlag(cmd.Flags())
	return c
}

const theOnlyTarget = "the only target"

func (c *call) noWaitFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.noWait, "no-wait", false, "leave the work to a job, print the job, and return")
}

func (c *call) manager() (*manage.Manager, error) {
	transport, err := c.TransportSettings()
	if err != nil {
		return nil, err
	}
	return c.Volumes(transport)
}

// begin reads the argument VOLUME[@SNAPSHOT], if there is one, and chooses the target. It returns a manager
// only if this host has the target's file.
func (c *call) begin(ctx context.Context, args []string) (local *manage.Manager, n manage.SnapshotName, err error) {
	if n.Volume = strings.Join(args, ""); strings.Contains(n.Volume, "@") {
		n, err = manage.ParseSnapshotName(n.Volume)
	} else if len(args) > 0 && n.Volume == "" {
		err = fault.Invalidf("the volume's name is empty")
	}
	if err == nil && c.target == "" {
		err = c.chooseTarget(ctx)
	}
	if err != nil {
		return nil, n, err
	}
	local, err = c.withFile(ctx)
	return local, n, err
}

var errUnasked = errors.New("the cluster can't be asked")

// withFile returns nil if only agents have the target's file.
func (c *call) withFile(ctx context.Context) (*manage.Manager, error) {
	_, missing := c.Targets().Read(c.target)
	if missing == nil {
		return c.manager()
	} else if !errors.Is(missing, fs.ErrNotExist) && !errors.Is(missing, fs.ErrPermission) {
		return nil, missing
	}
	agents, err := announced(ctx, c.App)
	if len(agents[c.target]) > 0 {
		return nil, nil
	}
	why := errors.New("no agent has it")
	if err != nil {
		why = fmt.Errorf("%w: %s", errUnasked, err.Error())
	}
	return nil, fault.WithHint(fmt.Errorf("%w; %w", missing, why),
		"copy the file there, or name its folder with --targets; `graven target ls` lists the targets")
}

func (c *call) chooseTarget(ctx context.Context) error {
	names, _ := c.Targets().Names() // a user who may not read the folder uses the agents
	if len(names) == 0 {
		agents, err := announced(ctx, c.App)
		if err != nil {
			return fault.AddHint(err, "without a cluster, name the folder of the target's file with --targets")
		}
		names = slices.Sorted(maps.Keys(agents))
	}
	switch len(names) {
	case 0:
		return fault.Invalidf("there is no backup target: `graven target init` makes one")
	case 1:
		c.target = names[0]
		return nil
	}
	return fault.Invalidf("--target is missing: name one of %s", strings.Join(names, ", "))
}

// announced returns the daemons whose agents have each target.
func announced(ctx context.Context, a *ui.App) (map[string][]string, error) {
	agents := map[string][]string{}
	api, err := a.Client()
	if err != nil {
		return agents, err
	}
	list, err := apicall.Answer[openapi.TargetList](api.ListTargetsWithResponse(ctx))
	for _, t := range list.Items {
		agents[t.Name] = t.Daemons
	}
	return agents, err
}

// job runs a job, and returns its backups. With --no-wait, it prints the job instead.
func (c *call) job(ctx context.Context, r openapi.JobRequest) ([]openapi.Backup, error) {
	done, err := c.result(ctx, r)
	return done.Backups, err
}

// result is job for the whole result.
func (c *call) result(ctx context.Context, r openapi.JobRequest) (openapi.JobResult, error) {
	done, err := c.await(ctx, r)
	return *cmp.Or(done, &openapi.JobResult{}), err
}

func (c *call) await(ctx context.Context, r openapi.JobRequest) (*openapi.JobResult, error) {
	m, err := c.manager()
	if err != nil {
		return nil, err
	}
	r.Target = c.target
	job, err := c.start(ctx, r)
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil, fault.WithHint(err, "`graven volume ls` and `graven volume snapshot ls` list what exists")
	} else if err != nil {
		return nil, err
	}
	if c.target == "" && job.Request.Target != "" {
		if err := c.cancelWithoutTarget(ctx, job); err != nil {
			return nil, err
		}
	}
	if c.noWait {
		return nil, jobcmd.ShowStarted(c.App, job)
	}
	id := job.JobID
	if job, err = jobcmd.Await(ctx, c.App, m, id); openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil, fault.WithHint(err, "`graven job show %s` shows the job", id) // the usual hint is for logs
	} else if err != nil {
		return nil, err
	}
	return job.Result, nil
}

// cancelWithoutTarget checks the target that the server has chosen. A job whose target no host has would keep its
// volume locked.
func (c *call) cancelWithoutTarget(ctx context.Context, job *openapi.Job) error {
	c.target = job.Request.Target
	_, missing := c.withFile(ctx)
	if missing == nil || errors.Is(missing, errUnasked) {
		return nil
	}
	api, err := c.Client()
	if err == nil {
		_, err = apiclient.NewJobs(api).Cancel(ctx, job.JobID, false)
	}
	return errors.Join(missing, err)
}

// start creates a job. It waits for a policy's job that is in the way; a forced promotion ends a follow instead,
// whose target may hang.
func (c *call) start(ctx context.Context, r openapi.JobRequest) (*openapi.Job, error) {
	api, err := c.Client()
	if err != nil {
		return nil, err
	}
	for jobs := apiclient.NewJobs(api); ; {
		job, refused := jobcmd.Start(ctx, c.App, r)
		p, ok := errors.AsType[*openapi.ProblemError](refused)
		if !ok || p.Problem.Type != openapi.ProblemJobConflict {
			return job, refused
		}
		other, err := jobs.Get(ctx, p.Problem.JobID)
		if openapi.IsProblem(err, openapi.ProblemNotFound) {
			continue
		} else if err != nil {
			return nil, refused
		}
		switch {
		case r.Force && other.Kind == openapi.JobFollow:
			cancelFollows(ctx, api, other, r.Volumes)
			ui.Note(c.Err, "note: waiting for the end of job %s (%s)", other.JobID, other.Kind)
		case other.Policy == nil:
			return nil, refused
		default:
			ui.Note(c.Err, "note: waiting for job %s (%s) of policy %s", other.JobID, other.Kind, other.Policy.Name)
		}
		_, _ = jobs.Wait(ctx, other.JobID, nil) // its outcome does not matter, and the next start shows other errors
	}
}

// cancelFollows ends a standby's update, and those of the guest's other disks: each takes seconds to notice.
func cancelFollows(ctx context.Context, api *openapi.ClientWithResponses, first *openapi.Job, volumes []string) {
	all := []openapi.Job{*first}
	for _, name := range volumes {
		p := &openapi.ListJobsParams{Volume: name, Unfinished: true}
		list, _ := apicall.Answer[openapi.JobList](api.ListJobsWithResponse(ctx, p))
		all = append(all, list.Items...) // after an error, the next conflict names the job
	}
	for i := range all {
		if all[i].Kind == openapi.JobFollow {
			_, _ = apiclient.NewJobs(api).Cancel(ctx, all[i].JobID, false) // it may have ended
		}
	}
}

// show prints the backups of an operation that has not failed, unless a job was printed in their place.
func (c *call) show(all []openapi.Backup, state string, err error) error {
	if err != nil || c.noWait {
		return err
	}
	series := map[string]string{} // by the volumes' names; "" if a name is ambiguous
	for _, b := range all {
		if former, seen := series[b.Volume]; seen && former != b.Series || b.Volume == "" {
			b.Series = ""
		}
		series[b.Volume] = b.Series
	}
	return c.ShowValue(openapi.BackupList{Items: append([]openapi.Backup{}, all...)}, func(t *ui.Table) {
		t.Row("VOLUME", "SNAPSHOT", "TAKEN", "SIZE", "DATA", "ADDED", "STATE", "CLUSTER", "WRITER", "GUEST")
		for _, b := range all {
			name, state := ui.Printable(b.Volume), state
			if series[b.Volume] == "" {
				name = strings.TrimSpace(name + " (" + b.Series + ")")
			}
			if b.Damaged && state != deleted {
				state = string(openapi.VerdictDamaged)
			}
			if b.Discarded {
				state += ", discarded"
			}
			if b.Frozen {
				state += ", frozen"
			}
			t.Row(name, cmp.Or(b.Snapshot, b.BackupID), t.Stamp(b.TakenAt), words.Size(b.SizeBytes),
				words.Size(b.DataBytes), words.Size(b.AddedBytes), state, ui.Printable(words.Clip(b.ClusterID, 8)),
				fmt.Sprintf("%.8s", b.VolumeID), ui.Printable(b.Together))
		}
	})
}
