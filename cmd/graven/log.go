package main

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
)

func newLog(a *app) *cobra.Command {
	return group("log", "Create, fill, read and check replicated logs", "",
		newLogCreate(a), newLogLs(a), newLogShow(a), newLogAppend(a), newLogRead(a), newLogTail(a), newLogTrim(a), newLogVerify(a), newLogRecover(a), newLogReplace(a), newLogSet(a), newLogRm(a))
}

func newLogCreate(a *app) *cobra.Command {
	var r rules
	var ack int32
	replicas := int32(3)
	capacity := size(256 << 20)
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a log and reserve its space",
		Example: `  graven log create l1 --replicas 3 --ack 2 --capacity 256MiB
  graven log create l2 --replicas 3 --failure-domain zone --exclude d4`,
		Args: exactly("NAME"),
	}
	f := cmd.Flags()
	f.Int32Var(&replicas, "replicas", replicas, "number of replicas, 1 to 7, each on another daemon")
	f.Int32Var(&ack, "ack", 0, "ack quorum: how many replicas must persist a record before it is acknowledged, from a majority (the default) to all")
	f.Var(&capacity, "capacity", "size of the log's ring, a multiple of 4KiB, 1MiB to 1TiB")
	r.register(f)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := r.check(); err != nil {
			return err
		}
		if replicas < 1 {
			return usagef("--replicas is %d: must be 1 to 7", replicas)
		}
		if capacity < 1<<20 || capacity > 1<<40 || capacity%4096 != 0 {
			return usagef("--capacity is %s: must be a multiple of 4KiB, from 1MiB to 1TiB", humanSize(capacity))
		}
		if cmd.Flags().Changed("ack") && ack < 1 {
			return usagef("--ack is %d: must be at least a majority of the %d replicas", ack, replicas)
		}
		api, err := a.client()
		if err != nil {
			return err
		}
		key := uuid.NewString()
		rsp, err := checked(api.CreateLogWithResponse(cmd.Context(), &openapi.CreateLogParams{IdempotencyKey: &key}, openapi.CreateLogRequest{
			Name: args[0], Replicas: replicas, AckQuorum: ack, CapacityBytes: int64(capacity), Placement: r.placement(),
		}))
		if err != nil {
			return r.explain(err)
		}
		l, err := decoded[openapi.Log](rsp.Body)
		if err != nil {
			return err
		}
		a.warnVolatile(cmd.Context(), api, r.media, l.Replicas)
		return a.show(rsp.Body, func(t *table) { logDetails(t, &l) })
	}
	return cmd
}

func newLogLs(a *app) *cobra.Command {
	var state, daemon string
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the logs",
		Example: `  graven log ls
  graven log ls --state degraded --daemon d2 -o json`,
		Args: exactly(),
	}
	f := cmd.Flags()
	f.StringVar(&state, "state", "", "only logs in this `STATE`: closed, open, degraded, recovering or unavailable")
	f.StringVar(&daemon, "daemon", "", "only logs with a replica on this `DAEMON`")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := oneOf("state", state, openapi.LogClosed, openapi.LogOpen, openapi.LogDegraded, openapi.LogRecovering, openapi.LogUnavailable); err != nil {
			return err
		}
		api, err := a.client()
		if err != nil {
			return err
		}
		body, err := fetchAll(func(from *string, limit *int32) (openapi.Response, error) {
			return api.ListLogsWithResponse(cmd.Context(), &openapi.ListLogsParams{
				State: optional(openapi.LogState(state)), Daemon: optional(daemon), Limit: limit, Continue: from,
			})
		})
		if err != nil {
			return err
		}
		list, err := decoded[openapi.LogList](body)
		if err != nil {
			return err
		}
		return a.show(body, func(t *table) { logRows(t, list.Items) })
	}
	return cmd
}

func logRows(t *table, logs []openapi.Log) {
	t.row("LOG", "STATE", "CAPACITY", "REPLICAS", "ACK", "EPOCH", "WRITER")
	for _, l := range logs {
		writer := ""
		if l.Writer != nil {
			writer = writerText(l.Writer)
		}
		t.row(l.Name, l.State, humanSize(l.CapacityBytes), replicaText(l.Replicas), l.AckQuorum, l.Epoch, writer)
	}
}

func newLogShow(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "show NAME",
		Short:   "Show one log with its replicas",
		Example: `  graven log show l1`,
		Args:    exactly("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.client()
			if err != nil {
				return err
			}
			rsp, err := checked(api.GetLogWithResponse(cmd.Context(), args[0]))
			if err != nil {
				return err
			}
			l, err := decoded[openapi.Log](rsp.Body)
			if err != nil {
				return err
			}
			return a.show(rsp.Body, func(t *table) { logDetails(t, &l) })
		},
	}
}

func logDetails(t *table, l *openapi.Log) {
	t.row("log", l.Name)
	t.row("log ID", l.LogID)
	t.row("state", l.State)
	t.row("capacity", humanSize(l.CapacityBytes))
	t.row("acknowledged by", fmt.Sprintf("%d of %d", l.AckQuorum, len(members(l))))
	t.row("epoch", l.Epoch)
	if l.Writer != nil {
		t.row("writer", writerText(l.Writer)+", since "+t.stamp(l.Writer.Since))
	}
	if l.Owner != "" {
		t.row("owner", ownerText(l))
	}
	t.row("created", t.stamp(l.CreatedAt))
	if l.Volume != "" {
		t.row("volume", l.Volume)
	}
	replicaRows(t, l)
}

func newLogRm(a *app) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "rm NAME",
		Short: "Delete a log and its data",
		Long: `Delete a log and its data permanently. At a terminal, the command first asks for
the log's name.`,
		Example: "  graven log rm l1\n  graven log rm l1 --yes  # in a script",
		Args:    exactly("NAME"),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := a.client()
		if err != nil {
			return err
		}
		l, err := findLog(cmd.Context(), api, args[0])
		if err == nil && !yes {
			err = a.confirmRemoval(cmd.Context(), &l)
		}
		if err == nil {
			err = deleteLog(cmd.Context(), api, l.LogID)
		}
		if err != nil {
			return err
		}
		return a.showRemoved("log", args[0])
	}
	return cmd
}

// confirmRemoval asks the user at the terminal for the log's name. Scripts, for which older
// versions did not ask either, only get a note.
func (a *app) confirmRemoval(ctx context.Context, l *openapi.Log) error {
	if !isTerminal(a.in) {
		note(a.err, "note: deleting log %s without confirmation, because standard input is not a terminal; --yes avoids this note", l.Name)
		return nil
	}
	note(a.err, "This deletes all records of log %s, on %s.", l.Name, count(uint64(len(l.Replicas)), "daemon"))
	return a.confirm(ctx, "log's name", l.Name)
}
