package ui

import (
	"context"
	"log/slog"
	"syscall"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/kubernetes/supervisor"
)

// Supervise runs a pod's units until lifetime ends; signals ends with a signal. The services inherit
// PR_SET_IO_FLUSHER, since the disks of their own node wait for them.
func (a *App) Supervise(
	signals, lifetime context.Context, log *slog.Logger, environ func() []string, ready func(),
) error {
	BecomeFlusher(signals, log)
	syscall.Umask(0o022)
	return supervisor.Run(lifetime, supervisor.Options{
		Dir: systemctl.SupervisorDir, Environ: environ, Output: a.Out, Logger: log,
	}, ready)
}
