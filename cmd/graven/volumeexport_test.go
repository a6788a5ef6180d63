package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/testseed"
	"github.com/gravenio/graven/openapi"
)

// changeAtRandom writes, trims and zeroes parts of a disk.
func changeAtRandom(s *served, rng *rand.Rand, size int) {
	var commands []string
	for range 40 {
		off, n := rng.IntN(size/512)*512, (1+rng.IntN(600))*512
		n = min(n, size-off)
		switch rng.IntN(4) {
		case 0:
			commands = append(commands, fmt.Sprintf("discard %d %d", off, n))
		case 1:
			commands = append(commands, fmt.Sprintf("write -z %d %d", off, n))
		default:
			commands = append(commands, fmt.Sprintf("write -P %d %d %d", 1+rng.IntN(255), off, n))
		}
	}
	s.must(commands...)
}

// A disk at three moments is exported as a whole and by what has changed, from its gateway and without one, and imported elsewhere.
func TestVolumeExportImport(t *testing.T) {
	skipShort(t)
	c, dir := volumeCluster(t), t.TempDir()
	seed := testseed.New(t)
	rng, days := rand.New(rand.NewPCG(seed, 0)), []string{"monday", "tuesday", "wednesday"}
	file := func(name string) string { return filepath.Join(dir, name) }
	graven1 := func(args ...string) (string, int) {
		_, errs, status := graven(t, nil, append([]string{"volume", "--api", c.api}, args...)...)
		return errs, status
	}
	mustVolume := func(args ...string) string {
		t.Helper()
		return must(t, append([]string{"volume", "--api", c.api}, args...)...)
	}
	mustVolume("create", "exported", "--size", "32MiB", "--capacity", "64MiB")
	mustVolume("create", "imported", "--size", "16MiB", "--capacity", "64MiB")
	socket := file("exported")
	s, older := c.serveVolumeAt(t, "exported", socket), ""
	for _, day := range days {
		changeAtRandom(s, rng, 32<<20)
		mustVolume("snapshot", "create", "exported@"+day)
		mustVolume("export", "exported@"+day, "--from", older, "--out", file(day), "--socket", socket)
		mustVolume("export", "exported@"+day, "--format", "raw", "--out", file(day+".raw"), "--socket", socket)
		older = day
	}
	if said, status := graven1("export", "exported@monday", "--from", "tuesday", "--out", file("x"), "--socket", socket); status != 1 || !strings.Contains(said, "not older than monday") {
		t.Errorf("changes since a newer snapshot: %d, %s", status, said)
	}
	if said, status := graven1("import", "exported", file("monday")); status != 1 || !strings.Contains(said, "stop that gateway") {
		t.Errorf("import under a gateway: %d, %s", status, said)
	}
	s.stop()
	older = ""
	for _, day := range days { // the same without a gateway
		mustVolume("export", "exported@"+day, "--from", older, "--out", file(day+"2"))
		one, err := os.ReadFile(file(day))
		two, err2 := os.ReadFile(file(day + "2"))
		if err != nil || err2 != nil || !bytes.Equal(one, two) {
			t.Errorf("%s: the gateway exports %d bytes, and a command %d; %v, %v", day, len(one), len(two), err, err2)
		}
		older = day
	}

	if said, status := graven1("import", "imported", file("tuesday")); status != 1 || !strings.Contains(said, "import the export of monday first") {
		t.Errorf("without the snapshot before: %d, %s", status, said)
	}
	whole, err := os.ReadFile(file("monday"))
	if err != nil {
		t.Fatal(err)
	}
	if _, said, status := graven(t, bytes.NewReader(whole[:len(whole)/2]), "volume", "import", "imported", "--api", c.api); status != 1 || !strings.Contains(said, fmt.Sprintf("damaged at byte %d", len(whole)/2)) {
		t.Errorf("cut off: %d, %s", status, said)
	}
	mustVolume("import", "imported", file("monday"))
	mustVolume("import", "imported", file("tuesday"))
	for _, day := range days[:2] { // again
		if said, status := graven1("import", "imported", file(day)); status != 0 || !strings.Contains(said, "Nothing was changed") {
			t.Errorf("%s again: %d, %s", day, status, said)
		}
	}
	s = c.serveVolume(t, "imported")
	s.must("write -P 9 5M 1M")
	s.stop()
	if said, status := graven1("import", "imported", file("wednesday")); status != 1 || !strings.Contains(said, "add --rollback") {
		t.Errorf("into a disk that has changed: %d, %s", status, said)
	}
	mustVolume("import", "imported", file("wednesday"), "--rollback")
	s = c.serveVolume(t, "imported")
	for _, day := range append(days, "") {
		uri, want := strings.Replace(s.uri, "/imported?", "/imported@"+day+"?", 1), file(day+".raw")
		if day == "" {
			uri, want = s.uri, file("wednesday.raw")
		}
		if out, err := exec.Command("qemu-img", "compare", "-f", "raw", "-F", "raw", uri, want).CombinedOutput(); err != nil {
			t.Errorf("%s differs: %v, %s", uri, err, out)
		}
	}
	s.stop()
	mustVolume("snapshot", "rm", "imported@monday", "imported@tuesday")
	mustVolume("snapshot", "create", "imported@tuesday")
	if said, status := graven1("import", "imported", file("tuesday")); status != 1 || !strings.Contains(said, "another snapshot tuesday already") {
		t.Errorf("another snapshot of the same name: %d, %s", status, said)
	}

	mustVolume("snapshot", "rollback", "exported@monday", "--yes")
	mustVolume("snapshot", "rm", "exported@tuesday")
	if said, status := graven1("import", "exported", file("tuesday")); status != 1 || !strings.Contains(said, "was not imported") {
		t.Errorf("into a snapshot that was taken there: %d, %s", status, said)
	}
	mustVolume("import", "exported", file("tuesday"), "--own-base")
	c.exportSlowly(t, "exported@monday")
}

