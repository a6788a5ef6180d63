package manual

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// tour is what the tutorial's commands find in the shell: `fails` wants a command to
// fail, and to print a text. The first line is the leash of runWalk. It must not be a child of
// the shell, even a disowned child: now and then, `wait` in bash 5.2 returns only when the shell
// has no child left.
const tour = `
({ cat <&3 || true; kill -9 0; } >/dev/null 2>&1 4>&- &)
fails() {
	local out
	if out=$(eval "$2" 2>&1); then
		echo "it does not fail, and prints: $out"
		return 1
	fi
	echo "$out"
	grep -qE "$1" <<<"$out"
}
`

func TestTutorial(t *testing.T) {
	e2e.Long(t)
	runTutorial(t, e2e.Path("docs/start/logs.md"), "is sound")
}

func TestVolumeTutorial(t *testing.T) {
	e2e.Long(t)
	for _, tool := range []string{"nbdcopy", "mkfs.ext4", "debugfs"} {
		disk.Tool(t, tool)
	}
	out := runTutorial(t, e2e.Path("docs/start/volumes.md"), "\nthe restored disk is identical\n")
	if !regexp.MustCompile(`monday .* MiB +complete.*\n.*tuesday .* KiB +complete`).MatchString(out) {
		t.Errorf("the full backup has not megabytes, or the incremental backup not kilobytes:\n%s", out)
	}
}

func TestBackupTutorial(t *testing.T) {
	e2e.Long(t)
	disk.Tool(t, "qemu-img")
	runTutorial(t, e2e.Path("docs/volumes/backup.md"), "\nthe restored disks are identical\n")
}

// runTutorial pastes all commands of a page into one shell. They must succeed, print
// result, and leave their folder empty.
func runTutorial(t *testing.T, page, result string) (output string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	var script strings.Builder
	for _, c := range commandsOf(string(text)) {
		if command, failure, fails := strings.Cut(c.text, " # fails with: "); fails {
			c.text = fmt.Sprintf("fails %s %s", quoted(failure), quoted(command))
		}
		script.WriteString(c.text + "\n")
	}
	dir := t.ArtifactDir()
	empty := filepath.Join(dir, "empty")
	if err := os.Mkdir(empty, 0o700); err != nil {
		t.Fatal(err)
	}
	e2e.WriteFile(t, filepath.Join(dir, "tour.sh"), tour)
	e2e.WriteFile(t, filepath.Join(dir, "walk.sh"), ". ../tour.sh\nset -v\n"+script.String())
	out := runWalk(t, empty)
	if !strings.Contains(out, result) {
		t.Errorf("the tutorial does not print %q:\n%s", result, out)
	}
	left, err := os.ReadDir(empty)
	if err != nil || len(left) > 0 {
		t.Errorf("the tutorial leaves %v behind (%v)", left, err)
	}
	return out
}

func quoted(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// walkPatience bounds a walk, so that a command that hangs fails one test, and is shown.
const walkPatience = 10 * e2e.Patience

// runWalk runs walk.sh, which lies above the folder, and returns its output. What the
// walk has started ends with the test.
func runWalk(t *testing.T, dir string) string {
	t.Helper()
	log, err := os.Create(filepath.Join(dir, "..", "walk.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	leashed, leash, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	alive, held, err := os.Pipe() // each process of the walk holds one end
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), walkPatience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "../walk.sh")
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = dir, log, log, []*os.File{leashed, held}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	err = cmd.Start()
	_, _ = leashed.Close(), held.Close()
	t.Cleanup(func() {
		_ = leash.Close()
		_, _ = io.Copy(io.Discard, alive)
		_ = alive.Close()
	})
	if err == nil {
		err = cmd.Wait()
	}
	out, rerr := os.ReadFile(log.Name())
	if err != nil || rerr != nil {
		t.Fatalf("the walk stops here: %v\n%s", errors.Join(err, ctx.Err(), rerr), out[max(0, len(out)-8000):])
	}
	return string(out)
}

func TestLeashIsNoChildOfTheWalk(t *testing.T) {
	t.Parallel()
	disk.Tool(t, "bash")
	disk.Tool(t, "cat")
	dir := filepath.Join(t.TempDir(), "empty")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	e2e.WriteFile(t, filepath.Join(dir, "../walk.sh"), tour+`
for file in /proc/[0-9]*/stat; do
	if read -r stat 2>/dev/null <"$file" && [[ $stat == *") "?" $$ "* ]]; then echo "$stat"; fi
done`)
	if children := runWalk(t, dir); children != "" {
		t.Errorf("the shell has children:\n%s", children)
	}
}
