package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest/scene"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/testport"
)

// unpacked returns the files of an archive by their names below its folder.
func unpacked(t *testing.T, path string) map[string]string {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zipped, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for archive := tar.NewReader(zipped); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		data, err2 := io.ReadAll(archive)
		if err != nil || err2 != nil {
			t.Fatal(err, err2)
		}
		_, name, _ := strings.Cut(h.Name, "/")
		files[name] = string(data)
	}
}

func TestSupport(t *testing.T) {
	const supportLimit = 16 << 20 // bytes of one log
	t.Parallel()
	s, dir := scene.New(t, 3, store.Options{}), t.TempDir()
	s.Volumes("v1", "d1 d2 d3", "h1")
	s.Kill("d3")
	token := identity.TokenPrefix + strings.Repeat("SECRET", 7)
	for name, text := range map[string]string{
		"token":       "plainSECRET",
		"server.yaml": "# the password is SECRET\netcd-endpoints: https://root:SECRET@127.0.0.1:2379\npool-size: 7GiB\n",
		"broken.yaml": "no-such-setting: SECRET\n",
		"volume.env":  "AWS_SECRET_ACCESS_KEY='awsSECRET'\nAWS_REGION=north\nGRAVEN_TOKEN=" + token + "\nGRAVEN_VIA=tcp\nOTHER=SECRET\n",
		"server.key":  "SECRET",
		"agent.log": strings.Repeat("an old line\n", supportLimit/12+1) + "awsSECRET plainSECRET " + token + "x eyJhbGci.SECRET.c2ln\n" +
			"-----BEGIN EC PRIVATE KEY-----\nSECRET\n-----END EC PRIVATE KEY-----\nthe last line\n",
	} {
		s.Must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "graven_gateway{token=\""+r.Header.Get("Authorization")+"\"} 1\n")
	}))
	defer gateway.Close()
	collect := func(file string) (string, map[string]string) {
		out := s.Command(run, "support", file, "--settings", dir, "--logs", dir, "--logs", filepath.Join(dir, "none.log"), "--metrics", gateway.URL+"/metrics", "--token-file", filepath.Join(dir, "token"))
		if !strings.HasSuffix(out, "exit status 0\n") || strings.Contains(out, "SECRET") {
			t.Fatal(out)
		}
		return out, unpacked(t, file)
	}
	file := filepath.Join(t.TempDir(), "report.tar.gz")
	_, files := collect(file)
	for name, want := range map[string]string{
		"versions.txt": "graven ", "status.txt": "1 of 3 hosts is down", "status.json": `"incidents"`, "daemons.json": `"d3"`, "volumes.json": `"v1"`, "logs.json": `"replicas"`,
		"tasks.json": `"items"`, "journal.json": "volume-created", "history.json": "step_seconds", "metrics/server-1.txt": `graven_alarms{kind="daemon-down",severity="warning"} 1`,
		"metrics/process-1.txt": `graven_gateway{token=""}`, "logs/agent.log": "the last line", "missing.txt": "none.log",
		"settings.txt": "etcd-endpoints: https://(left out)@127.0.0.1:2379\npool-size: 7GiB\n",
	} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %q:\n%.2000s", name, want, files[name])
		}
	}
	for name, text := range files {
		if i := strings.Index(text, "SECRET"); i >= 0 && !strings.HasPrefix(text[i:], "SECRET_ACCESS_KEY=(left out)") || strings.Count(text, "SECRET") > 1 || len(text) > supportLimit {
			t.Errorf("%s has %d bytes: %.200s", name, len(text), text[max(i, 0):])
		}
	}
	if !strings.Contains(files["settings.txt"], "AWS_REGION=north") || !strings.Contains(files["settings.txt"], "GRAVEN_VIA=tcp") {
		t.Error(files["settings.txt"])
	}
	if strings.Contains(files["metrics/server-1.txt"], "(left out)") {
		t.Error("the name of a metric was taken for a token")
	}
	if out := s.Command(run, "support", file); !strings.Contains(out, "already exists") {
		t.Error(out)
	}

	s.API = "http://" + testport.Reserve(t)
	if out, files := collect(file + ".2"); !strings.Contains(out, "missing: status and lists of the cluster") || files["settings.txt"] == "" {
		t.Errorf("without an API: %s", out)
	}
}
