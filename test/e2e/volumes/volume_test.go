package volumes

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

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// awaitNoCopies waits until the agents have removed all copies of volumes from their disks.
func awaitNoCopies(c *e2e.Dev) {
	c.T.Helper()
	var left []string
	await.Until(c.T, func() string { return "the disks still have " + strings.Join(left, ", ") }, func() bool {
		left, _ = filepath.Glob(filepath.Join(c.Data, "d*", "store", "copies", "*"))
		return len(left) == 0
	})
}

// A disk from its creation to its removal, with other people's tools, a crash of its gateway, and a second gateway.
func TestVolume(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	create := []string{"volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--api", c.API}
	if out := e2e.Must(t, create...); !strings.Contains(out, "idle") || !strings.Contains(out, "cluster") {
		t.Errorf("create: %s", out)
	}
	if _, errs, status := e2e.Run(t, nil, create...); status != 1 || !strings.Contains(errs, "volume v1: name is taken") {
		t.Errorf("create again: %d, %s", status, errs)
	}
	socket := filepath.Join(t.TempDir(), "v1")
	s := c.ServeVolumeAt(t, "v1", socket)
	s.Must("write -P 1 0 8M", "write -P 2 1000 5000", "discard 4M 1M", "write -z 6M 1M", "flush")
	hole := regexp.MustCompile(`"start": 4194304, "length": 1048576,[^}]*"zero": true`)
	if out, err := exec.Command("qemu-img", "map", "--output=json", "-f", "raw", s.URI).CombinedOutput(); err != nil || !hole.Match(out) {
		t.Errorf("qemu-img finds no hole at 4 MiB: %v, %s", err, out)
	}
	check := []string{"read -P 1 0 1000", "read -P 2 1000 5000", "read -P 1 6000 4188304", "read -P 0 4M 1M", "read -P 0 6M 1M", "read -P 0 8M 8M"}
	s.Must(check...)

	for _, other := range []struct{ socket, want string }{{socket, "uses the socket"}, {socket + "2", "volume v1 is served by volume serve"}} {
		if _, errs, status := e2e.Run(t, nil, "volume", "serve", "v1", "--api", c.API, "--socket", other.socket); status != 1 || !strings.Contains(errs, other.want) {
			t.Errorf("a second gateway at %s: %d, %s", other.socket, status, errs)
		}
	}
	log := c.Volume("v1").Log.Name
	for _, args := range [][]string{{"log", "append", log}, {"log", "rm", log, "--yes"}, {"log", "recover", log, "--accept-data-loss", "--yes"}} {
		if _, errs, status := e2e.Run(t, nil, append(args, "--api", c.API)...); status == 0 || !strings.Contains(errs, "volume v1") {
			t.Errorf("%q: %d, %s", args, status, errs)
		}
	}

	// The next gateway on the socket takes over from the killed one at once.
	s.Process.Send(t, syscall.SIGKILL)
	s.Process.Exit(t)
	s = c.ServeVolumeAt(t, "v1", socket)
	s.Must(check...)
	s.Stop()
	if v := c.Volume("v1"); v.State != openapi.VolumeIdle || v.Report == nil || v.Report.UnstoredBytes != 0 || v.Report.UsedBytes != 6<<20 {
		t.Errorf("after the gateway's end: %+v, %+v", v.State, v.Report)
	}

	// Another socket knows no predecessor, but the volume is free.
	s = c.ServeVolume(t, "v1")
	s.Must(check...)
	if _, errs, status := e2e.Run(t, nil, "volume", "rm", "v1", "--yes", "--api", c.API); status != 1 || !strings.Contains(errs, "stop its gateway") {
		t.Errorf("remove a served volume: %d, %s", status, errs)
	}
	s.Stop()
	if _, errs, status := e2e.Run(t, nil, "volume", "rm", "v1", "--api", c.API); status != 2 || !strings.Contains(errs, "--yes") {
		t.Errorf("remove without confirmation: %d, %s", status, errs)
	}
	e2e.Must(t, "volume", "rm", "v1", "--yes", "--api", c.API)
	awaitNoCopies(c)
	if left := e2e.Decoded[openapi.VolumeList](t, e2e.Must(t, "volume", "ls", "--api", c.API, "-o", "json")).Items; len(left) > 0 {
		t.Errorf("removed, and listed: %+v", left)
	}
}

// A volume with the longest name is served where its unit says.
func TestVolumeWithLongName(t *testing.T) {
	e2e.Long(t)
	c, name := e2e.VolumeCluster(t, e2e.LongLease), strings.Repeat("0", 63)
	e2e.Must(t, "volume", "create", name, "--size", "1MiB", "--capacity", "64MiB", "--api", c.API)
	short, err := os.MkdirTemp("", "") // t.TempDir has the test's name, too
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(short) })
	dir := filepath.Join(short, "graven-"+name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	s := c.ServeVolumeAt(t, name, filepath.Join(dir, name+".sock"))
	s.Must("write -P 1 0 1M", "read -P 1 0 1M")
	if !strings.HasSuffix(s.URI, dir+"/volume.sock") {
		t.Errorf("served at %s", s.URI)
	}
	s.Stop()
}

