package clients

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// A client that is no admin needs only curl, which speaks HTTP/2 with TLS.
func TestDisksWithCurl(t *testing.T) {
	e2e.Long(t)
	program, dir := disk.Tool(t, "curl"), t.TempDir()
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "1GiB")
	for _, name := range []string{"alice", "eve"} {
		e2e.Must(t, "ca", "issue", "client", name, "--dir", filepath.Join(c.Data, "tls"), "--out", filepath.Join(c.Data, "tls"))
	}
	command := func(who, path string, args ...string) *exec.Cmd {
		f := c.Files(who)
		return exec.CommandContext(t.Context(), program, append(append([]string{"-q"}, args...), "-sS", "--noproxy", "*", "--cacert", f.CA, "--cert", f.Cert, "--key", f.Key, c.API+"/v1/"+path)...)
	}
	curl := func(who, want, path string, args ...string) []byte {
		t.Helper()
		out, err := command(who, path, args...).CombinedOutput()
		if err != nil || !bytes.Contains(out, []byte(want)) {
			t.Fatalf("%s %q: %v: %.600s; want %q", path, args, err, out, want)
		}
		return out
	}
	const done, content, create = `"state":"done"`, "volumes/v1/snapshots/a/content", "/content?create=true&log_capacity_bytes=67108864"
	image, file, back := make([]byte, 24<<20), filepath.Join(dir, "disk.raw"), filepath.Join(dir, "back.raw")
	_, _ = rand.NewChaCha8([32]byte{}).Read(image)
	e2e.WriteFile(t, file, string(image))
	curl("alice", done, "volumes/v1"+create, "-T", file)
	curl("alice", "loses-data", "volumes/v1/content", "-T", file)
	curl("eve", "foreign-log", "volumes/v1/content?replace=true", "-T", file)
	curl("alice", done, "jobs", "-H", "Prefer: wait=30", "--json", `{"kind":"snapshot","volume":"v1","snapshot":"a"}`)
	curl("eve", "foreign-log", content)
	curl("alice", `"length_bytes":25165824`, "volumes/v1/snapshots/a/changes")
	curl("alice", "", content, "-f", "-r", "0-1000000", "-o", back)
	curl("alice", "", content, "-f", "-C", "-", "-o", back)
	if got, _ := os.ReadFile(back); !bytes.Equal(got, image) {
		t.Errorf("the continued download has %d bytes, and differs", len(got))
	}

	// The agent is killed in the middle of an upload.
	upload := command("alice", "volumes/v1/content?replace=true", "-T", "-")
	var answer strings.Builder
	upload.Stdout, upload.Stderr = &answer, &answer
	pipe, err := upload.StdinPipe()
	if err == nil {
		err = upload.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	_, _ = pipe.Write(image)
	await.Until(t, func() string { return "the volume is not marked" }, func() bool { return bytes.Contains(curl("alice", "", "volumes/v1"), []byte("unfinished_import")) })
	var jobs openapi.JobList
	if err := json.Unmarshal(curl("alice", "running", "jobs?unfinished=true"), &jobs); err != nil {
		t.Fatal(err)
	}
	c.Kill(strings.TrimPrefix(jobs.Items[0].Owner, "agent "))
	_, _ = io.Copy(pipe, bytes.NewReader(image))
	_ = pipe.Close()
	if _ = upload.Wait(); !strings.Contains(answer.String(), "may be incomplete: repeat the upload; the received data were discarded") {
		t.Errorf("the upload has ended with %s", &answer)
	}
	curl("alice", "unfinished_import", "volumes/v1")
	if !bytes.Equal(curl("alice", "", content, "-f"), image) {
		t.Error("the snapshot differs after the failed upload")
	}
	await.Until(t, func() string { return "the upload is still refused" }, func() bool { // until the dead agent's lease of the log has ended
		return bytes.Contains(curl("alice", "", "volumes/v1/content?replace=true", "-T", file), []byte(done))
	})
}
