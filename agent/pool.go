package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/google/uuid"
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

// PoolFile is the name of the pool in Options.Dir.
const PoolFile = "pool"

// openPool opens the pool that the options name. If there is none, it creates only the one
// in Dir: a missing path in Pool may be a device that has failed, or on a file system that
// is not mounted, and a new file there would be in the memory of /dev or on the wrong disk.
// It never replaces a pool that can't be opened.
func openPool(o *Options, watch *observer) (*pmemlog.Pool, error) {
	path := o.poolPath()
	_, err := os.Stat(path)
	create := o.Media != MediaVolatile && errors.Is(err, fs.ErrNotExist)
	if create {
		if err := o.mayCreate(err); err != nil {
			return nil, err
		}
	}
	if o.Dir != "" {
		if err := os.MkdirAll(o.Dir, 0o700); err != nil {
			return nil, fmt.Errorf("agent: create the pool's folder: %w", err)
		}
	}
	if o.Media == MediaVolatile {
		return makeVolatile(o, watch)
	}
	if create {
		if err := makePool(o, path); err != nil {
			return nil, err
		}
	}
	return openExisting(o, path, watch)
}

// mayCreate returns why no pool may be created where there is none.
func (o *Options) mayCreate(missing error) error {
	if o.Pool != "" {
		return fmt.Errorf("agent: open pool: %w; check that its device exists and its file system is mounted, or create a pool with: %s", missing, o.formatCommand())
	}
	if o.ID == "" {
		return bad("ID", "must be set: there is no pool yet, which would store it")
	}
	return nil
}

func openExisting(o *Options, path string, watch *observer) (*pmemlog.Pool, error) {
	short := o.extend(path)
	thin := o.prepareThin(path)
	medium, err := openMedium(o, path)
	if err != nil {
		return nil, fmt.Errorf("agent: open pool: %w", err)
	}
	pool, err := pmemlog.Open(watch.watch(o.wrap(medium)))
	if errors.Is(err, pmemlog.ErrNoPool) && o.Pool != "" {
		err = fmt.Errorf("%w; if nothing on it is needed, create a pool with: %s", err, o.formatCommand())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("agent: open pool %s: %w", path, err), medium.Close())
	}
	if err := o.resize(pool, path, short); err != nil {
		return nil, errors.Join(fmt.Errorf("agent: grow pool %s: %w", path, err), pool.Close())
	}
	if thin || pool.Identity().ThinSize > 0 {
		if err := pool.Thin(); err != nil {
			return nil, errors.Join(fmt.Errorf("agent: make pool %s thin: %w", path, err), pool.Close())
		}
	}
	return pool, nil
}

// lookUnderThePool checks whether the pool is in memory that a restart of the machine
// erases, whatever its medium is called, and logs a warning then. It also warns of a
// file system that can't keep the pool's space.
func (a *Agent) lookUnderThePool(sysfs string) {
	if a.opts.Media == MediaVolatile {
		return
	}
	path := a.opts.poolPath()
	if a.forgets = pmemlog.Forgets(path, sysfs, a.opts.Durability); a.forgets != "" {
		a.log.Warn("the pool is volatile: all data in it is lost when the machine restarts; use a disk or persistent memory, or only logs that may be lost",
			"pool", path, "reason", a.forgets)
	}
	if name := copiesOnWrite(path); name != "" {
		a.log.Warn("the pool's file system needs free space for each overwrite: when it is full, open logs fail; "+
			"put the pool on ext4, XFS or a partition", "pool", path, "file_system", name)
	}
}

// copiesOnWrite returns the name of a pool file's file system if that never overwrites in place, and otherwise "".
func copiesOnWrite(path string) string {
	const zfsMagic = 0x2fc12fc1
	var fs unix.Statfs_t
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || unix.Statfs(path, &fs) != nil {
		return ""
	}
	names := map[uint32]string{unix.BTRFS_SUPER_MAGIC: "Btrfs", zfsMagic: "ZFS", unix.BCACHEFS_SUPER_MAGIC: "bcachefs"}
	return names[uint32(fs.Type)]
}

