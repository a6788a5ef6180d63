package main

import (
	"fmt"
	"runtime"
	"slices"

	"github.com/gravenio/graven/internal/release"
)

// PMemResult is what PMem has measured.
type PMemResult struct {
	Version string
	CPUs    int
	Rounds  int
	Seconds float64
	Ring    int64
	Notes   []string
	Items   []*PMemItem
}

// PMemItem has the figures of one case on one medium.
type PMemItem struct {
	Media     string
	What      string // append, one log, batch, scan or open
	Size      int64
	Appenders int

	Graven   *PMemFigure
	Beside   string // libpmem, fio or crc32c
	Baseline *PMemFigure
	Missing  string // why there is no baseline
	Ratio    *PMemRatio
	Scale    float64 // records a second over those of one appender

	figures map[string][]PMemFigure // of each round
}

// PMemFigure is one measurement, or the median of several.
type PMemFigure struct {
	Rate  float64
	Time  float64 // elapsed over operations, of all appenders
	Bytes float64
}

// PMemRatio is graven's figures over the baseline's, each the median over the
// rounds.
type PMemRatio struct {
	Rate  float64
	Time  float64
	Bytes float64
}

func newPMemResult(o *PMemOptions) *PMemResult {
	return &PMemResult{
		Version: release.Version(), CPUs: runtime.NumCPU(), Rounds: o.Rounds,
		Seconds: o.Duration.Seconds(), Ring: o.Ring,
	}
}

// name describes the case in errors.
func (i *PMemItem) name() string {
	return fmt.Sprintf("media %s: %s of %d bytes by %d", i.Media, i.What, i.Size, i.Appenders)
}

// add adds one round's measurement.
func (i *PMemItem) add(name string, w work) {
	s := w.elapsed.Seconds()
	i.figures[name] = append(i.figures[name], PMemFigure{Rate: float64(w.ops) / s, Time: s / float64(w.ops), Bytes: float64(w.bytes) / s})
	graven, beside := i.figures[subjectGraven], i.figures[i.Beside]
	i.Graven, i.Baseline = medianPMem(graven), medianPMem(beside)
	n := min(len(graven), len(beside))
	if n == 0 {
		return
	}
	ratio := func(of func(f *PMemFigure) float64) float64 {
		return median(n, func(round int) float64 { return of(&graven[round]) / of(&beside[round]) })
	}
	i.Ratio = &PMemRatio{Rate: ratio(pmemRateOf), Time: ratio(pmemTimeOf), Bytes: ratio(pmemBytesOf)}
}

func pmemRateOf(f *PMemFigure) float64  { return f.Rate }
func pmemTimeOf(f *PMemFigure) float64  { return f.Time }
func pmemBytesOf(f *PMemFigure) float64 { return f.Bytes }

// medianPMem returns the median of each figure.
func medianPMem(rounds []PMemFigure) *PMemFigure {
	if len(rounds) == 0 {
		return nil
	}
	of := func(get func(f *PMemFigure) float64) float64 {
		return median(len(rounds), func(round int) float64 { return get(&rounds[round]) })
	}
	return &PMemFigure{Rate: of(pmemRateOf), Time: of(pmemTimeOf), Bytes: of(pmemBytesOf)}
}

// scale compares the rate of many appenders with that of one.
func (r *PMemResult) scale() {
	for _, many := range r.Items {
		for _, one := range r.Items {
			if many.Appenders > 1 && one.Appenders == 1 && one.What == pmemAppend && one.Media == many.Media && one.Size == many.Size && one.Graven != nil && many.Graven != nil {
				many.Scale = many.Graven.Rate / one.Graven.Rate
			}
		}
	}
}

func median(n int, value func(i int) float64) float64 {
	values := make([]float64, n)
	for i := range values {
		values[i] = value(i)
	}
	slices.Sort(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}
