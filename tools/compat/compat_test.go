package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// change replaces a text in a file, and names a part of the line that the check must report for it.
type change struct{ from, to, want string }

// try runs a check for each change of a file. An empty want stands for a compatible change.
func try(t *testing.T, compare check, name, text string, changes []change) {
	t.Helper()
	tryAgainst(t, compare, module(t, map[string]string{name: text}), map[string]string{name: text}, name, changes)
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

// tryAgainst is try for a source whose files differ from the released files. It changes one file.
func tryAgainst(t *testing.T, compare check, released source, files map[string]string, name string, changes []change) {
	t.Helper()
	text := files[name]
	for _, c := range changes {
		if !strings.Contains(text, c.from) {
			t.Fatalf("%s lacks %q", name, c.from)
		}
		files[name] = strings.ReplaceAll(text, c.from, c.to)
		lines, err := compare(released, module(t, files))
		if got := strings.Join(lines, "\n"); err != nil || (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%q becomes %q: %q, %v; want %q", c.from, c.to, got, err, c.want)
		}
	}
}

func TestPackages(t *testing.T) {
	t.Parallel()
	try(t, comparePackages, "p/p.go", "package p\nfunc Open() {}\ntype Server interface{ Get() }\n", []change{
		{"func Open() {}", "func Open() {}; func Close() {}", ""},
		{"func Open() {}", "", "Open: removed"},
		{"Get()", "Get(); Put()", "Server.Put: added"},
	})
}

// A type that moves and leaves an alias is still compared, member by member.
func TestMovedTypes(t *testing.T) {
	t.Parallel()
	const user = "package user\nimport \"example.com/m/p\"\nfunc Use(p.Disk) {}\n"
	const disk = "type Disk struct { Size int `json:\"size\"` }\nfunc (Disk) Free() {}\n"
	released := module(t, map[string]string{
		"user/user.go": user,
		"p/p.go":       "package p\n" + disk + "type record struct { Disk; At int `json:\"at\"` }\n",
	})
	moved := func() map[string]string {
		return map[string]string{
			"user/user.go":    user,
			"internal/q/q.go": "package q\n" + disk,
			"p/p.go": "package p\nimport \"example.com/m/internal/q\"\ntype Disk = q.Disk\n" +
				"type record struct { Disk; At int `json:\"at\"` }\n",
		}
	}
	tryAgainst(t, comparePackages, released, moved(), "internal/q/q.go", []change{
		{"Free() {}", "Free() {}; func (Disk) Used() {}", ""},
		{"Size int", "Size int64", "Disk.Size: changed from int to int64"},
		{"Free()", "Spare()", "Disk.Free: removed"},
	})
	tryAgainst(t, compareJSON, released, moved(), "internal/q/q.go", []change{
		{"Size int", "Bytes int", ""},
		{`"size"`, `"bytes"`, `p.record: member "size" removed`},
	})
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
	try(t, compareContracts, "openapi/openapi.yaml", contract, []change{
		{"[open]", "[open, closed]", ""},
		{"{owner:", "{name: {type: string}, owner:", ""},
		{"owner: {type: string}, ", "", "owner"},
		{"default: 10", "default: 20", "limit"},
		{"required: false", "required: true", "limit"},
		{"/v1/logs", "/v1/journals", "GET /v1/logs"},
	})
}

func TestJSON(t *testing.T) {
	t.Parallel()
	code := strings.ReplaceAll(`package main
type result struct { Name string 'json:"name"'; Size int 'json:"size,omitempty"' }
type other struct { Name string 'json:"name,"'; Size int 'json:"size"'; Host string 'json:"host"' }
func show() { _ = struct { result; Done bool 'json:"done"' }{} }
func rename() { _ = map[string]any{"former": 1, "now": 2} }
`, "'", "`")
	try(t, compareJSON, "cmd/main.go", code, []change{
		{"other", "renamed", ""},
		{"Host string", "Node string", ""},
		{"size,omitempty", "bytes", `cmd.result: member "size" removed`},
		{`"done"`, `"ended"`, `cmd.show: member "done" removed`},
		{`"former": 1,`, "", `cmd.rename: member "former" removed`},
		{"{ result;", "{", `cmd.show: member "name" removed`},
		{"type result", "// ", "cmd.result: no type"},
	})
}

// Another new type with the same members must not hide what a moved type has lost.
func TestJSONOfAMovedType(t *testing.T) {
	t.Parallel()
	tree := func(files map[string]string) source {
		dir := t.TempDir()
		for name, code := range files {
			name = filepath.Join(dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(strings.ReplaceAll(code, "'", "`")), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		return source{dir: dir}
	}
	const both = `struct { Name string 'json:"name"'; Size int 'json:"size"' }`
	got, err := compareJSON(
		tree(map[string]string{"cmd/g/a.go": "package main; type disk " + both + "; type log " + both}),
		tree(map[string]string{"cmd/g/internal/a/a.go": `package a; type Disk struct { Name string 'json:"name"' }; type Log ` + both}),
	)
	if want := []string{`JSON: cmd/g.disk: member "size" removed`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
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
	for accepted, ok := range map[string]bool{"# why\na\n\nb\n": true, "a\n": false, "a\nb\nc\n": false} {
		if err := report(&strings.Builder{}, []string{"a", "b"}, accepted); (err == nil) != ok {
			t.Errorf("accepted %q: %v", accepted, err)
		}
	}
}
