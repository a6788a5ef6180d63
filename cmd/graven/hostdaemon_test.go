package main

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest/scene"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
)

// Without its daemon, the host would still have its seat in etcd.
func TestDaemonOfAHostIsRemovedOnlyWithItsHost(t *testing.T) {
	t.Parallel()
	s := scene.New(t, 3, store.Options{})
	for name, record := range map[string]string{
		"h2": `{"v": 1, "self": {"name": "h2", "daemon_id": "d2"}, "status": "present"}`,
		"h3": `{"v": 1, "self": {"name": "h3", "daemon_id": "d3"}, "status": "removed"}`,
	} {
		_, err := s.Etcd.Client.Put(t.Context(), "/graven-hosts/host/"+name, record)
		s.Must(err)
	}
	s.Kill("d2 d3")
	for _, c := range [][2]string{
		{"daemon rm d2 --lost", "`graven cluster remove h2 --lost`"},
		{"daemon rm d2", "`graven cluster remove h2`"},
		{"daemon rm d3 --lost", "removed"},
	} {
		out := s.Command(run, strings.Fields(c[0])...)
		if !strings.Contains(out, c[1]) || strings.Contains(out, "daemon rm d2") {
			t.Errorf("graven %s: want %s in\n%s", c[0], c[1], out)
		}
	}

	if testing.Short() {
		return // a server reads the managers' report every few seconds
	}
	_, err := s.Etcd.Client.Put(t.Context(), "/graven-cluster/report", "{}")
	s.Must(err)
	await.Until(t, "the status tells doctor that hosts are managed", func() bool {
		return strings.Contains(s.Command(run, "status", "-o", "json"), `"managed": true`)
	})
}
