package apicall

import (
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/openapi"
)

// MappingsOf returns the mappings that a server, an agent or a gateway has sent.
func MappingsOf(list []openapi.AgentMapping) (all []roster.Mapping) {
	for _, m := range list {
		all = append(all, roster.Mapping{
			Client: m.Client, ID: m.MappingID, Host: m.HostNqn, Key: m.Key, BlockSize: int(m.BlockSizeBytes),
			User: m.User, Since: m.Since, Unconfirmed: m.Unconfirmed,
		})
	}
	return all
}

// AgentMappings is the reverse of MappingsOf. The result has the hosts' keys, so only agents may get it.
func AgentMappings(all []roster.Mapping) (list []openapi.AgentMapping) {
	for _, m := range all {
		list = append(list, openapi.AgentMapping{
			Client: m.Client, MappingID: m.ID, HostNqn: m.Host, Key: m.Key, BlockSizeBytes: int32(m.BlockSize),
			User: m.User, Since: m.Since, Unconfirmed: m.Unconfirmed,
		})
	}
	return list
}
