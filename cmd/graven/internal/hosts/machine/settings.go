package machine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"regexp"
	"strings"
)

// The certificates of a host. Each is a pair of files, with the endings .crt and .key.
const (
	AdminPair      = SettingsDir + "/admin"
	DaemonPair     = SettingsDir + "/daemon"
	GatewayPair    = SettingsDir + "/gateway"
	ServerPair     = SettingsDir + "/api"
	EtcdClientPair = SettingsDir + "/etcd-client"
	MemberPair     = EtcdDir + "/member"
)

// setting is a line of a settings file.
type setting struct{ name, value string }

// setYAML sets lines of a YAML file. A line replaces the setting's lines, or else its comment in the package's file.
func (m *Machine) setYAML(name string, r Readers, lines ...setting) error {
	return m.edit(name, r, lines, ": ", `(?m)^%s[ \t]*:.*(\n[ \t-].*)*`, `(?m)^# %s:.*`)
}

// setVariables sets lines of a file with environment variables.
func (m *Machine) setVariables(name string, r Readers, lines ...setting) error {
	return m.edit(name, r, lines, "=", `(?m)^[ \t]*%s[ \t]*=(.*\\\n)*.*`)
}

// edit replaces what the first matching pattern matches, or else appends the line.
func (m *Machine) edit(name string, r Readers, lines []setting, separator string, patterns ...string) error {
	old, err := m.Read(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	text := string(old)
next:
	for _, s := range lines {
		line := strings.TrimSpace(s.name + separator + s.value)
		for _, pattern := range patterns {
			if found := regexp.MustCompile(fmt.Sprintf(pattern, s.name)); found.MatchString(text) {
				text = found.ReplaceAllLiteralString(text, line)
				continue next
			}
		}
		text = strings.TrimPrefix(strings.TrimSuffix(text, "\n")+"\n", "\n") + line + "\n"
	}
	return m.Write(name, r, []byte(text))
}

// plain matches the texts that YAML reads without quotes; read-only.
var plain = regexp.MustCompile(`^[A-Za-z0-9/]([A-Za-z0-9/:,._=-]*[A-Za-z0-9/])?$`)

// scalar returns a text as a value of YAML.
func scalar(text string) string {
	if plain.MatchString(text) && !strings.EqualFold(text, "null") {
		return text
	}
	quoted, _ := json.Marshal(text) // a string can be encoded
	return string(quoted)
}

func at(address netip.Addr, port uint16) string { return netip.AddrPortFrom(address, port).String() }

// URLs returns the URLs of a port on several hosts, separated by commas.
func URLs(hosts []netip.Addr, port uint16) string {
	var urls []string
	for _, h := range hosts {
		urls = append(urls, "https://"+at(h, port))
	}
	return strings.Join(urls, ",")
}

func (m *Machine) credentials(pair string) []setting {
	return []setting{{"tls-ca", m.Path(CAFile)}, {"tls-cert", m.Path(pair + ".crt")}, {"tls-key", m.Path(pair + ".key")}}
}

// WriteClients writes the credentials of gateways and of root's commands.
func (m *Machine) WriteClients() error {
	gateway := m.credentials(GatewayPair)
	for i, s := range gateway {
		gateway[i].name = "GRAVEN_" + strings.ToUpper(strings.ReplaceAll(s.name, "-", "_"))
	}
	return errors.Join(m.setVariables(GatewayFile, ServiceUser, gateway...), m.setYAML(AdminFile, OnlyRoot, m.credentials(AdminPair)...))
}

// WriteServer writes the settings of the API server.
func (m *Machine) WriteServer(address netip.Addr) error {
	return m.setYAML(ServerFile, ServiceUser, append(m.credentials(ServerPair),
		setting{"listen", scalar(at(address, m.Ports.API))}, setting{"follow-members", "true"}, setting{"audit-log", m.Path(logDir + "/audit.json")},
		setting{"etcd-ca", m.Path(EtcdCAFile)}, setting{"etcd-cert", m.Path(EtcdClientPair + ".crt")}, setting{"etcd-key", m.Path(EtcdClientPair + ".key")},
	)...)
}

// WriteMembers names the hosts with etcd and an API server in all settings files. Processes that
// run learn of these hosts from their servers.
func (m *Machine) WriteMembers(members []netip.Addr) error {
	api := URLs(members, m.Ports.API)
	return errors.Join(
		m.setYAML(AgentFile, ServiceUser, setting{"api", scalar(api)}),
		m.setYAML(AdminFile, OnlyRoot, setting{"api", scalar(api)}),
		m.setVariables(GatewayFile, ServiceUser, setting{"GRAVEN_API", api}),
		m.setYAML(ServerFile, ServiceUser, setting{"etcd-endpoints", scalar(URLs(members, m.Ports.Etcd))}),
	)
}
