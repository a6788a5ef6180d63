package main

import (
	"bytes"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/disk"
	"github.com/gravenio/graven/internal/test/miniotest"
	"github.com/gravenio/graven/openapi"
)

// volumeCluster is a cluster whose pools have room for the logs of some volumes.
func volumeCluster(t *testing.T) *cluster {
	t.Helper()
	disk.Tool(t, "qemu-io")
	return startDev(t, t.TempDir(), "--pool-size", "512MiB", "--ttl", "2s")
}

// served is a volume with its gateway.
type served struct {
	t       *testing.T
	gateway *process
	uri     string
}

// serveVolume starts a gateway and waits until it is ready.
func (c *cluster) serveVolume(t *testing.T, name string, args ...string) *served {
	t.Helper()
	socket := filepath.Join(t.TempDir(), name)
	return c.serveVolumeAt(t, name, socket, args...)
}

func (c *cluster) serveVolumeAt(t *testing.T, name, socket string, args ...string) *served {
	t.Helper()
	s := &served{t: t, gateway: start(t, nil, append([]string{"volume", "serve", name, "--api", c.api, "--socket", socket, "-o", "json"}, args...)...)}
	s.uri = s.gateway.await(t, `"uri": "(.*)"`)[1]
	return s
}

// io runs commands of qemu-io on the disk.
func (s *served) io(commands ...string) (string, error) {
	args := []string{"-f", "raw"}
	for _, c := range commands {
		args = append(args, "-c", c)
	}
	out, err := exec.Command("qemu-io", append(args, s.uri)...).CombinedOutput()
	if err == nil && strings.Contains(string(out), "ailed") {
		err = &exec.ExitError{Stderr: out}
	}
	return string(out), err
}

func (s *served) must(commands ...string) {
	s.t.Helper()
	if out, err := s.io(commands...); err != nil {
		s.t.Fatalf("%q: %v\n%s\n%s", commands, err, out, s.gateway.stderr())
	}
}

// stop ends the gateway in order.
func (s *served) stop() {
	s.t.Helper()
	s.gateway.signal(s.t, syscall.SIGTERM)
	if status := s.gateway.exit(s.t); status != 0 {
		s.t.Fatalf("the gateway ended with %d: %s", status, s.gateway.stderr())
	}
}

func (c *cluster) volume(name string) openapi.Volume {
	c.t.Helper()
	return c.show().volume(name)
}

// awaitNoCopies waits until the agents have removed all copies of volumes from their disks.
func (c *cluster) awaitNoCopies() {
	c.t.Helper()
	var left []string
	await.Until(c.t, func() string { return "the disks still have " + strings.Join(left, ", ") }, func() bool {
		left, _ = filepath.Glob(filepath.Join(c.data, "d*", "store", "copies", "*"))
		return len(left) == 0
	})
}

