package benchcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/spf13/cobra"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
)

// Bounds of the benchmarks.
const (
	maxBenchDepth = 1024
	maxBenchBlock = 1 << 20
)

// New returns the command `graven bench`.
func New(a *ui.App) *cobra.Command {
	return ui.Group("bench", "Measure logs and volumes on this machine",
		"Measure logs and volumes on this machine.",
		newBenchLog(a), newBenchFailover(a), newBenchVolume(a), newBenchFabric(a), newBenchServe(a))
}

func newBenchLog(a *ui.App) *cobra.Command {
	var o bench.Options
	var w ui.TransportFlags
	var running bool
	cmd := &cobra.Command{
		Use:   "log",
		Short: "Measure appends to a log, and a bare exchange of the same bytes",
		Long: `Measure appends to a log. The command starts a cluster and removes it
afterwards; with --api on the command line, it uses that cluster. For
comparison, each round also measures the bare exchange of
` + "`graven bench fabric`" + `. The ratios are medians over the rounds. CPU is the user
and system time of all processes involved.`,
		Example: `  graven bench log
  graven bench log --depth 1,8,64 --media file --rounds 5 -o json`,
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		// Args runs before the environment is applied: a GRAVEN_API that was set for
		// other commands must not put this load on that cluster.
		running = cmd.Flags().Changed("api")
		return ui.Exactly()(cmd, args)
	}
	benchFlags(cmd, &o)
	w.Register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cmp.Or(w.Check(), checkBench(&o)); err != nil {
			return err
		}
		if running {
			o.Endpoints = a.Endpoints
		}
		var err error
		if o.Host, err = Host(a, w); err != nil {
			return err
		}
		r, err := bench.Log(cmd.Context(), o)
		return showBench(a, r, err)
	}
	return cmd
}

func newBenchFabric(a *ui.App) *cobra.Command {
	var o bench.Options
	cmd := &cobra.Command{
		Use:   "fabric",
		Short: "Measure a bare exchange of blocks over TCP, without a log",
		Long: `Measure this machine's TCP, processes and disk without a log. Each operation
sends a block to --replicas processes, which answer 64 bytes, and is done when
--ack of them have answered. On media file, they write blocks to a file and
answer after an fdatasync, which blocks that arrive together share.`,
		Example: `  graven bench fabric
  graven bench fabric --depth 1 --media volatile --replicas 1`,
		Args: ui.Exactly(),
	}
	benchFlags(cmd, &o)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkBench(&o); err != nil {
			return err
		}
		var err error
		if o.Host, err = Host(a, ui.TransportFlags{}); err != nil {
			return err
		}
		r, err := bench.Fabric(cmd.Context(), o)
		return showBench(a, r, err)
	}
	return cmd
}

// benchFlags adds the flags of `bench log` and `bench fabric`.
func benchFlags(cmd *cobra.Command, o *bench.Options) {
	o.Block = 4 << 10
	f := cmd.Flags()
	f.IntSliceVar(&o.Depths, "depth", []int{1, 32}, "operations under way at a time; several values are measured in turn")
	f.Var((*ui.Size)(&o.Block), "block", "payload of an operation, at most 1MiB")
	f.IntVar(&o.Replicas, "replicas", 3, "number of replicas, each in its own process, 1 to 7")
	f.IntVar(&o.Ack, "ack", 0, "replicas that an operation waits for (default a majority)")
	f.StringSliceVar(&o.Media, "media", []string{agent.MediaVolatile, agent.MediaFile}, "`MEDIA` to measure: volatile, file or pmem (needs --dir on persistent memory)")
	ui.DurabilityFlag(f, &o.Durability)
	f.IntVar(&o.Rounds, "rounds", 3, "how often to repeat all measurements")
	ui.DurationVar(f, &o.Duration, "duration", 2*time.Second, "duration of each measurement")
	f.StringVar(&o.Dir, "dir", "", "`FOLDER` on the disk to measure, for temporary files (default the system's)")
}

