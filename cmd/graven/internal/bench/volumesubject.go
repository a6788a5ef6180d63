package bench

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/volume/objects"
)

// What clients do with a disk, by the names that fio has for it.
const (
	opFill  = "write"
	opScan  = "read"
	opWrite = "randwrite"
	opRead  = "randread"
	opMixed = "randrw"
)

// The clients, by their names in the JSON.
const (
	ClientFio  = "fio"
	ClientQEMU = "qemu-img"
)

// volumeWork is a number of requests. With a duration, they are repeated for as long, and bytes is what qemu-img
// writes in about that time.
type volumeWork struct {
	op, client string
	depth      int
	duration   time.Duration
	bytes      int64
	cache      func(file *os.File) error // prepares each file of the disk; nil for none
}

// block returns the size of a request, in bytes.
func (w *volumeWork) block() int64 {
	if w.op == opFill || w.op == opScan {
		return sequentialBlock
	}
	return volumeBlock
}

// intoCache and outOfCache have the system's cache hold a file, or not.
func intoCache(file *os.File) error {
	_, err := io.Copy(io.Discard, file)
	return err
}

func outOfCache(file *os.File) error { return unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED) }

// eachFile calls f with the files in a folder, or with one file. A gateway may delete some meanwhile.
func eachFile(root string, f func(*os.File) error) error {
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		var file *os.File
		if err == nil && !d.IsDir() {
			file, err = os.Open(path)
		}
		if file != nil {
			err = errors.Join(f(file), file.Close())
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// volumeSubject is a disk, or a part of what a volume does.
type volumeSubject interface {
	name() string
	measure(ctx context.Context, w volumeWork) (*VolumeFigure, error)
}

// volumeTools are the paths of the programs that are needed.
type volumeTools struct{ fio, nbdkit, qemuImg string }

func findVolumeTools() (*volumeTools, error) {
	t := &volumeTools{}
	var missing, packages []string
	for _, tool := range []struct {
		name, debian string
		path         *string
	}{{"fio", "fio", &t.fio}, {"nbdkit", "nbdkit", &t.nbdkit}, {"qemu-img", "qemu-utils", &t.qemuImg}} {
		path, err := exec.LookPath(tool.name)
		if err != nil {
			missing, packages = append(missing, tool.name), append(packages, tool.debian)
		}
		*tool.path = path
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("not installed: %s; on Debian: apt-get install %s", strings.Join(missing, ", "), strings.Join(packages, " "))
	}
	return t, nil
}

// logSubject appends to a log.
type logSubject struct{ *Subject }

func (s *logSubject) name() string { return subjectLog }

func (s *logSubject) measure(ctx context.Context, w volumeWork) (*VolumeFigure, error) {
	d, limit := w.duration, 0
	if d == 0 {
		d, limit = math.MaxInt64, int(w.bytes/volumeBlock)
	}
	m, err := s.Measure(ctx, w.depth, d, limit)
	if err != nil {
		return nil, err
	}
	return &VolumeFigure{
		Rate: float64(m.Ops) / m.Elapsed.Seconds(), CPU: m.CPU.Seconds() / float64(m.Ops),
		P50: m.Latency.Quantile(0.50).Seconds(), P999: m.Latency.Quantile(0.999).Seconds(), Max: m.Latency.Max().Seconds(),
	}, nil
}

// nbdSubject is a disk that is served over NBD.
type nbdSubject struct {
	subject string
	tools   *volumeTools
	uri     string
	size    int64
	pids    []int    // of the processes that serve it
	files   []string // where its data are
}

func (s *nbdSubject) name() string { return s.subject }

func (s *nbdSubject) measure(ctx context.Context, w volumeWork) (*VolumeFigure, error) {
	if w.cache != nil {
		for _, root := range s.files {
			_, err := os.Stat(root) // else uncached reads would be cached ones
			if err = cmp.Or(err, eachFile(root, w.cache)); err != nil {
				return nil, err
			}
		}
	}
	before, err := cpuTime(s.pids)
	if err != nil {
		return nil, err
	}
	client := s.fio
	if w.client == ClientQEMU {
		client = s.qemuImg
	}
	f, ops, err := client(ctx, w)
	if err != nil {
		return nil, err
	}
	after, err := cpuTime(s.pids)
	f.CPU = (after - before).Seconds() / ops
	return f, err
}

func (s *nbdSubject) fio(ctx context.Context, w volumeWork) (*VolumeFigure, float64, error) {
	args := []string{
		"--name=bench", "--ioengine=nbd", "--uri=" + s.uri, "--rw=" + w.op, fmt.Sprintf("--iodepth=%d", w.depth), fmt.Sprintf("--size=%d", s.size),
		"--norandommap", "--randrepeat=0", "--percentile_list=50:99.9", "--output-format=json", fmt.Sprintf("--bs=%d", w.block()),
	}
	if w.duration > 0 && w.op != opScan { // a second pass could find the disk in the cache
		args = append(args, "--time_based")
	}
	if w.duration > 0 {
		args = append(args, fmt.Sprintf("--runtime=%dus", w.duration.Microseconds()))
	} else {
		args = append(args, fmt.Sprintf("--io_size=%d", w.bytes))
	}
	text, err := subprocess.Output(ctx, exec.Command(s.tools.fio, args...))
	if err != nil {
		return nil, 0, err
	}
	return parseFioDisk(text)
}

// parseFioDisk reads the figures of a job, and its number of requests.
func parseFioDisk(text []byte) (*VolumeFigure, float64, error) {
	type direction struct {
		Ops     float64 `json:"total_ios"`
		PerSec  float64 `json:"iops"`
		Latency struct {
			Max     float64            `json:"max"`
			Percent map[string]float64 `json:"percentile"`
		} `json:"clat_ns"`
	}
	var report struct {
		Jobs []struct {
			Error int       `json:"error"`
			Read  direction `json:"read"`
			Write direction `json:"write"`
		} `json:"jobs"`
	}
	start := strings.IndexByte(string(text), '{') // notes may stand before it
	if start < 0 {
		return nil, 0, fmt.Errorf("fio reported no JSON: %q", text)
	}
	if err := json.Unmarshal(text[start:], &report); err != nil {
		return nil, 0, fmt.Errorf("fio's report: %w", err)
	}
	if len(report.Jobs) != 1 || report.Jobs[0].Error != 0 {
		return nil, 0, fmt.Errorf("fio reported an error: %+v", report.Jobs)
	}
	d := report.Jobs[0].Write
	if d.Ops == 0 {
		d = report.Jobs[0].Read
	}
	if d.Ops == 0 || d.PerSec <= 0 {
		return nil, 0, fmt.Errorf("fio reported no requests: %+v", report.Jobs)
	}
	ops := report.Jobs[0].Read.Ops + report.Jobs[0].Write.Ops
	l := d.Latency
	return &VolumeFigure{
		Rate: d.PerSec, Max: l.Max / 1e9,
		P50: min(l.Percent["50.000000"], l.Max) / 1e9, P999: min(l.Percent["99.900000"], l.Max) / 1e9, // fio rounds them up
	}, ops, nil
}

func (s *nbdSubject) qemuImg(ctx context.Context, w volumeWork) (*VolumeFigure, float64, error) {
	ops := max(w.bytes/volumeBlock, 1)
	text, err := subprocess.Output(ctx, exec.Command(s.tools.qemuImg, "bench", "-f", "raw", "-t", "none", "-w",
		"-c", strconv.FormatInt(ops, 10), "-d", strconv.Itoa(w.depth), "-s", strconv.Itoa(volumeBlock), s.uri))
	if err != nil {
		return nil, 0, err
	}
	seconds, err := parseQEMUImg(text)
	if err != nil {
		return nil, 0, err
	}
	return &VolumeFigure{Rate: float64(ops) / seconds}, float64(ops), nil
}

var qemuImgTime = regexp.MustCompile(`(?m)^Run completed in ([0-9.]+) seconds`)

func parseQEMUImg(text []byte) (float64, error) {
	m := qemuImgTime.FindSubmatch(text)
	if m == nil {
		return 0, fmt.Errorf("qemu-img bench wrote no time: %q", text)
	}
	seconds, err := strconv.ParseFloat(string(m[1]), 64)
	if err != nil || seconds <= 0 {
		return 0, fmt.Errorf("qemu-img bench took %q seconds", m[1])
	}
	return seconds, nil
}

func nbdURI(socket string) string { return "nbd+unix:///?socket=" + url.QueryEscape(socket) }

// startNBDKit serves a disk of a plugin.
func (b *volumeBench) startNBDKit(ctx context.Context, name, file string, plugin ...string) (volumeSubject, error) {
	socket := filepath.Join(b.sockets, strings.ReplaceAll(name, " ", "-"))
	cmd := exec.Command(b.tools.nbdkit, append([]string{"--foreground", "--unix", socket}, plugin...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C at a terminal reaches this process only
	var errs strings.Builder
	cmd.Stderr = &errs
	p, err := subprocess.Start(cmd, syscall.SIGTERM)
	if err != nil {
		return nil, err
	}
	b.closers = append(b.closers, func() { subprocess.Stop(patience, p) })
	again := time.NewTicker(5 * time.Millisecond)
	defer again.Stop()
	for {
		if conn, err := net.Dial("unix", socket); err == nil {
			_ = conn.Close() // nothing was written
			return &nbdSubject{subject: name, tools: b.tools, uri: nbdURI(socket), size: b.Size, pids: []int{p.PID()}, files: []string{file}}, nil
		}
		select {
		case <-again.C:
		case <-p.Done():
			return nil, fmt.Errorf("nbdkit: %w: %s", p.Err(), strings.TrimSpace(errs.String()))
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// putsSubject stores objects as large as a volume's, as many at a time.
type putsSubject struct{ store *objects.Folder }

const (
	putBlocks = 2048 // of an object
	putSize   = putBlocks * (volumeBlock + 8)
	putDepth  = 4
)

func openPuts(dir string) (volumeSubject, error) {
	id, err := objects.CreateFolder(dir, "")
	if err != nil {
		return nil, err
	}
	store, err := objects.OpenFolder(dir, id)
	return &putsSubject{store}, err
}

func (s *putsSubject) name() string { return subjectPuts }

func (s *putsSubject) measure(ctx context.Context, w volumeWork) (*VolumeFigure, error) {
	object := make([]byte, putSize)
	n := int(max(w.bytes/volumeBlock/putBlocks, 1))
	before, err := cpuTime([]int{os.Getpid()})
	if err != nil {
		return nil, err
	}
	begun := time.Now()
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(putDepth)
	for i := range n {
		g.Go(func() error { return s.store.Put(gctx, strconv.Itoa(i), object) })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	took := time.Since(begun)
	after, err := cpuTime([]int{os.Getpid()})
	if err != nil {
		return nil, err
	}
	for i := range n {
		if err := s.store.Delete(ctx, strconv.Itoa(i)); err != nil {
			return nil, err
		}
	}
	ops := float64(n * putBlocks)
	return &VolumeFigure{Rate: ops / took.Seconds(), CPU: (after - before).Seconds() / ops}, nil
}

// peakMemory returns the most memory that a process has had, in bytes.
func peakMemory(pid int) (int64, error) {
	f, err := os.Open(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		var kib int64
		if _, err := fmt.Sscanf(lines.Text(), "VmHWM: %d kB", &kib); err == nil {
			return kib << 10, nil
		}
	}
	return 0, fmt.Errorf("process %d: /proc does not say how much memory it had", pid)
}
