package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/volume/copies"
)

// Where an agent keeps its data by default.
const (
	usualPool  = AgentDir + "/pool"
	usualStore = AgentDir + "/store"
)

// Pool is a pool that a daemon has used; zero if there is none.
type Pool struct {
	ID      string `json:"pool_id"`
	Cluster string `json:"cluster_id"`
	Daemon  string `json:"daemon_id"`
	Bytes   int64  `json:"bytes"`
}

// UsedPool returns the pool that an agent with these choices would find.
func (m *Machine) UsedPool(ctx context.Context, a Agent) (Pool, error) {
	path := cmp.Or(a.Pool, m.Path(usualPool))
	medium, err := pmemlog.OpenReadOnly(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Pool{}, nil
	}
	if err != nil {
		return Pool{}, fault.WithHint(fmt.Errorf("can't read %s: %w", path, err), "stop the agent that uses the pool")
	}
	defer medium.Close()
	found, err := pmemlog.Inspect(ctx, medium)
	if ctx.Err() != nil {
		return Pool{}, context.Cause(ctx)
	}
	if err == nil {
		err = found.Refused
	}
	if err != nil {
		return Pool{}, fault.WithHint(fmt.Errorf("can't use the pool %s: %w", path, err),
			"move it away, or make a new pool: see docs/operate/pools.md")
	}
	if is := found.Identity; is.Daemon != "" {
		return Pool{is.Pool.String(), is.Cluster.String(), is.Daemon, is.Size}, nil
	}
	return Pool{}, nil
}

// FormerPool returns where SetPoolAside leaves a pool.
func (m *Machine) FormerPool(p Pool) string { return m.Path(usualPool + ".former-" + p.ID) }

// SetPoolAside renames the pool in AgentDir, so that the agent makes a new one. It may be repeated.
func (m *Machine) SetPoolAside(p Pool) error {
	if _, err := os.Stat(m.FormerPool(p)); err == nil || !m.Has(usualPool) {
		return nil
	}
	return errors.Join(os.Rename(m.Path(usualPool), m.FormerPool(p)), atomicfile.SyncDir(m.Path(AgentDir)))
}

// WithKept completes the choices for an agent that keeps its data: what they leave open stays as the settings
// of the host's former agent have it.
func (m *Machine) WithKept(a Agent) (Agent, error) {
	if !a.KeepData {
		return a, nil
	}
	var former map[string]settings.Value
	if m.Has(AgentFile) {
		var err error
		if former, err = settings.ReadFile(m.Path(AgentFile), nil); err != nil {
			return a, err
		}
	}
	usual := m.Path(usualStore)
	if len(former["tls-cert"].Texts) == 0 || len(former["id"].Texts) == 0 { // the package's file
		if len(a.StoreDirs) > 0 && IsStoreDisk(usual) && !slices.Contains(a.StoreDirs, usual) {
			a.StoreDirs = append([]string{usual}, a.StoreDirs...)
		}
		return a, nil
	}
	if a.Pool == "" {
		a.Pool, a.Media = strings.Join(former["pool"].Texts, ""), strings.Join(former["media"].Texts, "")
	}
	labels := agentSettings(former).labels()
	maps.Copy(labels, a.Labels)
	a.Labels = labels
	dirs := agentSettings(former).storeDirs()
	if len(a.StoreDirs) > 0 || a.NoStore || slices.Equal(dirs, []string{usual}) {
		return a, nil
	}
	for _, dir := range dirs {
		if !IsStoreDisk(dir) {
			return a, fault.WithHint(fmt.Errorf("%s names the store disk %s, which is missing", m.Path(AgentFile), dir),
				"mount it, or name all disks with --store-dir")
		}
	}
	a.StoreDirs, a.NoStore = dirs, len(dirs) == 0
	return a, nil
}

// prepareDisks formats empty folders, and lets the new agent have the disks and files of a former one.
func (m *Machine) prepareDisks(a Agent) error {
	dirs := a.StoreDirs
	if len(dirs) == 0 && !a.NoStore && IsStoreDisk(m.Path(usualStore)) {
		dirs = []string{m.Path(usualStore)}
	}
	for _, dir := range dirs {
		prepare := copies.Format
		if a.KeepData && IsStoreDisk(dir) {
			prepare = copies.Release
		}
		if _, err := prepare(dir); err != nil {
			return err
		}
		if err := give(dir, m.Service); err != nil {
			return err
		}
	}
	if a.KeepData && m.Has(AgentDir) { // a new installation may have given the user another number
		return give(m.Path(AgentDir), m.Service)
	}
	return nil
}
