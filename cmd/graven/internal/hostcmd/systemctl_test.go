package hostcmd

import (
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// The manual's commands for systemd reach the supervisor of a pod.
func TestSystemctlInAPod(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	s := podServices{App: &ui.App{Streams: ui.Streams{Out: &out}}, dir: t.TempDir(), now: true}
	ln, err := net.Listen("unix", systemctl.SocketIn(s.dir))
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	got := make(chan systemctl.Request, 10)
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			var r systemctl.Request
			_ = json.NewDecoder(conn).Decode(&r) // the test compares it
			got <- r
			failures := map[string]string{"graven-etcd.service": "is-active: inactive", "ssh.service": "no such unit"}
			_ = json.NewEncoder(conn).Encode(failures[r.Unit])
			_ = conn.Close()
		}
	}()

	for _, c := range []struct {
		line, sent, prints string
		status             int
	}{
		{"enable graven-agent", "{enable graven-agent.service [--now]}", "", 0},
		{"is-active graven-agent.service", "{is-active graven-agent.service [--now]}", "active\n", 0},
		{"status graven-etcd", "{is-active graven-etcd.service [--now]}", "graven-etcd.service is inactive", 3},
		{"status ssh", "{is-active ssh.service [--now]}", "", 1},
		{"edit graven-agent", "", "", 2},
		{"stop", "", "", 2},
	} {
		out.Reset()
		words, sent := strings.Fields(c.line), ""
		status := ui.ExitStatus(s.run(t.Context(), words[0], words[1:]))
		if len(got) > 0 {
			sent = fmt.Sprint(<-got)
		}
		if status != c.status || sent != c.sent || !strings.HasPrefix(out.String(), c.prints) {
			t.Errorf("the command sends %s, prints %q and exits with %d; want %+v", sent, &out, status, c)
		}
	}
}
