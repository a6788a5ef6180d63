package manual

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// docCommand is a line of the document that is run.
type docCommand struct {
	page    string
	heading string // of its section
	line    int
	text    string
	until   string // what it prints in the end; "" for a command that is run once
}

// commandsOf are the lines of a document's sh blocks.
func commandsOf(text string) (out []docCommand) {
	inside, heading := false, ""
	for i, line := range strings.Split(text, "\n") {
		switch {
		case strings.HasPrefix(line, "```"):
			inside = line == "```sh"
		case inside:
			command, shown, _ := strings.Cut(strings.Replace(line, "# repeat until it ", "# ", 1), " # shows: ")
			out = append(out, docCommand{heading: heading, line: i + 1, text: command, until: patternOf(shown)})
		case strings.HasPrefix(line, "#"):
			heading = strings.TrimLeft(line, "# ")
		}
	}
	return out
}

// patternOf returns the regular expression for output as a page shows it.
func patternOf(shown string) string {
	return strings.NewReplacer(" … ", ".*", "…", ".*", " ", " +").Replace(regexp.QuoteMeta(shown))
}

// hosts is what the document's commands find in the shell: other hosts, and what
// starts services there.
const hosts = `
ssh() {
	local host=${1#root@h}; shift
	case $1 in
	systemctl) sitectl "$2" "$3" "$host" ;;
	journalctl) cat "$SITE/d$host.log" ;;
	*) return 1 ;;
	esac
}
`

// drills has the commands that run before a section's own, by its heading: they cause what the section remedies or shows. It is read-only.
var drills = map[string]string{
	"Check the cluster's health": `
graven log create l1 --replicas 3 --ack 2 --capacity 1MiB
echo "a record" | graven log append l1 -`,
	"Remove a host": `
ssh root@h4 systemctl start graven-agent
graven daemon show d4 # repeat until it shows: state up`,
	"A host is down": `
ssh root@h3 systemctl kill graven-agent
graven status # repeat until it shows: daemon-down
graven log verify l1 || true`,
	"The journal": `
ssh root@h5 systemctl start graven-agent
graven daemon show d5 # repeat until it shows: state up
ssh root@h4 systemctl kill graven-agent
graven status # repeat until it shows: daemon-down
graven daemon rm d4 --lost
graven log show l1 # repeat until it shows: d5 up present
ssh root@h4 systemctl start graven-agent
ssh root@h4 journalctl -u graven-agent # repeat until it shows: daemon-gone
echo "another record" | graven log append l1 -`,
}

// operatingCommands are the commands of the pages about operating, with the drills between them. It leaves out
// what needs installed packages, which deploy/package/hosts-test runs.
func operatingCommands(t *testing.T) (commands []docCommand) {
	t.Helper()
	left := maps.Clone(drills)
	for _, page := range []string{"monitoring.md", "manual-upkeep.md", "troubleshooting.md", "journal.md", "repair.md"} {
		found := commandsOf(e2e.TextOf(t, e2e.Path("docs/operate/"+page)))
		if len(found) == 0 {
			t.Fatalf("%s has no commands", page)
		}
		for _, c := range found {
			if drill, ok := left[c.heading]; ok {
				delete(left, c.heading)
				for _, d := range commandsOf("```sh" + drill) {
					d.page = "the drill before " + c.heading
					commands = append(commands, d)
				}
			}
			if c.page = page; c.heading != "Prometheus" && (page != "manual-upkeep.md" || c.heading == "Remove a host") {
				commands = append(commands, c)
			}
		}
	}
	for heading := range left {
		t.Fatalf("no section %q has commands", heading)
	}
	return commands
}

// lostDaemon is the daemon that a drill declares lost. When it returns, it
// ends by itself.
const lostDaemon = "d4"

// sitectl asks the test that it finds in the environment to start or stop a
// process.
func sitectl() {
	rsp, err := http.Post(os.Getenv("SITECTL")+"/"+strings.Join(os.Args[1:], "/"), "", nil)
	if err == nil && rsp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s", rsp.Status)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "sitectl:", err)
		os.Exit(1)
	}
}

// controlSite does what sitectl asks for.
func controlSite(s *e2e.Site) *httptest.Server {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		word := strings.Split(strings.TrimPrefix(r.URL.Path, "/"), "/")
		p := s.Agent("d" + word[2]).Process
		start := p.Start
		if p.Name == lostDaemon && p.Starts() > 0 {
			start = func() error { err := p.Start(); p.Expect(); return err }
		}
		err := map[string]func() error{"start": start, "stop": p.Stop, "kill": p.Kill}[word[0]]()
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}))
	s.T.Cleanup(srv.Close)
	return srv
}

// Every command of the pages about operating works, one after the other, on one cluster.
func TestOperations(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	commands := operatingCommands(t)
	s := e2e.NewSite(t, e2e.ShortLease, 3)
	for _, id := range []string{"d4", "d5"} {
		_, err := s.AddAgent(id, 32<<20, true)
		s.OK(err)
	}
	prelude := filepath.Join(s.Dir(), "hosts.sh")
	s.OK(os.WriteFile(prelude, []byte(hosts), 0o600))
	env := append(os.Environ(), "BASH_ENV="+prelude, "SITECTL="+controlSite(s).URL, "SITE="+s.Dir(),
		"ETCD="+s.Endpoints()[0], "GRAVEN_API="+s.API)
	for _, c := range commands {
		run := func() (string, error) {
			cmd := exec.CommandContext(s.Ctx(), "bash", "-euo", "pipefail", "-c", c.text)
			cmd.Dir, cmd.Env = s.Dir(), env
			out, err := cmd.CombinedOutput()
			return string(out), err
		}
		if c.until == "" {
			if out, err := run(); err != nil {
				t.Fatalf("%s:%d: %s: %v\n%s", c.page, c.line, c.text, err, out)
			}
			continue
		}
		want := regexp.MustCompile(strings.Replace(c.until, "h3 ", "d3 ", 1)) // this site names its agents so
		var out string
		await.Until(t, func() string {
			return fmt.Sprintf("%s:%d: %s prints %q:\n%s", c.page, c.line, c.text, c.until, out)
		}, func() bool {
			out, _ = run()
			return want.MatchString(out)
		})
	}
	s.Until("the log is whole in the end", func() bool {
		out, _, status := e2e.Run(t, nil, "log", "read", "l1", "--api", s.API)
		return status == 0 && out == "a record\nanother record\n"
	})
}
