package machine

import (
	"context"
	"strings"
)

func (s agentSettings) labels() map[string]string {
	labels := map[string]string{}
	for pair := range strings.SplitSeq(s.text("label"), ",") {
		if key, value, ok := strings.Cut(pair, "="); ok {
			labels[strings.TrimSpace(key)] = strings.TrimSpace(value)
		}
	}
	return labels
}

// Label returns the value of a label in the agent's settings, or "".
func (m *Machine) Label(key string) (string, error) {
	given, err := m.readAgentSettings()
	return given.labels()[key], err
}

// SetLabel changes a label in the agent's settings, which the agent has after a restart. It takes the machine's lock.
func (m *Machine) SetLabel(ctx context.Context, key, value string) error {
	return m.changeAgent(ctx, func(given agentSettings) error {
		labels := given.labels()
		labels[key] = value
		return m.setYAML(AgentFile, ServiceUser, labelSetting(labels)...)
	})
}
