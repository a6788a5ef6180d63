package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/objects"
)

// folderPatience is how long a request to a folder may take.
const folderPatience = 10 * time.Minute

var errHangs = errors.New("its file system has not answered for 10 minutes")

// folder is a store whose requests end even if its file system hangs, as NFS does without its server. Such a
// request may still use its buffer.
type folder struct {
	*objects.Folder
	path string
	user account // who makes the requests
}

func inTime[T any](ctx context.Context, request func() (T, error)) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, folderPatience, errHangs)
	defer cancel()
	return wait.Unless(ctx, request)
}

func doInTime(ctx context.Context, request func() error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	_, err := inTime(ctx, func() (bool, error) { return true, request() })
	return err
}

// createFolder makes a folder a store, if possible as the agents' user, and returns the store's ID.
func createFolder(ctx context.Context, path string) (string, error) {
	return inTime(ctx, func() (id string, err error) {
		create := func() (err error) {
			id, err = objects.CreateFolder(path, "")
			return err
		}
		if err = agentsOf(path).do(create); errors.Is(err, fs.ErrPermission) {
			err = create()
		}
		if errors.Is(err, fs.ErrPermission) && os.Geteuid() == 0 {
			err = fault.WithHint(err, "the file system refuses root: on its server, give the folder to the agents' "+
				"user; or run this command as that user, with a folder of its own for --targets")
		}
		return id, err
	})
}

func openFolder(ctx context.Context, path, id string) (folder, error) {
	return inTime(ctx, func() (folder, error) {
		f := folder{path: path}
		open := func() (err error) {
			f.Folder, err = objects.OpenFolder(path, id)
			return err
		}
		err := open()
		if errors.Is(err, fs.ErrPermission) {
			f.user = agentsOf(path)
			err = f.user.do(open)
		}
		return f, err
	})
}

func (f folder) do(ctx context.Context, request func() error) error {
	return doInTime(ctx, func() error { return f.user.do(request) })
}

func (f folder) Put(ctx context.Context, name string, b []byte) error {
	return f.do(ctx, func() error {
		if name == markerFile {
			// The folder's new owner may only replace the marker that root has written.
			if err := rewriteMarker(f.path, b); !errors.Is(err, fs.ErrPermission) || !ownsFolder(f.path) {
				return err
			}
		}
		defer handOver(f.path, name)
		return f.Folder.Put(ctx, name, b)
	})
}

func (f folder) Get(ctx context.Context, name string, off int64, p []byte) error {
	return f.do(ctx, func() error {
		defer f.Forget(name)
		return f.Folder.Get(ctx, name, off, p)
	})
}

func (f folder) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	return inTime(ctx, func() ([]byte, error) {
		defer f.user.become()()
		return f.Folder.Tail(ctx, name, most)
	})
}

func (f folder) Delete(ctx context.Context, name string) error {
	return f.do(ctx, func() error { return f.Folder.Delete(ctx, name) })
}

// List has its time for each object. After an error, visit may be called once more.
func (f folder) List(ctx context.Context, prefix string, visit func(string, int64) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	hangs := time.AfterFunc(folderPatience, func() { cancel(errHangs) })
	defer hangs.Stop()
	_, err := wait.Unless(ctx, func() (bool, error) {
		defer f.user.become()()
		return true, f.Folder.List(ctx, prefix, func(name string, size int64) error {
			hangs.Reset(folderPatience)
			return visit(name, size)
		})
	})
	return err
}

// tidy removes the half-written objects and the empty folders of the runs or files below top that have ended.
func (f folder) tidy(ctx context.Context, top string, hasEnded func(run string) bool) error {
	return f.do(ctx, func() error {
		err := objects.RemoveUnfinished(ctx, f.Folder, top, func(name string) bool {
			return hasEnded(path.Base(path.Dir(name)))
		})
		runs, _ := os.ReadDir(filepath.Join(f.path, top)) // the folder may not exist
		for _, run := range runs {
			if run.IsDir() && hasEnded(run.Name()) {
				_ = f.Folder.Delete(ctx, top+run.Name()) // it fails if the folder has a piece
			}
		}
		return err
	})
}
