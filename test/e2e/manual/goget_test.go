package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// ownProgram is the least that a program of another module needs to use a log.
const ownProgram = `package main

import ("context"; "fmt"; "log"; "github.com/gravenio/graven")

func main() {
	ctx := context.Background()
	l, err := graven.Open(ctx, graven.Config{}, "l1")
	if err != nil { log.Fatal(err) }
	defer l.Close()
	lsn, err := l.Append(ctx, []byte("hello"))
	if err != nil { log.Fatal(err) }
	_, err = l.Read(lsn, func(_ uint64, p []byte) error { fmt.Printf("%s\n", p); return nil })
	if err != nil { log.Fatal(err) }
}
`

// A module that gets this one by go get, from git, builds programs that use a log and a volume of a cluster with TLS. The program for
// volumes is that of the manual.
func TestGoGet(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "512MiB")
	e2e.Must(t, append([]string{"log", "create", "l1", "--capacity", e2e.SmallLog}, c.As("admin")...)...)

	home := t.TempDir()
	origin, module := filepath.Join(home, "origin.git"), filepath.Join(home, "module")
	if err := os.Mkdir(module, 0o700); err != nil {
		t.Fatal(err)
	}
	e2e.WriteFile(t, filepath.Join(home, ".gitconfig"), "[url \"file://"+origin+"\"]\n\tinsteadOf = https://github.com/gravenio/graven\n")
	e2e.WriteFile(t, filepath.Join(module, "main.go"), ownProgram)
	page, err := os.ReadFile(e2e.Path("docs/integrate/go.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, ofVolumes, _ := strings.Cut(string(page), "```go\n")
	ofVolumes, _, _ = strings.Cut(ofVolumes, "```")
	e2e.WriteFile(t, filepath.Join(module, "volumes.go"), ofVolumes)
	env := os.Environ()
	run := func(dir, name string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir, cmd.Env = dir, env
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	run(".", "git", "clone", "--quiet", "--bare", e2e.Path("."), origin)
	commit := run(".", "git", "rev-parse", "HEAD")
	run(".", "go", "mod", "graph") // downloads the go.mod files that go get reads, and a build does not
	// Other modules come from what this build has downloaded and checked already.
	env = append(env,
		"GOPROXY=file://"+filepath.Join(run(".", "go", "env", "GOMODCACHE"), "cache", "download"), "GOCACHE="+run(".", "go", "env", "GOCACHE"),
		"HOME="+home, "GOMODCACHE="+filepath.Join(home, "modules"), "GOFLAGS=-modcacherw -trimpath",
		"GOPRIVATE=github.com/gravenio", "GOSUMDB=off", "GOWORK=off",
		"GRAVEN_API="+c.API, "GRAVEN_TLS_CA="+c.Own.CA, "GRAVEN_TLS_CERT="+c.Own.Cert, "GRAVEN_TLS_KEY="+c.Own.Key)
	run(module, "go", "mod", "init", "example.com/program")
	run(module, "go", "get", "github.com/gravenio/graven@"+commit)
	run(module, "go", "build", "-gcflags=all=-N -l -dwarf=false", "-o", "program", "main.go") // it compiles all libraries again
	if out := run(module, "./program"); out != "hello" {
		t.Errorf("the program reads %q", out)
	}
	run(module, "go", "build", "-gcflags=all=-N -l -dwarf=false", "-o", "volumes", "volumes.go")
	if out := run(module, "./volumes"); out != "4096 bytes of data at 0" {
		t.Errorf("the manual's program prints %q", out)
	}
}
