package volumecmd

import (
	"context"
	"errors"
	"strings"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// groupRequest reads the arguments of a command for several volumes.
func groupRequest(kind openapi.JobKind, args []string) (r openapi.JobRequest, names []manage.SnapshotName, _ error) {
	for _, arg := range args {
		n, err := manage.ParseSnapshotName(arg)
		if err != nil {
			return r, nil, err
		}
		if names = append(names, n); n.Snapshot != names[0].Snapshot {
			return r, nil, fault.Invalidf("the snapshots %s and %s have different names: the snapshots of a group have one name", names[0], n)
		}
		r.Kind, r.Volumes, r.Snapshot = kind, append(r.Volumes, n.Volume), n.Snapshot
	}
	return r, names, nil
}

// createSnapshotGroup is `snapshot create` with several arguments.
func createSnapshotGroup(ctx context.Context, a *ui.App, transport ui.TransportFlags, flags jobFlags, args []string) error {
	request, names, err := groupRequest(openapi.JobSnapshot, args)
	if err != nil {
		return err
	}
	m, err := a.Volumes(transport)
	if err != nil {
		return err
	}
	job, err := flags.run(ctx, a, m, request)
	if job == nil {
		return err
	}
	list := openapi.SnapshotList{Items: job.Result.Snapshots}
	return a.ShowValue(list, func(t *ui.Table) {
		t.Row("SNAPSHOT", "CREATED", "SIZE")
		for i, s := range list.Items {
			t.Row(names[i], t.Stamp(s.CreatedAt), words.Size(s.SizeBytes))
		}
	})
}

// rollBackGroup is `snapshot rollback` with several arguments.
func rollBackGroup(ctx context.Context, a *ui.App, transport ui.TransportFlags, flags jobFlags, yes bool, args []string) error {
	request, names, err := groupRequest(openapi.JobRollback, args)
	if err != nil {
		return err
	}
	m, err := a.Volumes(transport)
	if err != nil {
		return err
	}
	var volumes, lines []string
	for _, n := range names { // only this host sees its own attached disks and crashed gateways
		_, err := m.Rollback(ctx, n, manage.RollbackOptions{Confirm: func(_ context.Context, volume string, to *openapi.Snapshot) error {
			volumes, lines = append(volumes, volume), append(lines, "This makes the disk "+volume+" what it was at "+words.TimeIn(to.CreatedAt, a.Zone())+".")
			return errLeftToJob
		}})
		if !errors.Is(err, errLeftToJob) {
			return err
		}
	}
	if !yes {
		if !ui.IsTerminal(a.In) {
			return fault.Invalidf("rolling volumes back needs a confirmation: run the command at a terminal, or with --yes")
		}
		ui.Note(a.Err, "%s\nAll later writes are lost, unless other snapshots have them.",
			ui.Lines(strings.Join(lines, "\n")))
		if err := a.ConfirmTo(ctx, "roll them back", "changed", "first volume's name", volumes[0]); err != nil {
			return err
		}
	}
	if job, err := flags.run(ctx, a, m, request); job == nil {
		return err
	}
	ui.Note(a.Err, "All snapshots are still there, including newer snapshots. Start the volumes' gateways again, and then the guest.")
	return a.ShowValue(map[string]any{"volumes": volumes, "rolled_back_to": request.Snapshot}, func(t *ui.Table) {
		t.Row("volumes", strings.Join(volumes, " "))
		t.Row("rolled back to", request.Snapshot)
	})
}
