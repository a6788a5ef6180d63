package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/gravenio/graven/internal/files/atomicfile"
)

// Beside backups of volumes, a target keeps files, such as the backups of etcd. A file is sealed in parts, as
// NAME/000000 and so on, and counts once it has the empty object NAME/done. Each part begins with its own name.

const fileDone = "done"

// EtcdFolder begins the names of the backups of etcd.
const EtcdFolder = "etcd/"

func partName(file string, n int) string { return fmt.Sprintf("%s/%06d", file, n) }

// PutFile writes a file. Its name must be new, or have been written with the same content.
func (t *Target) PutFile(ctx context.Context, name string, content io.Reader) error {
	s := t.newSealer(0)
	for n, size := 0, int64(regionSize); size == regionSize; n++ {
		sealed, err := s.seal(func(w *zstd.Encoder) (err error) {
			if err = atomicfile.Bytes([]byte(partName(name, n) + "\n"))(w); err == nil {
				size, err = io.Copy(struct{ io.Writer }{w}, io.LimitReader(content, regionSize))
			}
			return err
		})
		if err == nil {
			err = t.put(ctx, partName(name, n), sealed)
		}
		if err != nil {
			return err
		}
	}
	if err := t.put(ctx, name+"/"+fileDone, nil); err != nil {
		return err
	}
	_ = t.renew(ctx, 0) // the file counts, and keys that may only add objects must still write files
	return nil
}

// GetFile reads a file.
func (t *Target) GetFile(ctx context.Context, name string, to io.Writer) error {
	var part bytes.Buffer
	for n, size := 0, regionSize; size == regionSize; n++ {
		sealed, err := t.get(ctx, partName(name, n), maxPiece)
		if part.Reset(); err == nil {
			err = t.unseal(partName(name, n), sealed, func(in io.Reader) error {
				_, err := part.ReadFrom(io.LimitReader(in, maxPiece))
				if first, _ := part.ReadString('\n'); err == nil && first != partName(name, n)+"\n" {
					return errors.New("it is another object")
				}
				return err
			})
		}
		if size = part.Len(); err == nil {
			_, err = part.WriteTo(to)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// objectsOfFiles returns the objects of each file in a folder, also of the unfinished ones.
func (t *Target) objectsOfFiles(ctx context.Context, folder string) (map[string][]string, error) {
	all := map[string][]string{}
	err := t.repeat(ctx, func() error {
		clear(all)
		return t.store.List(ctx, folder+"/", func(object string, _ int64) error {
			all[path.Dir(object)] = append(all[path.Dir(object)], object)
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

func isFileDone(object string) bool { return strings.HasSuffix(object, "/"+fileDone) }

// Files returns the sorted names of the whole files in a folder.
func (t *Target) Files(ctx context.Context, folder string) ([]string, error) {
	all, err := t.objectsOfFiles(ctx, folder)
	maps.DeleteFunc(all, func(_ string, objects []string) bool { return !slices.ContainsFunc(objects, isFileDone) })
	return slices.Sorted(maps.Keys(all)), err
}

// DeleteFilesBefore deletes the files of a folder whose names sort before a name.
func (t *Target) DeleteFilesBefore(ctx context.Context, top, name string) error {
	all, err := t.objectsOfFiles(ctx, top)
	for file, objects := range all {
		if err == nil && file < name {
			err = t.remove(ctx, append([]string{file + "/" + fileDone}, slices.DeleteFunc(objects, isFileDone)...)...)
		}
	}
	if f, ok := t.store.(folder); ok && err == nil {
		return t.failed(f.tidy(ctx, top+"/", func(file string) bool { return top+"/"+file < name }))
	}
	return err
}
