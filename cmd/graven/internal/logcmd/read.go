package logcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/control"
	"github.com/gravenio/graven/replog/logopen"
)

func newLogRead(a *ui.App) *cobra.Command {
	var from uint64
	var takeover, framed, follow bool
	var timeout time.Duration
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "read NAME",
		Short: "Write the payloads of a log's records to standard output",
		Long: `Write the payloads of a log's committed records to standard output, without
separators.

If the log has no live writer, the command first opens and recovers it. Another
writer can take the log over at any time; the read continues. If the log has a
live writer, the command reads up to a commit LSN that the replicas prove;
--takeover fences the writer instead.`,
		Example: `  graven log read l1 > FILE
  graven log read l1 --from 1048576 | head -c 4096
  graven log read l1 --follow`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.Uint64Var(&from, "from", 0, "read from this `LSN`, at which a record must begin (default the trim LSN)")
	f.BoolVar(&takeover, "takeover", false, "fence a live writer first")
	f.BoolVar(&framed, "framed", false, "write each record with its LSN and length (docs/integrate/logs.md)")
	f.BoolVarP(&follow, "follow", "f", false, "continue with new records as they are committed, until interrupted")
	ui.TimeoutFlag(f, &timeout)
	transport.Register(f, verbs.TCP)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, cancel := ui.WithTimeout(cmd.Context(), timeout)
		defer cancel()
		api, err := a.Client()
		if err != nil {
			return err
		}
		r := reader{app: a, api: api, transport: transport, from: from, framed: framed, out: bufio.NewWriterSize(a.Out, 1<<20)}
		if follow && takeover {
			return fault.Invalidf("--follow reads beside the writer: leave out --takeover")
		}
		if follow {
			return r.follow(ctx, args[0])
		}
		err = r.read(ctx, args[0], takeover)
		return errors.Join(err, r.out.Flush())
	}
	return cmd
}

// reader writes payloads to out.
type reader struct {
	app       *ui.App
	api       *openapi.ClientWithResponses
	transport ui.TransportFlags
	from      uint64
	out       *bufio.Writer

	framed bool
	last   int      // keep so many of the last records until release; 0 writes all at once
	kept   []record // the oldest first

	daemons *sdk.Daemons
}

func (r *reader) visit(h format.Header, payload []byte) error {
	if r.last > 0 {
		r.keep(h, payload)
		return nil
	}
	if r.framed {
		return writeFrame(r.out, h, payload)
	}
	_, err := r.out.Write(payload)
	return err
}

func (r *reader) read(ctx context.Context, name string, takeover bool) error {
	var err error
	if r.daemons, err = r.app.Daemons(r.transport); err != nil {
		return err
	}
	w, err := r.app.OpenLog(ctx, logopen.For(r.api, r.daemons, "log read", replog.OpenRequest{Log: name, Takeover: takeover, Reading: true}, replog.Options{}))
	if errors.Is(err, replog.ErrInUse) || !takeover && (errors.Is(err, replog.ErrSuperseded) || errors.Is(err, replog.ErrFenced)) {
		return r.beside(ctx, name, err)
	}
	if err != nil {
		return err
	}
	defer r.app.CloseLog(w)
	return r.recovered(ctx, w)
}

// recovered reads a log that this process has opened and recovered.
func (r *reader) recovered(ctx context.Context, w *replog.Writer) error {
	if end := w.Commit(); r.from > end {
		return beyond(r.from, end)
	}
	from := r.from
	if from == 0 {
		from = w.TrimLSN()
	}
	_, err := w.Read(from, func(h format.Header, payload []byte) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return r.visit(h, payload)
	})
	return err
}

// beside reads a log that has a live writer.
func (r *reader) beside(ctx context.Context, name string, inUse error) error {
	l, err := describeLog(ctx, r.api, r.daemons, name)
	if err != nil {
		return err
	}
	commit, err := replog.ReadProven(ctx, l, r.from, r.daemons.Options(replog.Options{}), r.visit)
	if err != nil {
		return fault.WithHint(fmt.Errorf("%w: %w", inUse, err), "wait until that writer has closed the log, or fence it with --takeover")
	}
	if r.from > commit {
		return beyond(r.from, commit)
	}
	ui.Note(r.app.Err, "note: log %s has a live writer: read up to LSN %d, which is proven to be committed; to read everything, fence the writer with --takeover", name, commit)
	return nil
}

func beyond(from, end uint64) error {
	return fmt.Errorf("--from %d is beyond LSN %d, where the committed log ends", from, end)
}

// describeLog returns what is needed to read a log's replicas without opening the log.
func describeLog(ctx context.Context, api *openapi.ClientWithResponses, daemons *sdk.Daemons, name string) (replog.Log, error) {
	status, err := apicall.Checked(api.GetStatusWithResponse(ctx))
	if err != nil {
		return replog.Log{}, err
	}
	log, err := apicall.Checked(api.GetLogWithResponse(ctx, name))
	if err != nil {
		return replog.Log{}, err
	}
	all, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Continue: from, Limit: limit})
	})
	if err != nil {
		return replog.Log{}, err
	}
	list, err := apicall.Decoded[openapi.DaemonList](all)
	if err != nil {
		return replog.Log{}, err
	}
	if status.JSON200 == nil || log.JSON200 == nil {
		return replog.Log{}, errors.New("the API answered without a body")
	}
	l, err := control.LogOf(status.JSON200.ClusterID, log.JSON200, list.Items)
	if err != nil {
		return l, err
	}
	l.Grant, err = daemons.ReadGrant(ctx, api, name)
	return l, err
}