// media returns the medium to report: volatile if the pool is lost with a restart of the
// machine, whatever medium it was created for.
func (a *Agent) media() openapi.Media {
	if a.forgets != "" {
		return openapi.MediaVolatile
	}
	return openapi.Media(a.pool.Identity().Kind.String())
}

func (o *Options) poolPath() string {
	if o.Pool != "" {
		return o.Pool
	}
	return filepath.Join(o.Dir, PoolFile)
}

// formatCommand returns the command that creates the pool at Pool.
func (o *Options) formatCommand() string {
	command := fmt.Sprintf("graven pool format %s --media %s", o.Pool, o.Media)
	if o.Media == MediaPmem && o.Durability != pmemlog.DurabilityAuto {
		command += fmt.Sprintf(" --durability %s", o.Durability)
	}
	return command
}

func openMedium(o *Options, path string) (pmemlog.Medium, error) {
	if o.Media != MediaPmem {
		return pmemlog.OpenFile(path)
	}
	m, err := pmemlog.OpenPMem(path, o.Durability)
	if err != nil {
		return nil, err
	}
	o.Logger.Info("mapped the pool", "path", path, "persistent_by", m.How())
	return m, nil
}

// makePool creates a pool with a new ID, and closes it, so that new and existing pools are
// opened in the same way.
func makePool(o *Options, path string) error {
	made := pmemlog.FormatOptions{PoolID: newID(), Size: o.PoolSize}
	if o.Thin && o.Media == MediaFile && o.PoolSize >= leastForMaxReplicas {
		made.Replicas = pmemlog.MaxReplicas
	}
	var pool *pmemlog.Pool
	var err error
	if o.Media == MediaPmem {
		pool, err = pmemlog.CreatePMemPool(path, made, o.Durability)
	} else {
		pool, err = pmemlog.CreateFilePool(path, made)
	}
	if err != nil {
		return fmt.Errorf("agent: create pool %s: %w", path, err)
	}
	return pool.Close()
}

func makeVolatile(o *Options, watch *observer) (*pmemlog.Pool, error) {
	m, err := pmemlog.NewVolatile(o.PoolSize)
	if err != nil {
		return nil, fmt.Errorf("agent: create pool: %w", err)
	}
	medium := o.wrap(m)
	pool, err := pmemlog.Format(watch.watch(medium), pmemlog.FormatOptions{PoolID: newID()})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("agent: create pool: %w", err), m.Close())
	}
	return pool, nil
}

func newID() format.ID { return format.ID(uuid.New()) }

// daemonID returns the ID of the daemon that the pool belongs to.
func daemonID(o *Options, pool *pmemlog.Pool) (string, error) {
	bound := pool.Identity().Daemon
	switch {
	case o.ID == "" && bound == "":
		return "", bad("ID", "must be set: the pool is not bound to a daemon yet")
	case o.ID == "" || o.ID == bound:
		return bound, nil
	case bound != "" && bound == asNumber(o.ID):
		o.Logger.Warn("the pool has stored the configured ID as a number; write that ID",
			"configured", o.ID, "id", bound)
		return bound, nil
	case bound != "":
		return "", fmt.Errorf("%w: %q, not %q; start it under that ID, or use another folder for this daemon", ErrOtherDaemon, bound, o.ID)
	}
	return o.ID, nil
}

// yamlFloat is how YAML writes a number that is no integer; read-only.
var yamlFloat = regexp.MustCompile(`^(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$`)

// asNumber returns an ID as pools of 0.1.0 have stored it from a config file: 007 is 7, and 1.10 is 1.1.
func asNumber(id string) string {
	text := strings.ReplaceAll(id, "_", "")
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		return strconv.FormatInt(n, 10)
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && yamlFloat.MatchString(text) {
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return id
}
