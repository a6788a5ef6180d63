package logcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/logopen"
)

// maxDepth bounds --depth of `log append`.
const maxDepth = 65536

// appendFlags are the flags of `log append`.
type appendFlags struct {
	block     ui.Size
	depth     int
	timeout   time.Duration
	progress  string
	trim      bool
	takeover  bool
	verbose   bool
	framed    bool
	metrics   string
	transport ui.TransportFlags

	quorumTimeout time.Duration
	replaceAfter  time.Duration
	noDeferral    bool
}

func newLogAppend(a *ui.App) *cobra.Command {
	fl := appendFlags{block: 4 << 10, replaceAfter: ui.DefaultReplaceAfter}
	cmd := &cobra.Command{
		Use:   "append NAME [FILE|-]",
		Short: "Append a file or standard input to a log",
		Long: `Append a file or standard input to a log, in records of --block bytes; the last
one may be shorter. Up to --depth records are under way at a time. The command
succeeds when every record is committed. If it is interrupted, or --timeout
passes, it reports how much is committed.

Records are committed while an ack quorum of replicas works. A replica that is
unavailable for --replace-after is replaced by one on another daemon. Without
an ack quorum the append waits, and fails after --quorum-timeout. Opening the
log needs replicas, too; --timeout limits the whole command.

The summary shows the latencies of all committed records, from submit to
commit.`,
		Example: `  graven log append l1 FILE
  tar c . | graven log append l1 --block 64KiB --progress json
  graven log append l1 --trim FILE  # FILE may be larger than the log
  graven log append l1 -v FILE      # where does the time go?
  graven log append l1 --quorum-timeout 5s --replace-after 1m FILE`,
		Args: ui.Exactly("NAME", "[FILE]"),
	}
	f := cmd.Flags()
	f.Var(&fl.block, "block", "payload of a record")
	f.IntVar(&fl.depth, "depth", 32, "maximum number of records under way")
	f.BoolVar(&fl.framed, "framed", false, "read records with their lengths, and write the LSN of each (docs/integrate/logs.md)")
	ui.TimeoutFlag(f, &fl.timeout)
	f.StringVar(&fl.progress, "progress", ProgressAuto, "`FORMAT` of the progress on stderr: auto, bar, json or none")
	f.BoolVar(&fl.trim, "trim", false, "trim the oldest committed records when the log gets full")
	f.BoolVar(&fl.takeover, "takeover", false, "fence a live writer of the log and take its place")
	f.BoolVarP(&fl.verbose, "verbose", "v", false, "also show where the time has gone, and the slowest appends")
	a.MetricsUserFlag(f)
	fl.transport.Register(f, verbs.Auto)
	ui.DurationVar(f, &fl.quorumTimeout, "quorum-timeout", 0, "fail after this time without an ack quorum, such as 5s; 0 waits")
	ui.DurationVar(f, &fl.replaceAfter, "replace-after", fl.replaceAfter, "replace a replica that is unavailable, or far behind, for this time; 0 or less for never")
	ui.AllowNegative(f, "replace-after")
	ui.NoDeferralFlag(f, &fl.noDeferral)
	f.StringVar(&fl.metrics, "metrics-listen", "", "`HOST:PORT` on this machine to serve /metrics on, while the command runs")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := fl.check(); err != nil {
			return err
		}
		in, total, err := input(a, args[1:])
		if err != nil {
			return err
		}
		defer in.Close()
		return appendLog(cmd.Context(), a, args[0], fl, in, total)
	}
	return cmd
}

func (fl *appendFlags) check() error {
	switch {
	case fl.block < 1:
		return fault.Invalidf("--block must be at least 1 byte")
	case fl.depth < 1 || fl.depth > maxDepth:
		return fault.Invalidf("--depth is %d: must be 1 to %d", fl.depth, maxDepth)
	}
	if err := ui.CheckMetricsAddress(fl.metrics); err != nil {
		return err
	}
	return ui.OneOf("progress", fl.progress, ProgressAuto, ProgressBar, ProgressJSON, ProgressNone)
}

func (fl *appendFlags) options() replog.Options {
	o := replog.Options{WaitForSpace: fl.trim, QuorumTimeout: fl.quorumTimeout, ReplaceAfter: fl.replaceAfter, NoDeferral: fl.noDeferral}
	if o.ReplaceAfter <= 0 {
		o.ReplaceAfter = -1 // in the options, 0 selects the default
	}
	return o
}

