package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/miniotest"
)

// VolumeCluster is a cluster whose pools have room for the logs of some volumes.
func VolumeCluster(t *testing.T, lease time.Duration, flags ...string) *Dev {
	t.Helper()
	disk.Tool(t, "qemu-io")
	return StartDev(t, t.TempDir(), append([]string{"--pool-size", "512MiB", "--ttl", lease.String()}, flags...)...)
}

// Gateway is a volume with its gateway.
type Gateway struct {
	T       *testing.T
	Process *Process
	URI     string
}

// ServeVolume starts a gateway and waits until it is ready.
func (c *Dev) ServeVolume(t *testing.T, name string, args ...string) *Gateway {
	t.Helper()
	socket := filepath.Join(t.TempDir(), name)
	return c.ServeVolumeAt(t, name, socket, args...)
}

// ServeVolumeAt is ServeVolume with a given socket.
func (c *Dev) ServeVolumeAt(t *testing.T, name, socket string, args ...string) *Gateway {
	t.Helper()
	s := &Gateway{T: t, Process: Start(t, nil, append([]string{"volume", "serve", name, "--api", c.API, "--socket", socket, "-o", "json"}, args...)...)}
	s.URI = s.Process.Await(t, `"uri": "(.*)"`)[1]
	return s
}

// ServeAs starts a gateway of a program, and waits until it is ready. It waits for the lease of a gateway that was killed.
func (s *Site) ServeAs(program, name, socket string, args ...string) *Gateway {
	s.T.Helper()
	g := &Gateway{T: s.T}
	s.Until("a gateway opens "+name, func() bool {
		g.Process = StartProgram(s.T, nil, program, append([]string{"volume", "serve", name, "--api", s.API, "--socket", socket, "-o", "json"}, args...)...)
		g.URI = g.Process.Await(s.T, `"uri": "(.*)"|`+Leased)[1]
		return g.URI != ""
	})
	return g
}

// IO runs commands of qemu-io on the disk.
func (s *Gateway) IO(commands ...string) (string, error) {
	args := []string{"-f", "raw"}
	for _, c := range commands {
		args = append(args, "-c", c)
	}
	out, err := exec.Command("qemu-io", append(args, s.URI)...).CombinedOutput()
	if err == nil && strings.Contains(string(out), "ailed") {
		err = &exec.ExitError{Stderr: out}
	}
	return string(out), err
}

// Must runs commands of qemu-io that have to succeed.
func (s *Gateway) Must(commands ...string) {
	s.T.Helper()
	if out, err := s.IO(commands...); err != nil {
		s.T.Fatalf("%q: %v\n%s\n%s", commands, err, out, s.Process.Stderr())
	}
}

// Stop ends the gateway in order.
func (s *Gateway) Stop() {
	s.T.Helper()
	s.Process.Send(s.T, syscall.SIGTERM)
	if status := s.Process.Exit(s.T); status != 0 {
		s.T.Fatalf("the gateway ended with %d: %s", status, s.Process.Stderr())
	}
}

// Volume returns what the API says of a volume.
func (c *Dev) Volume(name string) openapi.Volume {
	c.T.Helper()
	return c.Show().Volume(name)
}

// StartS3 starts a server with the bucket "volumes", and sets its keys in the environment.
func StartS3(t *testing.T) *miniotest.Server {
	t.Helper()
	s3 := miniotest.Start(t)
	s3.MakeBucket(t, "volumes")
	for _, v := range s3.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	return s3
}
