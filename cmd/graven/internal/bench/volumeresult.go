package bench

import (
	"cmp"
	"runtime"
	"slices"
	"time"
)

// The subjects beside a volume, by their names in the JSON.
const (
	subjectVolume = "volume"
	subjectNull   = "nbdkit null"
	subjectDisk   = "nbdkit file"
	subjectPuts   = "objects"
)

// VolumeResult is what Volume has measured.
type VolumeResult struct {
	Version  string           `json:"version"`
	CPUs     int              `json:"cpus"`
	Block    int64            `json:"block_bytes"`
	Size     int64            `json:"size_bytes"`
	Ring     int64            `json:"log_capacity_bytes"`
	Store    string           `json:"store"`
	Replicas int              `json:"replicas"`
	Ack      int              `json:"ack_quorum"`
	Rounds   int              `json:"rounds"`
	Seconds  float64          `json:"seconds_per_measurement"`
	Items    []*VolumeItem    `json:"items"`
	Gateways []*VolumeGateway `json:"gateways"`
}

// VolumeItem has the figures of one kind of work.
type VolumeItem struct {
	Media    string          `json:"media"`
	What     string          `json:"what"`
	Client   string          `json:"client"`
	Depth    int             `json:"depth"`
	Block    int64           `json:"block_bytes"`
	Subjects []*VolumeFigure `json:"subjects"`
	Ratio    VolumeRatio     `json:"ratio"`

	rounds map[string][]VolumeFigure
}

// VolumeFigure is a measurement of a subject, or the median of several. What was not measured is absent.
type VolumeFigure struct {
	Name string  `json:"name"`
	Rate float64 `json:"ops_per_second"`
	P50  float64 `json:"p50_seconds,omitempty"`
	P999 float64 `json:"p999_seconds,omitempty"`
	Max  float64 `json:"max_seconds,omitempty"` // of all rounds
	CPU  float64 `json:"cpu_seconds_per_op,omitempty"`
}

// time is how long a request takes, at depth 1.
func (f *VolumeFigure) time() float64 { return cmp.Or(f.P50, 1/f.Rate) }

// VolumeRatio compares the volume with other subjects: the median over the rounds.
type VolumeRatio struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Aim   float64 `json:"aim"`
	// Time says that times are compared, and Value should be at most Aim. Else it is rates, and at least Aim.
	Time bool `json:"of_times,omitempty"`

	of func(f func(subject string) *VolumeFigure) float64
}

// The ratios. Read-only.
var (
	ratioToLogAndNull = VolumeRatio{Name: "volume/(log+null)", Aim: 1.2, Time: true, of: func(f func(string) *VolumeFigure) float64 {
		return f(subjectVolume).time() / (f(subjectLog).time() + f(subjectNull).time())
	}}
	ratioToLog = VolumeRatio{Name: "volume/log", Aim: 0.8, of: func(f func(string) *VolumeFigure) float64 {
		return f(subjectVolume).Rate / f(subjectLog).Rate
	}}
	ratioToDisk = VolumeRatio{Name: "volume/file", Aim: 1, of: func(f func(string) *VolumeFigure) float64 {
		return f(subjectVolume).Rate / f(subjectDisk).Rate
	}}
	ratioToSlower = VolumeRatio{Name: "volume/slower", Aim: 0.9, of: func(f func(string) *VolumeFigure) float64 {
		return f(subjectVolume).Rate / min(f(subjectLog).Rate, f(subjectPuts).Rate)
	}}
)

// VolumeGateway is how gateways on a medium have done.
type VolumeGateway struct {
	Media string `json:"media"`
	// Memory is the most that one has had, in bytes.
	Memory int64 `json:"peak_resident_bytes"`
	// Open is the longest time from the SIGKILL of one until the next has served.
	Open float64 `json:"open_after_kill_seconds"`
}

func newVolumeResult(o *VolumeOptions) *VolumeResult {
	return &VolumeResult{
		Version: o.Host.Version, CPUs: runtime.NumCPU(), Block: volumeBlock, Size: o.Size, Ring: o.Ring, Store: o.Store,
		Replicas: o.Replicas, Ack: o.Ack, Rounds: o.Rounds, Seconds: o.Duration.Seconds(),
	}
}

func (r *VolumeResult) item(media, what string, w *volumeWork, ratio VolumeRatio) *VolumeItem {
	i := &VolumeItem{Media: media, What: what, Client: cmp.Or(w.client, ClientFio), Depth: w.depth, Block: w.block(), Ratio: ratio, rounds: map[string][]VolumeFigure{}}
	r.Items = append(r.Items, i)
	return i
}

func (r *VolumeResult) addGateway(media string, memory int64, open time.Duration) {
	i := slices.IndexFunc(r.Gateways, func(g *VolumeGateway) bool { return g.Media == media })
	if i < 0 {
		i = len(r.Gateways)
		r.Gateways = append(r.Gateways, &VolumeGateway{Media: media})
	}
	g := r.Gateways[i]
	g.Memory, g.Open = max(g.Memory, memory), max(g.Open, open.Seconds())
}

// lastRate returns the rate at which a subject has last done such work, with any client.
func (r *VolumeResult) lastRate(media string, w *volumeWork, subject string) float64 {
	rate := 0.0
	for _, i := range r.Items {
		if n := len(i.rounds[subject]); n > 0 && i.Media == media && i.Depth == w.depth {
			rate = i.rounds[subject][n-1].Rate
		}
	}
	return rate
}

// add adds one round's measurement of a subject.
func (i *VolumeItem) add(subject string, f *VolumeFigure) {
	i.rounds[subject] = append(i.rounds[subject], *f)
	rounds := i.rounds[subject]
	of := func(get func(f *VolumeFigure) float64) float64 {
		return median(len(rounds), func(round int) float64 { return get(&rounds[round]) })
	}
	at := slices.IndexFunc(i.Subjects, func(f *VolumeFigure) bool { return f.Name == subject })
	if at < 0 {
		at = len(i.Subjects)
		i.Subjects = append(i.Subjects, &VolumeFigure{Name: subject})
	}
	m := i.Subjects[at]
	m.Rate, m.P50, m.P999, m.CPU = of(func(f *VolumeFigure) float64 { return f.Rate }), of(func(f *VolumeFigure) float64 { return f.P50 }),
		of(func(f *VolumeFigure) float64 { return f.P999 }), of(func(f *VolumeFigure) float64 { return f.CPU })
	m.Max = max(m.Max, f.Max)
}

// compare computes the ratio, when all subjects have been measured equally often.
func (i *VolumeItem) compare() {
	i.Ratio.Value = median(len(i.rounds[subjectVolume]), func(round int) float64 {
		return i.Ratio.of(func(subject string) *VolumeFigure { return &i.rounds[subject][round] })
	})
}
