package bench

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// pipe carries operations in order. One goroutine uses it.
type pipe interface {
	// submit starts an operation.
	submit(ctx context.Context) error
	// await waits until the oldest operation is done. It returns how many operations are done
	// that it has not counted before, the oldest first.
	await(ctx context.Context) (int, error)
}

// Subject is something that is measured: a pipe and the processes behind it.
type Subject struct {
	name  string
	pipe  pipe
	via   string // how a log's replicas are written
	pids  []int  // this process and those that work for it; empty if they are not known
	close func()
}

// Close ends the subject's processes.
func (s *Subject) Close() { s.close() }

// Sample is one measurement.
type Sample struct {
	Ops     int
	Elapsed time.Duration
	CPU     time.Duration // of all processes; 0 if they are not known
	Latency Histogram
}

// Measure keeps depth operations under way for the duration or, unless limit is 0, until as many
// are done.
func (s *Subject) Measure(ctx context.Context, depth int, d time.Duration, limit int) (*Sample, error) {
	runtime.GC() // the garbage of earlier measurements must not count
	before, err := cpuTime(s.pids)
	if err != nil {
		return nil, err
	}
	m, err := drive(ctx, s.pipe, depth, d, limit)
	if err != nil {
		return nil, err
	}
	after, err := cpuTime(s.pids)
	m.CPU = after - before
	return m, err
}

// drive keeps depth operations under way until the duration has passed or, unless limit is 0, as
// many have started; then it waits for those under way. An operation's latency lasts from its
// submit until drive has seen that it is done.
func drive(ctx context.Context, l pipe, depth int, d time.Duration, limit int) (*Sample, error) {
	m := &Sample{}
	begun := make([]time.Time, depth)
	sent := 0
	start := time.Now()
	for now := start; ; {
		for sent-m.Ops < depth && now.Sub(start) < d && (limit == 0 || sent < limit) {
			begun[sent%depth] = time.Now()
			if err := l.submit(ctx); err != nil {
				return nil, err
			}
			sent++
		}
		if m.Ops == sent {
			m.Elapsed = now.Sub(start)
			return m, nil
		}
		n, err := l.await(ctx)
		if err != nil {
			return nil, err
		}
		now = time.Now()
		for range n {
			m.Latency.Add(now.Sub(begun[m.Ops%depth]))
			m.Ops++
		}
	}
}

// cpuTime returns the user and system time of processes, in nanoseconds: the kernel keeps a clock
// for each process.
func cpuTime(pids []int) (time.Duration, error) {
	var sum time.Duration
	for _, pid := range pids {
		var ts unix.Timespec
		clock := int32(^pid)<<3 | 2 // as clock_getcpuclockid(3) makes it
		if err := unix.ClockGettime(clock, &ts); err != nil {
			return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
		}
		sum += time.Duration(ts.Nano())
	}
	return sum, nil
}
