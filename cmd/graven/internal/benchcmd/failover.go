package benchcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

func newBenchFailover(a *ui.App) *cobra.Command {
	o := bench.FailoverOptions{Ring: 64 << 20}
	cmd := &cobra.Command{
		Use:   "failover",
		Short: "Measure how long a log can't be written when its writer dies",
		Long: `Kill the writer of a full log and take over at once: how long does it take until
the next writer has committed its first record? The command starts a cluster
and removes it afterwards.`,
		Example: `  graven bench failover
  graven bench failover --capacity 256MiB --media file --rounds 9`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.Var((*ui.Size)(&o.Ring), "capacity", "size of the log's ring")
	f.StringSliceVar(&o.Media, "media", []string{agent.MediaVolatile, agent.MediaFile}, "`MEDIA` to measure: volatile, file or pmem (needs --dir on persistent memory)")
	ui.DurabilityFlag(f, &o.Durability)
	f.IntVar(&o.Rounds, "rounds", 5, "how often to repeat the measurement")
	f.StringVar(&o.Dir, "dir", "", "`FOLDER` on the disk to measure, for temporary files (default the system's)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if o.Ring < 1<<20 || o.Ring > 16<<30 || o.Ring%4096 != 0 {
			return fault.Invalidf("--capacity is %s: must be a multiple of 4KiB, from 1MiB to 16GiB", words.Size(o.Ring))
		}
		shared := bench.Options{Depths: []int{1}, Block: 4 << 10, Media: o.Media, Durability: o.Durability, Replicas: 3, Rounds: o.Rounds, Duration: 1e9}
		if err := checkBench(&shared); err != nil {
			return err
		}
		var err error
		if o.Host, err = Host(a, ui.TransportFlags{}); err != nil {
			return err
		}
		r, err := bench.Failover(cmd.Context(), o)
		if err != nil {
			return err
		}
		return a.ShowValue(r, func(t *ui.Table) { benchFailoverRows(t, r) })
	}
	return cmd
}

func benchFailoverRows(t *ui.Table, r *bench.FailoverResult) {
	fmt.Fprintf(t, "a log of %s, 3 replicas, 2 acknowledge; %d CPUs; medians of %d rounds\n\n", words.Size(r.Ring), r.CPUs, r.Rounds)
	t.Row("MEDIA", "TOTAL", "GRANT", "RECOVER", "LOAD", "ALIGN", "APPEND")
	for _, i := range r.Items {
		t.Row(i.Media, ui.SecondsText(i.Total), ui.SecondsText(i.Grant), ui.SecondsText(i.Recover), ui.SecondsText(i.Load), ui.SecondsText(i.Align), ui.SecondsText(i.Append))
	}
}
