package release

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// formatName matches the names of constants that number a format or a server level.
var formatName = regexp.MustCompile(`(^(version|format|schema|level)|Version|Format|Schema|Level)[0-9]*$`)

// TestFormats fails if a format's version or the server level changes without a new version of Graven.
func TestFormats(t *testing.T) {
	t.Parallel()
	history, err := os.ReadFile("testdata/formats.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range compareFormats(string(history), constants(t, os.DirFS("../..")), All()) {
		t.Error(problem)
	}
}

func TestFormatsNoticesChanges(t *testing.T) {
	t.Parallel()
	releases := []Release{{"0.1.0", "aaaaaaa"}, {"0.1.1", "bbbbbbb"}, {"0.2.0", ""}}
	const first = "0.1.0 a.serverLevel 1\n0.1.0 a.newest 1\n"
	for _, tt := range []struct{ name, added, source, want string }{
		{"unchanged", "", "serverLevel, newest, maxVersion, other = 1, 1, 9, 9", ""},
		{"a higher level", "", "serverLevel, newest = 2, 1", "a.serverLevel is 2"},
		{"a listed constant with another name", "", "serverLevel, newest = 1, 2", "a.newest is 2"},
		{"a new format", "", "serverLevel, newest, Version3 = 1, 1, 3", "a.Version3 is 3"},
		{"a lost constant", "", "serverLevel = 1", "a.newest is not"},
		{"in a new version", "0.2.0 a.serverLevel 2", "serverLevel, newest = 2, 1", ""},
		{"in the same version", "0.1.0 a.serverLevel 2", "serverLevel, newest = 2, 1", "needs a later version"},
		{"in a patch version", "0.1.1 a.serverLevel 2", "serverLevel, newest = 2, 1", "0.1.1 is not"},
		{"in an unknown version", "0.3.0 a.serverLevel 2", "serverLevel, newest = 2, 1", "0.3.0 is not"},
	} {
		source := fstest.MapFS{"a/a.go": {Data: []byte("package a\nconst " + tt.source)}}
		got := strings.Join(compareFormats(first+tt.added, constants(t, source), releases), "\n")
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

// compareFormats says where the source's constants differ from the history of testdata/formats.txt.
func compareFormats(history string, source map[string]string, releases []Release) (problems []string) {
	report := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	values, since := map[string]string{}, map[string]int{}
	for line := range strings.Lines(history) {
		f := strings.Fields(line)
		if len(f) == 0 || f[0] == "#" {
			continue
		}
		if len(f) != 3 {
			report("%q: want a version, a constant and its value", line)
			continue
		}
		version, name := f[0], f[1]
		i := slices.IndexFunc(releases, func(r Release) bool { return r.Version == version })
		if before, ok := since[name]; i < 0 || !strings.HasSuffix(version, ".0") {
			report("%s: %s is not a major or minor version in releases.txt", name, version)
		} else if ok && i <= before {
			report("%s has two values up to %s: the new value needs a later version in releases.txt", name, version)
		}
		values[name], since[name] = f[2], i
		if _, ok := source[name]; !ok {
			report("%s is not an integer constant in the source: follow a rename in testdata/formats.txt", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(source)) {
		value, listed := values[name]
		_, short, _ := strings.Cut(path.Base(name), ".")
		if (listed || formatName.MatchString(short) && !strings.HasPrefix(short, "max")) && value != source[name] {
			report("%s is %s, which no release has introduced: raise the minor version in releases.txt, and add a line to testdata/formats.txt", name, source[name])
		}
	}
	return problems
}

// constants returns the constants that are written as an integer, outside of tests, by FOLDER.NAME.
func constants(t *testing.T, root fs.FS) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name()[0] == '.' || slices.Contains([]string{"testdata", "node_modules", "tools", "graven-data"}, d.Name())):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, ".gen.go"):
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err == nil {
			addConstants(all, path.Dir(name), file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func addConstants(all map[string]string, dir string, file *ast.File) {
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.CONST {
			continue
		}
		for _, spec := range group.Specs {
			spec := spec.(*ast.ValueSpec)
			for i, value := range spec.Values {
				if number, ok := value.(*ast.BasicLit); ok && number.Kind == token.INT {
					all[dir+"."+spec.Names[i].Name] = number.Value
				}
			}
		}
	}
}