// A disk from its creation to its removal, with other people's tools, a crash of its gateway, and a second gateway.
func TestVolume(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	create := []string{"volume", "create", "v1", "--size", "1GiB", "--log-capacity", "64MiB", "--api", c.api}
	if out := must(t, create...); !strings.Contains(out, "idle") || !strings.Contains(out, "cluster") {
		t.Errorf("create: %s", out)
	}
	if _, errs, status := graven(t, nil, create...); status != 1 || !strings.Contains(errs, "volume v1: name is taken") {
		t.Errorf("create again: %d, %s", status, errs)
	}
	socket := filepath.Join(t.TempDir(), "v1")
	s := c.serveVolumeAt(t, "v1", socket)
	s.must("write -P 1 0 8M", "write -P 2 1000 5000", "discard 4M 1M", "write -z 6M 1M", "flush")
	hole := regexp.MustCompile(`"start": 4194304, "length": 1048576,[^}]*"zero": true`)
	if out, err := exec.Command("qemu-img", "map", "--output=json", "-f", "raw", s.uri).CombinedOutput(); err != nil || !hole.Match(out) {
		t.Errorf("qemu-img finds no hole at 4 MiB: %v, %s", err, out)
	}
	check := []string{"read -P 1 0 1000", "read -P 2 1000 5000", "read -P 1 6000 4188304", "read -P 0 4M 1M", "read -P 0 6M 1M", "read -P 0 8M 8M"}
	s.must(check...)

	for _, other := range []struct{ socket, want string }{{socket, "uses the socket"}, {socket + "2", "volume v1 is served by volume serve"}} {
		if _, errs, status := graven(t, nil, "volume", "serve", "v1", "--api", c.api, "--socket", other.socket); status != 1 || !strings.Contains(errs, other.want) {
			t.Errorf("a second gateway at %s: %d, %s", other.socket, status, errs)
		}
	}
	log := c.volume("v1").Log.Name
	for _, args := range [][]string{{"log", "append", log}, {"log", "rm", log, "--yes"}, {"log", "recover", log, "--accept-data-loss", "--yes"}} {
		if _, errs, status := graven(t, nil, append(args, "--api", c.api)...); status == 0 || !strings.Contains(errs, "volume v1") {
			t.Errorf("%q: %d, %s", args, status, errs)
		}
	}

	// The next gateway on the socket takes over from the killed one at once.
	s.gateway.signal(t, syscall.SIGKILL)
	s.gateway.exit(t)
	s = c.serveVolumeAt(t, "v1", socket)
	s.must(check...)
	s.stop()
	if v := c.volume("v1"); v.State != openapi.VolumeIdle || v.Report == nil || v.Report.UnstoredBytes != 0 || v.Report.UsedBytes != 6<<20 {
		t.Errorf("after the gateway's end: %+v, %+v", v.State, v.Report)
	}

	// Another socket knows no predecessor, but the volume is free.
	s = c.serveVolume(t, "v1")
	s.must(check...)
	if _, errs, status := graven(t, nil, "volume", "rm", "v1", "--yes", "--api", c.api); status != 1 || !strings.Contains(errs, "stop its gateway") {
		t.Errorf("remove a served volume: %d, %s", status, errs)
	}
	s.stop()
	if _, errs, status := graven(t, nil, "volume", "rm", "v1", "--api", c.api); status != 2 || !strings.Contains(errs, "--yes") {
		t.Errorf("remove without confirmation: %d, %s", status, errs)
	}
	must(t, "volume", "rm", "v1", "--yes", "--api", c.api)
	c.awaitNoCopies()
	if left := decoded[openapi.VolumeList](t, must(t, "volume", "ls", "--api", c.api, "-o", "json")).Items; len(left) > 0 {
		t.Errorf("removed, and listed: %+v", left)
	}
}

// A volume with the longest name is served where its unit says.
func TestVolumeWithLongName(t *testing.T) {
	skipShort(t)
	c, name := volumeCluster(t), strings.Repeat("0", 63)
	must(t, "volume", "create", name, "--size", "1MiB", "--capacity", "64MiB", "--api", c.api)
	short, err := os.MkdirTemp("", "") // t.TempDir has the test's name, too
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(short) })
	dir := filepath.Join(short, "graven-"+name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	s := c.serveVolumeAt(t, name, filepath.Join(dir, name+".sock"))
	s.must("write -P 1 0 1M", "read -P 1 0 1M")
	if !strings.HasSuffix(s.uri, dir+"/volume.sock") {
		t.Errorf("served at %s", s.uri)
	}
	s.stop()
}