// checkBench checks the flags, and sets --ack to a majority by default.
func checkBench(o *bench.Options) error {
	if len(o.Depths) == 0 || len(o.Media) == 0 {
		return fault.Invalidf("--depth and --media need at least one value")
	}
	for _, d := range o.Depths {
		if d < 1 || d > maxBenchDepth {
			return fault.Invalidf("--depth is %d: must be 1 to %d", d, maxBenchDepth)
		}
	}
	for _, m := range o.Media {
		if m == "" {
			return fault.Invalidf("--media is empty: must be volatile, file or pmem")
		}
		if err := ui.OneOf("media", m, agent.MediaVolatile, agent.MediaFile, agent.MediaPmem); err != nil {
			return err
		}
	}
	if slices.Contains(o.Media, agent.MediaPmem) || o.Durability != string(pmemlog.DurabilityAuto) {
		if err := ui.CheckPoolMedia(agent.MediaPmem, o.Durability); err != nil {
			return err
		}
	}
	switch {
	case o.Block < 1 || o.Block > maxBenchBlock:
		return fault.Invalidf("--block is %s: must be 1 byte to 1MiB", (*ui.Size)(&o.Block))
	case o.Replicas < 1 || o.Replicas > 7:
		return fault.Invalidf("--replicas is %d: must be 1 to 7", o.Replicas)
	}
	if err := checkRounds(o.Rounds, o.Duration); err != nil {
		return err
	}
	majority := o.Replicas/2 + 1
	if o.Ack = cmp.Or(o.Ack, majority); o.Ack < majority || o.Ack > o.Replicas {
		return fault.Invalidf("--ack is %d: must be %d, a majority of the replicas, to %d, all of them", o.Ack, majority, o.Replicas)
	}
	return nil
}

func checkRounds(rounds int, duration time.Duration) error {
	switch {
	case rounds < 1 || rounds > 1000:
		return fault.Invalidf("--rounds is %d: must be 1 to 1000", rounds)
	case duration < time.Millisecond:
		return fault.Invalidf("--duration is %v: must be at least 1ms", duration)
	}
	return nil
}

// newBenchServe is a process of the bare exchange.
func newBenchServe(a *ui.App) *cobra.Command {
	o := bench.ServeOptions{Block: 4 << 10, Ring: 64 << 20}
	cmd := &cobra.Command{
		Use:    "serve",
		Short:  "Answer one client of `graven bench fabric`",
		Hidden: true,
		Args:   ui.Exactly(),
	}
	f := cmd.Flags()
	f.Var((*ui.Size)(&o.Block), "block", "size of a block")
	f.StringVar(&o.Dir, "dir", "", "`FOLDER` to write blocks to, each synced before it is answered (default none)")
	f.Var((*ui.Size)(&o.Ring), "ring", "size of the file for the blocks, which is a ring")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if o.Block < 1 || o.Block > maxBenchBlock || o.Ring < o.Block {
			return fault.Invalidf("--block must be 1 byte to 1MiB, and at most --ring")
		}
		return bench.Serve(cmd.Context(), o, a.Out)
	}
	return cmd
}

// Host returns the parts of this program that benchmarks use. w chooses the transport of records.
func Host(a *ui.App, w ui.TransportFlags) (bench.Host, error) {
	self, err := os.Executable()
	if err != nil {
		return bench.Host{}, fmt.Errorf("find this program: %w", err)
	}
	return bench.Host{
		Version: a.Build.Version,
		Note:    func(format string, args ...any) { ui.Note(a.Err, format, args...) },
		Program: func(args ...string) *exec.Cmd {
			cmd := exec.Command(self, args...)
			cmd.Env = ui.WithoutSettings(os.Environ())
			if w.Spin.TCP > 0 {
				cmd.Env = append(cmd.Env, "GRAVEN_TCP_SPIN="+w.Spin.TCP.String()) // for the agents, too
			}
			return cmd
		},
		Connect: func(endpoints string) (bench.Logs, error) {
			to := &ui.App{Streams: a.Streams, Credentials: a.Credentials, Endpoints: endpoints}
			api, err := to.Client()
			if err != nil {
				return nil, err
			}
			daemons, err := to.Daemons(w)
			return &benchLogs{api: api, daemons: daemons}, err
		},
	}, nil
}

// benchLogs are the logs of the cluster that a benchmark uses.
type benchLogs struct {
	api     *openapi.ClientWithResponses
	daemons *sdk.Daemons
}

// Create implements bench.Logs.
func (l *benchLogs) Create(ctx context.Context, r openapi.CreateLogRequest) error {
	_, err := apicall.Checked(l.api.CreateLogWithResponse(ctx, &openapi.CreateLogParams{}, r))
	return err
}

// Open implements bench.Logs.
func (l *benchLogs) Open(ctx context.Context, name string) (*replog.Writer, error) {
	return l.open(ctx, replog.OpenRequest{Log: name})
}

// TakeOver implements bench.Logs.
func (l *benchLogs) TakeOver(ctx context.Context, name string) (*replog.Writer, error) {
	return l.open(ctx, replog.OpenRequest{Log: name, Takeover: true})
}

func (l *benchLogs) open(ctx context.Context, r replog.OpenRequest) (*replog.Writer, error) {
	return replog.Open(ctx, l.daemons.Control(l.api, "bench log"), r, l.daemons.Options(replog.Options{WaitForSpace: true}))
}

// Delete implements bench.Logs.
func (l *benchLogs) Delete(ctx context.Context, name string) error {
	return ui.RemoveLog(ctx, l.api, name)
}
