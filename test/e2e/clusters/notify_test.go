package clusters

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/fleet"
	"github.com/gravenio/graven/test/testport"
)

func awaitListener(t *testing.T, address string) {
	t.Helper()
	await.Until(t, "a server listens on "+address, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
}

// startMailServer returns the address of an SMTP server, and a function that returns its letters.
func startMailServer(t *testing.T) (address string, letters func() []string) {
	t.Helper()
	if exec.Command("/usr/bin/python3", "-c", "import aiosmtpd").Run() != nil {
		disk.Lacks(t, "python3-aiosmtpd is not installed")
	}
	address, box := testport.Reserve(t), filepath.Join(t.TempDir(), "mail")
	e2e.StartProgram(t, nil, "/usr/bin/python3", "-m", "aiosmtpd", "-n", "-l", address,
		"-c", "aiosmtpd.handlers.Mailbox", box)
	awaitListener(t, address)
	return address, func() (all []string) {
		files, _ := filepath.Glob(filepath.Join(box, "new", "*"))
		for _, file := range files {
			text, _ := os.ReadFile(file)
			all = append(all, string(text))
		}
		return all
	}
}

// startAlertmanager returns the URL of an Alertmanager, and a function that returns what it has passed on, as
// "STATUS KIND".
func startAlertmanager(t *testing.T) (url string, routed func() []string) {
	t.Helper()
	program := disk.Tool(t, "prometheus-alertmanager")
	var mu sync.Mutex
	var got []string
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var group struct {
			Status       string
			CommonLabels struct{ Kind string }
		}
		_ = json.NewDecoder(r.Body).Decode(&group)
		mu.Lock()
		defer mu.Unlock()
		got = append(got, group.Status+" "+group.CommonLabels.Kind)
	}))
	t.Cleanup(receiver.Close)

	dir, address := t.TempDir(), testport.Reserve(t)
	config := fmt.Sprintf(`{route: {receiver: r, group_by: [incident], group_wait: 0s, group_interval: 1s},
  receivers: [{name: r, webhook_configs: [{url: %q}]}]}`, receiver.URL)
	if err := os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	e2e.StartProgram(t, nil, program, "--config.file", filepath.Join(dir, "config"), "--storage.path", dir,
		"--web.listen-address", address, "--web.external-url", "http://"+address, "--cluster.listen-address=")
	awaitListener(t, address)
	return "http://" + address, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(got)
	}
}

// The host that loses its power has an agent with a replica, and the API server that sends the mail.
func TestPowerCutIsToldTwice(t *testing.T) {
	e2e.Long(t)
	smtp, letters := startMailServer(t)
	alertmanager, routed := startAlertmanager(t)
	s, dir := e2e.NewSite(t, e2e.ShortLease, 3), t.TempDir()
	w := s.Writer(s.Create("l1").Name)
	s.Write(w, "before")
	e2e.Must(t, "notify", "add", "am", "alertmanager", alertmanager, "--delay", "10s", "--dir", dir)
	e2e.Must(t, "notify", "add", "ops", "mail", smtp, "--from", "graven@example.com", "--to", "ops@example.com",
		"--delay", "10s", "--dir", dir)
	for _, server := range s.Servers() {
		s.OK(server.Stop())
		server.AddArgs("--destinations", dir)
		s.OK(server.Start())
		s.OK(server.Ready(s.Ctx()))
	}
	s.Graven("notify", "test", "ops")
	var sender *fleet.Server
	s.Until("a server sends the mail", func() bool {
		name := e2e.Shown[openapi.DestinationList](s, "notify", "ls").Items[1].Sender
		for _, server := range s.Servers() {
			if strings.HasSuffix(name, fmt.Sprint(":", server.PID())) {
				sender = server
			}
		}
		return sender != nil
	})

	s.OK(sender.Kill())
	s.OK(s.Agent("d2").Kill())
	s.Write(w, "meanwhile")
	s.Until("the outage is told", func() bool { return len(letters()) > 1 && len(routed()) > 0 })
	if out, _, status := e2e.Run(t, nil, "status", "--check", "--api", s.API); status != 1 {
		t.Errorf("the plugin exits with %d: %s", status, out)
	}
	s.OK(sender.Start())
	s.OK(s.Agent("d2").Start())
	s.Until("its end is told", func() bool { return len(letters()) > 2 && len(routed()) > 1 })

	if got := routed(); !slices.Equal(got, []string{"firing daemon-down", "resolved daemon-down"}) {
		t.Errorf("Alertmanager has passed on %q", got)
	}
	all := strings.Join(letters(), "\n")
	for _, want := range []string{"] test:", "] warning: 1 of 3", "systemctl start", "] resolved: 1 of 3"} {
		if strings.Count(all, want) != 1 || len(letters()) != 3 {
			t.Errorf("want three letters, one with %q:\n%s", want, all)
		}
	}
	s.Graven("notify", "rm", "ops", "--dir", dir)
	s.Until("the destination is gone", func() bool {
		return len(e2e.Shown[openapi.DestinationList](s, "notify", "ls").Items) == 1
	})
	if out, _, status := e2e.Run(t, nil, "status", "--check", "--api", testport.Reserve(t)); status != 2 {
		t.Errorf("without a server, the plugin exits with %d: %s", status, out)
	}
}

