package machine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/volume/copies"
)

// nextFolder matches between two folders of the setting store-dir, as in the agent's flag; read-only.
var nextFolder = regexp.MustCompile(`\s*,\s*(\.{0,2}/)`)

// agentSettings are the values in the agent's file.
type agentSettings map[string]settings.Value

// readAgentSettings refuses unknown settings, as a restarted agent would.
func (m *Machine) readAgentSettings() (agentSettings, error) {
	return settings.ReadFile(m.Path(AgentFile), settings.Names())
}

func (s agentSettings) text(name string) string { return strings.Join(s[name].Texts, ",") }

func (s agentSettings) storeDirs() (dirs []string) {
	for dir := range strings.SplitSeq(nextFolder.ReplaceAllString(s.text("store-dir"), "\x00$1"), "\x00") {
		if dir != "" {
			dirs = append(dirs, filepath.Join("/", dir)) // the service runs in the root folder
		}
	}
	return dirs
}

// StoreDirs returns the folders of the store disks in the agent's settings.
func (m *Machine) StoreDirs() ([]string, error) {
	given, err := m.readAgentSettings()
	return given.storeDirs(), err
}

// SameFolder reports whether two absolute paths name one folder.
func SameFolder(a, b string) bool {
	if a == b {
		return true
	}
	first, noFirst := os.Stat(a)
	second, noSecond := os.Stat(b)
	return noFirst == nil && noSecond == nil && os.SameFile(first, second)
}

// AddDisk prepares a disk, and names it in the agent's settings. The agent uses it after a restart. AddDisk takes the machine's lock.
func (m *Machine) AddDisk(ctx context.Context, d Disk) error {
	return m.changeAgent(ctx, func(given agentSettings) error {
		if err := m.prepareDisk(d); err != nil {
			return err
		}
		dirs := given.storeDirs()
		if err := m.setWritable(d.Dir, true); err != nil || slices.Contains(dirs, d.Dir) {
			return err
		}
		lines := []setting{{"store-dir", listOf(append(dirs, d.Dir))}}
		if host, _, err := net.SplitHostPort(given.text("listen")); err == nil && given.text("store-listen") == "" {
			lines = append(lines, setting{"store-listen", scalar(net.JoinHostPort(host, strconv.Itoa(int(m.Ports.Store))))})
		}
		return m.setYAML(AgentFile, ServiceUser, lines...)
	})
}

func (m *Machine) prepareDisk(d Disk) error {
	if d.InUse {
		return nil
	}
	prepare := copies.Release
	if d.ID == "" {
		prepare = copies.Format
	}
	if _, err := prepare(d.Dir); err != nil {
		return err
	}
	return give(d.Dir+"/", m.Service) // the slash follows a link; another host's user graven may have had another number
}

// RemoveDisk takes a folder out of the agent's settings, and leaves its files. It takes the machine's lock.
func (m *Machine) RemoveDisk(ctx context.Context, dir string) error {
	return m.changeAgent(ctx, func(given agentSettings) error {
		dirs := slices.DeleteFunc(given.storeDirs(), func(other string) bool { return other == dir })
		lines := []setting{{"store-dir", listOf(dirs)}}
		if len(dirs) == 0 { // an agent without a disk refuses these
			lines = append(lines, setting{name: "store-listen"}, setting{name: "store-advertise"}, setting{name: "store-size"}, setting{name: "store-weight"})
		}
		if err := m.setYAML(AgentFile, ServiceUser, lines...); err != nil {
			return err
		}
		return m.setWritable(dir, false)
	})
}

func (m *Machine) changeAgent(ctx context.Context, change func(agentSettings) error) error {
	unlock, err := m.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	given, err := m.readAgentSettings()
	if err != nil {
		return err
	}
	return change(given)
}

// setWritable adds or removes a folder's line in the drop-in that allowDisks writes.
func (m *Machine) setWritable(dir string, writable bool) error {
	old, err := m.Read(agentDropIn)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	const section = "[Service]\n"
	text, line := withLineEnd(string(old)), fmt.Sprintf("ReadWritePaths=\"-%s\"\n", dir)
	switch {
	case strings.Contains(text, "\n"+line) == writable:
		return nil
	case writable:
		before, after, _ := strings.Cut(text, section)
		text = before + section + line + after
	default:
		text = strings.ReplaceAll(text, "\n"+line, "\n")
	}
	return errors.Join(m.MakeDir(filepath.Dir(agentDropIn), Everybody), m.Write(agentDropIn, Everybody, []byte(text)))
}
