package ui

import (
	"context"
	"fmt"
	"os"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/gravenio/graven/cluster/systemctl"
)

// Systemctl runs systemctl for the unit of a volume's gateway.
func Systemctl(ctx context.Context, verb, volume string, flags ...string) error {
	return systemctl.Run(ctx, verb, "graven-volume@"+volume+".service", flags...)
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
