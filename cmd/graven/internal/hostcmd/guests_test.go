package hostcmd

import (
	"net/netip"
	"testing"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/openapi"
)

func TestGuestsAreKnownWhateverTheHostIsCalled(t *testing.T) {
	t.Parallel()
	hosts := []manager.Listed{
		{Name: "h1", Hostname: "today", Daemon: "h1-2", Address: netip.MustParseAddr("127.0.0.1")},
		{Name: "h2", Daemon: "h2", Address: netip.MustParseAddr("127.0.0.2")},
		{Name: "invited"},
	}
	h := guestHost{Listed: hosts[0], cluster: manager.Cluster{Hosts: hosts}, label: "Renamed"}
	served := func(identity, host string) openapi.Volume {
		return openapi.Volume{Log: openapi.Log{Writer: &openapi.Writer{Identity: identity, Host: host}}}
	}
	published := func(name string, c *openapi.ClientConnection) openapi.Volume {
		v := served("", "h1")
		v.Publication, v.Clients = &openapi.Publication{}, &openapi.VolumeClients{Items: []openapi.VolumeClient{{Name: name, Connection: c}}}
		return v
	}
	mapped := func(state string) openapi.Volume {
		v := published("h1", nil)
		v.Clients.Items[0].Mapping = &openapi.Mapping{Paths: []openapi.MappingPath{{State: state}}}
		return v
	}
	for want, volumes := range map[bool]map[string]openapi.Volume{
		true: {
			"its gateway":             served("vm-h1", "h2"),
			"root's gateway":          served("root@h1", "other"),
			"with a stored record":    served("", "H1.example.org"),
			"a user's certificate":    served("alice", "renamed"),
			"a migration's target":    {Hosts: []openapi.VolumeHost{{Host: "h2"}, {Host: "today"}}},
			"its idle NVMe disk":      mapped("standby"),
			"its client":              published("other", &openapi.ClientConnection{Address: "127.0.0.1"}),
			"from its second address": published("vm-h1", &openapi.ClientConnection{Address: "127.0.1.1"}),
		},
		false: {
			"idle":                      {Hosts: []openapi.VolumeHost{{Host: "h1"}}},
			"another host has its name": served("vm-h2", "h1"),
			"a longer name":             served("", "h10"),
			"its agent's job":           served("h1-2", "h1"),
			"another host's client":     published("h1", &openapi.ClientConnection{Address: "127.0.0.2"}),
			"a mapping without paths":   mapped("disconnected"),
			"a former client":           published("h1", nil),
		},
	} {
		for name, v := range volumes {
			if h.uses(&v) != want {
				t.Errorf("%s: used on the host: %t", name, !want)
			}
		}
	}
}
