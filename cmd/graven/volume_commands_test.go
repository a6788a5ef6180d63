package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/objects"
)

// These walks check that flags reach the library, and what the commands print. The tests of
// volume/manage cover the logic.

// prints runs a command that must succeed, and looks for texts in its standard output, in which
// each run of spaces counts as one space.
func (m *imports) prints(line string, texts ...string) string {
	m.t.Helper()
	out := squeezed(string(m.must(line)))
	for _, text := range texts {
		if !strings.Contains(out, text) {
			m.t.Errorf("%s prints\n%s\nwant %q", line, out, text)
		}
	}
	return out
}

func (m *imports) ok(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// The walk through export, import, resize and snapshot rollback, and create with --from.
func TestVolumeBackupCommands(t *testing.T) {
	m := newImports(t)
	mon, tue := randomBytes(1, 1<<20), randomBytes(2, 1<<20)
	copy(mon, "PK\x03\x04") // without --format, this would be a zip archive
	m.run(mon, "create original --from - --format raw --no-space-check", exitOK, "as a raw image")
	m.prints("snapshot create original@mon", "snapshot original@mon")
	m.run(tue, "import original", exitFailed, "hint: to replace them, add --yes")
	m.prints("import original --yes --format raw --no-space-check "+m.file("tue", tue), "volume original\nsize 1 MiB")
	m.must("snapshot create original@tue")

	full, increment := filepath.Join(m.dir, "full"), filepath.Join(m.dir, "increment")
	m.prints("export original@mon --checked -o json --out "+full, `"snapshot": "mon"`, `"format": "diff"`, `"data_bytes": 1048576`)
	m.prints("export original@tue --checked --from mon --out "+increment, "snapshot original@tue\nchanges since mon\ndata 1 MiB\nfile "+increment)
	m.must("create backup --from " + full)
	m.prints("import backup -o json "+increment, `"changed": true`, `"snapshot": "tue"`, `"format": "diff"`)
	m.run(nil, "import backup "+increment, exitOK, "Nothing was changed")
	m.prints("snapshot create original@both backup@both", "original@both", "backup@both")
	m.run(nil, "snapshot create original@one backup@other", exitUsage, "different names")
	m.run(nil, "snapshot rollback original@both backup@both", exitUsage, "--yes")
	m.run(nil, "snapshot rollback original@tue backup@tue nothing@tue --yes", exitFailed, "nothing")
	m.prints("snapshot rollback original@both backup@both --yes", "original backup", "both")
	m.must("snapshot rm original@both backup@both")
	m.must("snapshot rm backup@tue")
	m.run(nil, "import backup "+increment, exitFailed, "add --rollback")
	if _, said := m.run(nil, "import backup --rollback "+increment, exitOK); strings.Contains(said, "warning") {
		t.Errorf("a checked increment: %s", said)
	}
	compare(t, m.must("export backup@tue --format raw"), tue)

	unchecked := m.must("export original@tue --from mon")
	m.prints("snapshot rollback original@mon --yes", "rolled back to mon")
	m.prints("snapshot ls original", "original@mon", "original@tue")
	m.must("snapshot rm original@tue")
	m.run(unchecked, "import original", exitFailed, "add --own-base")
	m.run(unchecked, "import original --own-base", exitOK, "warning", "--checked")

	m.prints("create cloned --from backup@tue --size 2MiB", "size 2 MiB", "cloned from backup@tue")
	m.prints("show backup", "clones cloned")
	m.must("rm backup --yes --snapshots")
	m.prints("show cloned", "backup@tue; that volume was deleted")
	m.prints("resize cloned 3MiB", "size 3 MiB")
	m.prints("resize cloned 512KiB --shrink --yes -o json", `"size_bytes": 524288`)
	m.has("cloned", tue[:512<<10])
}

// The walk through check, recover, set --store and move, and rm with --keep-objects.
func TestVolumeStoreCommands(t *testing.T) {
	m := newImports(t)
	first, moved := t.TempDir(), filepath.Join(t.TempDir(), "moved")
	m.must("create kept --size 64MiB --store " + first)
	m.ok(os.Rename(first, moved))
	m.run(nil, "rm kept --yes", exitFailed, "--keep-objects")
	m.must("set kept --store " + moved)
	write := func(command string) {
		s := m.serveVolume(t, "kept")
		s.must(command)
		s.stop()
	}
	write("write -P 1 0 1M")
	if out := m.prints("show kept", "store file://"+moved, "not stored yet 0 B"); strings.Contains(out, "volume upgrade") {
		t.Errorf("a new volume is shown as\n%s", out)
	}
	moves := decoded[openapi.JournalList](t, must(t, "events", "ls", "--kind", "volume-store-moved", "--api", m.api, "-o", "json")).Items
	if !slices.ContainsFunc(moves, func(e openapi.JournalEntry) bool { return e.Volume == "kept" }) {
		t.Errorf("the journal has %+v", moves)
	}
	found, err := apicall.Decoded[struct{ Bytes int }]([]byte(m.prints("check kept -o json", `"damaged": []`)))
	if err != nil || found.Bytes < 1<<20 {
		t.Errorf("check has read %d bytes: %v", found.Bytes, err)
	}
	m.run(nil, "recover kept --yes", exitOK, "nothing was changed")

	write("write -P 2 0 1M")
	segments, err := filepath.Glob(filepath.Join(moved, "*", "s", "*"))
	if err != nil || len(segments) != 2 {
		t.Fatalf("%v, %v", segments, err)
	}
	m.ok(os.Truncate(segments[1], 5000))
	if out, _ := m.run(nil, "check kept", exitFailed, segments[1]); !strings.Contains(string(out), filepath.Base(segments[1])) {
		t.Errorf("check does not list the damaged segment:\n%s", out)
	}
	m.run(nil, "serve kept --socket "+filepath.Join(m.dir, "sock"), exitFailed, segments[1], "\nhint: ", "graven volume recover kept")
	await.Until(t, func() string { return "status shows no alarm" }, func() bool {
		return strings.Contains(must(t, "status", "--api", m.api), string(openapi.AlarmVolumeDamaged)+": ")
	})
	m.run(nil, "recover kept", exitUsage, "--yes")
	m.prints("recover kept --yes -o json", `"changed": true`, `"missing_objects": 0`)

	// The command completes a move that was begun through the API.
	to := t.TempDir()
	storeID, err := objects.CreateFolder(to, "")
	m.ok(err)
	api, err := openapi.NewClientWithResponses(m.api)
	m.ok(err)
	_, err = apicall.Checked(api.MoveVolumeWithResponse(t.Context(), "kept", openapi.VolumeStore{StoreID: storeID, URL: "file://" + to}))
	m.ok(err)
	m.prints("show kept", "file://"+moved+", moving to file://"+to)
	m.prints("move kept --copy-rate 64MiB --store "+to, "volume kept\nstore file://"+to)
	id := m.volume("kept").VolumeID
	m.prints("rm kept --yes --keep-objects", "removed kept")
	if objectsIn(t, to, id) == 0 {
		t.Error("--keep-objects has kept no objects")
	}
}
