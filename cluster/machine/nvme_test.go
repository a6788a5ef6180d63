package machine

import (
	"cmp"
	"net/netip"
	"testing"
)

func TestListenerForNVMeFollowsANewAddress(t *testing.T) {
	t.Parallel()
	former, next := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")
	for own, want := range map[string]string{"": "127.0.0.2:4420", "127.0.1.1": "127.0.1.1"} {
		m := newMachine(t)
		m.Ports.NVMe = 4420
		err := cmp.Or(
			m.InstallAgent("h1", former, Agent{NoStore: true}),
			m.setYAML(AgentFile, ServiceUser, setting{nvmeSetting, own}), m.SetNVMe(former, true),
			m.InstallAgent("h1", next, Agent{NoStore: true}), m.SetNVMe(next, true),
		)
		given, failed := m.readAgentSettings()
		if got := given.text(nvmeSetting); got != want || cmp.Or(err, failed) != nil {
			t.Errorf("with the operator's address %q, the agent listens at %q, want %q: %v, %v", own, got, want, err,
				failed)
		}
	}
}

// The agent would refuse to start with nvme-listen alone, and each round of the manager would write that line again.
func TestAgentWithoutNBDGetsNoListenerForNVMe(t *testing.T) {
	t.Parallel()
	m, address := newMachine(t), netip.MustParseAddr("127.0.0.1")
	err := cmp.Or(
		m.InstallAgent("h1", address, Agent{NoStore: true}),
		m.setYAML(AgentFile, ServiceUser, setting{"nbd-listen", ""}), m.SetNVMe(address, true),
	)
	given, failed := m.readAgentSettings()
	if got := given.text(nvmeSetting); got != "" || cmp.Or(err, failed) != nil {
		t.Errorf("the agent's file has the listener %q: %v, %v", got, err, failed)
	}
}
