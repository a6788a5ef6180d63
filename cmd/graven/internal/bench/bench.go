package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
)

// Host is what the program provides to its benchmarks.
type Host struct {
	// Version is the program's.
	Version string
	// Note tells the user how far a benchmark is.
	Note func(format string, args ...any)
	// Program returns a command that runs the program with these arguments, and without
	// settings from the environment.
	Program func(args ...string) *exec.Cmd
	// Connect returns the logs of the cluster whose API has these endpoints.
	Connect func(endpoints string) (Logs, error)
}

// Logs are the logs of a cluster.
type Logs interface {
	Create(ctx context.Context, r openapi.CreateLogRequest) error
	Open(ctx context.Context, name string) (*replog.Writer, error)
	// TakeOver opens a log that another writer may have open.
	TakeOver(ctx context.Context, name string) (*replog.Writer, error)
	Delete(ctx context.Context, name string) error
}

// Options are those of Log and Fabric.
type Options struct {
	// Host is required.
	Host Host
	// Media are measured one after the other: volatile, file or pmem.
	Media []string
	// Durability is that of pools on pmem.
	Durability string
	// Depths are how many operations are under way at a time, measured one after the other.
	Depths []int
	// Block is the payload of an operation, in bytes.
	Block int64
	// Replicas each have a process. An operation waits for Ack of them.
	Replicas, Ack int
	// Rounds is how often each subject is measured, for Duration.
	Rounds   int
	Duration time.Duration
	// Dir is the folder for temporary files, or "" for the system's.
	Dir string
	// Endpoints are those of a running cluster that Log measures, or "" to start one.
	Endpoints string
}

// The media, by their names in the API.
const (
	mediaVolatile = string(openapi.MediaVolatile)
	mediaFile     = string(openapi.MediaFile)
	mediaPMem     = string(openapi.MediaPmem)
)

// ring returns the log's capacity, and the length of the bare exchange's files, in bytes. The
// operations under way fit into it several times.
func (o *Options) ring() int64 {
	deepest := 0
	for _, d := range o.Depths {
		deepest = max(deepest, d)
	}
	const least, step = 64 << 20, 1 << 20
	need := 4 * int64(deepest) * (o.Block + 4<<10)
	return max(least, (need+step-1)/step*step)
}

// Log measures appends to a log, and the bare exchange beside them.
func Log(ctx context.Context, o Options) (*Result, error) { return measureMedia(ctx, &o, true) }

// Fabric measures the bare exchange alone.
func Fabric(ctx context.Context, o Options) (*Result, error) { return measureMedia(ctx, &o, false) }

func measureMedia(ctx context.Context, o *Options, log bool) (*Result, error) {
	r := newResult(o)
	for _, media := range o.Media {
		b := &bench{Options: o, media: media}
		if err := b.run(ctx, r, log); err != nil {
			return nil, fmt.Errorf("media %s: %w", media, err)
		}
	}
	return r, nil
}

// bench measures one medium.
type bench struct {
	*Options
	media string
	dir   string // for temporary files
	room  int64  // in each pool for other logs, in bytes
}

// run measures every depth in every round.
func (b *bench) run(ctx context.Context, r *Result, log bool) (err error) {
	if b.dir, err = os.MkdirTemp(b.Dir, "graven-bench-"); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	var subjects []*Subject
	defer func() {
		for _, s := range subjects {
			s.Close()
		}
	}()
	fabric, err := b.startFabric(ctx)
	if err != nil {
		return err
	}
	subjects = append(subjects, fabric)
	if log {
		s, err := b.startLog(ctx)
		if err != nil {
			return err
		}
		subjects = append(subjects, s)
	}
	for _, s := range subjects {
		if err := b.warm(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return b.rounds(ctx, r, subjects)
}

// warm fills the ring once, so that no measurement touches a page for the first time.
func (b *bench) warm(ctx context.Context, s *Subject) error {
	lap := int(b.ring() / (b.Block + 64))
	_, err := drive(ctx, s.pipe, 32, math.MaxInt64, lap)
	return err
}

func (b *bench) rounds(ctx context.Context, r *Result, subjects []*Subject) error {
	for round := range b.Rounds {
		for _, depth := range b.Depths {
			for i := range subjects {
				s := subjects[(i+round)%len(subjects)] // the first one may be slowed by what ran before
				m, err := s.Measure(ctx, depth, b.Duration, 0)
				if err != nil {
					return fmt.Errorf("%s at depth %d: %w", s.name, depth, err)
				}
				item := r.item(b.media, depth)
				item.Via = cmp.Or(s.via, item.Via)
				item.add(s.name, m)
			}
		}
		b.Host.Note("media %s: round %d of %d done", b.media, round+1, b.Rounds)
	}
	return nil
}

// StartLog starts a cluster on the first medium of the options, with its files in their folder,
// and opens a log in it. It is for Go benchmarks; the caller closes the subject.
func StartLog(ctx context.Context, o Options) (*Subject, error) {
	b := &bench{Options: &o, media: o.Media[0], dir: o.Dir}
	s, err := b.startLog(ctx)
	if err != nil {
		return nil, err
	}
	if err := b.warm(ctx, s); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}
