package manage

import (
	"context"
	"io"
	"path"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// EtcdBackups are the backups of one cluster's etcd in a backup target. They need no running cluster.
type EtcdBackups struct {
	// Target is the target's name, and File the content of its file.
	Target string
	File   []byte
	// Cluster tells the clusters apart that share the target. It and the backups' names are parts of a path.
	Cluster string
}

func (e EtcdBackups) folder() string { return backup.EtcdFolder + e.Cluster }

func (e EtcdBackups) use(ctx context.Context, do func(*backup.Target) error) error {
	f, err := targetfile.Parse(e.Target, e.File)
	if err != nil {
		return err
	}
	t, err := backup.Open(ctx, f)
	if err != nil {
		return err
	}
	defer t.Close()
	return do(t)
}

// List returns the sorted names of the backups.
func (e EtcdBackups) List(ctx context.Context) (names []string, _ error) {
	err := e.use(ctx, func(t *backup.Target) error {
		files, err := t.Files(ctx, e.folder())
		for _, file := range files {
			names = append(names, path.Base(file))
		}
		return err
	})
	return names, err
}

// ListAll returns the sorted names of all clusters' backups, by the values of Cluster.
func (e EtcdBackups) ListAll(ctx context.Context) (map[string][]string, error) {
	all := map[string][]string{}
	err := e.use(ctx, func(t *backup.Target) error {
		files, err := t.Files(ctx, path.Clean(backup.EtcdFolder))
		for _, file := range files {
			cluster := path.Base(path.Dir(file))
			all[cluster] = append(all[cluster], path.Base(file))
		}
		return err
	})
	return all, err
}

// Add writes a backup. Of those whose names sort before it, it keeps the last few.
func (e EtcdBackups) Add(ctx context.Context, name string, content io.Reader, older int) error {
	return e.use(ctx, func(t *backup.Target) error {
		name = e.folder() + "/" + name
		if err := t.PutFile(ctx, name, content); err != nil {
			return err
		}
		files, err := t.Files(ctx, e.folder())
		for i, file := range files {
			if file == name && i >= older {
				return t.DeleteFilesBefore(ctx, e.folder(), files[i-older])
			}
		}
		return err
	})
}

// Read reads a backup.
func (e EtcdBackups) Read(ctx context.Context, name string, to io.Writer) error {
	return e.use(ctx, func(t *backup.Target) error {
		t.Outlast = briefOutageTime // after an error, a restore takes an older backup
		return t.GetFile(ctx, e.folder()+"/"+name, to)
	})
}
