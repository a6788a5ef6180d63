package lint

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// forwarded has the pages that released programs, alert rules and hooks name, each with the
// page that has replaced it. It is read-only.
var forwarded = map[string]string{
	"api.md":        "integrate/logs.md",
	"libvirt.md":    "integrate/libvirt.md",
	"operations.md": "operate/troubleshooting.md#etcd-is-full",
	"proxmox.md":    "integrate/proxmox.md",
	"security.md":   "operate/security.md",
}

func TestReleasedLinksLeadOn(t *testing.T) {
	t.Parallel()
	for name, target := range forwarded {
		if page, err := os.ReadFile("../../../docs/" + name); err != nil || !strings.Contains(string(page), "]("+target+")") {
			t.Errorf("released programs name docs/%s, which does not link to %s (%v)", name, target, err)
		}
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	t.Parallel()
	index, err := os.ReadFile("../../../docs/README.md")
	if err != nil {
		t.Fatal(err)
	}
	err = fs.WalkDir(os.DirFS("../../../docs"), ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" && name != "README.md" && forwarded[name] == "" && !strings.Contains(string(index), "]("+name+") |") {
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
		text, err := os.ReadFile("../../../" + name)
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
	repository := os.DirFS("../../..")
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
			if err != nil || forwarded[strings.TrimPrefix(m[1], "docs/")] != "" || m[2] != "" && !anchors(string(page))[m[2]] {
				t.Errorf("%s names %s, which does not exist or has moved", name, m[0])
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
	page, err := os.ReadFile("../../../docs/operate/troubleshooting.md")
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
