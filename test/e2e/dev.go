package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
)

// AwaitLog waits until the API shows a log in a state.
func (c *Dev) AwaitLog(name string, want openapi.LogState) {
	c.T.Helper()
	var last openapi.Log
	await.Until(c.T, func() string { return name + " is " + string(last.State) + ", not " + string(want) }, func() bool {
		last = c.Log(name)
		return last.State == want
	})
}

// Join starts another agent in the cluster, as dev starts its own.
func (c *Dev) Join(id string) {
	c.T.Helper()
	_, command := c.Agent("d1")
	for i, word := range command {
		switch {
		case word == "d1":
			command[i] = id
		case strings.HasPrefix(word, filepath.Join(c.Data, "d1")):
			command[i] = filepath.Join(c.Data, id) + strings.TrimPrefix(word, filepath.Join(c.Data, "d1"))
		case strings.HasPrefix(word, "host="), strings.HasPrefix(word, "zone="):
			command[i] = word[:len("host=")] + id
		}
	}
	Start(c.T, nil, command...)
	c.AwaitState(id, openapi.DaemonUp)
}

// Wipe kills an agent and deletes its pool.
func (c *Dev) Wipe(id string) {
	c.T.Helper()
	c.Kill(id)
	if err := os.RemoveAll(filepath.Join(c.Data, id)); err != nil {
		c.T.Fatalf("%v", err)
	}
}

// Log is what the API says of a log.
func (c *Dev) Log(name string) openapi.Log {
	c.T.Helper()
	return c.Show().Log(name)
}

// Dev is a running `graven dev`.
type Dev struct {
	T       T
	Process *Process
	Data    string
	API     string
	Own     identity.Files // what the test proves who it is by; none without --tls
}

// StartDev starts a cluster in the folder and waits until it is ready.
func StartDev(t T, data string, args ...string) *Dev {
	t.Helper()
	return StartDevOf(t, "graven", data, args...)
}

// StartDevOf is startDev for the program of another release.
func StartDevOf(t T, program, data string, args ...string) *Dev {
	t.Helper()
	c := &Dev{T: t, Data: data}
	c.Process = StartProgram(t, nil, program, append([]string{"dev", "--data", data, "--api", "127.0.0.1:0"}, args...)...)
	c.API = c.Process.Await(t, `(?m)^ready (https?://\S+)`)[1]
	if strings.HasPrefix(c.API, "https:") {
		c.Own = c.Files("admin")
	}
	t.Cleanup(func() {
		_ = c.Stop()
		c.checkLogs()
	})
	return c
}

// Files are those of somebody whose certificate is in the cluster's folder.
func (c *Dev) Files(name string) identity.Files {
	in := func(file string) string { return filepath.Join(c.Data, "tls", file) }
	return identity.Files{CA: in("ca.crt"), Cert: in(name + ".crt"), Key: in(name + ".key")}
}

// As are the flags by which a command is somebody's.
func (c *Dev) As(name string) []string {
	f := c.Files(name)
	return []string{"--api", c.API, "--tls-ca", f.CA, "--tls-cert", f.Cert, "--tls-key", f.Key}
}

// checkLogs looks for what no process of the cluster may ever say.
func (c *Dev) checkLogs() {
	c.T.Helper()
	files, _ := filepath.Glob(filepath.Join(c.Data, "logs", "*.log"))
	for _, name := range files {
		b, _ := os.ReadFile(name)
		for _, bad := range []string{"DATA RACE", "panic:", "fatal error:"} {
			if _, after, found := bytes.Cut(b, []byte(bad)); found {
				c.T.Fatalf("%s: %s%s", name, bad, after)
			}
		}
	}
}

// Stop ends the cluster in order.
func (c *Dev) Stop() error {
	_ = c.Process.Signal(syscall.SIGTERM)
	select {
	case <-c.Process.Done():
	case <-time.After(Patience):
		return fmt.Errorf("graven dev does not end:\n%s%s", c.Process.Stdout(), c.Process.Stderr())
	}
	if c.Process.ExitCode() > 0 {
		return fmt.Errorf("graven dev ended with %w:\n%s%s", c.Process.Err(), c.Process.Stdout(), c.Process.Stderr())
	}
	return nil
}

// Agent returns the process ID and the command line that dev printed for a daemon.
func (c *Dev) Agent(id string) (pid int, command []string) {
	c.T.Helper()
	m := c.Process.Await(c.T, `(?m)^`+id+` +pid (\d+) +\S+ +\S+ (agent --id `+id+` .*)$`)
	pid, err := strconv.Atoi(m[1])
	if err != nil {
		c.T.Fatalf("pid of %s: %v", id, err)
	}
	return pid, strings.Fields(m[2])
}

// Kill kills an agent that dev has started.
func (c *Dev) Kill(id string) {
	c.T.Helper()
	pid, _ := c.Agent(id)
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		c.T.Fatalf("kill %s: %v", id, err)
	}
}

// KillAll kills dev and every agent, without asking anybody.
func (c *Dev) KillAll(ids ...string) {
	c.T.Helper()
	pids := []int{c.Process.PID()}
	for _, id := range ids {
		pid, _ := c.Agent(id)
		pids = append(pids, pid)
	}
	for _, pid := range pids {
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			c.T.Fatalf("kill %d: %v", pid, err)
		}
	}
	<-c.Process.Done()
}

// AwaitState waits until the API shows a daemon in a state.
func (c *Dev) AwaitState(id string, want openapi.DaemonState) {
	c.T.Helper()
	var last openapi.DaemonState
	await.Until(c.T, func() string { return fmt.Sprintf("%s is %s, not %s", id, last, want) }, func() bool {
		if d, err := c.Show().TryDaemon(id); err == nil {
			last = d.State
		}
		return last == want
	})
}
