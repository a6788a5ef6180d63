package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/words"
)

// CheckUnused returns an error if the machine has the credentials or the data of a cluster, or if
// an agent could not use the disks. It changes nothing.
func (m *Machine) CheckUnused(a Agent) error {
	if m.Has(CAFile) {
		return fault.WithHint(fmt.Errorf("%s exists, so this host was set up by hand", m.Path(CAFile)), "go on as in docs/operate/manual.md; to begin anew, stop the services, and move %s away", m.Path(SettingsDir))
	}
	if m.HasEtcdData() {
		return fault.WithHint(fmt.Errorf("%s has the data of etcd", m.Path(EtcdData)), "move the folder away if its cluster no longer exists")
	}
	if found := dataIn(m.Path(AgentDir), append([]string{a.Pool}, a.StoreDirs...)); found != "" && !a.KeepData {
		return fault.WithHint(fmt.Errorf("%s has data: %s", m.Path(AgentDir), found), "it may be the last copy of a volume or a log: add --keep-data to use it, or move it away")
	}
	for i, dir := range a.StoreDirs {
		if err := m.checkStoreDir(dir, a.StoreDirs[:i], a.KeepData); err != nil {
			return err
		}
	}
	if a.Pool != "" {
		if err := m.checkPath("--pool", a.Pool); err != nil {
			return err
		}
	}
	return checkLabels(a.Labels)
}

// HasData reports whether the machine, or one of these folders, has anything of a former host.
func (m *Machine) HasData(storeDirs []string) bool {
	return m.Has(CAFile) || m.Has(AuthorityDir) || m.HasEtcdData() || dataIn(m.Path(AgentDir), nil) != "" ||
		dataIn(m.Path(BackupDir), nil) != "" || slices.ContainsFunc(storeDirs, IsStoreDisk)
}

// dataIn returns the name of an entry of a folder, or "". It ignores the entries that lead to certain paths.
func dataIn(dir string, except []string) string {
	entries, _ := os.ReadDir(dir) // a missing folder is empty
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if e.Name() != "lost+found" && !slices.ContainsFunc(except, func(other string) bool { return isWithin(other, path) }) {
			return e.Name()
		}
	}
	return ""
}

func isWithin(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }

func (m *Machine) checkStoreDir(dir string, earlier []string, keep bool) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fault.WithHint(fault.Invalidf("--store-dir %s does not exist", dir), "create the folder, and mount the disk there through /etc/fstab")
	case err != nil:
		return fmt.Errorf("--store-dir: %w", err)
	case !info.IsDir():
		return fault.WithHint(fault.Invalidf("--store-dir %s is not a folder", dir), "make a file system on the disk, mount it through /etc/fstab, and name that folder")
	case dir == m.Path(AgentDir):
		return fault.WithHint(fault.Invalidf("--store-dir %s is the folder of the pool", dir), "omit --store-dir: the copies are then kept in that folder, too")
	}
	for _, other := range earlier {
		if same, err := os.Stat(other); err == nil && os.SameFile(info, same) {
			return fault.Invalidf("--store-dir names %s twice", dir)
		}
	}
	if IsStoreDisk(dir) && !keep {
		return fault.WithHint(fmt.Errorf("--store-dir %s has data: it is a store disk", dir), "add --keep-data to use it with its copies, or name an empty folder")
	}
	if found := dataIn(dir, nil); found != "" && !IsStoreDisk(dir) {
		return fault.WithHint(fmt.Errorf("--store-dir %s has data: %s", dir, found), "name an empty folder")
	}
	return m.checkPath("--store-dir", dir)
}

// checkPath refuses the paths that the agent's service can't reach.
func (m *Machine) checkPath(flag, path string) error {
	if strings.ContainsAny(path, `"\%$,`) || strings.ContainsFunc(path, unicode.IsControl) {
		return fault.Invalidf("%s is %q: must have no quotes, commas, backslashes, %% or $", flag, path)
	}
	if _, err := os.Stat(path); err != nil {
		return fault.Invalidf("%s: %s", flag, err)
	}
	for _, hidden := range []string{"/home", "/root", "/tmp", "/var/tmp"} {
		if isWithin(path, m.Path(hidden)) {
			return fault.WithHint(fault.Invalidf("%s %s is in %s, which the agent's service does not see", flag, path, hidden), "mount the disk below /srv or /mnt")
		}
	}
	for dir := filepath.Dir(path); len(dir) > len(m.Path("/")); dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && info.Mode()&0o001 == 0 && dir != m.Path(AgentDir) {
			return fault.WithHint(fmt.Errorf("%s %s: the user graven may not enter %s", flag, path, dir), "allow that: chmod o+x %s", words.Shell(dir))
		}
	}
	return nil
}

func checkLabels(all map[string]string) error {
	for key, value := range all {
		if !labels.IsKey(key) || !labels.IsValue(value) {
			return fault.Invalidf("--label is %.200q: %s", key+"="+value, labels.Rule)
		}
	}
	return nil
}
