package apicall

import (
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/openapi"
)

// PublicationHeader names the assignment for which a hosted gateway makes a request, as VOLUME_ID.ENTRY_ID.
const PublicationHeader = "Graven-Publication"

// RosterOf returns what a list of clients says.
func RosterOf(list *openapi.VolumeClients) (roster.Roster, map[string]roster.Connection) {
	r, connections := roster.Roster{Number: list.Number, Shared: list.Shared, Dormant: list.Dormant}, map[string]roster.Connection{}
	for _, c := range list.Items {
		r.Clients = append(r.Clients, roster.Client{Name: c.Name, State: roster.State(c.State)})
		if at := c.Connection; at != nil {
			connections[c.Name] = roster.Connection{Address: at.Address, Since: at.Since, Contested: at.Contested}
		}
	}
	return r, connections
}

// ClientsOf is the reverse of RosterOf.
func ClientsOf(r roster.Roster, connections map[string]roster.Connection) *openapi.VolumeClients {
	list := &openapi.VolumeClients{Number: r.Number, Shared: r.Shared, Dormant: r.Dormant, Items: make([]openapi.VolumeClient, len(r.Clients))}
	for i, c := range r.Clients {
		list.Items[i] = openapi.VolumeClient{Name: c.Name, State: openapi.ClientState(c.State)}
		if at, ok := connections[c.Name]; ok {
			list.Items[i].Connection = &openapi.ClientConnection{Address: at.Address, Since: at.Since, Contested: at.Contested}
		}
	}
	return list
}
