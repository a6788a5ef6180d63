package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// change replaces a text in a file, and names a part of the line that the check must report for it.
type change struct{ from, to, want string }

// try runs a check for each change of one of the files. An empty want stands for a compatible change.
func try(t *testing.T, compare check, files map[string]string, name string, changes []change) {
	t.Helper()
	released, text := module(t, files), files[name]
	for _, c := range changes {
		if !strings.Contains(text, c.from) {
			t.Fatalf("%s lacks %q", name, c.from)
		}
		files[name] = strings.ReplaceAll(text, c.from, c.to)
		lines, err := compare(released, module(t, files))
		got := strings.Join(lines, "\n")
		if err != nil || (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%q becomes %q: %q, %v; want %q", c.from, c.to, got, err, c.want)
		}
	}
}

// module writes a module with these files.
func module(t *testing.T, files map[string]string) source {
	t.Helper()
	dir := t.TempDir()
	files["go.mod"] = "module example.com/m\n\ngo 1.26\n"
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return source{dir: dir}
}

func TestOnlyPromisedPackagesAreCompared(t *testing.T) {
	t.Parallel()
	files := map[string]string{}
	for _, dir := range slices.Concat(promised, []string{"./store"}) {
		files[dir+"/p.go"] = "package p\nfunc Open() {}\ntype Server interface{ Get() }\n"
	}
	try(t, comparePackages, files, "./apiclient/p.go", []change{
		{"func Open() {}", "func Open() {}; func Close() {}", ""},
		{"func Open() {}", "", "Open: removed"},
		{"Get()", "Get(); Put()", "Server.Put: added"},
	})
	try(t, comparePackages, files, "./store/p.go", []change{{"func Open() {}", "", ""}})
}

func TestContracts(t *testing.T) {
	t.Parallel()
	const contract = `
openapi: 3.0.3
info: {title: t, version: v1}
paths:
  /v1/logs:
    get:
      parameters: [{name: limit, in: query, required: false, schema: {type: integer, default: 10}}]
      responses:
        '200':
          description: ok
          content:
            application/json:
              schema: {type: object, properties: {owner: {type: string}, state: {type: string, enum: [open]}}}
`
	const name = "openapi/openapi.yaml"
	try(t, compareContracts, map[string]string{name: contract}, name, []change{
		{"[open]", "[open, closed]", ""},
		{"{owner:", "{name: {type: string}, owner:", ""},
		{"owner: {type: string}, ", "", "owner"},
		{"default: 10", "default: 20", "limit"},
		{"required: false", "required: true", "limit"},
		{"/v1/logs", "/v1/journals", "GET /v1/logs"},
	})
}

func TestLostFacts(t *testing.T) {
	t.Parallel()
	before := []string{"g", "g ls", "g ls --all", "g ls --all: has the type bool", "g rm", "g rm --yes", "g rm --yes: has the type bool", "g --n", "g --n: has the default 1"}
	after := []string{"g", "g ls", "g new", "g --n", "g --n: has the default 2"}
	want := []string{"CLI: g --n: no longer has the default 1", "CLI: g ls --all: removed", "CLI: g rm: removed"}
	if got := lostFacts(before, after); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestReport(t *testing.T) {
	t.Parallel()
	for accepted, ok := range map[string]bool{
		"# why\na\n\nb\n": true, "a\n": false, "a\nb\nc\n": false,
		"^[ab]$": true, "[ab]": false, "^[ab]$\n^c": false, "^(": false,
	} {
		if err := report(&strings.Builder{}, []string{"a", "b"}, accepted); (err == nil) != ok {
			t.Errorf("accepted %q: %v", accepted, err)
		}
	}
}
