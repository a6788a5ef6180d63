package backups

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/objects"
)

// These walks check that flags reach the library, and what the commands print. The tests of
// volume/manage cover the logic.

// prints runs a command that must succeed, and looks for texts in its standard output, in which
// each run of spaces counts as one space.
func prints(m *e2e.Imports, line string, texts ...string) string {
	m.T.Helper()
	out := squeezed(string(m.Must(line)))
	for _, text := range texts {
		if !strings.Contains(out, text) {
			m.T.Errorf("%s prints\n%s\nwant %q", line, out, text)
		}
	}
	return out
}

func succeeds(m *e2e.Imports, err error) {
	m.T.Helper()
	if err != nil {
		m.T.Fatal(err)
	}
}

// The walk through export, import, resize and snapshot rollback, and create with --from.
func TestVolumeBackupCommands(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	mon, tue := e2e.RandomBytes(1, 1<<20), e2e.RandomBytes(2, 1<<20)
	copy(mon, "PK\x03\x04") // without --format, this would be a zip archive
	m.Run(mon, "create original --from - --format raw --no-space-check", e2e.ExitOK, "as a raw image")
	prints(m, "snapshot create original@mon", "snapshot original@mon")
	m.Run(tue, "import original", e2e.ExitFailed, "hint: to replace them, add --yes")
	prints(m, "import original --yes --format raw --no-space-check "+m.File("tue", tue), "volume original\nsize 1 MiB")
	m.Must("snapshot create original@tue")

	full, increment := filepath.Join(m.Dir, "full"), filepath.Join(m.Dir, "increment")
	prints(m, "export original@mon --checked -o json --out "+full, `"snapshot": "mon"`, `"format": "diff"`, `"data_bytes": 1048576`)
	prints(m, "export original@tue --checked --from mon --out "+increment, "snapshot original@tue\nchanges since mon\ndata 1 MiB\nfile "+increment)
	m.Must("create backup --from " + full)
	prints(m, "import backup -o json "+increment, `"changed": true`, `"snapshot": "tue"`, `"format": "diff"`)
	m.Run(nil, "import backup "+increment, e2e.ExitOK, "Nothing was changed")
	prints(m, "snapshot create original@both backup@both", "original@both", "backup@both")
	m.Run(nil, "snapshot create original@one backup@other", e2e.ExitUsage, "different names")
	m.Run(nil, "snapshot rollback original@both backup@both", e2e.ExitUsage, "--yes")
	m.Run(nil, "snapshot rollback original@tue backup@tue nothing@tue --yes", e2e.ExitFailed, "nothing")
	prints(m, "snapshot rollback original@both backup@both --yes", "original backup", "both")
	m.Must("snapshot rm original@both backup@both")
	m.Must("snapshot rm backup@tue")
	m.Run(nil, "import backup "+increment, e2e.ExitFailed, "add --rollback")
	if _, said := m.Run(nil, "import backup --rollback "+increment, e2e.ExitOK); strings.Contains(said, "warning") {
		t.Errorf("a checked increment: %s", said)
	}
	e2e.Compare(t, m.Must("export backup@tue --format raw"), tue)

	unchecked := m.Must("export original@tue --from mon --checked=false")
	prints(m, "snapshot rollback original@mon --yes", "rolled back to mon")
	prints(m, "snapshot ls original", "original@mon", "original@tue")
	m.Must("snapshot rm original@tue")
	m.Run(unchecked, "import original", e2e.ExitFailed, "add --own-base")
	m.Run(unchecked, "import original --own-base", e2e.ExitOK, "warning", "has no checksum")

	prints(m, "create cloned --from backup@tue --size 2MiB", "size 2 MiB", "cloned from backup@tue")
	prints(m, "show backup", "clones cloned")
	m.Must("rm backup --yes --snapshots")
	prints(m, "show cloned", "backup@tue; that volume was deleted")
	prints(m, "resize cloned 3MiB", "size 3 MiB")
	prints(m, "resize cloned 512KiB --shrink --yes -o json", `"size_bytes": 524288`)
	m.Has("cloned", tue[:512<<10])
}

// The walk through check, recover, set --store and move, and rm with --keep-objects.
func TestVolumeStoreCommands(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	first, moved := t.TempDir(), filepath.Join(t.TempDir(), "moved")
	m.Must("create kept --size 64MiB --store " + first)
	succeeds(m, os.Rename(first, moved))
	m.Run(nil, "rm kept --yes", e2e.ExitFailed, "--keep-objects")
	m.Must("set kept --store " + moved)
	write := func(command string) {
		s := m.ServeVolume(t, "kept")
		s.Must(command)
		s.Stop()
	}
	write("write -P 1 0 1M")
	if out := prints(m, "show kept", "store file://"+moved, "not stored yet 0 B"); strings.Contains(out, "volume upgrade") {
		t.Errorf("a new volume is shown as\n%s", out)
	}
	moves := e2e.Decoded[openapi.JournalList](t, e2e.Must(t, "events", "ls", "--kind", "volume-store-moved", "--api", m.API, "-o", "json")).Items
	if !slices.ContainsFunc(moves, func(e openapi.JournalEntry) bool { return e.Volume == "kept" }) {
		t.Errorf("the journal has %+v", moves)
	}
	found, err := apicall.Decoded[struct{ Bytes int }]([]byte(prints(m, "check kept -o json", `"damaged": []`)))
	if err != nil || found.Bytes < 1<<20 {
		t.Errorf("check has read %d bytes: %v", found.Bytes, err)
	}
	m.Run(nil, "recover kept --yes", e2e.ExitOK, "nothing was changed")

	write("write -P 2 0 1M")
	segments, err := filepath.Glob(filepath.Join(moved, "*", "s", "*"))
	if err != nil || len(segments) != 2 {
		t.Fatalf("%v, %v", segments, err)
	}
	succeeds(m, os.Truncate(segments[1], 5000))
	if out, _ := m.Run(nil, "check kept", e2e.ExitFailed, segments[1]); !strings.Contains(string(out), filepath.Base(segments[1])) {
		t.Errorf("check does not list the damaged segment:\n%s", out)
	}
	m.Run(nil, "serve kept --socket "+filepath.Join(m.Dir, "sock"), e2e.ExitFailed, segments[1], "\nhint: ", "graven volume recover kept")
	await.Until(t, func() string { return "status shows no alarm" }, func() bool {
		return strings.Contains(e2e.Must(t, "status", "--api", m.API), string(openapi.AlarmVolumeDamaged)+": ")
	})
	m.Run(nil, "recover kept", e2e.ExitUsage, "--yes")
	prints(m, "recover kept --yes -o json", `"changed": true`, `"missing_objects": 0`)

	// The command completes a move that was begun through the API.
	to := t.TempDir()
	storeID, err := objects.CreateFolder(to, "")
	succeeds(m, err)
	api, err := openapi.NewClientWithResponses(m.API)
	succeeds(m, err)
	_, err = apicall.Checked(api.MoveVolumeWithResponse(t.Context(), "kept", openapi.VolumeStore{StoreID: storeID, URL: "file://" + to}))
	succeeds(m, err)
	prints(m, "show kept", "file://"+moved+", moving to file://"+to)
	prints(m, "move kept --copy-rate 64MiB --store "+to, "volume kept\nstore file://"+to)
	id := m.Volume("kept").VolumeID
	prints(m, "rm kept --yes --keep-objects", "removed kept")
	if e2e.ObjectsIn(t, to, id) == 0 {
		t.Error("--keep-objects has kept no objects")
	}
}
