package csi

import (
	"cmp"
	"context"
	"log/slog"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func (c *Controller) jobs() jobs {
	return jobs{library{c.Volumes, cmp.Or(c.Logger, slog.Default())}, c.API}
}

// library changes volumes with package manage, and logs the warnings of the operations.
type library struct {
	m   *manage.Manager
	log *slog.Logger
}

func (l library) warn(volume, text string) { l.log.Warn(text, "volume", volume) }

func (l library) on(volume string) *manage.Manager {
	return l.m.WithFeedback(func(n manage.Notice) {
		if n.Level >= manage.LevelNote {
			l.warn(volume, n.Text)
		}
	}, nil)
}

func (l library) create(ctx context.Context, name string, size int64, from manage.SnapshotName, class map[string]string) ([]string, error) {
	o, err := optionsOf(class)
	if err != nil {
		return nil, err
	}
	o.Size, o.From = size, from
	r, err := l.m.Create(ctx, name, o)
	if err != nil {
		return nil, err
	}
	for _, text := range r.Warnings {
		l.warn(name, text)
	}
	return r.Warnings, nil
}

func (l library) resize(ctx context.Context, id string, size int64) error {
	_, err := l.on(id).Resize(ctx, id, size, manage.ResizeOptions{})
	return err
}

func (l library) empty(ctx context.Context, id string) error {
	_, err := l.on(id).Resize(ctx, id, blockSize, manage.ResizeOptions{Shrink: true})
	return err
}

func (l library) rename(ctx context.Context, id, name string) error {
	_, err := l.on(id).Rename(ctx, id, name)
	return err
}

func (l library) delete(ctx context.Context, id string, withSnapshots bool) error {
	_, err := l.on(id).Delete(ctx, id, manage.DeleteOptions{Snapshots: withSnapshots})
	return err
}

func (l library) createSnapshot(ctx context.Context, name manage.SnapshotName) error {
	_, err := l.on(name.Volume).CreateSnapshot(ctx, name)
	return err
}

func (l library) createGroup(ctx context.Context, volumes []string, snapshot string) error {
	names := make([]manage.SnapshotName, len(volumes))
	for i, volume := range volumes {
		names[i] = manage.SnapshotName{Volume: volume, Snapshot: snapshot}
	}
	_, err := l.on(strings.Join(volumes, ",")).CreateSnapshotGroup(ctx, names...)
	return err
}

func (l library) deleteSnapshot(ctx context.Context, name manage.SnapshotName) error {
	_, err := l.on(name.Volume).DeleteSnapshots(ctx, name.Volume, name.Snapshot)
	return err
}

func (l library) addHost(ctx context.Context, id, host string, action openapi.HostAction) error {
	_, err := l.on(id).AddHost(ctx, id, host, action)
	return err
}

func (l library) removeHost(ctx context.Context, id, entryID string) error {
	_, err := l.on(id).RemoveHost(ctx, id, "", entryID)
	return err
}