// exportSlowly exports a snapshot to a program that reads only the beginning. Meanwhile others can be taken, and then the volume is closed.
func (c *cluster) exportSlowly(t *testing.T, name string) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	p := startProgram(t, r, "bash", "-o", "pipefail", "-c", `exec 3<&0; graven volume export "$0" --format raw --api "$1" | { read -r x <&3; }`, name, c.api)
	eventually(t, p.stderr, func() bool { return c.volume("exported").State == openapi.VolumeServed })
	must(t, "volume", "snapshot", "create", "exported@meanwhile", "--api", c.api)
	if _, err := w.WriteString("end\n"); err != nil {
		t.Fatal(err)
	}
	if status := p.exit(t); status != 1 || !strings.Contains(p.stderr(), "broken pipe") {
		t.Errorf("without a reader: %d, %s", status, p.stderr())
	}
	if state := c.volume("exported").State; state != openapi.VolumeIdle {
		t.Errorf("the volume is %s after the export", state)
	}
}

// Disk images fill volumes, old and new ones, and an import that waits for a pipe can be interrupted and repeated.
func TestVolumeImages(t *testing.T) {
	skipShort(t)
	c, dir := volumeCluster(t), t.TempDir()
	raw, qcow2 := filepath.Join(dir, "raw"), filepath.Join(dir, "qcow2")
	data := append(make([]byte, 3<<20), randomBytes(1, 5<<20+1000)...)
	if err := os.WriteFile(raw, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("qemu-img", "convert", "-f", "raw", "-O", "qcow2", "-c", raw, qcow2).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	mustVolume := func(args ...string) { t.Helper(); must(t, append([]string{"volume", "--api", c.api}, args...)...) }
	mustVolume("create", "images", "--size", "4MiB", "--capacity", "64MiB")
	wantDisk := func(what string, size int64) {
		t.Helper()
		s := c.serveVolume(t, "images")
		if out, err := exec.Command("qemu-img", "compare", "-f", "raw", "-F", "raw", s.uri, raw).CombinedOutput(); err != nil {
			t.Errorf("%s: %v, %s", what, err, out)
		}
		if out, err := s.io("length"); err != nil || !strings.Contains(out, "8.00") && size == 8392704 {
			t.Errorf("%s: %v, %s", what, err, out)
		}
		s.stop()
	}
	if _, errs, status := graven(t, bytes.NewReader(data), "volume", "import", "images", "--api", c.api); status != 0 {
		t.Fatalf("a pipe: %d, %s", status, errs)
	}
	wantDisk("a pipe", 8392704)
	for _, image := range []string{qcow2, raw} {
		mustVolume("import", "images", image, "--yes")
		wantDisk(image, 8392704)
	}
	if _, errs, status := graven(t, bytes.NewReader(data[:4<<20]), "volume", "import", "images", "--yes", "--api", c.api); status != 1 || !strings.Contains(errs, "has ended after 4 MiB") {
		t.Errorf("a pipe that ends early: %d, %s", status, errs)
	}

	if _, errs, status := graven(t, bytes.NewReader(data), "volume", "create", "created", "--from", "-", "--size", "4KiB", "--capacity", "64MiB", "--api", c.api); status != 0 || !strings.Contains(errs, "whole sectors") {
		t.Errorf("a new volume: %d, %s", status, errs)
	}
	s := c.serveVolume(t, "created")
	if out, err := exec.Command("qemu-img", "compare", "-f", "raw", "-F", "raw", s.uri, raw).CombinedOutput(); err != nil {
		t.Errorf("a new volume: %v, %s", err, out)
	}
	s.stop()

	mustVolume("import", "images", raw, "--yes")
	if _, errs, status := graven(t, nil, "volume", "import", "images", raw, "--api", c.api); status != 1 || !strings.Contains(errs, "add --yes") {
		t.Errorf("over data: %d, %s", status, errs)
	}
	mustVolume("snapshot", "create", "images@a")
	fifo := filepath.Join(dir, "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, errs, status := graven(t, nil, "volume", "export", "images@a", "--out", fifo, "--api", c.api); status != 1 || !strings.Contains(errs, "already exists") {
		t.Errorf("over something: %d, %s", status, errs)
	}
	held, err := os.OpenFile(fifo, os.O_RDWR, 0) // an import from it waits
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	for _, how := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		if _, err := held.WriteString("rbd diff v1\ns\x00\x10\x80\x00\x00\x00\x00\x00w"); err != nil {
			t.Fatal(err)
		}
		p := start(t, nil, "volume", "import", "images", fifo, "--yes", "--api", c.api)
		eventually(t, p.stderr, func() bool { return c.volume("images").State == openapi.VolumeServed })
		p.signal(t, how)
		if status := p.exit(t); status == 0 {
			t.Errorf("interrupted: %d, %s", status, p.stderr())
		}
		mustVolume("import", "images", raw, "--yes") // at once
	}
}
