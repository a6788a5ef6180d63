package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/subprocess"
)

// drive has depth workers that write one after the other for a while. CPU time is that of this process and pids.
func drive(ctx context.Context, depth int, d time.Duration, pids []int, write func(ctx context.Context, worker int) error) (figures, error) {
	pids = append([]int{os.Getpid()}, pids...)
	before, err := cpuTime(pids)
	if err != nil {
		return figures{}, err
	}
	took := make([][]time.Duration, depth)
	errs := make([]error, depth)
	begun := time.Now()
	var workers sync.WaitGroup
	for i := range depth {
		workers.Go(func() {
			for at := time.Now(); errs[i] == nil && at.Sub(begun) < d; {
				errs[i] = write(ctx, i)
				now := time.Now()
				took[i] = append(took[i], now.Sub(at))
				at = now
			}
		})
	}
	workers.Wait()
	elapsed := time.Since(begun)
	after, cerr := cpuTime(pids)
	for _, err := range append(errs, cerr) {
		if err != nil {
			return figures{}, err
		}
	}
	all := slices.Concat(took...)
	slices.Sort(all)
	us := func(d time.Duration) float64 { return float64(d) / 1e3 }
	return figures{
		Rate: float64(len(all)) / elapsed.Seconds(), P50: us(all[len(all)/2]), P99: us(all[len(all)*99/100]),
		CPU: us(after-before) / float64(len(all)),
	}, nil
}

// cpuTime returns the user and system time of processes: the kernel keeps a clock for each.
func cpuTime(pids []int) (time.Duration, error) {
	var sum time.Duration
	for _, pid := range pids {
		var ts unix.Timespec
		if err := unix.ClockGettime(int32(^pid)<<3|2, &ts); err != nil { // as clock_getcpuclockid(3) makes it
			return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
		}
		sum += time.Duration(ts.Nano())
	}
	return sum, nil
}

// members are three processes of this program.
type members struct {
	processes []*subprocess.Process
	output    []*strings.Builder
}

func startMembers(args func(i int) []string) (*members, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	m := &members{}
	for i := range 3 {
		cmd, out := exec.Command(self, args(i)...), &strings.Builder{}
		cmd.Stdout, cmd.Stderr = out, out
		p, err := subprocess.Start(cmd, syscall.SIGKILL)
		if err != nil {
			m.stop()
			return nil, err
		}
		m.processes, m.output = append(m.processes, p), append(m.output, out)
	}
	return m, nil
}

func (m *members) pids() []int {
	var pids []int
	for _, p := range m.processes {
		pids = append(pids, p.PID())
	}
	return pids
}

func (m *members) stop() { subprocess.Stop(5*time.Second, m.processes...) }

// until repeats a call until it succeeds, ctx ends, or a member has ended.
func (m *members) until(ctx context.Context, what string, try func(ctx context.Context) error) error {
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		for i, p := range m.processes {
			select {
			case <-p.Done():
				return fmt.Errorf("%s: a member has ended: %s", what, strings.TrimSpace(m.output[i].String()))
			default:
			}
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}
