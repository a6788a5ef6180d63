package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/disk"
)

// unitHas reports whether a unit's file lists a word for a key.
func unitHas(t *testing.T, file, key, word string) bool {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if words, ok := strings.CutPrefix(line, key+"="); ok && slices.Contains(strings.Fields(words), word) {
			return true
		}
	}
	return false
}

// systemd's own generator reads the line for /etc/fstab in the manual.
func TestFstabLineKeepsTheOrder(t *testing.T) {
	t.Parallel()
	const generator = "/lib/systemd/system-generators/systemd-fstab-generator"
	disk.Tool(t, generator)
	page, err := os.ReadFile("../../docs/volumes/attach.md")
	dir := t.TempDir()
	if err := errors.Join(err, os.WriteFile(dir+"/fstab", regexp.MustCompile(`(?m)^/run/graven/disks/.*\n`).Find(page), 0o600)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), generator, dir, dir, dir)
	cmd.Env = []string{"SYSTEMD_FSTAB=" + dir + "/fstab", "SYSTEMD_PROC_CMDLINE=", "SYSTEMD_LOG_TARGET=console"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if started, _ := filepath.Glob(dir + "/remote-fs.target.*/srv.automount"); len(started) == 0 {
		t.Error("a service can write below the mount point")
	}
	mount := dir + "/srv.mount"
	if !unitHas(t, mount, "After", "graven-disk@v1.service") {
		t.Error("the mount does not wait for its disk")
	}
	if unitHas(t, mount, "Before", "remote-fs.target") {
		t.Error("logins wait for the volume, so nobody can repair the network at the console")
	}
	if unitHas(t, mount, "Requires", "graven-disk@v1.service") {
		t.Error("a restart of the keeper unmounts the file system")
	}
}

func TestDisksOutlastPods(t *testing.T) {
	t.Parallel()
	for _, unit := range []string{"kubelet", "containerd", "crio", "docker", "libvirt-guests"} {
		if !unitHas(t, "../../deploy/systemd/graven-disk@.service", "Before", unit+".service") {
			t.Errorf("a disk can be stopped before %s", unit)
		}
	}
}

// A program that was ended because the time was up has nothing to say about the cause.
func TestTimeoutOfAttachNamesItsCause(t *testing.T) {
	disk.Tool(t, "sh")
	dir := t.TempDir()
	for _, name := range []string{"systemctl", "graven"} {
		runOf(t, "sh", "-c", `printf '#!/bin/sh\ntouch "$0.runs"\nexec sleep 600\n' >"$0" && chmod +x "$0"`, filepath.Join(dir, name))
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for name, call := range map[string]func(context.Context) error{
		"systemctl": func(ctx context.Context) error { return ui.Systemctl(ctx, "start", "v1") },
		"graven":    func(ctx context.Context) error { return servicecmd.HostDisks{}.Detach(ctx, "v1") },
	} {
		ctx, cancel := context.WithCancelCause(t.Context())
		ended, cause := make(chan error, 1), errors.New("the time is up")
		go func() { ended <- call(ctx) }()
		await.Until(t, func() string { return name + " does not run" }, func() bool { _, err := os.Stat(filepath.Join(dir, name+".runs")); return err == nil })
		cancel(cause)
		if err := <-ended; !errors.Is(err, cause) || strings.Contains(err.Error(), "killed") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestGatewayAsAServiceGivesNoAdvice(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	must(t, "volume", "create", "v1", "--size", "1MiB", "--capacity", "64MiB", "--api", c.api)
	for setup, advises := range map[string]bool{
		`export JOURNAL_STREAM=1:1`:                               true, // a terminal has inherited it
		`export NOTIFY_SOCKET="$0.notify"`:                        false,
		`export JOURNAL_STREAM=$(stat -L -c %d:%i /proc/$$/fd/3)`: false,
	} {
		p := startProgram(t, nil, "sh", "-c", "exec 3>&1; "+setup+`; exec graven volume serve v1 --socket "$0" --api `+c.api, filepath.Join(t.TempDir(), "s"))
		p.await(t, "is ready at")
		(&served{t: t, gateway: p}).stop()
		if said := p.stdout(); strings.Contains(said, "Ctrl-C") != advises || strings.Contains(said, "QEMU") != advises {
			t.Errorf("after %s:\n%s", setup, said)
		}
	}
}
