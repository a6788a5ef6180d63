package volumecmd

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/disk"
)

// nvme-cli 2 takes a key only from its command line, and ignores one in discovery.conf. Linux never repeats a first
// connect, so the unit has to fail, and run again, while an agent is down.
func TestBootPassesTheKeyAndRetries(t *testing.T) {
	t.Parallel()
	m := openapi.Mapping{Key: "DHHC-1:02:a+b/c==:"}
	m.Paths = []openapi.MappingPath{{Address: "127.0.0.1:1"}, {Address: "[::1]:2"}}
	text, folder := connectText(&m, "id"), t.TempDir()
	start := regexp.MustCompile(`ExecStart=(xargs .*)`).FindStringSubmatch(text)
	if start == nil || !strings.Contains(text, "Restart=on-failure") {
		t.Fatalf("no unit passes the key, and retries:\n%s", text)
	}
	disk.Tool(t, "xargs")
	lines := regexp.MustCompile(`(?m)^ +-t tcp .*\n`).FindAllString(text, -1)
	for name, content := range map[string]string{
		"graven.conf": strings.Join(lines, ""),
		"nvme":        `echo "$@"; [ "$5" = ::1 ]`, // the first agent is down
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	line := strings.NewReplacer("/etc/nvme/", "", " nvme ", " sh nvme ").Replace(start[1])
	cmd := exec.CommandContext(t.Context(), disk.Tool(t, "sh"), "-c", line)
	cmd.Dir = folder
	out, err := cmd.Output()
	rest := " --ctrl-loss-tmo=-1 -S " + m.Key + "\n"
	want := "connect-all -t tcp -a 127.0.0.1 -s 1" + rest + "connect-all -t tcp -a ::1 -s 2" + rest
	if string(out) != want || err == nil {
		t.Errorf("the unit has run\n%swith the result %v, want\n%sand a failure", out, err, want)
	}
}

func TestDashboardHasTheSameCommands(t *testing.T) {
	t.Parallel()
	script, err := os.ReadFile("../../../../web/static/mappings.js")
	if err != nil {
		t.Fatal(err)
	}
	m := openapi.Mapping{Key: "${m.key}", Paths: []openapi.MappingPath{{Address: "${ip}:${port}"}}}
	text := strings.ReplaceAll(connectText(&m, "${v.volume_id}"), " -S ${m.key}", "")
	for line := range strings.Lines(text) {
		line = strings.TrimPrefix(strings.TrimSpace(line), "nvme connect-all ")
		if !strings.HasPrefix(line, "On that host") && !strings.Contains(string(script), line) {
			t.Errorf("mappings.js lacks %q", line)
		}
	}
}

// `nvme connect` fails if the host has the path already. A unit with two volumes would never succeed once it has
// connected only one, and would reconnect each disk that an operator disconnects.
func TestUnitWithoutMultipathSkipsConnectedVolumes(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/volumes/nvme.md")
	start := regexp.MustCompile(`ExecStart=(xargs .*)`).FindSubmatch(page)
	if start == nil {
		t.Fatalf("the manual has no unit for a host without multipath: %v", err)
	}
	disk.Tool(t, "xargs")
	folder := t.TempDir()
	for name, content := range map[string]string{
		"graven.conf": "-n nqn.a -t tcp\n-n nqn.b -t tcp\n",
		"subsysnqn":   "nqn.a\n",
		"nvme":        `echo "$@"; ! grep -qx "$3" subsysnqn`,
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	local := strings.NewReplacer("/etc/nvme/", "", "/sys/class/nvme/*/", "", " nvme ", " sh nvme ", "$$", "$")
	cmd := exec.CommandContext(t.Context(), disk.Tool(t, "sh"), "-c", local.Replace(string(start[1])))
	cmd.Dir = folder
	if out, err := cmd.Output(); string(out) != "connect -n nqn.b -t tcp\n" || err != nil {
		t.Errorf("the unit has run\n%swith the result %v", out, err)
	}
}
