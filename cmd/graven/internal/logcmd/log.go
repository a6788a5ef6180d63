package logcmd

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// New returns the command `graven log`.
func New(a *ui.App) *cobra.Command {
	return ui.Group("log", "Create, fill, read and check replicated logs", "",
		newLogCreate(a), newLogLs(a), newLogShow(a), newLogAppend(a), newLogRead(a), newLogTail(a), newLogTrim(a), newLogVerify(a), newLogRecover(a), newLogReplace(a), newLogSet(a), newLogRm(a))
}

func newLogCreate(a *ui.App) *cobra.Command {
	var r ui.PlacementFlags
	var ack int32
	replicas := int32(3)
	capacity := ui.Size(256 << 20)
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a log and reserve its space",
		Example: `  graven log create l1 --replicas 3 --ack 2 --capacity 256MiB
  graven log create l2 --replicas 3 --failure-domain zone --exclude d4`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.Int32Var(&replicas, "replicas", replicas, "number of replicas, 1 to 7, each on another daemon")
	f.Int32Var(&ack, "ack", 0, "ack quorum: how many replicas must persist a record before it is acknowledged, from a majority (the default) to all")
	f.Var(&capacity, "capacity", "size of the log's ring, a multiple of 4KiB, 1MiB to 1TiB")
	r.Register(f)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := r.Check(); err != nil {
			return err
		}
		if replicas < 1 {
			return fault.Invalidf("--replicas is %d: must be 1 to 7", replicas)
		}
		if capacity < 1<<20 || capacity > 1<<40 || capacity%4096 != 0 {
			return fault.Invalidf("--capacity is %s: must be a multiple of 4KiB, from 1MiB to 1TiB", words.Size(capacity))
		}
		if cmd.Flags().Changed("ack") && ack < 1 {
			return fault.Invalidf("--ack is %d: must be at least a majority of the %d replicas", ack, replicas)
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		if err := a.CheckExcluded(cmd.Context(), r.Exclude); err != nil {
			return err
		}
		key := uuid.NewString()
		rsp, err := apicall.Checked(api.CreateLogWithResponse(cmd.Context(), &openapi.CreateLogParams{IdempotencyKey: &key}, openapi.CreateLogRequest{
			Name: args[0], Replicas: replicas, AckQuorum: ack, CapacityBytes: int64(capacity), Placement: r.Placement(),
		}))
		if err != nil {
			return r.Explain(err)
		}
		l, err := apicall.Decoded[openapi.Log](rsp.Body)
		if err != nil {
			return err
		}
		a.WarnVolatile(cmd.Context(), api, r.Media, l.Replicas)
		return a.Show(rsp.Body, func(t *ui.Table) { logDetails(t, &l) })
	}
	return cmd
}

func newLogLs(a *ui.App) *cobra.Command {
	var state, daemon string
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the logs",
		Example: `  graven log ls
  graven log ls --state degraded --daemon d2 -o json`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.StringVar(&state, "state", "", "only logs in this `STATE`: closed, open, degraded, recovering or unavailable")
	f.StringVar(&daemon, "daemon", "", "only logs with a replica on this `DAEMON`")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := ui.OneOf("state", state, openapi.LogClosed, openapi.LogOpen, openapi.LogDegraded, openapi.LogRecovering, openapi.LogUnavailable); err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
			return api.ListLogsWithResponse(cmd.Context(), &openapi.ListLogsParams{
				State: ui.Optional(openapi.LogState(state)), Daemon: ui.Optional(daemon), Limit: limit, Continue: from,
			})
		})
		if err != nil {
			return err
		}
		list, err := apicall.Decoded[openapi.LogList](body)
		if err != nil {
			return err
		}
		return a.Show(body, func(t *ui.Table) { logRows(t, list.Items) })
	}
	return cmd
}

func logRows(t *ui.Table, logs []openapi.Log) {
	t.Row("LOG", "STATE", "CAPACITY", "REPLICAS", "ACK", "EPOCH", "WRITER")
	for _, l := range logs {
		writer := ""
		if l.Writer != nil {
			writer = apicall.WriterName(l.Writer)
		}
		t.Row(l.Name, l.State, words.Size(l.CapacityBytes), ui.ReplicaText(l.Replicas), l.AckQuorum, l.Epoch, writer)
	}
}

func newLogShow(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:     "show NAME",
		Short:   "Show one log with its replicas",
		Example: `  graven log show l1`,
		Args:    ui.Exactly("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			rsp, err := apicall.Checked(api.GetLogWithResponse(cmd.Context(), args[0]))
			if err != nil {
				return err
			}
			l, err := apicall.Decoded[openapi.Log](rsp.Body)
			if err != nil {
				return err
			}
			return a.Show(rsp.Body, func(t *ui.Table) { logDetails(t, &l) })
		},
	}
}

func logDetails(t *ui.Table, l *openapi.Log) {
	t.Row("log", l.Name)
	t.Row("log ID", l.LogID)
	t.Row("state", l.State)
	t.Row("capacity", words.Size(l.CapacityBytes))
	t.Row("acknowledged by", fmt.Sprintf("%d of %d", l.AckQuorum, len(apicall.Members(l))))
	t.Row("epoch", l.Epoch)
	if l.Writer != nil {
		t.Row("writer", apicall.WriterName(l.Writer)+", since "+t.Stamp(l.Writer.Since))
	}
	if l.Owner != "" {
		t.Row("owner", ui.OwnerText(l))
	}
	t.Row("created", t.Stamp(l.CreatedAt))
	if l.Volume != "" {
		t.Row("volume", l.Volume)
	}
	ui.ReplicaRows(t, l)
}

func newLogRm(a *ui.App) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "rm NAME",
		Short: "Delete a log and its data",
		Long: `Delete a log and its data permanently. At a terminal, the command first asks for
the log's name.`,
		Example: "  graven log rm l1\n  graven log rm l1 --yes  # in a script",
		Args:    ui.Exactly("NAME"),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := a.Client()
		if err != nil {
			return err
		}
		l, err := ui.FindLog(cmd.Context(), api, args[0])
		if err == nil && !yes {
			err = confirmRemoval(cmd.Context(), a, &l)
		}
		if err == nil {
			err = ui.DeleteLog(cmd.Context(), api, l.LogID)
		}
		if err != nil {
			return err
		}
		return a.ShowRemoved("log", args[0])
	}
	return cmd
}

// confirmRemoval asks the user at the terminal for the log's name. Scripts only get a note.
func confirmRemoval(ctx context.Context, a *ui.App, l *openapi.Log) error {
	if !ui.IsTerminal(a.In) {
		ui.Note(a.Err, "note: deleting log %s without confirmation, because standard input is not a terminal; --yes avoids this note", l.Name)
		return nil
	}
	ui.Note(a.Err, "This deletes all records of log %s, on %s.", l.Name, words.Count(uint64(len(l.Replicas)), "daemon"))
	return a.Confirm(ctx, "log's name", l.Name)
}
