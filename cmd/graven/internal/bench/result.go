package bench

import (
	"runtime"
	"slices"
)

// The subjects, by their names in the JSON.
const (
	subjectLog    = "log"
	subjectFabric = "fabric"
)

// Result is what Log and Fabric have measured.
type Result struct {
	Version  string  `json:"version"`
	CPUs     int     `json:"cpus"`
	Block    int64   `json:"block_bytes"`
	Replicas int     `json:"replicas"`
	Ack      int     `json:"ack_quorum"`
	Rounds   int     `json:"rounds"`
	Seconds  float64 `json:"seconds_per_measurement"`
	Items    []*Item `json:"items"`
}

// Item has the figures of one medium at one depth.
type Item struct {
	Media  string  `json:"media"`
	Depth  int     `json:"depth"`
	Via    string  `json:"log_via,omitempty"` // how its replicas are written: tcp, verbs, or both
	Log    *Figure `json:"log,omitempty"`
	Fabric *Figure `json:"fabric,omitempty"`
	Ratio  *Ratio  `json:"ratio,omitempty"`

	figures map[string][]Figure // of each round
}

// Figure is one measurement, or the median of several.
type Figure struct {
	Rate float64 `json:"ops_per_second"`
	P50  float64 `json:"p50_seconds"`
	P99  float64 `json:"p99_seconds"`
	CPU  float64 `json:"cpu_seconds_per_op,omitempty"` // absent where it is not known
}

// Ratio is the log's figures over those of the bare exchange, each the
// median over the rounds.
type Ratio struct {
	Rate float64 `json:"ops_per_second"`
	P50  float64 `json:"p50"`
	P99  float64 `json:"p99"`
	CPU  float64 `json:"cpu_per_op,omitempty"`
}

func newResult(o *Options) *Result {
	return &Result{
		Version: o.Host.Version, CPUs: runtime.NumCPU(), Block: o.Block, Replicas: o.Replicas,
		Ack: o.Ack, Rounds: o.Rounds, Seconds: o.Duration.Seconds(),
	}
}

func (r *Result) item(media string, depth int) *Item {
	for _, i := range r.Items {
		if i.Media == media && i.Depth == depth {
			return i
		}
	}
	i := &Item{Media: media, Depth: depth, figures: map[string][]Figure{}}
	r.Items = append(r.Items, i)
	return i
}

// add adds one round's measurement.
func (i *Item) add(name string, m *Sample) {
	f := Figure{
		Rate: float64(m.Ops) / m.Elapsed.Seconds(),
		P50:  m.Latency.Quantile(0.50).Seconds(), P99: m.Latency.Quantile(0.99).Seconds(),
		CPU: m.CPU.Seconds() / float64(m.Ops),
	}
	i.figures[name] = append(i.figures[name], f)
	log, fabric := i.figures[subjectLog], i.figures[subjectFabric]
	i.Log, i.Fabric = medianFigure(log), medianFigure(fabric)
	n := min(len(log), len(fabric))
	if n == 0 {
		return
	}
	ratio := func(of func(f *Figure) float64) float64 {
		return median(n, func(round int) float64 { return of(&log[round]) / of(&fabric[round]) })
	}
	i.Ratio = &Ratio{Rate: ratio(rateOf), P50: ratio(p50Of), P99: ratio(p99Of), CPU: ratio(cpuOf)}
}

func rateOf(f *Figure) float64 { return f.Rate }
func p50Of(f *Figure) float64  { return f.P50 }
func p99Of(f *Figure) float64  { return f.P99 }
func cpuOf(f *Figure) float64  { return f.CPU }

// medianFigure returns the median of each figure.
func medianFigure(rounds []Figure) *Figure {
	if len(rounds) == 0 {
		return nil
	}
	of := func(get func(f *Figure) float64) float64 {
		return median(len(rounds), func(round int) float64 { return get(&rounds[round]) })
	}
	return &Figure{Rate: of(rateOf), P50: of(p50Of), P99: of(p99Of), CPU: of(cpuOf)}
}

// median returns the middle one of n values, or the mean of the two.
func median(n int, value func(i int) float64) float64 {
	values := make([]float64, n)
	for i := range values {
		values[i] = value(i)
	}
	slices.Sort(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}