// input opens the file, or standard input for none and "-". total is its size, or -1 if that is
// not known.
func input(a *ui.App, args []string) (in io.ReadCloser, total int64, err error) {
	if len(args) == 0 || args[0] == "-" {
		return io.NopCloser(a.In), -1, nil
	}
	f, err := os.Open(args[0])
	if err != nil {
		return nil, 0, fmt.Errorf("read the input: %w", err)
	}
	st, err := f.Stat()
	switch {
	case err != nil:
		_ = f.Close()
		return nil, 0, fmt.Errorf("read the input: %w", err)
	case st.IsDir():
		_ = f.Close()
		return nil, 0, fault.Invalidf("%s is a folder: name a file", args[0])
	case st.Mode().IsRegular():
		return f, st.Size(), nil
	}
	return f, -1, nil
}

func appendLog(ctx context.Context, a *ui.App, name string, fl appendFlags, in io.Reader, total int64) error {
	ctx, cancel := ui.WithTimeout(ctx, fl.timeout)
	defer cancel()
	api, err := a.Client()
	if err != nil {
		return err
	}
	daemons, err := a.Daemons(fl.transport)
	if err != nil {
		return err
	}
	w, err := a.OpenLog(ctx, logopen.For(api, daemons, "log append", replog.OpenRequest{Log: name, Takeover: fl.takeover}, fl.options()))
	if err != nil {
		if ctx.Err() != nil && !fl.framed { // report what is committed: nothing
			none := AppendSummary{Log: name, Replicas: []writtenReplica{}}
			err = errors.Join(err, a.ShowValue(none, none.rows))
		}
		return err
	}
	if fl.framed {
		fl.block = ui.Size(w.MaxPayload())
	}
	if most := w.MaxPayload(); int64(fl.block) > int64(most) {
		_ = w.Close() // nothing was written
		return fault.Invalidf("--block is %s: a log of %s takes at most %s", words.Size(fl.block), words.Size(w.Grant().Capacity), words.Size(most))
	}
	stopMetrics, err := a.ServeMetrics(fl.metrics, ui.NewWriterMetrics(w))
	if err != nil {
		return errors.Join(err, w.Close())
	}
	defer stopMetrics()
	p := newPump(w, fl.depth, int(fl.block), fl.trim)
	if fl.framed {
		p.framed, p.answers = true, &lsnAnswers{bufio.NewWriter(a.Out)}
	}
	show := newProgress(a, fl.progress, total, p)
	err = p.run(ctx, in)
	show.stop()
	logopen.Settle(context.WithoutCancel(ctx), w) // also after an interrupt
	sum := p.summary(w.Grant().Name, err == nil)
	if fl.verbose {
		sum.Latency = latencyOf(w.Latency())
	}
	if why := w.Waiting(); err != nil && ctx.Err() != nil && why != "" {
		err = fmt.Errorf("%w: %s", err, why)
	}
	a.CloseLog(w)
	err = appendFailed(name, err, &sum)
	if fl.framed { // standard output has only answers
		return err
	}
	return errors.Join(err, a.ShowValue(sum, sum.rows))
}

// appendFailed adds to an error how much is committed, and what to do next.
func appendFailed(name string, err error, s *AppendSummary) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, replog.ErrFull):
		return fault.WithHint(fmt.Errorf("log %s is full after %d records: %w", name, s.Records, err),
			"append with --trim to remove the oldest records, or create a larger log")
	case errors.Is(err, replog.ErrFenced), errors.Is(err, replog.ErrSuperseded):
		return fault.WithHint(fmt.Errorf("another writer has taken over log %s: %w", name, err),
			"the records reported as committed are in the log; read what follows them before you append the rest")
	case errors.Is(err, rdmaio.ErrLane):
		return fault.WithHint(fmt.Errorf("append to %s stopped after %d committed records: %w", name, s.Records, err), logopen.LaneHint)
	case errors.Is(err, replog.ErrNoQuorum):
		return fault.WithHint(fmt.Errorf("append to %s stopped after %d committed records: %w", name, s.Records, err),
			"restart those daemons, then run `graven log recover %s`: the log has all records reported as committed, and possibly "+
				"some that were under way; if the daemons are permanently lost, see `graven log recover --help`", name)
	default:
		return fmt.Errorf("append to %s stopped after %d committed records: %w", name, s.Records, err)
	}
}
