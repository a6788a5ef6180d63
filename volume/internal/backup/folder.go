package backup

import (
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"syscall"
	"time"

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

func openFolder(ctx context.Context, path, id string) (folder, error) {
	f, err := inTime(ctx, func() (*objects.Folder, error) { return objects.OpenFolder(path, id) })
	return folder{f, path}, err
}

func (f folder) Put(ctx context.Context, name string, b []byte) error {
	return doInTime(ctx, func() error {
		defer handOver(f.path, name)
		return f.Folder.Put(ctx, name, b)
	})
}

func (f folder) Get(ctx context.Context, name string, off int64, p []byte) error {
	return doInTime(ctx, func() error {
		defer f.Forget(name)
		return f.Folder.Get(ctx, name, off, p)
	})
}

func (f folder) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	return inTime(ctx, func() ([]byte, error) { return f.Folder.Tail(ctx, name, most) })
}

func (f folder) Delete(ctx context.Context, name string) error {
	return doInTime(ctx, func() error { return f.Folder.Delete(ctx, name) })
}

// List has its time for each object. After an error, visit may be called once more.
func (f folder) List(ctx context.Context, prefix string, visit func(string, int64) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	hangs := time.AfterFunc(folderPatience, func() { cancel(errHangs) })
	defer hangs.Stop()
	_, err := wait.Unless(ctx, func() (bool, error) {
		return true, f.Folder.List(ctx, prefix, func(name string, size int64) error {
			hangs.Reset(folderPatience)
			return visit(name, size)
		})
	})
	return err
}

// tidy removes the half-written pieces and the empty folders of the runs that have ended.
func (f folder) tidy(ctx context.Context, series string, hasEnded func(run string) bool) error {
	return doInTime(ctx, func() error {
		top := piecesFolder + series + "/"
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

// handOver gives an object that root has written, and its folders, to the owner of the target's folder. Agents could
// not use them otherwise. A file system that refuses this has its own rules for owners.
func handOver(top, name string) {
	var st syscall.Stat_t
	if os.Geteuid() != 0 || syscall.Stat(top, &st) != nil || st.Uid == 0 {
		return
	}
	root, err := os.OpenRoot(top)
	if err != nil {
		return
	}
	defer root.Close()
	for ; name != "."; name = path.Dir(name) {
		_ = root.Lchown(name, int(st.Uid), int(st.Gid))
	}
}
