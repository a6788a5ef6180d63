package lab

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
)

const (
	// Address is the lab's address, and the guest's gateway.
	Address = "10.0.0.1"
	// GuestAddress is the guest's address, which tools/vm/debian sets.
	GuestAddress = "10.0.0.2"

	secondAddress    = "10.0.0.3"
	isolatedVariable = "LAB_ISOLATED"
)

// Main is a TestMain.
func Main(m *testing.M) {
	tools := flag.String("tools", "", "`folder` with the tools that the Makefile has installed")
	flag.String("bin", "", "`folder` with graven and its packages")
	flag.Duration("patience", 10*time.Minute, "how long a test waits for what must happen")
	flag.Bool("hold", false, "keep the machines of a test that fails, until the file held is removed")
	flag.Parse()
	if *tools == "" || os.Getenv(isolatedVariable) != "" {
		os.Exit(m.Run())
	}
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), isolatedVariable+"=1"), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	p, err := subprocess.Start(cmd, syscall.SIGKILL)
	if err != nil {
		fmt.Fprintln(os.Stderr, "a network namespace needs root:", err)
		os.Exit(1)
	}
	os.Exit(p.ExitCode())
}

// Lab is the machine outside of a guest. Its scripts run in Dir, and find the repository in $repository.
type Lab struct {
	Shell
	Dir, Tools, Bin, Repository string
	// GuestCPUs counts from the next start of a guest.
	GuestCPUs int

	env []string
}

// New returns a lab, whose services end with the test.
func New(t *testing.T) *Lab {
	t.Helper()
	l := &Lab{Tools: flag.Lookup("tools").Value.String(), Bin: flag.Lookup("bin").Value.String()}
	l.GuestCPUs = 2
	if l.Tools == "" {
		t.Skip("make realtest runs it")
	}
	l.Shell, l.Dir = Shell{T: t, execute: l.execute}, t.TempDir()
	module, err := exec.Command("go", "env", "GOMOD").Output()
	l.Check(err)
	l.Repository = filepath.Dir(string(module))
	path := []string{l.Bin, l.Tools + "/kubernetes/bin", l.Tools + "/sidecars", os.Getenv("PATH"), "/usr/sbin"}
	l.Setenv("PATH", strings.Join(path, ":"))
	l.Setenv("repository", l.Repository)
	l.Run(`ip link set lo up; ip link add hosts address 52:54:00:12:34:99 type bridge
		ip address add ` + Address + `/24 dev hosts; ip link set hosts up
		ip tuntap add tap0 mode tap; ip link set tap0 master hosts up`)
	artifacts := t.ArtifactDir()
	t.Cleanup(func() {
		l.Run(`ip link delete tap0; ip link delete hosts; touch lab.log; cp *.log "` + artifacts + `"`)
		if t.Failed() {
			t.Log(l.Run("tail -v -n 8 *.log | cut -c 1-300"))
		}
	})
	return l
}

// Setenv sets a variable for later scripts and services.
func (l *Lab) Setenv(name, value string) { l.env = append(l.env, name+"="+value) }

func (l *Lab) command(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = l.Dir, append(os.Environ(), l.env...)
	return cmd
}

func (l *Lab) execute(script string) (string, error) {
	out, err := l.command(script).CombinedOutput()
	return string(out), err
}

// Start starts a service from a command line. Its output is added to NAME.log.
func (l *Lab) Start(name, line string) *subprocess.Process {
	l.T.Helper()
	return l.StartCommand(name, l.command("exec "+line))
}

// StartCommand is Start for a prepared command.
func (l *Lab) StartCommand(name string, cmd *exec.Cmd) *subprocess.Process {
	l.T.Helper()
	log := l.log(name)
	cmd.Stdout, cmd.Stderr = log, log
	p, err := subprocess.Start(cmd, syscall.SIGKILL)
	l.Check(errors.Join(err, log.Close()))
	l.T.Cleanup(func() { subprocess.Stop(time.Second, p) })
	return p
}

func (l *Lab) log(name string) *os.File {
	l.T.Helper()
	file, err := os.OpenFile(filepath.Join(l.Dir, name+".log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	l.Check(err)
	return file
}

// Write creates a file in Dir.
func (l *Lab) Write(name, text string) {
	l.T.Helper()
	path := filepath.Join(l.Dir, name)
	l.Check(os.MkdirAll(filepath.Dir(path), 0o755))
	l.Check(os.WriteFile(path, []byte(text), 0o644))
}

// HoldIfFailed lets a developer look at the machines of a failed test, with the flag -hold.
func (l *Lab) HoldIfFailed() {
	if !l.T.Failed() || flag.Lookup("hold").Value.String() != "true" {
		return
	}
	l.Write("held", "export '"+strings.Join(l.env, "' '")+"'\n")
	fmt.Printf("held: run nsenter --net --target %d, then . %s/held\n", os.Getpid(), l.Dir)
	l.Run("while [[ -e held ]]; do sleep 1; done")
}
