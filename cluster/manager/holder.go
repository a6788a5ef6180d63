package manager

import (
	"slices"

	"github.com/gravenio/graven/internal/auth/identity"
)

// HasClientCertificate reports whether a name is that in the certificate of the host's gateways, or of root's commands there.
func (l Listed) HasClientCertificate(name string) bool {
	return slices.ContainsFunc(hostCertificates, func(c certificate) bool {
		p := c.principal(self{Name: l.Name, Daemon: l.Daemon})
		return p.Name == name && !slices.Contains(p.Roles, identity.RoleDaemon)
	})
}
