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

func benchPMemRows(t *ui.Table, r *bench.PMemResult) {
	fmt.Fprintf(t, "%s rings; %d CPUs; medians of %d rounds of %v\n", words.Size(r.Ring), r.CPUs, r.Rounds, ui.Seconds(r.Seconds))
	for _, n := range r.Notes {
		fmt.Fprintf(t, "note: %s\n", n)
	}
	said := map[string]bool{}
	for _, i := range r.Items {
		if i.Missing != "" && !said[i.Missing] {
			said[i.Missing] = true
			fmt.Fprintf(t, "missing: %s\n", i.Missing)
		}
	}
	fmt.Fprintln(t)
	t.Row("MEDIA", "WHAT", "SIZE", "BY", "", "OPS/S", "TIME/OP", "BYTES/S")
	for _, i := range r.Items {
		row := func(name string, figures ...any) {
			t.Row(append([]any{i.Media, i.What, words.Size(i.Size), i.Appenders, name}, figures...)...)
		}
		figure := func(name string, f *bench.PMemFigure) {
			if f != nil {
				row(name, rate(f.Rate), ui.SecondsText(f.Time), words.Size(int64(f.Bytes)))
			}
		}
		figure("graven", i.Graven)
		figure(i.Beside, i.Baseline)
		switch {
		case i.Ratio != nil:
			row("graven/"+i.Beside, times(i.Ratio.Rate), times(i.Ratio.Time), times(i.Ratio.Bytes))
		case i.Missing != "":
			row(i.Beside, "missing", "", "")
		}
		if i.Scale > 0 {
			row("many/one", times(i.Scale), "", "")
		}
	}
}

func benchAPIRows(t *ui.Table, r *bench.APIResult) {
	fmt.Fprintf(t, "%d daemons, %d logs; %d CPUs\n\n", r.Daemons, r.Logs, r.CPUs)
	t.Row("CALL", "CALLS", "CALLS/S", "P50", "P99", "CPU/CALL")
	for _, i := range r.Items {
		t.Row(i.Call, i.Calls, rate(i.Rate), ui.SecondsText(i.P50), ui.SecondsText(i.P99), ui.SecondsText(i.CPU))
	}
	if r.Volumes > 0 {
		fmt.Fprintf(t, "\n%d volumes; %d leases were lost; etcd has %s\n", r.Volumes, r.LostLeases, words.Size(r.EtcdBytes))
	}
}

func rate(perSecond float64) string { return strconv.FormatFloat(perSecond, 'f', 0, 64) }

func times(ratio float64) string {
	if ratio == 0 {
		return ""
	}
	return strconv.FormatFloat(ratio, 'f', 2, 64) + "x"
}
