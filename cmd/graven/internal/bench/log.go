package bench

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog"
)

// logPipe appends to a log and trims what is committed, so that the ring never fills.
type logPipe struct {
	w       *replog.Writer
	payload []byte
	tickets []*replog.Ticket // under way, the oldest first
	end     uint64           // LSN below which all is committed
	trimmed uint64
	step    uint64 // bytes between two trims
}

func (l *logPipe) submit(ctx context.Context) error {
	t, err := l.w.Submit(ctx, format.Record{Payload: l.payload})
	if err == nil {
		l.tickets = append(l.tickets, t)
	}
	return err
}

func (l *logPipe) await(ctx context.Context) (int, error) {
	if err := l.tickets[0].Wait(ctx); err != nil {
		return 0, err
	}
	n := 1
	for n < len(l.tickets) && finished(l.tickets[n]) {
		n++
	}
	l.end = l.tickets[n-1].End
	l.tickets = l.tickets[:copy(l.tickets, l.tickets[n:])]
	if l.end-l.trimmed < l.step {
		return n, nil
	}
	l.trimmed = l.end
	return n, l.w.Trim(l.end)
}

// finished reports whether an append is committed. If it has failed, await returns the error once the ticket is the
// oldest.
func finished(t *replog.Ticket) bool {
	done, err := t.Finished()
	return done && err == nil
}

// startLog opens a new log, in the running cluster that the options name or in one of its own.
func (b *bench) startLog(ctx context.Context) (_ *Subject, err error) {
	s := &Subject{name: subjectLog}
	var closers []func()
	s.close = func() {
		for i := len(closers) - 1; i >= 0; i-- {
			closers[i]()
		}
	}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	endpoints, media := b.Endpoints, b.media
	if endpoints == "" {
		c, err := b.startCluster(ctx)
		if err != nil {
			return nil, err
		}
		closers = append(closers, func() { stop(c.dev) })
		endpoints, media = c.api, c.media
		s.pids = append(c.agents, os.Getpid())
	}
	logs, err := b.Host.Connect(endpoints)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("bench-%d", os.Getpid())
	err = logs.Create(ctx, openapi.CreateLogRequest{
		Name: name, Replicas: int32(b.Replicas), AckQuorum: int32(b.Ack), CapacityBytes: b.ring(),
		Placement: openapi.PlacementRules{Media: openapi.Media(media)},
	})
	if err != nil {
		return nil, err
	}
	if b.Endpoints != "" {
		closers = append(closers, func() { b.deleteLog(ctx, logs, name) })
	}
	w, err := logs.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	closers = append(closers, func() { b.closeWriter(w) })
	if err := w.Settle(ctx); err != nil {
		return nil, err
	}
	s.via = transports(w.Routes())
	s.pipe = &logPipe{
		w: w, payload: bytes.Repeat([]byte{0xa5}, int(b.Block)),
		trimmed: w.TrimLSN(), step: w.Grant().Capacity / 8,
	}
	return s, nil
}

// transports names the transports by which replicas are written.
func transports(routes []replog.ReplicaRoute) string {
	var names []string
	for _, r := range routes {
		if r.Transport != "" && !slices.Contains(names, r.Transport) {
			names = append(names, r.Transport)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " and ")
}

// deleteLog deletes the log from a running cluster, after an interrupt too.
func (b *bench) deleteLog(ctx context.Context, logs Logs, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	if err := logs.Delete(ctx, name); err != nil {
		b.Host.Note("note: log %s was not deleted: %v", name, err)
	}
}

func (b *bench) closeWriter(w *replog.Writer) {
	if err := w.Close(); err != nil {
		b.Host.Note("note: %v; the writer's lease will expire", err)
	}
}

// cluster is a cluster of the benchmark's own.
type cluster struct {
	dev    *process
	api    string
	media  string // of the pools, as `graven dev` has found it
	agents []int  // their process IDs
}

// startCluster runs `graven dev` and reads addresses and process IDs from its output.
func (b *bench) startCluster(ctx context.Context) (*cluster, error) {
	pool := strconv.FormatInt(b.ring()+b.room+64<<20, 10)
	args := []string{
		"dev", "--data", filepath.Join(b.dir, "cluster"), "--api", "127.0.0.1:0",
		"--daemons", strconv.Itoa(b.Replicas), "--media", b.media, "--pool-size", pool,
	}
	if b.media == mediaPMem {
		args = append(args, "--durability", b.Durability)
	}
	dev, err := b.Host.start(ctx, args...)
	if err != nil {
		return nil, err
	}
	c := &cluster{dev: dev}
	for c.api == "" {
		m, err := dev.await(ctx, `^(?:d\d+ +pid (\d+) |ready (\S+).*, media (\w+))`)
		if err != nil {
			stop(dev)
			return nil, err
		}
		if c.api, c.media = m[2], m[3]; c.api == "" {
			pid, err := strconv.Atoi(m[1])
			if err != nil {
				stop(dev)
				return nil, fmt.Errorf("process ID of an agent: %w", err)
			}
			c.agents = append(c.agents, pid)
		}
	}
	return c, nil
}
