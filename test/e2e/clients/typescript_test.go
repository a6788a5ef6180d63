package clients

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// runTypeScript runs one file of the TypeScript client's tests.
func runTypeScript(t *testing.T, test string, env ...string) {
	t.Helper()
	node := disk.Tool(t, "node")
	folder := e2e.Path("openapi/typescript")
	built, _ := filepath.Glob(folder + "/dist/*.js")
	sources, _ := filepath.Glob(folder + "/src/*.ts")
	if lastChange(t, built).Before(lastChange(t, sources)) {
		const remedy = "the client is not built from its present sources: run `make client`"
		if os.Getenv("GRAVEN_REQUIRE") == "all" {
			t.Fatal(remedy)
		}
		t.Skip(remedy)
	}
	// Go repeats a cached result unless a file has changed that the test itself has read.
	for _, file := range append(built, folder+"/test/"+test) {
		if _, err := os.ReadFile(file); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), node, "--test", "--test-timeout=120000", "test/"+test)
	cmd.Dir = folder
	cmd.Env = append(cmd.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// lastChange returns when the newest of some files was written.
func lastChange(t *testing.T, files []string) (last time.Time) {
	t.Helper()
	for _, file := range files {
		info, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		if info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last
}

// The tests of the TypeScript client drive a whole cluster.
func TestTypeScriptClient(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	runTypeScript(t, "client.test.js", "GRAVEN_API="+c.API)
}

func TestTypeScriptContent(t *testing.T) {
	t.Parallel()
	runTypeScript(t, "content.test.js")
}

func TestTypeScriptRetryAfter(t *testing.T) {
	t.Parallel()
	runTypeScript(t, "retry.test.js")
}

func TestTypeScriptJobs(t *testing.T) {
	t.Parallel()
	runTypeScript(t, "jobs.test.js")
}

func TestTypeScriptClientWithToken(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", e2e.SmallPool)
	own, tokens := c.Files("server"), filepath.Join(t.TempDir(), "tokens")
	token := e2e.Must(t, "token", "new", "alice", "--role", "client", "--file", tokens)
	p := e2e.Start(t, nil, "server", "--listen", "127.0.0.1:0", "--tls-ca", own.CA, "--tls-cert", own.Cert, "--tls-key", own.Key,
		"--etcd-endpoints", c.Process.Await(t, `(?m)^etcd .* (https://\S+)$`)[1], "--etcd-ca", own.CA, "--etcd-cert", own.Cert, "--etcd-key", own.Key,
		"--tokens", tokens)
	api := "https://" + p.Await(t, `serving the API" address=(\S+)`)[1]
	await.Until(t, func() string { return api + " is not ready" }, func() bool {
		_, _, status := e2e.Run(t, nil, "status", "--api", api, "--tls-ca", own.CA, "--tls-cert", c.Own.Cert, "--tls-key", c.Own.Key)
		return status == 0
	})
	runTypeScript(t, "token.test.js", "GRAVEN_API="+api, "GRAVEN_TOKEN="+strings.TrimSpace(token), "NODE_EXTRA_CA_CERTS="+own.CA)
}

// npm publishes a package with a scope for its owner alone, unless the package says otherwise.
func TestTypeScriptClientIsPublic(t *testing.T) {
	t.Parallel()
	npm, access := disk.Tool(t, "npm"), make(chan any, 1)
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			http.NotFound(w, r)
			return
		}
		var published map[string]any
		if err := json.NewDecoder(r.Body).Decode(&published); err != nil {
			t.Error(err)
		}
		access <- published["access"]
		_, _ = w.Write([]byte("{}"))
	}))
	defer registry.Close()
	own := t.TempDir()
	cmd := exec.CommandContext(t.Context(), npm, "publish", "--ignore-scripts", "--registry", registry.URL, "--cache", own, "--userconfig", filepath.Join(own, "npmrc"),
		"--update-notifier=false", "--"+strings.TrimPrefix(registry.URL, "http:")+"/:_authToken=x")
	cmd.Dir = e2e.Path("openapi/typescript")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if got := <-access; got != "public" {
		t.Errorf("published with access %v", got)
	}
}
