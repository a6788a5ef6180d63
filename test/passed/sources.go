package passed

import (
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// sources says which files of a tree a suite is built from, or may run.
type sources struct {
	packages map[string]bool // folders of all packages of the module
	built    map[string]bool // folders of those that the suite is built from
	tested   map[string]bool
	embedded map[string]bool // files
}

// findSources asks Go what some packages' tests, and some programs, are built from. Their names are as for a go command in dir.
func findSources(t *tree, dir string, tests, programs []string) (*sources, error) {
	s := &sources{packages: packagesOf(t), built: map[string]bool{}, tested: map[string]bool{}, embedded: map[string]bool{}}
	const withEmbedded = "{{$dir := .Dir}}{{range .EmbedFiles}}{{$dir}}/{{.}}\n{{end}}"
	for _, ask := range []struct {
		into            map[string]bool
		flags, packages []string
	}{
		{s.tested, []string{"-find", "-f={{.Dir}}"}, tests},
		{s.built, []string{"-deps", "-test", "-f=" + withEmbedded + "{{.Dir}}"}, tests},
		{s.built, []string{"-deps", "-f=" + withEmbedded + "{{.Dir}}"}, programs},
	} {
		if len(ask.packages) == 0 {
			continue
		}
		out, err := output(dir, "go", slices.Concat([]string{"list"}, ask.flags, ask.packages)...)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(out) {
			resolved, err := filepath.EvalSymlinks(strings.TrimSuffix(line, "\n")) // git has resolved the root
			if err != nil {
				return nil, err
			}
			if name, ok := t.within(resolved); ok && t.files[name] != "" {
				s.embedded[name] = true
			} else if ok {
				ask.into[name] = true
			}
		}
	}
	return s, nil
}

// packagesOf returns the folders with Go files, except test data and other modules.
func packagesOf(t *tree) map[string]bool {
	all := map[string]bool{}
	for name := range t.files {
		ours := strings.HasSuffix(name, ".go") && !isTestData(name)
		for dir := path.Dir(name); ours && dir != "."; dir = path.Dir(dir) {
			ours = t.files[dir+"/go.mod"] == ""
		}
		if ours {
			all[path.Dir(name)] = true
		}
	}
	return all
}

// has reports whether a file counts even if no test binary has opened it.
func (s *sources) has(name string) bool {
	owner, forTests := s.owner(name), strings.HasSuffix(name, "_test.go") || isTestData(name)
	switch {
	case s.embedded[name]:
		return true
	case owner != "" && forTests:
		return s.tested[owner]
	case strings.HasSuffix(name, ".md"), strings.HasPrefix(name, "docs/"):
		return false
	}
	return owner == "" || s.built[owner]
}

// owner returns the nearest package above a file, or "". The module's top folder has the Makefile and all else, so its package owns only its Go files.
func (s *sources) owner(name string) string {
	dir := path.Dir(name)
	if dir == "." && strings.HasSuffix(name, ".go") {
		return dir
	}
	for ; dir != "."; dir = path.Dir(dir) {
		if s.packages[dir] {
			return dir
		}
	}
	return ""
}

func isTestData(name string) bool { return strings.Contains("/"+name, "/testdata/") }
