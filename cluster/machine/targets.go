package machine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/gravenio/graven/cluster/systemctl"
)

// TargetsDropIn lets the agent write to the folders of backup targets.
const TargetsDropIn = "/etc/systemd/system/graven-agent.service.d/targets.conf"

func targetsHeading(dirs []string) string {
	return fmt.Sprintf("# graven-manager writes this file, for the backup targets in %q.\n[Service]\n", dirs)
}

// ListsTargets reports whether TargetsDropIn is for exactly these folders. It does not touch them.
func (m *Machine) ListsTargets(dirs []string) bool {
	if len(dirs) == 0 {
		return !m.Has(TargetsDropIn)
	}
	text, _ := m.Read(TargetsDropIn) // a missing file lists none
	return strings.HasPrefix(string(text), targetsHeading(dirs))
}

// PlanTargets returns the content of TargetsDropIn, or "" for no file, and those of its paths that exist now. It hangs
// as long as a folder's file system does.
//
// With the "-", a missing share does not keep the agent from starting. A path that root may not look up would, as under
// root_squash, so the folder above takes its place.
func (m *Machine) PlanTargets(dirs []string) (dropIn string, present []string) {
	if len(dirs) == 0 {
		return "", nil
	}
	dropIn = targetsHeading(dirs)
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%")
	for _, dir := range dirs {
		_, err := os.Stat(m.Path(dir))
		for errors.Is(err, fs.ErrPermission) && filepath.Dir(dir) != "/" {
			dir = filepath.Dir(dir)
			_, err = os.Stat(m.Path(dir))
		}
		if err == nil {
			present = append(present, dir)
		}
		dropIn += fmt.Sprintf("ReadWritePaths=\"-%s\"\n", quote.Replace(dir))
	}
	return dropIn, present
}

// WriteTargets writes or removes TargetsDropIn.
func (m *Machine) WriteTargets(dropIn string) error {
	if dropIn == "" {
		return m.Remove(TargetsDropIn)
	}
	if err := m.MakeDir(filepath.Dir(TargetsDropIn), Everybody); err != nil {
		return err
	}
	return m.Write(TargetsDropIn, Everybody, []byte(dropIn))
}

// Reload implements Services.
func (systemd) Reload(ctx context.Context) error {
	return systemctl.Run(ctx, "daemon-reload", "--quiet")
}

// Allow implements Services. It needs systemd 248, unless the service may write to the folder already.
func (systemd) Allow(ctx context.Context, u Unit, dir string) error {
	if systemctl.IsSupervised() { // a pod's services may write to all its folders
		return nil
	}
	out, err := exec.CommandContext(ctx, "systemctl", "show", string(u), "--property=MainPID", "--value").Output()
	if err != nil {
		return fmt.Errorf("systemctl show: %w", err)
	}
	pid := strings.TrimSpace(string(out))
	if pid == "0" {
		return nil
	}
	if dir, err = filepath.EvalSymlinks(dir); err != nil {
		return err
	}
	mounts, _ := os.ReadFile("/proc/" + pid + "/mountinfo") // a needless mount does no harm
	if isMountedWritable(string(mounts), dir) {
		return nil
	}
	return systemctl.Run(ctx, "bind", string(u), dir)
}

// isMountedWritable reports whether the innermost and latest mount with a folder allows writes.
func isMountedWritable(mountinfo, dir string) (writable bool) {
	unquote, longest := strings.NewReplacer(`\040`, " ", `\134`, `\`), 0
	for line := range strings.Lines(mountinfo) {
		fields := strings.Fields(line)
		if len(fields) < 6 {
			continue
		}
		point := strings.TrimSuffix(unquote.Replace(fields[4]), "/") + "/"
		if strings.HasPrefix(dir+"/", point) && len(point) >= longest {
			writable, longest = strings.HasPrefix(fields[5], "rw"), len(point)
		}
	}
	return writable
}
