package hypervisor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/gravenio/graven/internal/network/qmp"
)

// DomainMonitor is the monitor of a guest that libvirt runs.
func DomainMonitor(domain string) *qmp.Monitor {
	return &qmp.Monitor{Close: func() {}, Exchange: func(ctx context.Context, request []byte) (*qmp.Reply, error) {
		out, err := Virsh(ctx, "qemu-monitor-command", domain, "--cmd", string(request))
		if err != nil {
			return nil, err
		}
		var r qmp.Reply
		return &r, json.Unmarshal(out, &r)
	}}
}

// Virsh runs a command for a domain, and returns what it prints.
func Virsh(ctx context.Context, command, domain string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, qmp.Timeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "virsh", append([]string{command, "--domain=" + domain}, args...)...).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil, fmt.Errorf("virsh %s: %s", command, cmp.Or(strings.Join(strings.Fields(string(failed.Stderr)), " "), err.Error()))
	}
	return out, err
}
