package volumes

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// All replicas of a volume's log are lost. With a new log, the disk is what the store has of it, and a gateway can serve it again.
func TestVolumeNewLog(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.ShortLease)
	store := t.TempDir()
	e2e.Must(t, "volume", "create", "v1", "--size", "64MiB", "--capacity", "64MiB", "--store", store, "--api", c.API)
	e2e.Must(t, "volume", "create", "v2", "--size", "1MiB", "--capacity", "64MiB", "--store", store, "--api", c.API) // is recovered by jobs alone
	for i, write := range []string{"write -P 1 0 16M", "write -P 2 8M 16M"} {                                        // by gateways of two epochs
		s := c.ServeVolume(t, "v1")
		s.Must(write)
		s.Stop()
		if _, errs, status := e2e.Run(t, nil, "volume", "recover", "v1", "--new-log", "--yes", "--api", c.API); status != 1 || !strings.Contains(errs, "without --new-log") {
			t.Fatalf("with all replicas, round %d: %d, %s", i, status, errs)
		}
	}
	// What follows is only in the log: the store can't be written.
	s := c.ServeVolume(t, "v1")
	objects, err := filepath.Glob(filepath.Join(store, "*", "s"))
	if err != nil || len(objects) != 1 {
		t.Fatalf("%v, %v", objects, err)
	}
	hidden := objects[0] + ".away"
	if err := os.Rename(objects[0], hidden); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(objects[0], nil, 0o400); err != nil { // a file where the folder was
		t.Fatal(err)
	}
	s.Must("write -P 3 32M 4M", "read -P 3 32M 4M")
	s.Process.Send(t, syscall.SIGKILL)
	s.Process.Exit(t)
	if err := os.Remove(objects[0]); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(hidden, objects[0]); err != nil {
		t.Fatal(err)
	}

	await.Until(t, func() string { return "the lease of the killed gateway does not end" }, func() bool { return c.Volume("v1").State == openapi.VolumeIdle })

	e2e.Must(t, "volume", "snapshot", "create", "v2@kept", "--api", c.API)
	old := c.Volume("v1").Log
	c.Wipe("d1")
	c.Wipe("d2")
	if _, errs, status := e2e.Run(t, nil, "volume", "recover", "v1", "--new-log", "--yes", "--api", c.API); status != 1 || !strings.Contains(errs, "without --new-log") {
		t.Errorf("with one replica left: %d, %s", status, errs)
	}
	c.Wipe("d3")
	waiting := e2e.Start(t, nil, "volume", "recover", "v1", "--yes", "--api", c.API)
	waiting.Await(t, "graven volume recover v1 --new-log")
	waiting.Send(t, syscall.SIGINT)
	waiting.Exit(t)
	for _, id := range []string{"d4", "d5", "d6"} {
		c.Join(id)
	}
	byJobs := e2e.Start(t, nil, "volume", "recover", "v2", "--new-log", "--yes", "--no-wait", "-o", "json", "--api", c.API)
	if _, errs, status := e2e.Run(t, nil, "volume", "recover", "v1", "--new-log", "--yes", "--api", c.API); status != 0 || !strings.Contains(errs, "permanently lost") || !strings.Contains(errs, "The store has a crash-consistent image") {
		t.Fatalf("recover: %d, %s", status, errs)
	}
	if status := byJobs.Exit(t); status != 0 {
		t.Fatalf("recover with --no-wait: %d, %s", status, byJobs.Stderr())
	}
	job, err := apicall.Decoded[openapi.Job]([]byte(byJobs.Stdout()))
	if err != nil {
		t.Fatal(err)
	}
	e2e.Must(t, "job", "wait", job.JobID, "--api", c.API)
	e2e.Must(t, "volume", "snapshot", "rollback", "v2@kept", "--yes", "--api", c.API)
	now := c.Volume("v1").Log
	if now.LogID == old.LogID || now.Epoch <= old.Epoch {
		t.Errorf("the log was %+v, and is %+v", old, now)
	}
	s = c.ServeVolume(t, "v1")
	s.Must("read -P 1 0 8M", "read -P 2 8M 16M", "read -P 0 24M 40M", "write -P 4 4M 8M")
	s.Stop()
	s = c.ServeVolume(t, "v1")
	s.Must("read -P 1 0 4M", "read -P 4 4M 8M", "read -P 2 12M 12M", "read -P 0 24M 40M")
	s.Stop()
	e2e.Must(t, "volume", "check", "v1", "--api", c.API)
}
