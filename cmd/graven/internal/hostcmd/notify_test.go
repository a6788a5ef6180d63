package hostcmd

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/notify"
)

func notifyOn(m *machine.Machine) cmdtest.Command {
	return func(a *ui.App) *cobra.Command {
		return NewNotify(a, func() (*machine.Machine, error) { return m, nil })
	}
}

func TestClusterGetsADestination(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for a host's services")
	}
	t.Parallel()
	h := newHost(t, hosttest.NewNetwork(), 1)
	h.cluster.Must(t, append([]string{"cluster", "init"}, h.flags...)...)
	file := notify.DefaultFolder.Path("chat")
	notifyOn(h.Machine).Must(t, "notify", "add", "chat", "slack", "http://127.0.0.1:1/hook")
	if !h.Has(file) {
		t.Error("the member has no file")
	}
	if notifyOn(h.Machine).Must(t, "notify", "rm", "chat"); h.Has(file) {
		t.Error("the member still has the file")
	}
}

func TestDestinationAsTyped(t *testing.T) {
	t.Parallel()
	dir := notify.Folder(t.TempDir())
	add := func(in, line string) (status int, errs string) {
		var out bytes.Buffer
		args := append([]string{"notify", "add", "--dir", string(dir)}, strings.Fields(line)...)
		status = notifyOn(nil).Run(t.Context(), args, ui.Streams{In: strings.NewReader(in), Out: &out, Err: &out})
		return status, out.String()
	}
	const letter = "ops SMTP 127.0.0.1:587 --from a@example.com --to b@example.com,c@example.com --user a"
	if status, errs := add("\ufeffhunter2\r\n", letter+" --password-file - --severity Critical"); status != 0 {
		t.Fatal(errs)
	}
	d, err := dir.Read("ops")
	if err != nil || d.Kind != notify.Mail || d.Password != "hunter2" || len(d.To) != 2 || d.Severity != "critical" {
		t.Fatalf("the file has %#v: %v", d, err)
	}
	if info, err := os.Stat(dir.Path("ops")); err != nil || info.Mode()&0o007 != 0 {
		t.Errorf("others may read the file: %v, %v", info, err)
	}

	for line, want := range map[string]string{
		letter:                         "only one of user and password",
		"chat http://h/hunter2 slack":  "the kind is",
		"http://h/hunter2 chat slack":  "its name must have",
		"chat slack - --bearer-file -": "put one into a file",
		"chat slack -":                 "standard input is empty",
	} {
		status, errs := add("", line)
		if status != ui.ExitUsage || !strings.Contains(errs, want) || strings.Contains(errs, "hunter2") {
			t.Errorf("%s: exit status %d, want %q in %s", line, status, want, errs)
		}
	}
}

func TestReceiverWithAComma(t *testing.T) {
	t.Parallel()
	for _, to := range []string{`"Doe, Jo" <a@example.com>`, `"""Doe, Jo"" <a@example.com>"`} {
		dir := notify.Folder(t.TempDir())
		notifyOn(nil).Must(t, "notify", "add", "ops", "mail", "smtp://127.0.0.1", "--dir", string(dir),
			"--from", "a@example.com", "--to", to, "--to", "b@example.com,c@example.com")
		d, err := dir.Read("ops")
		if err != nil || len(d.To) != 3 || d.To[0] != `"Doe, Jo" <a@example.com>` {
			t.Errorf("%s: the file has %#v: %v", to, d, err)
		}
	}
}

// As in --to "$(cat addresses)".
func TestReceiversOnSeveralLines(t *testing.T) {
	t.Parallel()
	for _, to := range []string{
		"a@example.com\nb@example.com,c@example.com",
		"a@example.com,\r\nb@example.com,\r\nc@example.com\r\n",
		"a@example.com\n\n\"Doe, Jo\" <b@example.com>\nAl <c@example.com>",
	} {
		dir := notify.Folder(t.TempDir())
		notifyOn(nil).Must(t, "notify", "add", "ops", "mail", "smtp://127.0.0.1", "--dir", string(dir),
			"--from", "a@example.com", "--to", to)
		if d, err := dir.Read("ops"); err != nil || len(d.To) != 3 {
			t.Errorf("%q: the file has %#v: %v", to, d, err)
		}
	}
}

func TestFailedSilenceNamesWhatItHasSilenced(t *testing.T) {
	t.Parallel()
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if kind := path.Base(r.URL.Path); kind == "daemon-down" {
			cmdtest.AnswerJSON(w, http.StatusOK, openapi.Silence{Kind: kind})
		} else {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	defer api.Close()
	for kinds, isSilenced := range map[string]bool{"daemon-down,policy-late": true, "policy-late,daemon-down": false} {
		_, said, status := notifyOn(nil).Output(t, "notify", "silence", "2h", "--api", api.URL, "--kind", kinds)
		if status == 0 || strings.Contains(said, "daemon-down incidents are silenced") != isSilenced {
			t.Errorf("%s: got the status %d and %q, want a failure that names each silence", kinds, status, said)
		}
	}
}

func TestSilenceOfSeveralKinds(t *testing.T) {
	t.Parallel()
	var silenced atomic.Int32
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		silenced.Add(1)
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.Silence{Kind: path.Base(r.URL.Path)})
	}))
	defer api.Close()
	silence := func(flags string) (string, int) {
		out, _, status := notifyOn(nil).Output(t, strings.Fields("notify silence 2h -o json --api "+api.URL+flags)...)
		return out, status
	}

	if _, status := silence(" --kind daemon-down,noise"); status != ui.ExitUsage || silenced.Load() > 0 {
		t.Errorf("with a wrong kind: got the status %d and %d silences, want a refusal", status, silenced.Load())
	}
	out, _ := silence(" --kind daemon-down --kind Policy-Late")
	var list struct{ Items []openapi.Silence }
	err := json.Unmarshal([]byte(out), &list)
	if err != nil || len(list.Items) != 2 || list.Items[1].Kind != "policy-late" {
		t.Errorf("got %s and %v, want one list with both kinds", out, err)
	}
}

func TestUnsilenceRefusesAMistypedKind(t *testing.T) {
	t.Parallel()
	var ended atomic.Int32
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			ended.Add(1)
			w.WriteHeader(http.StatusNoContent)
			return
		}
		cmdtest.AnswerJSON(w, http.StatusOK,
			openapi.DestinationList{Silences: []openapi.Silence{{Kind: "daemon-down"}, {Kind: "of-a-later-release"}}})
	}))
	defer api.Close()

	for kinds, want := range map[string][2]int{ // the status, and the silences that end
		"demon-down": {ui.ExitUsage, 0}, "daemon-down,polcy-late": {ui.ExitUsage, 0},
		"daemon-down,policy-late": {0, 1}, "of-a-later-release": {0, 1}, "all": {0, 2},
	} {
		_, _, status := notifyOn(nil).Output(t, "notify", "unsilence", "--kind", kinds, "--api", api.URL)
		if got := [2]int{status, int(ended.Swap(0))}; got != want {
			t.Errorf("--kind %s: got the status and the ended silences %v, want %v", kinds, got, want)
		}
	}
}
