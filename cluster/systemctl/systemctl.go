package systemctl

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Works reports whether systemd or a supervisor runs this host's units.
func Works() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil || IsSupervised()
}

// Run runs systemctl for a unit. Its error includes the output of systemctl.
func Run(ctx context.Context, verb, unit string, flags ...string) error {
	if IsSupervised() {
		return Request{verb, unit, flags}.Send(ctx, SupervisorDir)
	}
	out, err := exec.CommandContext(ctx, "systemctl", append([]string{verb, unit}, flags...)...).CombinedOutput()
	if err != nil && ctx.Err() != nil { // else it would say that systemctl was killed
		return context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", verb, err, strings.Join(strings.Fields(string(out)), " "))
	}
	return nil
}

// IsStopping reports whether the host shuts down. A pod needs the host's processes for that.
func IsStopping() bool {
	cmd := exec.Command("systemctl", "is-system-running")
	if IsSupervised() {
		// A container may get its signal only from the program that replaces systemd at the very end.
		if first, _ := os.ReadFile("/proc/1/comm"); strings.HasPrefix(string(first), "systemd-shutdow") {
			return true
		}
		cmd = exec.Command("nsenter", "--target", "1", "--mount", "--", "systemctl", "is-system-running")
	}
	out, _ := cmd.Output() // it fails in every state but "running"
	return strings.TrimSpace(string(out)) == "stopping"
}
