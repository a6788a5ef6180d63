package machine

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/words"
)

// Agent is what an operator chooses for a host's agent. The zero value keeps all data in AgentDir.
type Agent struct {
	Labels    map[string]string `json:"labels,omitempty"`
	StoreDirs []string          `json:"store_dirs,omitempty"`
	NoStore   bool              `json:"no_store,omitempty"`
	Pool      string            `json:"pool,omitempty"` // an existing pool
	Media     string            `json:"media,omitempty"`
	PoolBytes int64             `json:"pool_bytes,omitempty"`
	Thin      bool              `json:"thin,omitempty"`
	// KeepData lets the agent have the pool and the store disks of a former agent.
	KeepData bool `json:"keep_data,omitempty"`
}

// InstallAgent prepares the disks, and writes the settings of an agent that has never run.
func (m *Machine) InstallAgent(id string, address netip.Addr, a Agent) error {
	if err := m.prepareDisks(a); err != nil {
		return err
	}
	if err := m.allowDisks(a); err != nil {
		return err
	}
	if err := m.forgetNVMe(); err != nil {
		return err
	}
	return m.setYAML(AgentFile, ServiceUser, slices.Concat(m.credentials(DaemonPair), m.diskSettings(a), []setting{
		{"id", scalar(id)},
		{"listen", scalar(at(address, m.Ports.Agent))},
		{"metrics-listen", scalar(at(address, m.Ports.Metrics))},
		{"nbd-listen", scalar(at(address, m.Ports.NBD))},
	}, m.storeListen(address, a), labelSetting(a.Labels))...)
}

func (m *Machine) storeListen(address netip.Addr, a Agent) []setting {
	if a.NoStore {
		return nil
	}
	return []setting{{"store-listen", scalar(at(address, m.Ports.Store))}}
}

func labelSetting(labels map[string]string) []setting {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, scalar(key)+": "+scalar(labels[key]))
	}
	if len(pairs) == 0 {
		return nil
	}
	return []setting{{"label", "{" + strings.Join(pairs, ", ") + "}"}}
}

func (m *Machine) diskSettings(a Agent) []setting {
	var dirs []string
	for _, dir := range a.StoreDirs {
		dirs = append(dirs, `"`+dir+`"`) // checkPath has refused quotes
	}
	store := m.Path(usualStore)
	if len(dirs) > 0 || a.NoStore {
		store = "[" + strings.Join(dirs, ", ") + "]"
	}
	lines := []setting{{"dir", m.Path(AgentDir)}, {"store-dir", store}}
	if a.Pool != "" {
		lines = append(lines, setting{"pool", scalar(a.Pool)})
	}
	if a.Pool == "" || a.PoolBytes > 0 {
		lines = append(lines, setting{"pool-size", words.FlagSize(cmp.Or(a.PoolBytes, m.usualPoolBytes()))})
	}
	if a.Media != "" {
		lines = append(lines, setting{"media", a.Media})
	}
	if a.Thin {
		lines = append(lines, setting{"thin", "true"})
	}
	return lines
}

// usualPoolBytes is a quarter of the free space, in whole GiB from 1 to 64.
func (m *Machine) usualPoolBytes() int64 {
	var fs unix.Statfs_t
	if unix.Statfs(m.Path(AgentDir), &fs) != nil {
		_ = unix.Statfs(m.Path(filepath.Dir(AgentDir)), &fs) // or else the smallest size applies
	}
	return min(max(usableBytes(&fs)/4>>30, 1), 64) << 30
}

// allowDisks lets the agent's service write to the disks outside AgentDir. A disk that is missing does not keep the agent from starting.
func (m *Machine) allowDisks(a Agent) error {
	var lines string
	for _, dir := range a.StoreDirs {
		lines += fmt.Sprintf("ReadWritePaths=\"-%s\"\n", dir)
	}
	if a.Pool != "" {
		info, err := os.Stat(a.Pool)
		switch {
		case err != nil:
			return err
		case info.Mode().IsRegular():
			lines += fmt.Sprintf("ReadWritePaths=\"-%s\"\n", a.Pool)
			if err := os.Chown(a.Pool, m.Service.UID, m.Service.GID); err != nil {
				return err
			}
		default: // a device gets its owner anew at each boot
			lines += fmt.Sprintf("ExecStartPre=+/bin/chown graven \"%s\"\n", a.Pool)
		}
	}
	if lines == "" {
		return m.Remove(agentDropIn)
	}
	return errors.Join(m.MakeDir(filepath.Dir(agentDropIn), Everybody), m.Write(agentDropIn, Everybody, []byte("[Service]\n"+lines)))
}
