package bench

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
)

// patience is how long a program may take to end after SIGTERM. `graven dev` gives its agents
// half of it.
const patience = 16 * time.Second

// process is the program itself, started by a benchmark with other arguments.
type process struct {
	*subprocess.Process
	name  string
	lines chan string  // of its output; closed at its end
	errs  bytes.Buffer // what it wrote to stderr; valid after its end
}

// start runs the program with these arguments. Ctrl-C at a terminal does not reach the process:
// the benchmark ends it when it is no longer needed.
func (h *Host) start(ctx context.Context, args ...string) (*process, error) {
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	p := &process{name: strings.Join(args[:2], " "), lines: make(chan string, 64)}
	out, in := io.Pipe()
	cmd := h.Program(args...)
	cmd.Stdout, cmd.Stderr = in, &p.errs
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	if p.Process, err = subprocess.Start(cmd, syscall.SIGTERM); err != nil {
		return nil, fmt.Errorf("start graven %s: %w", p.name, err)
	}
	go func() {
		<-p.Done()
		_ = in.Close() // never fails
	}()
	go p.read(out)
	return p, nil
}

// read passes on the lines of the output, and drops them while nothing receives them.
func (p *process) read(out *io.PipeReader) {
	defer close(p.lines)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		select {
		case p.lines <- lines.Text():
		default:
		}
	}
	_ = out.Close() // never fails; what the process writes after a line that is too long is dropped
}

// await returns the next line that matches, with its groups.
func (p *process) await(ctx context.Context, pattern string) ([]string, error) {
	re := regexp.MustCompile(pattern)
	for {
		select {
		case line, ok := <-p.lines:
			if !ok {
				<-p.Done()
				return nil, fmt.Errorf("graven %s ended: %s", p.name, strings.TrimSpace(p.errs.String()))
			}
			if m := re.FindStringSubmatch(line); m != nil {
				return m, nil
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// stop ends processes.
func stop(processes ...*process) {
	var all []*subprocess.Process
	for _, p := range processes {
		all = append(all, p.Process)
	}
	subprocess.Stop(patience, all...)
}
