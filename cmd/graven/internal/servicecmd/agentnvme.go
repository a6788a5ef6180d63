package servicecmd

import (
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/gravenio/graven/agent/publisher"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/settings"
)

const (
	nvmeSetting = "nvme-listen"
	nvmePort    = "4420"
	nvmeHelp    = "with --nbd-listen: IP `ADDRESS` or ADDRESS:PORT at which to serve mapped volumes over NVMe/TCP, " +
		"or on for the address of --nbd-listen; the usual port is " + nvmePort + "; a change in the config file " +
		"needs no restart (default off)"
)

// parseNVMe reads a value of --nvme-listen. Discovery can name only IP addresses.
func (fl *AgentFlags) parseNVMe(text string, secured bool) (none publisher.NVMe, _ error) {
	host, port := splitAddress(text, nvmePort)
	switch on, err := settings.ParseBool(host); {
	case strings.TrimSpace(text) == "", err == nil && !on:
		return none, nil
	case fl.nbd.listen == "":
		return none, fault.Invalidf("--nbd-listen is missing: --nvme-listen needs it, since the agents reach each " +
			"other's gateways by NBD")
	case err == nil:
		host, _ = splitAddress(fl.nbd.listen, "")
	}

	ip, notIP := netip.ParseAddr(host)
	if _, notPort := strconv.ParseUint(port, 10, 16); notPort != nil || (notIP != nil && host != "") {
		return none, fault.Invalidf("--nvme-listen is %.80q: must be an IP address, with or without a port, such as "+
			"10.0.0.1:%s", text, nvmePort)
	}
	at := publisher.NVMe{Listen: net.JoinHostPort(host, port)}
	if host == "" || ip.IsUnspecified() {
		if at.Advertise, notIP = netip.ParseAddr(fl.ownHost()); notIP != nil {
			return none, fault.Invalidf("--nvme-listen is %.80q: name the one IP address at which hosts connect", text)
		}
	}
	return at, checkExposed("--"+nvmeSetting, at.Listen, secured, fl.insecure)
}

// ownHost prefers the agent's own addresses to that for NBD clients, which all agents may share.
func (fl *AgentFlags) ownHost() string {
	for _, address := range []string{fl.nbd.listen, fl.Advertise, fl.Listen} {
		host, _ := splitAddress(address, "")
		if ip := net.ParseIP(host); ip.IsGlobalUnicast() {
			return host
		}
	}
	return fl.nbdHost()
}

// followNVMe returns a function that reads the present value of --nvme-listen.
func (fl *AgentFlags) followNVMe(a *ui.App) func() (publisher.NVMe, error) {
	return func() (publisher.NVMe, error) {
		text, err := a.PresentSetting(nvmeSetting, fl.nbd.nvme)
		if err != nil {
			return publisher.NVMe{}, err
		}
		return fl.parseNVMe(text, a.Files.Cert != "")
	}
}
