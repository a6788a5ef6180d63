package objects

import (
	"context"
	"errors"
	"fmt"
	"os"
)

// Find opens the store at a location, whichever it is, and returns its ID. It writes nothing. The error is ErrNoStore if there is none.
func Find(ctx context.Context, l Location) (Store, string, error) {
	id, err := idAt(ctx, l)
	if errors.Is(err, ErrNoStore) || errors.Is(err, ErrNotExist) {
		err = fmt.Errorf("%w: %s has no %s", ErrNoStore, l, markerName)
	}
	if err != nil {
		return nil, "", err
	}
	s, err := Open(ctx, l, id)
	return s, id, err
}

func idAt(ctx context.Context, l Location) (string, error) {
	if l.Dir == "" {
		s, err := newS3(l, os.Getenv)
		if err != nil {
			return "", err
		}
		defer s.Close()
		return s.id(ctx)
	}
	root, err := os.OpenRoot(l.Dir)
	if err != nil {
		return "", fmt.Errorf("open the store's folder: %w; mount its file system", err)
	}
	f := folderIn(l.Dir, root)
	defer f.Close()
	return f.id()
}
