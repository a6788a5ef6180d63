package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
)

// FailoverOptions are those of Failover.
type FailoverOptions struct {
	Host       Host
	Media      []string
	Durability string
	// Ring is the capacity of the log, which is full when its writer is killed.
	Ring   int64
	Rounds int
	Dir    string
}

// FailoverResult has the median of each phase, in seconds.
type FailoverResult struct {
	Version string         `json:"version"`
	CPUs    int            `json:"cpus"`
	Ring    int64          `json:"capacity_bytes"`
	Rounds  int            `json:"rounds"`
	Items   []FailoverItem `json:"items"`
}

// FailoverItem has the phases of a failover on one medium, from the SIGKILL of the old writer to the first committed
// append of its successor.
type FailoverItem struct {
	Media   string  `json:"media"`
	Grant   float64 `json:"grant_seconds"`   // the control plane hands out the next epoch
	Recover float64 `json:"recover_seconds"` // the replicas are fenced, and a log is chosen
	Load    float64 `json:"load_seconds"`    // its records are read
	Align   float64 `json:"align_seconds"`   // an ack quorum agrees
	Append  float64 `json:"append_seconds"`
	Total   float64 `json:"total_seconds"`
}

// Failover measures how long a log can't be written when its writer is killed and another one takes over at once.
func Failover(ctx context.Context, o FailoverOptions) (*FailoverResult, error) {
	r := &FailoverResult{Version: o.Host.Version, CPUs: runtime.NumCPU(), Ring: o.Ring, Rounds: o.Rounds}
	for _, media := range o.Media {
		item, err := o.measure(ctx, media)
		if err != nil {
			return nil, fmt.Errorf("media %s: %w", media, err)
		}
		r.Items = append(r.Items, *item)
	}
	return r, nil
}

func (o *FailoverOptions) measure(ctx context.Context, media string) (_ *FailoverItem, err error) {
	b := &bench{
		Options: &Options{Host: o.Host, Media: []string{media}, Durability: o.Durability, Replicas: 3, Ack: 2}, media: media, room: o.Ring,
	}
	if b.dir, err = os.MkdirTemp(o.Dir, "graven-bench-"); err != nil {
		return nil, fmt.Errorf("--dir: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	c, err := b.startCluster(ctx)
	if err != nil {
		return nil, err
	}
	defer stop(c.dev)
	logs, err := o.Host.Connect(c.api)
	if err != nil {
		return nil, err
	}
	err = logs.Create(ctx, openapi.CreateLogRequest{
		Name: "failover", Replicas: 3, AckQuorum: 2, CapacityBytes: o.Ring, Placement: openapi.PlacementRules{Media: openapi.Media(c.media)},
	})
	if err != nil {
		return nil, err
	}
	all := make([]FailoverItem, o.Rounds)
	for i := range all {
		if all[i], err = o.once(ctx, c.api, logs); err != nil {
			return nil, err
		}
		o.Host.Note("media %s: round %d of %d done", media, i+1, o.Rounds)
	}
	of := func(get func(i *FailoverItem) float64) float64 {
		return median(len(all), func(i int) float64 { return get(&all[i]) })
	}
	return &FailoverItem{
		Media: media, Grant: of(func(i *FailoverItem) float64 { return i.Grant }), Recover: of(func(i *FailoverItem) float64 { return i.Recover }),
		Load: of(func(i *FailoverItem) float64 { return i.Load }), Align: of(func(i *FailoverItem) float64 { return i.Align }),
		Append: of(func(i *FailoverItem) float64 { return i.Append }), Total: of(func(i *FailoverItem) float64 { return i.Total }),
	}, nil
}

// once fills the log with a writer in a process of its own, kills it, and takes over.
func (o *FailoverOptions) once(ctx context.Context, api string, logs Logs) (FailoverItem, error) {
	none := FailoverItem{}
	cmd := o.Host.Program("log", "append", "failover", "-", "--trim", "--api", api, "--progress", "none", "--block", strconv.Itoa(256<<10))
	in := &endless{full: make(chan struct{}), left: 2 * o.Ring}
	var out bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = in, &out, &out
	cmd.WaitDelay = time.Second
	writer, err := subprocess.Start(cmd, syscall.SIGKILL)
	if err != nil {
		return none, err
	}
	select {
	case <-in.full:
	case <-writer.Done():
		return none, fmt.Errorf("the writer has ended: %s", &out)
	case <-ctx.Done():
		stopWriter(writer)
		return none, context.Cause(ctx)
	}
	begun := time.Now()
	stopWriter(writer)
	w, err := logs.TakeOver(ctx, "failover")
	if err != nil {
		return none, err
	}
	opened := time.Now()
	// The ring is full of what the old writer had not trimmed: the first append needs room.
	if err := w.Trim(w.Commit()); err != nil {
		return none, errors.Join(err, w.Close())
	}
	if _, err := w.Append(ctx, format.Record{Payload: make([]byte, 4<<10)}); err != nil {
		return none, errors.Join(err, w.Close())
	}
	end, t := time.Now(), w.OpenTimes()
	return FailoverItem{
		Grant: t.Grant.Seconds(), Recover: t.Recover.Seconds(), Load: t.Load.Seconds(), Align: t.Align.Seconds(),
		Append: end.Sub(opened).Seconds(), Total: end.Sub(begun).Seconds(),
	}, w.Close()
}

func stopWriter(p *subprocess.Process) {
	_ = p.Signal(syscall.SIGKILL) // it may have ended
	<-p.Done()
}

// endless is an input without an end. It says when so much was read that the log is full.
type endless struct {
	full chan struct{}
	left int64
	done atomic.Bool
}

// Read implements [io.Reader].
func (e *endless) Read(p []byte) (int, error) {
	clear(p)
	if e.left -= int64(len(p)); e.left <= 0 && !e.done.Swap(true) {
		close(e.full)
	}
	return len(p), nil
}
