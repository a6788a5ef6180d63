package main

import (
	"fmt"
	"strconv"

	"github.com/gravenio/graven/internal/bench"
)

// showBench prints the result of `bench log` or `bench fabric`.
func (a *app) showBench(r *bench.Result, err error) error {
	if err != nil {
		return err
	}
	return a.showValue(r, func(t *table) { benchRows(t, r) })
}

func benchRows(t *table, r *bench.Result) {
	fmt.Fprintf(t.w, "%s blocks, %d replicas, %d acknowledge; %d CPUs; medians of %d rounds of %v\n\n",
		humanSize(r.Block), r.Replicas, r.Ack, r.CPUs, r.Rounds, seconds(r.Seconds))
	t.row("MEDIA", "DEPTH", "", "OPS/S", "P50", "P99", "CPU/OP")
	for _, i := range r.Items {
		figure := func(name string, f *bench.Figure) {
			if f == nil {
				return
			}
			cpu := ""
			if f.CPU > 0 {
				cpu = spell(f.CPU)
			}
			t.row(i.Media, i.Depth, name, rate(f.Rate), spell(f.P50), spell(f.P99), cpu)
		}
		figure("log by "+i.Via, i.Log)
		figure("fabric", i.Fabric)
		if i.Ratio != nil {
			t.row(i.Media, i.Depth, "log/fabric", times(i.Ratio.Rate), times(i.Ratio.P50), times(i.Ratio.P99), times(i.Ratio.CPU))
		}
	}
}

func benchPMemRows(t *table, r *bench.PMemResult) {
	fmt.Fprintf(t.w, "%s rings; %d CPUs; medians of %d rounds of %v\n", humanSize(r.Ring), r.CPUs, r.Rounds, seconds(r.Seconds))
	for _, n := range r.Notes {
		fmt.Fprintf(t.w, "note: %s\n", n)
	}
	said := map[string]bool{}
	for _, i := range r.Items {
		if i.Missing != "" && !said[i.Missing] {
			said[i.Missing] = true
			fmt.Fprintf(t.w, "missing: %s\n", i.Missing)
		}
	}
	fmt.Fprintln(t.w)
	t.row("MEDIA", "WHAT", "SIZE", "BY", "", "OPS/S", "TIME/OP", "BYTES/S")
	for _, i := range r.Items {
		row := func(name string, figures ...any) {
			t.row(append([]any{i.Media, i.What, humanSize(i.Size), i.Appenders, name}, figures...)...)
		}
		figure := func(name string, f *bench.PMemFigure) {
			if f != nil {
				row(name, rate(f.Rate), spell(f.Time), humanSize(int64(f.Bytes)))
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

func benchAPIRows(t *table, r *bench.APIResult) {
	fmt.Fprintf(t.w, "%d daemons, %d logs; %d CPUs\n\n", r.Daemons, r.Logs, r.CPUs)
	t.row("CALL", "CALLS", "CALLS/S", "P50", "P99", "CPU/CALL")
	for _, i := range r.Items {
		t.row(i.Call, i.Calls, rate(i.Rate), spell(i.P50), spell(i.P99), spell(i.CPU))
	}
}

func rate(perSecond float64) string { return strconv.FormatFloat(perSecond, 'f', 0, 64) }

func times(ratio float64) string {
	if ratio == 0 {
		return ""
	}
	return strconv.FormatFloat(ratio, 'f', 2, 64) + "x"
}
