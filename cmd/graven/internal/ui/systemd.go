package ui

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"
)

// Systemctl runs systemctl for the unit of a volume's gateway.
func Systemctl(ctx context.Context, verb, volume string, flags ...string) error {
	return RunSystemctl(ctx, verb, "graven-volume@"+volume+".service", flags...)
}

// RunSystemctl runs systemctl for a unit. Its error includes the output of systemctl.
func RunSystemctl(ctx context.Context, verb, unit string, flags ...string) error {
	out, err := exec.CommandContext(ctx, "systemctl", append([]string{verb, unit}, flags...)...).CombinedOutput()
	if err != nil && ctx.Err() != nil { // else it would say that systemctl was killed
		return context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", verb, err, strings.Join(strings.Fields(string(out)), " "))
	}
	return nil
}

// NotifyReady tells systemd that a service of Type=notify is ready. Without systemd it does nothing.
func NotifyReady() {
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady) // systemd reports a missing notification
}

// IsService reports whether systemd runs this process, so that no user reads its output at a terminal.
func IsService() bool {
	var out syscall.Stat_t
	return os.Getenv("NOTIFY_SOCKET") != "" ||
		syscall.Fstat(syscall.Stdout, &out) == nil && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", out.Dev, out.Ino)
}