// The servers are killed while etcd is down, so only their files know that an end is owed.
func TestEndOfEtcdsOutageIsToldAfterAKill(t *testing.T) {
	e2e.Long(t)
	smtp, letters := startMailServer(t)
	alertmanager, routed := startAlertmanager(t)
	s, dir := e2e.NewSite(t, e2e.LongLease, 3), t.TempDir()
	e2e.Must(t, "notify", "add", "am", "alertmanager", alertmanager, "--delay", "2s", "--severity", "critical",
		"--dir", dir)
	e2e.WriteFile(t, filepath.Join(dir, "ops.yaml"), strings.Join([]string{
		"kind: Mail", "url: " + smtp, "from: graven@example.com", "to: ops@example.com", "severity: critical",
		"delay: 2s",
	}, "\n"))
	restart := func() {
		for _, server := range s.Servers() {
			s.OK(server.Start())
			s.OK(server.Ready(s.Ctx()))
		}
	}
	for _, server := range s.Servers() {
		s.OK(server.Stop())
		server.AddArgs("--destinations", dir)
	}
	restart()
	count := func(text string) int { return strings.Count(strings.Join(letters(), "\n"), text) }

	s.OK(s.Etcd()[0].Kill())
	s.Until("each server has told the outage, and has noted that", func() bool {
		files, _ := filepath.Glob(filepath.Join(dir, ".told-*"))
		return count("] critical:") == 2 && len(routed()) > 0 && len(files) == 4
	})
	for _, server := range s.Servers() {
		s.OK(server.Kill())
	}
	s.OK(s.StartEtcd(s.Ctx()))
	restart()
	await.Until(t, func() string { return fmt.Sprint("two ends, in ", routed(), letters()) }, func() bool {
		return count("] resolved:") == 2 && slices.Contains(routed(), "resolved not-ready")
	})
}

// The sender is lost, and etcd returns to a time before the incident.
func TestEndIsToldAfterARestoreOfEtcd(t *testing.T) {
	e2e.Long(t)
	var mu sync.Mutex
	var got []string
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m struct{ Event, Kind, ID string }
		_ = json.NewDecoder(r.Body).Decode(&m)
		mu.Lock()
		defer mu.Unlock()
		if m.Kind == string(openapi.AlarmDaemonDown) {
			got = append(got, m.Event+" "+m.ID)
		}
	}))
	defer hook.Close()
	told := func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(got)
	}
	s, dir, backup := e2e.NewSite(t, e2e.ShortLease, 3), t.TempDir(), filepath.Join(t.TempDir(), "etcd")
	e2e.Must(t, "notify", "add", "ops", "webhook", hook.URL, "--delay", "6s", "--dir", dir)
	for _, server := range s.Servers() {
		s.OK(server.Stop())
		server.AddArgs("--destinations", dir, "--log-level", "debug")
		s.OK(server.Start())
		s.OK(server.Ready(s.Ctx()))
	}
	state := func() openapi.Destination { return e2e.Shown[openapi.DestinationList](s, "notify", "ls").Items[0] }
	s.Until("a server is the sender", func() bool { return state().Sender != "" })
	s.CopyEtcd(backup)

	s.OK(s.Agent("d2").Kill())
	s.Until("the outage is told", func() bool { return len(told()) > 0 && state().WaitingMessages == 0 })
	sender := state().Sender
	i := slices.IndexFunc(s.Servers(), func(server *fleet.Server) bool {
		return strings.HasSuffix(sender, fmt.Sprint(":", server.PID()))
	})
	s.Until("the other server has read that", func() bool {
		log, _ := os.ReadFile(s.Servers()[1-i].Log())
		return strings.Contains(string(log), "destination=ops open=1 waiting=0")
	})
	s.OK(s.Servers()[i].Kill())
	s.PutEtcdBack(backup)
	s.OK(s.StartEtcd(s.Ctx()))
	s.OK(s.Agent("d2").Start())
	want := "end" + strings.TrimPrefix(told()[0], "begin")
	await.Until(t, func() string { return fmt.Sprint(want, ", in ", told()) }, func() bool {
		return slices.Contains(told(), want)
	})
}