// A full store slows writes down, then fails them, and the disk goes on when there is room again. Nothing is lost.
func TestVolumeStoreIsFull(t *testing.T) {
	skipShort(t)
	store := disk.Ext4(t, 48<<20)
	c := volumeCluster(t)
	must(t, "volume", "create", "v1", "--size", "1GiB", "--log-capacity", "64MiB", "--store", store, "--api", c.api)
	filler := filepath.Join(store, "filler")
	if err := os.WriteFile(filler, bytes.Repeat([]byte{1}, 36<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	s := c.serveVolume(t, "v1")
	out, err := "", error(nil)
	written := 0
	for ; written < 200 && err == nil; written++ {
		out, err = s.io("write -P " + string(rune('1'+written%9)) + " " + mib(written) + " 1M")
	}
	if !strings.Contains(out, "No space left on device") {
		t.Fatalf("after %d MiB: %v, %s\n%s", written, err, out, s.gateway.stderr())
	}
	await.Until(t, func() string { return "the control plane does not know" }, func() bool {
		r := c.volume("v1").Report
		return r != nil && strings.Contains(r.StoreError, "no space left")
	})
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	await.Until(t, func() string { return "writes still fail: " + s.gateway.stderr() }, func() bool {
		_, err := s.io("write -P 7 " + mib(written) + " 1M")
		return err == nil
	})
	for i := range written - 1 {
		s.must("read -P " + string(rune('1'+i%9)) + " " + mib(i) + " 1M")
	}
}

// A gateway that can't begin to serve says so at once, also while the store does not work and the log has writes for it.
func TestVolumeCannotBeServed(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	store, dir := t.TempDir(), t.TempDir()
	must(t, "volume", "create", "v1", "--size", "1GiB", "--log-capacity", "64MiB", "--store", store, "--api", c.api)
	if err := os.WriteFile(filepath.Join(store, c.volume("v1").VolumeID), nil, 0o600); err != nil { // in the place of a folder
		t.Fatal(err)
	}
	socket, file := filepath.Join(dir, "v1"), filepath.Join(dir, "file")
	s := c.serveVolumeAt(t, "v1", socket)
	s.must("write -P 1 0 1M")
	s.gateway.signal(t, syscall.SIGKILL)
	s.gateway.exit(t)
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"address already in use": {"--socket", socket, "--metrics-listen", strings.TrimPrefix(c.api, "http://")},
		"is no socket":           {"--socket", file, "--takeover"},
	} {
		if _, errs, status := graven(t, nil, append([]string{"volume", "serve", "v1", "--api", c.api}, args...)...); status == 0 || !strings.Contains(errs, want) {
			t.Errorf("%q: %d, %s", args, status, errs)
		}
	}
	// A removal that was interrupted.
	r, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, c.api+"/v1/volumes/v1", nil)
	if err != nil {
		t.Fatal(err)
	}
	rsp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	if _ = rsp.Body.Close(); rsp.StatusCode != http.StatusNoContent {
		t.Fatal(rsp.Status)
	}
	if _, errs, status := graven(t, nil, "volume", "serve", "v1", "--api", c.api, "--socket", socket); status != 1 || !strings.Contains(errs, "`graven volume rm v1` completes") {
		t.Errorf("a volume that is being deleted: %d, %s", status, errs)
	}
}

func mib(n int) string { return strconv.Itoa(n) + "M" }

// startS3 starts a server with the bucket "volumes", and sets its keys in the environment.
func startS3(t *testing.T) *miniotest.Server {
	t.Helper()
	s3 := miniotest.Start(t)
	s3.MakeBucket(t, "volumes")
	for _, v := range s3.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	return s3
}

// A volume on S3: created, served, its gateway killed, and the S3 server away for a while.
func TestVolumeOnS3(t *testing.T) { // not in parallel: it sets keys in the environment
	if testing.Short() {
		t.Skip("runs a cluster of processes")
	}
	s3 := startS3(t)
	c := volumeCluster(t)
	if _, errs, status := graven(t, nil, "volume", "create", "v1", "--size", "1GiB", "--store", "s3://nobucket?endpoint="+s3.Endpoint, "--api", c.api); status != 1 || !strings.Contains(errs, "nobucket") {
		t.Errorf("no bucket: %d, %s", status, errs)
	}
	must(t, "volume", "create", "v1", "--size", "1GiB", "--log-capacity", "64MiB", "--store", "s3://volumes/a?endpoint="+s3.Endpoint, "--api", c.api)
	socket := filepath.Join(t.TempDir(), "v1")
	s := c.serveVolumeAt(t, "v1", socket)
	s.must("write -P 1 0 100M")
	s.gateway.signal(t, syscall.SIGKILL)
	s.gateway.exit(t)
	s = c.serveVolumeAt(t, "v1", socket)
	s.must("read -P 1 0 100M")
	s3.Stop(t)
	s.must("write -P 2 10M 10M") // into the log
	s3.Restart(t)
	s.must("read -P 1 0 10M", "read -P 2 10M 10M", "read -P 1 20M 80M")
	s.stop()
	must(t, "volume", "rm", "v1", "--yes", "--api", c.api)
}
