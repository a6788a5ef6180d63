package machine

import (
	"net/netip"

	"github.com/gravenio/graven/internal/settings"
)

const nvmeSetting = "nvme-listen"

// NVMeVariable has the agent's setting nvme-listen, and overrides the agent's file.
const NVMeVariable = "GRAVEN_NVME_LISTEN"

// SetNVMe turns the agent's listener for NVMe hosts on or off. The agent follows its file without a restart. An
// address that an operator has written there stays while the listener is on. An agent without nbd-listen gets no
// listener, with which it would refuse to start.
func (m *Machine) SetNVMe(address netip.Addr, on bool) error {
	if !on {
		return m.setYAML(AgentFile, ServiceUser, setting{nvmeSetting, ""})
	}
	given, err := settings.ReadFile(m.Path(AgentFile), nil)
	if s := agentSettings(given); err != nil || s.text(nvmeSetting) != "" || s.text("nbd-listen") == "" {
		return err
	}
	return m.setYAML(AgentFile, ServiceUser, setting{nvmeSetting, scalar(at(address, m.Ports.NVMe))})
}

// forgetNVMe removes the address that SetNVMe has given a former agent. The host may have another one now, which
// SetNVMe would not write over it.
func (m *Machine) forgetNVMe() error {
	given, _ := settings.ReadFile(m.Path(AgentFile), nil) // the caller's setYAML reports a broken file
	former := agentSettings(given)
	host, _ := netip.ParseAddrPort(former.text("listen")) // an invalid address matches no setting
	if former.text(nvmeSetting) != at(host.Addr(), m.Ports.NVMe) {
		return nil
	}
	return m.SetNVMe(host.Addr(), false)
}
