package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// Whatever is typed wrong, or can't be done, is answered with what to do, and nothing is created.
func TestCloneErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line   string
		status int
		want   string
	}{
		{"create v2", ui.ExitUsage, "--size is missing"},
		{"create v2 --from v1", ui.ExitUsage, "write VOLUME@SNAPSHOT, such as v1@monday"},
		{"create v2 --from missing.img", ui.ExitUsage, "there is no file missing.img"},
		{"create v2 --from ./missing.img", exitFailed, "no such file"},
		{"create v2 --from v1@monday --store /srv", ui.ExitUsage, "in the store of the other volume"},
		{"create v2 --from v1@monday --size 512MiB", ui.ExitUsage, "can't begin smaller"},
		{"create v2 --from v1@monday --size 5000", ui.ExitUsage, "multiple of 4KiB"},
		{"create v2 --from v1@sunday", exitFailed, "`graven volume snapshot ls v1` lists them"},
		{"create v2 --from v2@monday", exitFailed, "`graven volume ls` lists the volumes"},
		{"show v1", exitOK, "\nclones v2\n"},
		{"show v1", exitOK, "\ncloned from v0@sunday\n"},
	} {
		s := newSnapshotServer()
		s.volume.Clones, s.volume.ClonedFrom = []openapi.Clone{{Name: "v2"}}, &openapi.ClonedFrom{VolumeID: s.volume.VolumeID, Volume: "v0", Snapshot: "sunday"}
		if status, said := s.graven(t, append([]string{"volume"}, strings.Fields(c.line)...)...); status != c.status || !strings.Contains(said, c.want) {
			t.Errorf("%s: %d\n%s\nwant %d, %s", c.line, status, said, c.status, c.want)
		}
		if len(s.got) > 0 {
			t.Errorf("%s: requested %q", c.line, s.got)
		}
	}
	s := newSnapshotServer()
	if _, said := s.graven(t, "__complete", "volume", "create", "v2", "--from=v1@"); !strings.Contains(said, "v1@monday\n") {
		t.Errorf("completed %s", said)
	}
}

// A clone of a served volume and of one that nobody serves: each is a disk of its own, also when the snapshot is gone.
func TestVolumeClones(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	create := func(name string, args ...string) string {
		t.Helper()
		return must(t, append([]string{"volume", "create", name, "--capacity", "64MiB", "--api", c.api}, args...)...)
	}
	create("v1", "--size", "32MiB")
	s1 := c.serveVolume(t, "v1")
	s1.must("write -P 1 0 32M")
	must(t, "volume", "snapshot", "create", "v1@monday", "--api", c.api)
	if out := create("v2", "--from", "v1@monday"); !strings.Contains(out, "v1@monday") {
		t.Errorf("created %s", out)
	}
	s2 := c.serveVolume(t, "v2")
	s2.must("read -P 1 0 32M", "write -P 2 0 16M")
	s1.must("write -P 3 8M 16M")
	must(t, "volume", "snapshot", "rm", "v1@monday", "--api", c.api)
	s1.must("read -P 1 0 8M", "read -P 3 8M 16M", "read -P 1 24M 8M")
	s2.must("read -P 2 0 16M", "read -P 1 16M 16M")
	s2.stop()

	must(t, "volume", "snapshot", "create", "v2@own", "--api", c.api)
	create("v3", "--from", "v2@own", "--size", "64MiB")
	s3 := c.serveVolume(t, "v3")
	s3.must("read -P 2 0 16M", "read -P 1 16M 16M", "read -P 0 32M 32M", "write -P 4 24M 16M")
	s2 = c.serveVolume(t, "v2")
	s2.must("write -P 5 0 32M")
	s3.must("read -P 2 0 16M", "read -P 1 16M 8M", "read -P 4 24M 16M", "read -P 0 40M 24M")
	s2.stop()
	s3.stop()

	rm := func(name string) {
		t.Helper()
		must(t, "volume", "rm", name, "--yes", "--snapshots", "--api", c.api)
	}
	whole := func() {
		t.Helper()
		s3 := c.serveVolume(t, "v3")
		s3.must("read -P 2 0 16M", "read -P 1 16M 8M", "read -P 4 24M 16M", "read -P 0 40M 24M")
		s3.stop()
	}
	rm("v2") // before its clone, and while its origin is served
	whole()
	if out := must(t, "volume", "show", "v3", "--api", c.api); !strings.Contains(out, "v2@own; that volume was deleted") {
		t.Errorf("v3 is shown as\n%s", out)
	}
	if out := must(t, "volume", "show", "v1", "--api", c.api); !strings.Contains(out, "clones") {
		t.Errorf("v1 is shown as\n%s", out)
	}
	s1.must("read -P 1 0 8M", "read -P 3 8M 16M")
	s1.stop()
	rm("v1")
	whole()
	var found struct{ Bytes int }
	if err := json.Unmarshal([]byte(must(t, "volume", "check", "v3", "-o", "json", "--api", c.api)), &found); err != nil || found.Bytes < 40<<20 {
		t.Errorf("a check of v3 has read %d bytes, without those that it shares: %v", found.Bytes, err)
	}
	create("v1", "--size", "32MiB") // the name is free
	rm("v1")
	rm("v3")
	c.hasNoCopies()
}

// Generations of clones, each deleted before its own clone. The last one has what all of them have written, and its deletion leaves nothing.
func TestGenerationsOfClones(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	must(t, "volume", "create", "g0", "--size", "32MiB", "--capacity", "64MiB", "--api", c.api)
	const n = 4
	for i := range n {
		name, next := fmt.Sprintf("g%d", i), fmt.Sprintf("g%d", i+1)
		s := c.serveVolume(t, name)
		s.must(fmt.Sprintf("write -P %d %dM 8M", i+1, 4*i))
		s.stop()
		must(t, "volume", "snapshot", "create", name+"@last", "--api", c.api)
		must(t, "volume", "create", next, "--from", name+"@last", "--capacity", "64MiB", "--api", c.api)
		must(t, "volume", "rm", name, "--yes", "--snapshots", "--api", c.api)
	}
	s := c.serveVolume(t, fmt.Sprintf("g%d", n))
	for i := range n {
		s.must(fmt.Sprintf("read -P %d %dM 4M", i+1, 4*i))
	}
	s.stop()
	must(t, "volume", "rm", fmt.Sprintf("g%d", n), "--yes", "--api", c.api)
	c.hasNoCopies()
}
