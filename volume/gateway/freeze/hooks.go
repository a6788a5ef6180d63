package freeze

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/words"
)

const (
	// DefaultHooks is the folder of the hooks.
	DefaultHooks = "/etc/graven/freeze.d"
	// HookTime limits each run of a hook.
	HookTime = 20 * time.Second
	// orphanTime is how long the hook of a killed freezer may still freeze its guest. After that, the lock is probably
	// with a child that the hook has left behind, and must not end the guest's freezes permanently.
	orphanTime = time.Hour
	// untouched is the exit status by which a hook says that its freeze has changed nothing.
	untouched = 75
	// A hook prints saysExempt with that status if the guest shall not be frozen. Its thaw prints saysLapsed if
	// the guest was no longer frozen.
	saysExempt, saysLapsed = "exempt", "lapsed"

	maxOutput = 400
)

var (
	// hookName leaves out what editors and package managers leave in the folder.
	hookName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.(sh|py|pl))?$`)
	// argument matches the names of volumes and of guests. They are never options.
	argument = regexp.MustCompile(`^[^-\x00-\x1f][^\x00-\x1f]{0,254}$`)
)

// subject is a guest, with the hook that knows it.
type subject struct {
	Hook string `json:"hook"`
	Name string `json:"guest"`
}

// find asks each hook for the guest of a volume.
func (f *Freezer) find(ctx context.Context, volume string) (subject, error) {
	if !argument.MatchString(volume) {
		return subject{}, fmt.Errorf("%.80q is not the name of a volume", volume)
	}
	entries, first := os.ReadDir(f.Hooks)
	otherwise := fmt.Errorf("no hook in %s knows a running guest with this volume", f.Hooks)
	for _, e := range entries {
		hook := filepath.Join(f.Hooks, e.Name())
		if info, err := os.Stat(hook); err != nil || !hookName.MatchString(e.Name()) || info.Mode()&0o111 == 0 {
			continue
		}
		name, err := f.run(ctx, hook, "guest", volume)
		if err == nil && argument.MatchString(name) {
			return subject{hook, name}, nil
		} else if err == nil && name != "" {
			err = fmt.Errorf("hook %s has printed %.80q: must be one guest's name", hook, name)
		} else if isUntouched(err) && name == saysExempt { // another hook may be meant to freeze it
			otherwise, err = fmt.Errorf("its guest %s", textExempt), nil
		}
		first = cmp.Or(first, err)
	}
	return subject{}, cmp.Or(first, otherwise)
}

// run runs a hook, and returns what it has printed. It kills a hook that hangs, with its children.
func (f *Freezer) run(ctx context.Context, hook, verb, arg string, inherited ...*os.File) (string, error) {
	limit := cmp.Or(f.hookTime, HookTime)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it has not ended within %v", limit))
	defer cancel()
	var out, said head
	cmd := exec.CommandContext(ctx, hook, verb, arg)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &said, time.Second
	cmd.ExtraFiles = inherited
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err := cmd.Run()
	printed := strings.TrimSpace(out.b.String())
	if err == nil || errors.Is(err, exec.ErrWaitDelay) { // a child may keep the output open
		return printed, nil
	}
	text := strings.Join(strings.Fields(words.Clip(said.b.String(), maxOutput)), " ")
	if err = cmp.Or(context.Cause(ctx), err); text != "" {
		err = fmt.Errorf("%s (%w)", text, err)
	}
	return printed, fmt.Errorf("hook %s %s %s: %w", filepath.Base(hook), verb, arg, err)
}

// runFreeze hands the hook a locked file. A hook outlives a freezer that is killed, and the next freezer must thaw
// after that hook has frozen the guest.
func (f *Freezer) runFreeze(ctx context.Context, s subject) (string, error) {
	lock, err := os.Create(f.lockOf(s))
	if err != nil {
		return "", err
	}
	defer os.Remove(lock.Name()) //nolint:errcheck // the thaw tries that again
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	return f.run(ctx, s.Hook, "freeze", s.Name, lock)
}

// wantNoOrphan fails while the hook of an earlier freezer may still freeze a guest.
func (f *Freezer) wantNoOrphan(s subject) error {
	lock, err := os.Open(f.lockOf(s))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer lock.Close()
	info, err := lock.Stat()
	if err != nil {
		return err
	}
	isRecent := time.Since(info.ModTime()) < orphanTime
	if isRecent && syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		return fmt.Errorf("the freeze of an earlier freezer has not ended: end the process that has %s", lock.Name())
	}
	return os.Remove(lock.Name())
}

func (f *Freezer) lockOf(s subject) string { return f.noteOf(s) + ".lock" }

func isUntouched(err error) bool {
	e, ok := errors.AsType[*exec.ExitError](err)
	return ok && e.ExitCode() == untouched
}

// head keeps the beginning of what is written to it.
type head struct{ b bytes.Buffer }

func (h *head) Write(p []byte) (int, error) {
	h.b.Write(p[:min(len(p), maxOutput-h.b.Len())])
	return len(p), nil
}
