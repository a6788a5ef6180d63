package subprocess

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/test/disk"
)

// parentVariable makes the test binary a parent that starts one child and waits.
const parentVariable = "SUBPROCESS_TEST_PARENT"

func TestMain(m *testing.M) {
	if os.Getenv(parentVariable) != "" {
		parent()
		return
	}
	goleak.VerifyTestMain(m)
}

// parent starts a child that writes a line when it gets SIGTERM.
func parent() {
	cmd := exec.Command("sh", "-c", `trap 'echo orphaned; exit' TERM; echo ready; while :; do sleep 0.02; done`)
	cmd.Stdout = os.Stdout
	p, err := Start(cmd, syscall.SIGTERM)
	if err != nil {
		fmt.Println(err)
		return
	}
	<-p.Done()
}

func TestChildGetsSignalWhenParentIsKilled(t *testing.T) {
	disk.Tool(t, "sh")
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), parentVariable+"=1")
	cmd.Stdout = w
	p, err := Start(cmd, syscall.SIGKILL)
	_ = w.Close()
	if err != nil {
		t.Fatal(err)
	}
	read := func() string {
		line := make([]byte, 64)
		n, err := r.Read(line)
		if err != nil {
			t.Fatalf("read the child's output: %v", err)
		}
		return string(line[:n])
	}
	if got := read(); got != "ready\n" {
		t.Fatalf("the child wrote %q", got)
	}
	if err := p.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if got := read(); got != "orphaned\n" {
		t.Errorf("after its parent was killed, the child wrote %q", got)
	}
	if p.Err() == nil || p.ExitCode() != -1 {
		t.Errorf("the killed parent ended with %v, exit code %d", p.Err(), p.ExitCode())
	}
}

func TestEndIsReported(t *testing.T) {
	disk.Tool(t, "sh")
	t.Parallel()
	var out bytes.Buffer
	cmd := exec.Command("sh", "-c", "echo all of it; exit 3")
	cmd.Stdout = &out
	p, err := Start(cmd, syscall.SIGKILL)
	if err != nil {
		t.Fatal(err)
	}
	<-p.Done()
	if p.ExitCode() != 3 || p.Err() == nil || out.String() != "all of it\n" {
		t.Errorf("exit code %d, %v, output %q", p.ExitCode(), p.Err(), out.String())
	}
	if _, err := Start(exec.Command("/nonexistent"), syscall.SIGKILL); err == nil {
		t.Error("a program that does not exist was started")
	}
}

func TestStopKillsOnlyWhatDoesNotEnd(t *testing.T) {
	disk.Tool(t, "sh")
	t.Parallel()
	script := func(text string) *Process {
		t.Helper()
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		cmd := exec.Command("sh", "-c", text)
		cmd.Stdout = w
		p, err := Start(cmd, syscall.SIGKILL)
		_ = w.Close()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := r.Read(make([]byte, 8)); err != nil { // until the trap is set
			t.Fatal(err)
		}
		return p
	}
	const loop = "; echo ready; while :; do sleep 0.02; done"
	if killed := Stop(time.Minute, script("trap 'exit 0' TERM"+loop)); len(killed) > 0 {
		t.Error("a child that ends on SIGTERM was killed")
	}
	obedient, stubborn := script("trap 'exit 0' TERM"+loop), script("trap '' TERM"+loop)
	killed := Stop(2*time.Second, obedient, stubborn)
	if len(killed) != 1 || killed[0] != stubborn {
		t.Errorf("killed %d of two children, want the one that ignores SIGTERM", len(killed))
	}
	if obedient.Err() != nil || stubborn.Err() == nil || !strings.Contains(stubborn.Err().Error(), "killed") {
		t.Errorf("the children ended with %v and %v", obedient.Err(), stubborn.Err())
	}
}
