package systemctl

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
)

// Run runs systemctl for a unit. Its error includes the output of systemctl.
func Run(ctx context.Context, verb, unit string, flags ...string) error {
	out, err := exec.CommandContext(ctx, "systemctl", append([]string{verb, unit}, flags...)...).CombinedOutput()
	if err != nil && ctx.Err() != nil { // else it would say that systemctl was killed
		return context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", verb, err, strings.Join(strings.Fields(string(out)), " "))
	}
	return nil
}
