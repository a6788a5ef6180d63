package subprocess

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// outputTimeout is how long a program of Output may take to end after its signal.
const outputTimeout = 16 * time.Second

// Output runs a program and returns what it wrote; its error says what the program wrote
// to stderr. When ctx ends, the program gets SIGTERM, so that it can end its own processes.
func Output(ctx context.Context, cmd *exec.Cmd) ([]byte, error) {
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C at a terminal reaches this process only
	cmd.WaitDelay = outputTimeout                         // for processes of the program that keep its output open
	p, err := Start(cmd, syscall.SIGTERM)
	if err != nil {
		return nil, err
	}
	select {
	case <-p.Done():
	case <-ctx.Done():
		Stop(outputTimeout, p)
		return nil, context.Cause(ctx)
	}
	if err := p.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, strings.TrimSpace(errs.String()))
	}
	return out.Bytes(), nil
}
