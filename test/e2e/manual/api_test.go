package manual

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// Every request of docs/integrate/api.md works, one after the other.
func TestAPIPage(t *testing.T) {
	e2e.Long(t)
	disk.Tool(t, "curl")
	disk.Tool(t, "jq")
	page, err := os.ReadFile(e2e.Path("docs/integrate/api.md"))
	if err != nil {
		t.Fatal(err)
	}
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", "1GiB")
	commands := commandsOf(string(page))
	if len(commands) < 9 {
		t.Fatalf("the page has %d requests", len(commands))
	}
	dir := t.TempDir()
	var functions string
	for _, command := range commands {
		if strings.Contains(command.text, "() {") {
			functions += command.text + "\n"
		}
		cmd := exec.Command("bash", "-o", "pipefail", "-c", functions+command.text)
		cmd.Dir = dir
		cmd.Env = append(cmd.Environ(), "GRAVEN_API="+c.API)
		out, err := cmd.Output()
		streams := command.until != "" // curl ends them by its time limit
		if !streams && err != nil || strings.Contains(string(out), `"type":"urn:graven:problem`) {
			t.Errorf("line %d: %s: %v, %s", command.line, command.text, err, out)
		}
		if streams && !regexp.MustCompile("(?m)"+command.until).Match(out) {
			t.Errorf("line %d: %s: %s", command.line, command.text, out)
		}
	}
}
