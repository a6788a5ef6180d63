package lint

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/test/disk"
)

func TestIndexListsEveryPage(t *testing.T) {
	t.Parallel()
	index, err := os.ReadFile("../../docs/README.md")
	if err != nil {
		t.Fatal(err)
	}
	err = fs.WalkDir(os.DirFS("../../docs"), ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" && name != "README.md" && !strings.Contains(string(index), "]("+name+") |") {
			t.Errorf("docs/README.md has no row for %s", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// The README quotes rows of a table of benchmarks. A new measurement must change both pages.
func TestReadmeQuotesTheBenchmarks(t *testing.T) {
	t.Parallel()
	var pages [2]string
	for i, name := range []string{"README.md", "docs/reference/benchmarks.md"} {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		pages[i] = string(text)
	}
	readme, benchmarks := pages[0], pages[1]
	rows := regexp.MustCompile(`(?m)^\|[^|]+(\| [\d,]+ )(\| [\d,]+ \| [\d,–]+ \|)$`).FindAllStringSubmatch(readme, -1)
	if len(rows) == 0 {
		t.Fatal("README.md has no row with the figures of Graven and two peers")
	}
	for _, row := range rows {
		// The benchmarks list Graven's reads from another host in a table without the peers.
		if graven, peers := row[1], row[2]; !strings.Contains(benchmarks, graven+"|") || !strings.Contains(benchmarks, peers) {
			t.Errorf("benchmarks.md does not have the figures of this row of README.md: %s", row[0])
		}
	}
}

// TestPagesNamedInCode follows the paths of pages in messages, help texts, rules and comments.
func TestPagesNamedInCode(t *testing.T) {
	t.Parallel()
	repository := os.DirFS("../..")
	mention := regexp.MustCompile(`\b(docs/[A-Za-z/]+\.md)(?:#([a-z0-9-]+))?`)
	mentions := 0
	err := fs.WalkDir(repository, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules") {
			return fs.SkipDir
		}
		if !slices.Contains([]string{".go", ".yaml", ".js", ".pm", ".service"}, path.Ext(name)) || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		text, err := fs.ReadFile(repository, name)
		for _, m := range mention.FindAllStringSubmatch(string(text), -1) {
			mentions++
			page, err := fs.ReadFile(repository, m[1])
			if err != nil || (m[2] != "" && !anchors(string(page))[m[2]]) {
				t.Errorf("%s names %s, which does not exist", name, m[0])
			}
		}
		return err
	})
	if err != nil || mentions < 30 {
		t.Errorf("%d mentions were found (%v)", mentions, err)
	}
}

func TestTroubleshootingIndexIsWhole(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/operate/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	index, entries, _ := strings.Cut(string(page), "\n## ")
	for _, heading := range regexp.MustCompile(`(?m)^### (.+)`).FindAllStringSubmatch(entries, -1) {
		if !strings.Contains(index, "["+heading[1]+"](#") {
			t.Errorf("the index of troubleshooting.md lacks %q", heading[1])
		}
	}
}

// A service does not start with an unknown name in its file. So the steps for going back must name each setting that
// the release has added.
func TestGoingBackNamesTheNewSettings(t *testing.T) {
	t.Parallel()
	const root, page = "../..", "docs/reference/settings.md"
	read := func(name string) string {
		text, err := os.ReadFile(path.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	settingsOf := func(text string) (names []string) {
		for _, m := range regexp.MustCompile("(?m)^\\| `([a-z-]+)`<br>").FindAllStringSubmatch(text, -1) {
			names = append(names, m[1])
		}
		return names
	}

	last := release.Last()
	text, err := exec.Command(disk.Tool(t, "git"), "-C", root, "show", last.Commit+":"+page).Output()
	if err != nil {
		disk.Lacks(t, "can't read commit %s, which a full clone has (%v)", last.Commit, err)
	}
	_, steps, _ := strings.Cut(read("CHANGELOG.md"), "### Going back to "+last.Version+"\n")
	steps, _, _ = strings.Cut(steps, "\n#")
	if !strings.Contains(steps, "\n1. ") {
		t.Errorf("CHANGELOG.md has no numbered steps for going back to %s", last.Version)
	}

	older := settingsOf(string(text))
	for _, name := range settingsOf(read(page)) {
		if !slices.Contains(older, name) && !strings.Contains(steps, "`"+name+"`") {
			t.Errorf("the steps for going back to %s don't remove the setting %s", last.Version, name)
		}
	}
}
