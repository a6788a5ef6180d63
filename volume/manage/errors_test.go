package manage_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func TestKindsOfErrors(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, small(1<<20)), t.Context()
	d.fill(1, 0, 4096)
	get(d.CreateSnapshot(ctx, d.at("a")))(t)
	missing, image := newName(), func() manage.Image { return manage.Image{Reader: bytes.NewReader(filled(2, 1<<20)), Format: "raw"} }
	for kind, all := range map[error]map[string]error{
		manage.ErrInvalid: {
			"no size":            errorOf(d.Create(ctx, missing, manage.CreateOptions{})),
			"an unaligned size":  errorOf(d.Resize(ctx, d.name, 5000, manage.ResizeOptions{})),
			"a volume's name":    errorOf(d.Create(ctx, "Not A Name", small(4096))),
			"a snapshot's name":  errorOf(d.CreateSnapshot(ctx, d.at("a b"))),
			"a smaller clone":    errorOf(d.Create(ctx, missing, manage.CreateOptions{From: d.at("a"), Size: 4096})),
			"an image of no one": errorOf(d.Import(ctx, d.name, manage.Image{}, manage.ImportOptions{})),
			"a raw increment":    errorOf(d.Export(ctx, d.at("a"), io.Discard, manage.ExportOptions{Raw: true, From: "b"})),
		},
		manage.ErrNotFound: {
			"find":              errorOf(d.Find(ctx, missing)),
			"delete":            errorOf(d.Delete(ctx, missing, manage.DeleteOptions{})),
			"clone":             errorOf(d.Create(ctx, missing, manage.CreateOptions{From: d.at("b")})),
			"delete a snapshot": errorOf(d.DeleteSnapshots(ctx, d.name, "a", "b")),
			"roll back":         errorOf(d.Rollback(ctx, d.at("b"), manage.RollbackOptions{})),
		},
		manage.ErrExists: {
			"volume":   errorOf(d.Create(ctx, d.name, small(4096))),
			"snapshot": errorOf(d.CreateSnapshot(ctx, d.at("a"))),
		},
		manage.ErrLosesData: {
			"shrink": errorOf(d.Resize(ctx, d.name, 4096, manage.ResizeOptions{})),
			"delete": errorOf(d.Delete(ctx, d.name, manage.DeleteOptions{})),
			"import": errorOf(d.Import(ctx, d.name, image(), manage.ImportOptions{})),
		},
	} {
		for what, err := range all {
			wantKind(t, what, err, kind)
			if err != nil && strings.Contains(err.Error(), "`graven ") {
				t.Errorf("%s: the text %q has advice for the command line", what, err)
			}
		}
	}

	no := errors.New("the user says no")
	wantKind(t, "a refused deletion", errorOf(d.Delete(ctx, d.name, manage.DeleteOptions{
		Snapshots: true, Confirm: func(context.Context, *openapi.Volume) error { return no },
	})), no)
	wantKind(t, "a refused shrink", errorOf(d.Resize(ctx, d.name, 4096, manage.ResizeOptions{
		Shrink: true, Confirm: func(context.Context, *openapi.Volume) error { return no },
	})), no)
	wantKind(t, "a refused import", errorOf(d.Import(ctx, d.name, image(), manage.ImportOptions{
		Confirm: func(context.Context, string, int64) error { return no },
	})), no)
	if v := get(d.Find(ctx, d.name))(t); v.SizeBytes != 1<<20 || v.SnapshotCount != 1 {
		t.Errorf("after all these errors, the volume has %d bytes and %d snapshots", v.SizeBytes, v.SnapshotCount)
	}
	d.want(1, 0, 4096)
}
