package manage_test

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	testdisk "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/manage"
)

func wantStoredAtMost(t *testing.T, dir string, most int64) {
	t.Helper()
	if _, size := stored(t, dir); size > most {
		t.Errorf("the store has %d bytes, want at most %d", size, most)
	}
}

func TestBrokenUploadFreesItsRoom(t *testing.T) { // not parallel: see agentFor
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	o := inFolder(t, 64<<20)
	d := newDisk(t, o)
	d.fill(1, 0, 4<<20)
	agentFor(t, o.Store)
	body := io.MultiReader(bytes.NewReader(randomBytes(1, 48<<20)), iotest.ErrReader(io.ErrClosedPipe))
	if errorOf(overHTTPAt(t, api).Upload(t.Context(), d.name, body, apiclient.UploadOptions{Replace: true})) == nil {
		t.Fatal("the upload has succeeded")
	}
	wantUploadProblem(t, "the job", d.lastJob(), openapi.ProblemUploadIncomplete, "is not served")
	wantStoredAtMost(t, o.Store, 6<<20)
	d.rollBack("unfinished-import")
	d.want(1, 0, 4<<20)
}

func TestImportThatFillsTheStoreFreesItsRoom(t *testing.T) {
	long(t)
	o := small(256 << 20)
	o.Store = testdisk.Tmpfs(t, 64<<20)
	d := newDisk(t, o)
	from := manage.Image{Reader: bytes.NewReader(randomBytes(1, 256<<20)), Format: "raw", NoSpaceCheck: true}
	wantKind(t, "the import", errorOf(d.Import(t.Context(), d.name, from, manage.ImportOptions{})), manage.ErrFull)
	wantStoredAtMost(t, o.Store, 2<<20)
}

func TestFlattenThatCannotFitTakesNoRoom(t *testing.T) {
	long(t)
	o := small(64 << 20)
	o.Store = testdisk.Tmpfs(t, 112<<20)
	origin := newDisk(t, o)
	origin.fill(1, 0, 64<<20)
	origin.snapshot("a")
	d := origin.clone("a", 0)
	wantKind(t, "the flatten", errorOf(d.Flatten(t.Context(), d.name, manage.FlattenOptions{})), manage.ErrFull)
	wantStoredAtMost(t, o.Store, 66<<20)
}

func TestMoveToAFullStoreIsCalledOff(t *testing.T) {
	long(t)
	for name, served := range map[string]bool{"idle": false, "served": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o, target := inFolder(t, 48<<20), testdisk.Tmpfs(t, 32<<20)
			d := newDisk(t, o)
			d.fill(1, 0, 48<<20)
			if served {
				d.open(manage.GatewayOptions{})
			}
			ctx, cancel := context.WithTimeout(t.Context(), patience*3/4)
			defer cancel()
			wantKind(t, "the move", errorOf(d.Move(ctx, d.name, target)), manage.ErrFull)
			wantStoredAtMost(t, target, 1<<20)
			if stores := d.record().Stores; len(stores) != 1 || !strings.HasSuffix(stores[0].URL, o.Store) {
				t.Errorf("the volume is in %+v", stores)
			}
		})
	}
}
