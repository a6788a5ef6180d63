package miniotest

import (
	"bytes"
	"context"
	"crypto/rand"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/test/testport"
)

// Server is a running MinIO server.
type Server struct {
	// Endpoint is the server's URL.
	Endpoint string
	// AccessKey and SecretKey are those of its administrator.
	AccessKey, SecretKey string

	program, dir string
	process      *subprocess.Process
	output       bytes.Buffer // read it when the process has ended
}

// Start starts a server for a test.
func Start(t testing.TB) *Server {
	t.Helper()
	s := &Server{program: program(t), dir: t.TempDir(), AccessKey: "graven-test", SecretKey: rand.Text()}
	address := testport.Reserve(t) // MinIO can't choose a port itself
	t.Cleanup(func() { s.Stop(t) })
	if !s.try(t, address) {
		t.Fatalf("MinIO ended: %s", &s.output)
	}
	return s
}

// program returns the path of minio.
func program(t testing.TB) string {
	t.Helper()
	if testing.Short() {
		t.Skip("needs an S3 server")
	}
	if path, err := exec.LookPath("minio"); err == nil {
		return path
	}
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if path, err := exec.LookPath(filepath.Join(dir, ".tools/minio/bin/minio")); err == nil {
			return path
		}
	}
	if os.Getenv("GRAVEN_REQUIRE") == "all" {
		t.Fatal("minio is not installed, but GRAVEN_REQUIRE=all requires every test to run: run tools/prereqs")
	}
	t.Skip("minio is not installed: tools/prereqs installs it")
	return ""
}

// try starts the server at an address, and returns false if it ended before it answered.
func (s *Server) try(t testing.TB, address string) bool {
	t.Helper()
	s.output.Reset()
	cmd := exec.Command(s.program, "server", "--quiet", "--address", address, "--console-address", "127.0.0.1:0",
		"--certs-dir", filepath.Join(s.dir, "certs"), filepath.Join(s.dir, "data"))
	cmd.Env = []string{
		"HOME=" + s.dir, "MINIO_ROOT_USER=" + s.AccessKey, "MINIO_ROOT_PASSWORD=" + s.SecretKey,
		"MINIO_BROWSER=off", "MINIO_UPDATE=off",
	}
	cmd.Stdout, cmd.Stderr = &s.output, &s.output
	process, err := subprocess.Start(cmd, syscall.SIGKILL)
	if err != nil {
		t.Fatal(err)
	}
	s.process, s.Endpoint = process, "http://"+address
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for {
		select {
		case <-process.Done():
			return false
		case <-t.Context().Done():
			t.Fatal("the test ended before MinIO answered")
		case <-time.After(20 * time.Millisecond):
		}
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.Endpoint+"/minio/health/cluster", nil)
		if err != nil {
			t.Fatal(err)
		}
		if response, err := client.Do(request); err == nil {
			_ = response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return true
			}
		}
	}
}

// Stop ends the server. Its data stay until the test ends.
func (s *Server) Stop(t testing.TB) {
	t.Helper()
	if killed := subprocess.Stop(time.Minute, s.process); killed != nil {
		t.Errorf("MinIO didn't end when asked to: %s", &s.output)
	}
}

// Restart starts the server again after Stop, at the same address.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	if !s.try(t, s.Endpoint[len("http://"):]) {
		t.Fatalf("MinIO ended: %s", &s.output)
	}
}

// MakeBucket creates a bucket.
func (s *Server) MakeBucket(t testing.TB, name string) { s.makeBucket(t, name, false) }

// MakeLockedBucket creates a bucket in which no version of an object can be removed for a day.
func (s *Server) MakeLockedBucket(t testing.TB, name string) { s.makeBucket(t, name, true) }

func (s *Server) makeBucket(t testing.TB, name string, locked bool) {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true}
	client, err := minio.New(s.Endpoint[len("http://"):], &minio.Options{
		Creds: credentials.NewStaticV4(s.AccessKey, s.SecretKey, ""), Transport: transport, Region: "us-east-1",
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx := context.Background()
	if err = client.MakeBucket(ctx, name, minio.MakeBucketOptions{ObjectLocking: locked}); err == nil && locked {
		err = client.SetObjectLockConfig(ctx, name, new(minio.Compliance), new(uint(1)), new(minio.Days))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Folder returns where the server keeps an object on its disk.
func (s *Server) Folder(bucket, object string) string {
	return filepath.Join(s.dir, "data", bucket, object)
}

// Env returns the environment variables by which S3 programs find the keys.
func (s *Server) Env() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + s.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s.SecretKey}
}
