package server

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/gravenio/graven/internal/volumes/damagetext"
	"github.com/gravenio/graven/store"
)

// protectionMetrics say how each volume is protected.
type protectionMetrics struct{ policy, backedUp, backup, verified, encrypted *prometheus.Desc }

func newProtectionMetrics(desc func(name, help string, labels ...string) *prometheus.Desc) *protectionMetrics {
	return &protectionMetrics{
		policy:   desc("policy", "1 for each policy of a volume.", "policy"),
		backedUp: desc("backed_up", "1 if the volume has an undamaged backup in any target, else 0."),
		backup: desc("backup_timestamp_seconds",
			"When the snapshot of the newest backup in a target was taken, in seconds since 1970.", "target"),
		verified: desc("backup_verified_timestamp_seconds",
			"When a policy has last read the volume's backups in a target.", "target"),
		encrypted: desc("encrypted", "1 if the volume is encrypted, else 0."),
	}
}

func (m *protectionMetrics) describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.policy, m.backedUp, m.backup, m.verified, m.encrypted} {
		out <- d
	}
}

// collect passes a volume's values to gauge, which adds the volume's label.
func (m *protectionMetrics) collect(v *store.Volume, gauge func(*prometheus.Desc, float64, ...string)) {
	p, hasBackup := deref(v.Protection), false
	for _, name := range p.Policies {
		gauge(m.policy, 1, name)
	}
	for name, state := range p.Targets {
		if !state.TakenAt.IsZero() {
			hasBackup = hasBackup || !damagetext.SparesNoBackup(state.Damage)
			gauge(m.backup, float64(state.TakenAt.Unix()), name)
		}
		if !state.VerifiedAt.IsZero() {
			gauge(m.verified, float64(state.VerifiedAt.Unix()), name)
		}
	}
	gauge(m.backedUp, oneIf(hasBackup))
	gauge(m.encrypted, oneIf(v.Keys != nil))
}
