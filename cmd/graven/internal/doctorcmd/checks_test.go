package doctorcmd

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/authcmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/store"
)

// The Date header has whole seconds, and the answer was written at some time between request and
// receipt.
func TestDoctorClock(t *testing.T) {
	t.Parallel()
	sent := time.Date(2026, 1, 31, 12, 0, 30, 0, time.UTC)
	for name, tt := range map[string]struct {
		server time.Duration // its clock minus this host's
		took   time.Duration
		state  string
		found  string
	}{
		"equal":              {state: checkOK},
		"within a slow call": {server: 20 * time.Second, took: 20 * time.Second, state: checkOK},
		"a little behind":    {server: 10 * time.Second, state: checkWarning, found: "this host is 10s behind"},
		"far behind":         {server: 90 * time.Second, state: checkFailed, found: "this host is 1m30s behind"},
		"far ahead":          {server: -2 * time.Minute, state: checkFailed, found: "this host is 1m59s ahead"},
	} {
		d := &doctor{}
		d.clock("h1", sent.Add(tt.server).Format(time.RFC1123), sent, sent.Add(tt.took))
		if c := d.checks[0]; c.State != tt.state || !strings.Contains(c.Found, tt.found) {
			t.Errorf("%s: %s, %q; want %s, %q", name, c.State, c.Found, tt.state, tt.found)
		}
	}
	d := &doctor{}
	if d.clock("h1", "", sent, sent); d.checks[0].State != checkUnchecked {
		t.Errorf("without a date: %s, want %s", d.checks[0].State, checkUnchecked)
	}
}

// A member that hangs has told no cause.
func TestDoctorWithHangingEtcd(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := noEtcd(ctx, "http://"+ln.Addr().String(), store.DialOptions{}); err != nil {
		t.Errorf("the cause is %v", err)
	}
}

// etcd's client only says that a member did not answer in time.
func TestDoctorNamesTheCauseWithoutEtcd(t *testing.T) {
	t.Parallel()
	web := httptest.NewTLSServer(http.NotFoundHandler())
	defer web.Close()
	ca := t.TempDir()
	cmdtest.Command(authcmd.NewCA).Must(t, "ca", "init", "--dir", ca)
	cmdtest.Command(authcmd.NewCA).Must(t, "ca", "issue", "client", "c1", "--dir", ca, "--out", ca)
	out, errs, status := cmdtest.Command(New).Output(t, "doctor", "server", "--listen", "127.0.0.1:0", "--etcd-endpoints", web.URL,
		"--etcd-ca", filepath.Join(ca, "ca.crt"), "--etcd-cert", filepath.Join(ca, "c1.crt"), "--etcd-key", filepath.Join(ca, "c1.key"))
	if status != ui.ExitFailed || !strings.Contains(out, "unknown authority; set --etcd-ca") {
		t.Errorf("exit status %d:\n%s%s", status, out, errs)
	}
}

// A port that is in use is fine only if the checked program itself uses it.
func TestDoctorPortInUse(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for _, tt := range []struct{ address, user, state, found string }{
		{ln.Addr().String(), "the agent", checkOK, "is in use by the agent"},
		{ln.Addr().String(), "", checkFailed, "is in use: another program listens on"},
		{"in use", "the agent", checkFailed, "must be HOST:PORT"}, // the error's text does not decide
	} {
		d := &doctor{App: &ui.App{}}
		d.port("--listen", tt.address, func() string { return tt.user })
		if c := d.checks[0]; c.State != tt.state || !strings.Contains(c.Found, tt.found) {
			t.Errorf("%s, used by %q: %s, %q; want %s, %q", tt.address, tt.user, c.State, c.Found, tt.state, tt.found)
		}
	}
}
