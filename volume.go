package graven

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

// Volume is a volume that this program has open: a disk with ReadAt, WriteAt, Discard, Size and
// Close. Make it with [Cluster.OpenVolume].
type Volume = manage.Volume

// Snapshot is a snapshot that is open for reading: a disk with ReadAt, Changes, Size and Close.
// Make it with [Cluster.OpenSnapshot].
type Snapshot = manage.Snapshot

// Errors of volumes, besides [ErrInUse], [ErrFenced], [ErrFull] and [ErrClosed]; test with errors.Is.
var (
	// ErrInvalid: an argument or a setting is wrong.
	ErrInvalid = manage.ErrInvalid
	// ErrNotFound: there is no such volume or snapshot.
	ErrNotFound = manage.ErrNotFound
	// ErrExists: another volume or snapshot has the name.
	ErrExists = manage.ErrExists
	// ErrLosesData: the call would shrink a disk, or delete a volume with its snapshots.
	ErrLosesData = manage.ErrLosesData
	// ErrUnavailable: the control plane, the store, or too many replicas, don't answer.
	ErrUnavailable = manage.ErrUnavailable
	// ErrDamaged: objects of the volume are damaged or missing, or an export is damaged.
	ErrDamaged = manage.ErrDamaged
	// ErrRange: a request is not within the disk.
	ErrRange = manage.ErrRange
	// ErrUnaligned: a discard is not in multiples of 4 KiB.
	ErrUnaligned = manage.ErrUnaligned
)

// Volumes returns all operations on volumes, with their options and results. The other methods
// for volumes call the most common of them.
func (c *Cluster) Volumes() (*manage.Manager, error) { return (*c.volumes)() }

func (c *Cluster) newManager() (*manage.Manager, error) {
	g := *c.given
	o := manage.Options{API: c.API(), Hostname: g.text("hostname"), ReplaceAfter: c.cfg.ReplaceAfter, NoDeferral: c.cfg.NoDeferral, Memory: c.cfg.Memory, Logger: c.cfg.Logger}
	transport := verbs.Options{Mode: verbs.Mode(c.cfg.Via), TCP: tcp.Options{Spin: c.cfg.TCPSpin}}
	err := errors.Join(
		parse(g, "collect-rate", &o.CollectRate, words.ParseSize), parse(g, "copy-rate", &o.CopyRate, words.ParseSize),
		parse(g, "rdma-spin", &transport.Spin, words.ParseDuration),
		parse(g, "replace-after", &o.ReplaceAfter, func(text string) (time.Duration, error) {
			d, err := words.ParseDuration(text)
			return cmp.Or(d, -1), err // as a setting, 0 means never
		}))
	if err == nil && (transport.Spin < 0 || transport.Spin > time.Second) {
		err = fault.Invalidf("graven: %s is %v: must be 0 to 1s", g["rdma-spin"].Where, transport.Spin)
	}
	if err == nil {
		o.Daemons, err = NewDaemons(c.tls, transport)
	}
	if err != nil {
		return nil, err
	}
	return manage.New(o)
}

// parse reads a setting, unless the setting is absent or the Config has set the value.
func parse[T comparable](g given, name string, to *T, read func(string) (T, error)) (err error) {
	var zero T
	if text := g.text(name); text != "" && *to == zero {
		if *to, err = read(text); err != nil {
			return fault.Invalidf("graven: %s is %q: %s", g[name].Where, text, err)
		}
	}
	return nil
}

// manage runs an operation, and logs its notes and warnings.
func (c *Cluster) manage(operation func(*manage.Manager) error) error {
	m, err := c.Volumes()
	if err != nil {
		return err
	}
	return operation(m.WithFeedback(func(n manage.Notice) {
		if n.Level >= manage.LevelNote {
			c.warn(n.Text)
		}
	}, nil))
}

func (c *Cluster) warn(text string) {
	if c.cfg.Logger != nil {
		c.cfg.Logger.Warn(text)
	}
}

func (c *Cluster) gateway(socket string) (manage.GatewayOptions, error) {
	o := manage.GatewayOptions{
		Socket: socket, SocketUser: c.given.text("socket-user"), MigrationListen: c.given.text("migration-listen"), ReadCache: c.given.text("read-cache"),
	}
	err := parse(*c.given, "read-cache-size", &o.ReadCacheSize, words.ParseSize)
	if o.ReadCacheSize == 0 && c.given.text("read-cache-size") != "" { // as a setting, 0 means no cache
		o.ReadCache = ""
	}
	err = cmp.Or(err, parse(*c.given, "memory-budget", &o.MemoryBudget, words.ParseSize))
	return o, cmp.Or(err, parse(*c.given, "page-cache", &o.PageCache, settings.ParseBool), parse(*c.given, "no-staging", &o.NoStaging, settings.ParseBool))
}

