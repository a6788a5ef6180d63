package benchcmd

import (
	"fmt"
	"strconv"

	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
)

// showBench prints the result of `bench log` or `bench fabric`.
func showBench(a *ui.App, r *bench.Result, err error) error {
	if err != nil {
		return err
	}
	return a.ShowValue(r, func(t *ui.Table) { benchRows(t, r) })
}

func benchRows(t *ui.Table, r *bench.Result) {
	fmt.Fprintf(t, "%s blocks, %d replicas, %d acknowledge; %d CPUs; medians of %d rounds of %v\n\n",
		words.Size(r.Block), r.Replicas, r.Ack, r.CPUs, r.Rounds, ui.Seconds(r.Seconds))
	t.Row("MEDIA", "DEPTH", "", "OPS/S", "P50", "P99", "CPU/OP")
	for _, i := range r.Items {
		figure := func(name string, f *bench.Figure) {
			if f == nil {
				return
			}
			cpu := ""
			if f.CPU > 0 {
				cpu = ui.SecondsText(f.CPU)
			}
			t.Row(i.Media, i.Depth, name, rate(f.Rate), ui.SecondsText(f.P50), ui.SecondsText(f.P99), cpu)
		}
		figure("log by "+i.Via, i.Log)
		figure("fabric", i.Fabric)
		if i.Ratio != nil {
			t.Row(i.Media, i.Depth, "log/fabric", times(i.Ratio.Rate), times(i.Ratio.P50), times(i.Ratio.P99), times(i.Ratio.CPU))
		}
	}
}

func rate(perSecond float64) string { return strconv.FormatFloat(perSecond, 'f', 0, 64) }

func times(ratio float64) string {
	if ratio == 0 {
		return ""
	}
	return strconv.FormatFloat(ratio, 'f', 2, 64) + "x"
}
