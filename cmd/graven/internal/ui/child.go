package ui

import (
	"os"
	"slices"
	"strings"

	"github.com/gravenio/graven/apiclient"
)

// HostedGateway is the command with which an agent runs the gateway of a published volume.
const HostedGateway = "hosted-gateway"

// ForChild returns the flags and the environment with which another process of this program reaches the API as this one does, without its other settings.
func (a *App) ForChild() (args, env []string) {
	for _, f := range [][2]string{{"api", a.knownServers()}, {"tls-ca", a.Files.CA}, {"tls-cert", a.Files.Cert}, {"tls-key", a.Files.Key}, {"token-file", a.tokenFile}} {
		if f[1] != "" {
			args = append(args, "--"+f[0]+"="+f[1])
		}
	}
	env = WithoutSettings(os.Environ())
	if token, ok := os.LookupEnv(tokenVariable); ok {
		env = append(env, tokenVariable+"="+token)
	}
	return args, env
}

// knownServers returns Endpoints, and the servers that the clients have learned of since.
func (a *App) knownServers() string {
	all, err := ParseEndpoints(a.Endpoints)
	if err != nil {
		return a.Endpoints
	}
	for _, u := range a.Named.URLs() {
		if len(all) < apiclient.MaxServers && !slices.Contains(all, u.String()) {
			all = append(all, u.String())
		}
	}
	return strings.Join(all, ",")
}
