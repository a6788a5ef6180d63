package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// The README's commands print what it shows, and leave nothing that git would list.
func TestReadme(t *testing.T) {
	e2e.Long(t)
	disk.Tool(t, "git")
	disk.Tool(t, "qemu-io")
	clone := "git init -q\ncp " + quoted(e2e.Path(".gitignore")) + ` .git/info/exclude
mkdir bin graven-data
ln -s "$(command -v graven)" bin/graven
`
	runAgainstDev(t, "README.md", clone, "if git status --porcelain | grep .; then exit 1; fi")
}

func TestLeasesPage(t *testing.T) {
	e2e.Long(t)
	runAgainstDev(t, "docs/integrate/leases.md", "", "")
}

// runAgainstDev pastes a page's sh blocks into one shell. They must print the lines of its json blocks, in order,
// and remove the daemon that they register.
func runAgainstDev(t *testing.T, name, before, after string) {
	t.Helper()
	disk.Tool(t, "curl")
	page, c := e2e.TextOf(t, e2e.Path(name)), e2e.StartDev(t, t.TempDir(), "--pool-size", "1GiB")
	script := []string{tour, "export GRAVEN_API=" + c.API, before}
	for _, command := range commandsOf(page) {
		script = append(script, strings.ReplaceAll(command.text, "http://127.0.0.1:7070", c.API))
	}
	script = append(script, after, `fails not-found 'graven daemon show d9'`)
	dir := filepath.Join(t.TempDir(), "clone")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	e2e.WriteFile(t, filepath.Join(dir, "../walk.sh"), strings.Join(script, "\n"))

	out := runWalk(t, dir)
	blocks := regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(page, -1)
	if len(blocks) == 0 {
		t.Fatalf("%s shows no output", name)
	}
	for _, block := range blocks {
		for shown := range strings.Lines(block[1]) {
			at := regexp.MustCompile(patternOf(shown)).FindStringIndex(out)
			if at == nil {
				t.Fatalf("%s shows %sbut the rest of the output is:\n%s", name, shown, out)
			}
			out = out[at[1]:]
		}
	}
}
