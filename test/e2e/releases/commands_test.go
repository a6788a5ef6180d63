package releases

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
	"github.com/gravenio/graven/test/testport"
)

// TestReleasedCommands runs testdata/released/commands.txt. In make test-full the last release runs it
// too, which shows that the file describes released behavior.
func TestReleasedCommands(t *testing.T) {
	e2e.Long(t)
	t.Run("this source", func(t *testing.T) {
		t.Parallel()
		runCommandLines(t, "graven")
	})
	t.Run("the last release", func(t *testing.T) {
		if os.Getenv("GRAVEN_FULL") == "" {
			t.Skip("only with GRAVEN_FULL=1")
		}
		t.Parallel()
		runCommandLines(t, e2e.ReleasedProgram(t, release.Last().Version))
	})
}

// commandLines is a cluster on which the lines of commands.txt run.
type commandLines struct {
	released
	served *e2e.Process
	job    string // the last job_id that was printed
}

func runCommandLines(t *testing.T, program string) {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	c := &commandLines{released: released{t: t, dir: dir, program: program}}
	c.ok(err)
	text, err := os.ReadFile("testdata/released/commands.txt")
	c.ok(err)
	e2e.WriteFile(t, filepath.Join(dir, "input"), string(e2e.RandomBytes(1, 8192)))
	c.ok(os.Mkdir(c.folder(), 0o700))
	c.ok(os.Mkdir(filepath.Join(dir, "nas"), 0o700))
	c.Dev = e2e.StartDevOf(t, program, filepath.Join(dir, "data"))
	for line := range strings.Lines(strings.NewReplacer("$DIR", dir, "$CLOSED", testport.Reserve(t)).Replace(string(text))) {
		command, want, _ := strings.Cut(strings.ReplaceAll(line, "$JOB", c.job), " => ")
		switch words := strings.Fields(command); {
		case len(words) == 0 || words[0] == "#":
		case words[0] == "serve":
			c.startGateway(words[1])
		case words[0] == "stop":
			c.served.Send(t, syscall.SIGTERM)
			if status := c.served.Exit(t); status != 0 {
				t.Fatalf("the gateway exits with %d: %s", status, c.served.Stderr())
			}
		case slices.Contains([]string{"GET", "POST", "PUT", "PATCH", "DELETE"}, words[0]):
			send := func() (int, string) { return c.send(words[0], words[2], words[3:]) }
			c.expect(command, words[1], want, words[0] == "GET", send)
		default:
			reads := slices.Contains(words, "ls") || slices.Contains(words, "show")
			c.expect(command, words[0], want, reads, func() (int, string) { return c.command(words[1:]) })
		}
	}
}

// expect checks a status and JSON. It repeats what only reads, because reports and views can lag.
func (c *commandLines) expect(line, wantStatus, want string, reads bool, do func() (int, string)) {
	c.t.Helper()
	var problem string
	await.Until(c.t, func() string { return problem }, func() bool {
		status, got := do()
		problem = fmt.Sprintf("%s: status %d\n%s\nwant %s", line, status, got, want)
		ok := strconv.Itoa(status) == wantStatus && hasJSON(got, want)
		if !ok && !reads {
			c.t.Fatal(problem)
		}
		var named struct {
			JobID string `json:"job_id"`
		}
		if json.Unmarshal([]byte(got), &named) == nil && named.JobID != "" {
			c.job = named.JobID
		}
		return ok
	})
}

// command runs the program, and returns its result or the last line of its error. "< FILE" may end the arguments.
func (c *commandLines) command(args []string) (status int, printed string) {
	c.t.Helper()
	var stdin io.Reader
	if i := slices.Index(args, "<"); i >= 0 {
		input, err := os.ReadFile(args[i+1])
		c.ok(err)
		args, stdin = args[:i], bytes.NewReader(input)
	}
	if !slices.Contains(args, "--api") {
		args = append(args, "--api", c.API)
	}
	p := e2e.StartProgram(c.t, stdin, c.program, append(args, "-o", "json")...)
	if status = p.Exit(c.t); status == 0 {
		return status, p.Stdout()
	}
	errs := strings.TrimSpace(p.Stderr())
	return status, errs[strings.LastIndex(errs, "\n")+1:]
}

// send makes a request. Its body is JSON, or "< FILE".
func (c *commandLines) send(method, path string, words []string) (status int, body string) {
	c.t.Helper()
	content, contentType := []byte(strings.Join(words, " ")), "application/json"
	if len(words) == 2 && words[0] == "<" {
		file, err := os.ReadFile(words[1])
		c.ok(err)
		content, contentType = file, "application/octet-stream"
	}
	request, err := http.NewRequestWithContext(c.t.Context(), method, c.API+path, bytes.NewReader(content))
	c.ok(err)
	request.Close = true
	request.Header.Set("Content-Type", contentType)
	if method == http.MethodPost || method == http.MethodPatch {
		request.Header.Set("Prefer", "wait=25")
	}
	response, err := http.DefaultClient.Do(request)
	c.ok(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	c.ok(err)
	return response.StatusCode, string(text)
}

func (c *commandLines) startGateway(volume string) {
	c.t.Helper()
	socket := filepath.Join(c.dir, volume+".sock")
	c.served = e2e.StartProgram(c.t, nil, c.program, "volume", "serve", volume, "--socket", socket, "--hostname", "one",
		"--migration-listen", "127.0.0.1:0", "-o", "json", "--api", c.API)
	c.served.Await(c.t, `(?m)^}`)
	want := fmt.Sprintf(`{"volume": %q, "state": "serving", "socket": %q, "uri": "nbd+unix:///%[1]s?socket=%[2]s"}`, volume, socket)
	if got := c.served.Stdout(); !hasJSON(got, want) {
		c.t.Fatalf("volume serve prints %s, want %s", got, want)
	}
	client, err := nbdload.Dial(socket)
	c.ok(err)
	defer client.Close()
	c.change(client, make([]byte, 64<<10), &nbdload.Request{Command: nbdload.Write, ID: 1, Sectors: nbdload.Sectors{First: 0, End: 64 << 10 / nbdload.Sector}})
}

// hasJSON reports whether got has all that want has. Objects may have more members.
func hasJSON(got, want string) bool {
	var g, w any
	return json.Unmarshal([]byte(got), &g) == nil && json.Unmarshal([]byte(want), &w) == nil && hasValue(g, w)
}

func hasValue(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		object, ok := got.(map[string]any)
		for name, value := range want {
			ok = ok && hasValue(object[name], value)
		}
		return ok
	case []any:
		list, ok := got.([]any)
		return ok && slices.EqualFunc(list, want, hasValue)
	}
	switch got := got.(type) {
	case string:
		return got == want || want == "STRING" && got != ""
	case float64:
		return got == want || want == "NUMBER"
	}
	return got == want
}

func TestHasJSON(t *testing.T) {
	t.Parallel()
	const got = `{"name": "v1", "size": 4, "ok": false, "hosts": [{"host": "h1"}]}`
	for want, has := range map[string]bool{
		`{"name": "STRING", "size": "NUMBER", "ok": false, "hosts": [{}]}`: true,

		`{"name": "v2"}`: false, `{"name": "NUMBER"}`: false, `{"size": "STRING"}`: false, `{"size": 5}`: false, `{"gone": false}`: false,
		`{"hosts": []}`: false, `{"hosts": [{"host": "h2"}]}`: false, `{"hosts": {}}`: false, `{`: false,
	} {
		if hasJSON(got, want) != has {
			t.Errorf("%s: want %v", want, has)
		}
	}
}
