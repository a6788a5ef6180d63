package objects

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
)

// removals is how many objects are removed at a time.
const removals = 16

// RemoveAll removes all objects whose names begin with a folder's name, such as a volume's ID, and what crashes have
// left there. removed is called after each object, from any goroutine.
func RemoveAll(ctx context.Context, s Store, folder string, removed func()) error {
	if j, ok := s.(Joined); ok {
		return each(j, func(one Store) error { return RemoveAll(ctx, one, folder, removed) })
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(removals)
	err := s.List(gctx, folder+"/", func(name string, _ int64) error {
		g.Go(func() error {
			err := s.Delete(gctx, name)
			if err == nil {
				removed()
			}
			return err
		})
		return gctx.Err()
	})
	if failed := g.Wait(); failed != nil {
		return failed
	}
	if err != nil {
		return err
	}
	switch s := s.(type) {
	case *Folder:
		return s.removeTree(folder)
	case *S3:
		return s.removeVersions(ctx, folder+"/", removed)
	}
	return nil
}

// Remove removes an object so that it takes no space any more. In a bucket with versioning, a Delete alone hides it. The error is a
// KeptError if the bucket keeps it all the same.
func Remove(ctx context.Context, s Store, name string) error {
	err := s.Delete(ctx, name)
	s3, ok := s.(*S3)
	if err != nil || !ok || s3.plain.Load() {
		return err
	}
	versions := 0
	var mu sync.Mutex
	err = s3.removeVersions(ctx, name, func() {
		mu.Lock()
		defer mu.Unlock()
		versions++
	})
	kept := (*KeptError)(nil)
	unknown := errors.As(err, &kept) && kept.Versions == 0
	s3.plain.Store(unknown || err == nil && versions == 0) // so that only the first removal has to ask
	return err
}

// RemoveUnfinished removes what crashes have left of objects that were being put: those with the prefix that are old.
func RemoveUnfinished(ctx context.Context, s Store, prefix string, old func(name string) bool) error {
	if j, ok := s.(Joined); ok {
		return each(j, func(one Store) error { return RemoveUnfinished(ctx, one, prefix, old) })
	}
	f, ok := s.(*Folder)
	if !ok {
		return nil // S3 keeps nothing of a Put that was cut off
	}
	return f.failed("clean up", prefix, f.walk(ctx, prefix, func(file string, _ fs.DirEntry) error {
		if name, _, found := strings.Cut(file, unfinished); found && old(name) {
			return ignore(f.root().Remove(file), fs.ErrNotExist)
		}
		return nil
	}))
}

// each calls f with all stores.
func each(j Joined, f func(Store) error) error {
	var errs []error
	for _, s := range j.Stores() {
		errs = append(errs, f(s))
	}
	return errors.Join(errs...)
}

// removeTree removes a folder with everything in it.
func (f *Folder) removeTree(name string) error {
	if err := f.root().RemoveAll(name); err != nil {
		return f.failed("remove", name, err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for dir := range f.synced {
		if dir == name || path.Dir(dir) == name {
			delete(f.synced, dir)
		}
	}
	return f.failed("sync the folder of", name, f.syncFolder("."))
}