// OpenVolume opens a volume for reading and writing, by its name or ID. This program is the
// volume's gateway until it closes the volume. If another gateway, host or guest has the volume,
// OpenVolume fails with ErrInUse; [manage.Manager.Open] can take a volume over. ctx limits only the open.
// If ctx has no deadline, OpenVolume waits 30 s for the replicas, and then fails with ErrUnavailable.
func (c *Cluster) OpenVolume(ctx context.Context, name string) (v *Volume, err error) {
	err = c.manage(func(m *manage.Manager) error {
		o, err := c.gateway("")
		if err == nil {
			v, err = m.Open(ctx, name, o)
		}
		return err
	})
	return v, err
}

// ServeVolume serves a volume over NBD until ctx ends, as `graven volume serve` does. socket is the
// path of the unix socket, or "" for the usual path. ServeVolume calls ready, unless that is nil,
// with the URI for clients, and serves them while ready runs.
func (c *Cluster) ServeVolume(ctx context.Context, name, socket string, ready func(uri string)) error {
	return c.manage(func(m *manage.Manager) error {
		o, err := c.gateway(socket)
		if err != nil {
			return err
		}
		return m.Serve(ctx, name, o, func(s manage.Served) error {
			if ready != nil {
				ready(s.URI)
			}
			return nil
		})
	})
}

// CreateVolume creates an empty volume in the cluster's default store. size is a multiple of 4 KiB.
func (c *Cluster) CreateVolume(ctx context.Context, name string, size int64) error {
	return c.create(ctx, name, manage.CreateOptions{Size: size})
}

// CloneVolume creates a volume as a copy-on-write clone of another volume's snapshot.
func (c *Cluster) CloneVolume(ctx context.Context, name, origin, snapshot string) error {
	return c.create(ctx, name, manage.CreateOptions{From: manage.SnapshotName{Volume: origin, Snapshot: snapshot}})
}

func (c *Cluster) create(ctx context.Context, name string, o manage.CreateOptions) error {
	m, err := c.Volumes()
	if err != nil {
		return err
	}
	r, err := m.Create(ctx, name, o)
	if err != nil {
		return err
	}
	for _, text := range r.Warnings {
		c.warn(text)
	}
	return nil
}

// ResizeVolume grows a volume, also while it is open. It refuses to shrink a volume, with ErrLosesData.
func (c *Cluster) ResizeVolume(ctx context.Context, name string, size int64) error {
	return c.manage(func(m *manage.Manager) error {
		_, err := m.Resize(ctx, name, size, manage.ResizeOptions{})
		return err
	})
}

// DeleteVolume permanently deletes a volume that is not open. Its clones stay. It refuses a volume
// that has snapshots, with ErrLosesData.
func (c *Cluster) DeleteVolume(ctx context.Context, name string) error {
	return c.manage(func(m *manage.Manager) error {
		_, err := m.Delete(ctx, name, manage.DeleteOptions{})
		return err
	})
}

// CreateSnapshot takes a snapshot with every write that has been acknowledged, also while the
// volume is open.
func (c *Cluster) CreateSnapshot(ctx context.Context, volume, snapshot string) error {
	return c.manage(func(m *manage.Manager) error {
		_, err := m.CreateSnapshot(ctx, manage.SnapshotName{Volume: volume, Snapshot: snapshot})
		return err
	})
}

// DeleteSnapshot permanently deletes a snapshot. Its clones stay.
func (c *Cluster) DeleteSnapshot(ctx context.Context, volume, snapshot string) error {
	return c.manage(func(m *manage.Manager) error {
		_, err := m.DeleteSnapshots(ctx, volume, snapshot)
		return err
	})
}

// OpenSnapshot opens a snapshot for reading, wherever its volume is open. ctx limits only the open.
func (c *Cluster) OpenSnapshot(ctx context.Context, volume, snapshot string) (s *Snapshot, err error) {
	err = c.manage(func(m *manage.Manager) error {
		s, err = m.OpenSnapshot(ctx, manage.SnapshotName{Volume: volume, Snapshot: snapshot})
		return err
	})
	return s, err
}
