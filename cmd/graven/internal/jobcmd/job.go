package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
)

// New returns the command `graven job`.
func New(a *ui.App) *cobra.Command {
	return ui.Group("job", "Show, wait for and cancel the jobs of volumes",
		`Show, wait for and cancel jobs: changes of volumes that a gateway or an agent
carries out. The API creates jobs, and so do most volume commands.
JOB is a job's ID, or a prefix that only one job's ID has.`,
		newLs(a), newShow(a), newWait(a), newCancel(a))
}

func newLs(a *ui.App) *cobra.Command {
	var p openapi.ListJobsParams
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List jobs, the newest first",
		Example: `  graven job ls
  graven job ls --volume v1 --unfinished`,
		Args: ui.Exactly(),
	}
	cmd.Flags().StringVar(&p.Volume, "volume", "", "only the jobs of this `VOLUME`")
	cmd.Flags().BoolVar(&p.Unfinished, "unfinished", false, "only jobs that wait or run")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := a.Client()
		if err != nil {
			return err
		}
		jobs, body, err := list(cmd.Context(), api, p)
		if err != nil {
			return err
		}
		return a.Show(body, func(t *ui.Table) {
			t.Row("JOB", "KIND", "VOLUME", "STATE", "CREATED", "NOTE")
			for i := range jobs {
				j := &jobs[i]
				t.Row(j.JobID, j.Kind, strings.Join(volumeNames(j), ","), j.State, t.Stamp(j.CreatedAt), ui.JobNote(j))
			}
		})
	}
	return cmd
}

func newShow(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:     "show JOB",
		Short:   "Show a job, with its progress or its outcome",
		Example: `  graven job show 0199c7a2`,
		Args:    ui.Exactly("JOB"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, id, err := resolve(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			rsp, err := apicall.Checked(api.GetJobWithResponse(cmd.Context(), id, nil))
			if err != nil {
				return explain(err)
			}
			job, err := apicall.Decoded[openapi.Job](rsp.Body)
			if err != nil {
				return err
			}
			return a.Show(rsp.Body, func(t *ui.Table) { details(t, &job) })
		},
	}
}

func newWait(a *ui.App) *cobra.Command {
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "wait JOB",
		Short: "Wait for the end of a job, and show its progress",
		Long: `Wait for the end of a job, and show its progress. If no agent or gateway can
take the job, this command does the work, so run it on a host that reaches the
volume's store. Ctrl-C does not cancel the job.

The exit status is 1 if the job has failed or was cancelled, or if a check has
found damage.`,
		Example: `  graven job wait 0199c7a2`,
		Args:    ui.Exactly("JOB"),
	}
	transport.Register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		_, id, err := resolve(cmd.Context(), a, args[0])
		if err != nil {
			return err
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		job, err := Await(cmd.Context(), a, m, id)
		if err != nil {
			return err
		}
		if err := show(a, job); err != nil {
			return err
		}
		if r := job.Result; r != nil && r.DamagedObjects+r.DamagedCopies > 0 {
			return fault.WithHint(fmt.Errorf("objects of volume %s are damaged or missing", job.Volume), "`graven volume check %s` says what to do", job.Volume)
		}
		return nil
	}
	return cmd
}

func newCancel(a *ui.App) *cobra.Command {
	var abandon bool
	cmd := &cobra.Command{
		Use:   "cancel JOB",
		Short: "Cancel a job",
		Long: `Cancel a job that has not begun, or stop a job of one of these kinds:
` + stoppableKinds() + `

Any other job that has begun can only be abandoned: its work may then be done
wholly, partly or not at all.`,
		Example: `  graven job cancel 0199c7a2
  graven job cancel 0199c7a2 --abandon`,
		Args: ui.Exactly("JOB"),
	}
	cmd.Flags().BoolVar(&abandon, "abandon", false, "end a job that has begun; its outcome is then unknown")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, id, err := resolve(cmd.Context(), a, args[0])
		if err != nil {
			return err
		}
		job, err := apiclient.NewJobs(api).Cancel(cmd.Context(), id, abandon)
		switch {
		case openapi.IsProblem(err, openapi.ProblemConflict):
			return fault.WithHint(err, "`graven job show %s` shows its state; only --abandon ends a job that has begun", id)
		case err != nil:
			return explain(err)
		case !apiclient.JobEnded(job):
			ui.Note(a.Err, "The job is being stopped. `graven job wait %s` waits for that.", id)
		}
		return show(a, job)
	}
	return cmd
}

func list(ctx context.Context, api *openapi.ClientWithResponses, p openapi.ListJobsParams) (jobs []openapi.Job, body []byte, err error) {
	body, err = apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		p.Continue, p.Limit = from, limit
		return api.ListJobsWithResponse(ctx, &p)
	})
	if err != nil {
		return nil, nil, explain(err)
	}
	all, err := apicall.Decoded[openapi.JobList](body)
	return all.Items, body, err
}

// resolve returns the ID of the job that the user has named by its ID or by a prefix.
func resolve(ctx context.Context, a *ui.App, text string) (api *openapi.ClientWithResponses, id string, err error) {
	if api, err = a.Client(); err != nil {
		return nil, "", err
	}
	if whole, err := uuid.Parse(text); err == nil {
		return api, whole.String(), nil
	}
	jobs, _, err := list(ctx, api, openapi.ListJobsParams{})
	if err != nil {
		return nil, "", err
	}
	for i := range jobs {
		if !strings.HasPrefix(jobs[i].JobID, strings.ToLower(text)) {
			continue
		}
		if id != "" {
			return nil, "", fault.Invalidf("several jobs begin with %q, such as %s and %s: write more of the ID", text, id, jobs[i].JobID)
		}
		id = jobs[i].JobID
	}
	if id == "" {
		return nil, "", fault.WithHint(fmt.Errorf("no job's ID begins with %q", text), "`graven job ls` lists the jobs")
	}
	return api, id, nil
}

func explain(err error) error {
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return fault.WithHint(err, "`graven job ls` lists the jobs")
	}
	return err
}

func volumeNames(j *openapi.Job) (names []string) {
	for _, v := range j.Volumes {
		names = append(names, v.Name)
	}
	return names
}

// stoppableKinds lists them in lines that fit a terminal.
func stoppableKinds() string {
	var lines []string
	for some := range slices.Chunk(jobkind.Where(func(k jobkind.Kind) bool { return k.Stoppable }), 5) {
		lines = append(lines, strings.Join(some, ", "))
	}
	return strings.Join(lines, ",\n")
}
