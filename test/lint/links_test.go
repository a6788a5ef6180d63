package lint

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

// TestLinks follows every link in the repository's pages to a file or a heading.
func TestLinks(t *testing.T) {
	t.Parallel()
	links, dead := followLinks(t, os.DirFS("../.."))
	for _, link := range dead {
		t.Error(link)
	}
	if links < 50 {
		t.Errorf("only %d links were found", links)
	}
	wrong := fstest.MapFS{
		"README.md": {Data: []byte("[a](docs/a.md) [b](docs/a.md#two-2-words-1) [c](docs/c.md) [d](#none) [e](https://example.org/e.md)\n")},
		"docs/a.md": {Data: []byte("# Two: `2` words\n```\n# no heading, [no link](f.md)\n```\n## Two 2 words\n[g](a.md#no-heading-no-linkfmd)\n[h](../README.md)\n")},
	}
	if links, dead := followLinks(t, wrong); links != 6 || len(dead) != 3 {
		t.Errorf("3 of 6 links are dead, but of %d these were reported: %q", links, dead)
	}
}

var (
	codeBlock = regexp.MustCompile("(?ms)^```.*?^```$")
	mdLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	mdHeading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	mdAnchor  = regexp.MustCompile(`<a id="([^"]+)">`)
	noAnchor  = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// followLinks counts the links between the files of a repository, and returns those
// that lead nowhere.
func followLinks(t *testing.T, repository fs.FS) (links int, dead []string) {
	t.Helper()
	pages := map[string]string{}
	err := fs.WalkDir(repository, ".", func(name string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules") {
			return fs.SkipDir
		}
		if err != nil || d.IsDir() || path.Ext(name) != ".md" {
			return err
		}
		text, err := fs.ReadFile(repository, name)
		pages[name] = codeBlock.ReplaceAllString(string(text), "")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for page, text := range pages {
		for _, link := range mdLink.FindAllStringSubmatch(text, -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			links++
			file, anchor, _ := strings.Cut(link[1], "#")
			target := page
			if file != "" {
				target = path.Join(path.Dir(page), file)
			}
			if _, err := fs.Stat(repository, target); err != nil {
				dead = append(dead, page+" links to "+link[1]+", which does not exist")
			} else if anchor != "" && !anchors(pages[target])[anchor] {
				dead = append(dead, page+" links to "+link[1]+", but "+target+" has no such heading")
			}
		}
	}
	return links, dead
}

// anchors returns the names under which GitHub links to a page's headings and explicit anchors.
func anchors(text string) map[string]bool {
	names := map[string]bool{}
	for _, anchor := range mdAnchor.FindAllStringSubmatch(text, -1) {
		names[anchor[1]] = true
	}
	for _, heading := range mdHeading.FindAllStringSubmatch(text, -1) {
		base := strings.ReplaceAll(noAnchor.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-")
		name := base
		for n := 1; names[name]; n++ {
			name = base + "-" + strconv.Itoa(n)
		}
		names[name] = true
	}
	return names
}
