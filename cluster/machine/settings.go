package machine

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/settings"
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

// setting is a name with its value, as the file's format writes it. An empty value leaves the setting unset.
type setting struct{ name, value string }

// setYAML sets values in a YAML file. It leaves a file alone that its service can't read.
func (m *Machine) setYAML(name string, r Readers, lines ...setting) error {
	return m.edit(name, r, lines, func(text string, s setting) (string, error) {
		if name == EtcdFile { // etcd has nested values, and one spelling of each name
			return withValue(text, s, func(key string) string { return key })
		}
		if _, err := settings.Parse([]byte(text), name, nil); err != nil {
			return "", err
		}
		return withValue(text, s, settings.NameOf)
	})
}

// setVariables sets lines of a file with environment variables.
func (m *Machine) setVariables(name string, r Readers, lines ...setting) error {
	return m.edit(name, r, lines, func(text string, s setting) (string, error) {
		line := s.name + "=" + s.value
		if found := regexp.MustCompile(`(?m)^[ \t]*` + s.name + `[ \t]*=(.*\\\n)*.*`); found.MatchString(text) {
			return found.ReplaceAllLiteralString(text, line), nil
		}
		if text = withLineEnd(text); strings.HasSuffix(text, "\\\n") {
			text += "\n" // or else the last line would go on
		}
		return text + line + "\n", nil
	})
}

// edit applies set to a file's text for each setting. A changed file is in UTF-8, and keeps its line ends.
func (m *Machine) edit(name string, r Readers, lines []setting, set func(string, setting) (string, error)) error {
	old, err := m.Read(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	decoded, err := textfile.Decode(old)
	if err != nil {
		return fmt.Errorf("%s: %w", m.Path(name), err)
	}
	before := string(decoded)
	text := before
	for _, s := range lines {
		if text, err = set(text, s); err != nil {
			why := strings.Join(strings.Fields(err.Error()), " ") // the parser's errors have several lines
			return fault.WithHint(fmt.Errorf("set %s in %s: %s", s.name, m.Path(name), why), "correct the file, which is unchanged")
		}
	}
	if text == before {
		return nil
	}
	if bytes.Contains(old, []byte("\r\n")) {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return m.Write(name, r, []byte(text))
}

func withLineEnd(text string) string {
	if text == "" || strings.HasSuffix(text, "\n") {
		return text
	}
	return text + "\n"
}

// plain matches the texts that YAML reads without quotes; read-only.
var plain = regexp.MustCompile(`^[A-Za-z0-9/]([A-Za-z0-9/:,._=-]*[A-Za-z0-9/])?$`)

// scalar returns a text as a value of YAML.
func scalar(text string) string {
	if plain.MatchString(text) && !strings.EqualFold(text, "null") {
		return text
	}
	return quoted(text)
}

func quoted(text string) string {
	b, _ := json.Marshal(text) // a string can be encoded
	return string(b)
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

// WriteServer writes the settings of the API server. A server that listens on all addresses goes on doing so.
func (m *Machine) WriteServer(address netip.Addr) error {
	listen := at(address, m.Ports.API)
	given, _ := settings.ReadFile(m.Path(ServerFile), nil) // setYAML reports a broken file
	for _, all := range []string{"", "0.0.0.0", "[::]"} {
		if all = fmt.Sprintf("%s:%d", all, m.Ports.API); slices.Contains(given["listen"].Texts, all) {
			listen = all
		}
	}
	return m.setYAML(ServerFile, ServiceUser, append(m.credentials(ServerPair),
		setting{"listen", scalar(listen)}, setting{"follow-members", "true"}, setting{"audit-log", m.Path(logDir + "/audit.json")},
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