// A full store slows writes down, then fails them, and the disk goes on when there is room again. Nothing is lost.
func TestVolumeStoreIsFull(t *testing.T) {
	e2e.Long(t)
	store := disk.Ext4(t, 48<<20)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	e2e.Must(t, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", store, "--api", c.API)
	filler := filepath.Join(store, "filler")
	if err := os.WriteFile(filler, bytes.Repeat([]byte{1}, 36<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	s := c.ServeVolume(t, "v1")
	out, err := "", error(nil)
	written := 0
	for ; written < 200 && err == nil; written++ {
		out, err = s.IO("write -P " + string(rune('1'+written%9)) + " " + mib(written) + " 1M")
	}
	if !strings.Contains(out, "No space left on device") {
		t.Fatalf("after %d MiB: %v, %s\n%s", written, err, out, s.Process.Stderr())
	}
	await.Until(t, func() string { return "the control plane does not know" }, func() bool {
		r := c.Volume("v1").Report
		return r != nil && strings.Contains(r.StoreError, "no space left")
	})
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	await.Until(t, func() string { return "writes still fail: " + s.Process.Stderr() }, func() bool {
		_, err := s.IO("write -P 7 " + mib(written) + " 1M")
		return err == nil
	})
	var reads []string
	for i := range written - 1 {
		reads = append(reads, "read -P "+string(rune('1'+i%9))+" "+mib(i)+" 1M")
	}
	s.Must(reads...)
}

// A gateway that can't begin to serve says so at once, also while the store does not work and the log has writes for it.
func TestVolumeCannotBeServed(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	store, dir := t.TempDir(), t.TempDir()
	e2e.Must(t, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store", store, "--api", c.API)
	socket, file := filepath.Join(dir, "v1"), filepath.Join(dir, "file")
	s := c.ServeVolumeAt(t, "v1", socket)
	e2e.WriteFile(t, filepath.Join(store, c.Volume("v1").VolumeID, "s"), "") // in the place of the segments' folder
	s.Must("write -P 1 0 1M")
	s.Process.Send(t, syscall.SIGKILL)
	s.Process.Exit(t)
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"address already in use": {"--socket", socket, "--metrics-listen", strings.TrimPrefix(c.API, "http://")},
		"is no socket":           {"--socket", file, "--takeover"},
	} {
		if _, errs, status := e2e.Run(t, nil, append([]string{"volume", "serve", "v1", "--api", c.API}, args...)...); status == 0 || !strings.Contains(errs, want) {
			t.Errorf("%q: %d, %s", args, status, errs)
		}
	}
	// A removal that was interrupted.
	r, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, c.API+"/v1/volumes/v1", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set(apicall.StepHeader, "true")
	rsp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	if _ = rsp.Body.Close(); rsp.StatusCode != http.StatusNoContent {
		t.Fatal(rsp.Status)
	}
	if _, errs, status := e2e.Run(t, nil, "volume", "serve", "v1", "--api", c.API, "--socket", socket); status != 1 || !strings.Contains(errs, "`graven volume rm v1` completes") {
		t.Errorf("a volume that is being deleted: %d, %s", status, errs)
	}
}

func mib(n int) string { return strconv.Itoa(n) + "M" }

// A volume on S3: created, served, its gateway killed, and the S3 server away for a while.
func TestVolumeOnS3(t *testing.T) { // not in parallel: it sets keys in the environment
	if testing.Short() {
		t.Skip("runs a cluster of processes")
	}
	s3 := e2e.StartS3(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	if _, errs, status := e2e.Run(t, nil, "volume", "create", "v1", "--size", "1GiB", "--store", "s3://nobucket?endpoint="+s3.Endpoint, "--api", c.API); status != 1 || !strings.Contains(errs, "nobucket") {
		t.Errorf("no bucket: %d, %s", status, errs)
	}
	e2e.Must(t, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--store",
		"s3://volumes/a?endpoint="+s3.Endpoint, "--api", c.API)
	socket := filepath.Join(t.TempDir(), "v1")
	s := c.ServeVolumeAt(t, "v1", socket)
	s.Must("write -P 1 0 100M")
	s.Process.Send(t, syscall.SIGKILL)
	s.Process.Exit(t)
	s = c.ServeVolumeAt(t, "v1", socket)
	s.Must("read -P 1 0 100M")
	s3.Stop(t)
	s.Must("write -P 2 10M 10M") // into the log
	s3.Restart(t)
	s.Must("read -P 1 0 10M", "read -P 2 10M 10M", "read -P 1 20M 80M")
	s.Stop()
	e2e.Must(t, "volume", "rm", "v1", "--yes", "--api", c.API)
}

func TestCheckOfAVolumeThatWasNeverServed(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	e2e.Must(t, "volume", "create", "never", "--size", "8MiB", "--capacity", "64MiB", "--api", c.API)
	if out := e2e.Must(t, "volume", "check", "never", "--api", c.API); !strings.Contains(out, "0 objects") {
		t.Errorf("it says %s", out)
	}

	// Copies that are lost are no such case.
	s := c.ServeVolume(t, "never")
	s.Must("write 0 1M")
	s.Stop()
	for _, lost := range c.Volume("never").Copies {
		folders, _ := filepath.Glob(filepath.Join(lost.Dir, "*", lost.CopyID))
		for _, folder := range append(folders, filepath.Join(lost.Dir, lost.CopyID)) {
			await.NoError(t, func() error { return os.RemoveAll(folder) }) // the agent may write into it meanwhile
		}
	}
	if out, _, status := e2e.Run(t, nil, "volume", "check", "never", "--api", c.API); status == 0 {
		t.Errorf("without its copies: %s", out)
	}
}
