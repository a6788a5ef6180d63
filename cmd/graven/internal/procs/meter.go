package procs

import (
	"bytes"
	"math"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio"
)

// meter measures the load from one reading to the next.
type meter struct {
	at   time.Time
	used time.Duration
	idle time.Duration // 0 if it was not read
}

// read returns the load since the last call. The host's idle CPUs are 0 for a process that uses too little
// for them to matter, and infinite if they are hidden.
func (m *meter) read() load {
	before := *m
	*m = meter{at: time.Now(), used: processTime()}
	l := load{period: m.at.Sub(before.at), blocks: aio.IsRefused()}
	if l.used = float64(m.used-before.used) / float64(l.period); l.used < fullBesideIdleCPU/2 {
		return l
	}
	stat, _ := os.ReadFile("/proc/stat")
	switch m.idle = idleTime(stat); {
	case m.idle == 0:
		l.idle = math.Inf(1)
	case before.idle > 0:
		l.idle = float64(m.idle-before.idle) / float64(l.period)
	}
	return l
}

func processTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t) // every process has this clock
	return time.Duration(t.Nano())
}

// idleTime returns the sum of the columns idle and iowait in the first line of /proc/stat, or 0.
func idleTime(stat []byte) (sum time.Duration) {
	const tick = 10 * time.Millisecond
	line, _, _ := bytes.Cut(stat, []byte("\n"))
	fields := bytes.Fields(line)
	if len(fields) < 6 {
		return 0
	}
	for _, f := range fields[4:6] {
		n, _ := strconv.ParseInt(string(f), 10, 64)
		sum += time.Duration(n) * tick
	}
	return sum
}
