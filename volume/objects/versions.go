package objects

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"
)

// KeptError says that a bucket keeps older versions of objects that were removed, such as until the end of their retention.
type KeptError struct {
	Versions int   // 0 if they can't be listed
	Why      error // of the first one
}

// Error implements error.
func (e *KeptError) Error() string {
	if e.Versions == 0 {
		return fmt.Sprintf("if the bucket has versioning, it may keep versions of the removed objects, which still take space: %v", e.Why)
	}
	return fmt.Sprintf("the bucket keeps %d versions of the removed objects, and they still take space: %v", e.Versions, e.Why)
}

// Unwrap returns why.
func (e *KeptError) Unwrap() error { return e.Why }

// versions removes what a bucket with versioning keeps of removed objects.
type versions struct {
	*S3
	removed func()

	mu   sync.Mutex
	kept KeptError
}

func (s *S3) removeVersions(ctx context.Context, prefix string, removed func()) error {
	v := &versions{S3: s, removed: removed}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(removals)
	var all []minio.ObjectInfo // versions of one object, which are listed one after another
	remove := func() {
		if one := all; len(one) > 0 {
			g.Go(func() error { return v.removeObject(gctx, one) })
		}
		all = nil
	}
	err := s.list(gctx, prefix, minio.ListObjectsOptions{WithVersions: true}, func(info *minio.ObjectInfo) error {
		if len(all) > 0 && all[0].Key != info.Key {
			remove()
		}
		all = append(all, *info)
		return gctx.Err()
	})
	remove()
	if failed := g.Wait(); failed != nil {
		return failed
	}
	switch {
	case isUnsupported(err):
		return nil
	case isRefusal(err):
		return &KeptError{Why: err}
	case err == nil && v.kept.Versions > 0:
		return &v.kept
	}
	return err
}

// Replace stores an object that changes often. A bucket with versioning keeps none of its former versions, if it lets
// them be removed.
func Replace(ctx context.Context, s Store, name string, b []byte) error {
	if err := s.Put(ctx, name, b); err != nil {
		return err
	}
	bucket, ok := s.(*S3)
	if !ok || bucket.unpruned.Load() {
		return nil
	}
	v := &versions{S3: bucket}
	err := v.list(ctx, name, minio.ListObjectsOptions{WithVersions: true}, func(info *minio.ObjectInfo) error {
		switch {
		case info.Key != v.prefix+name:
		case !info.IsLatest:
			return v.removeVersion(ctx, info)
		case info.VersionID == "null": // the bucket makes no versions
			v.unpruned.Store(true)
		}
		return nil
	})
	if isRefusal(err) || isUnsupported(err) {
		v.unpruned.Store(true)
	}
	return nil // the next call removes what is left
}

// removeObject removes all versions of an object, and then its delete markers. Without these, a version that has to stay would be an
// object again.
func (v *versions) removeObject(ctx context.Context, all []minio.ObjectInfo) error {
	kept := false
	for _, markers := range []bool{false, true} {
		for i := range all {
			if all[i].IsDeleteMarker != markers || markers && kept {
				continue
			}
			err := v.removeVersion(ctx, &all[i])
			switch {
			case isRefusal(err):
				kept = true
				v.keep(err)
			case err != nil:
				return err
			default:
				v.removed()
			}
		}
	}
	return nil
}

func (v *versions) removeVersion(ctx context.Context, info *minio.ObjectInfo) error {
	ctx, cancel := v.whileMoving(ctx, v.patience)
	defer cancel()
	err := v.client.RemoveObject(ctx, v.at.Bucket, info.Key, minio.RemoveObjectOptions{VersionID: info.VersionID})
	return v.failed(ctx, "remove a version of", strings.TrimPrefix(info.Key, v.prefix), err)
}

func (v *versions) keep(why error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.kept.Versions++
	if v.kept.Why == nil {
		v.kept.Why = why
	}
}

// isRefusal reports whether the server will give the same answer to each repetition, such as for a missing right or a retention.
func isRefusal(err error) bool {
	var answer minio.ErrorResponse
	if !errors.As(err, &answer) {
		return false
	}
	return answer.StatusCode == http.StatusForbidden || answer.StatusCode == http.StatusBadRequest || answer.StatusCode == http.StatusMethodNotAllowed
}
