package clustercmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// upkeepRows shows what an upgrade or a restart of hosts depends on.
func upkeepRows(t *ui.Table, s *openapi.Status) {
	if s.Etcd != nil || len(s.Versions) > 1 {
		for _, v := range s.Versions {
			t.Row("version", ui.Printable(versionText(v)))
		}
	}
	for _, d := range s.InMaintenance {
		name := d.DaemonID
		if d.Host != d.DaemonID {
			name += " on " + d.Host
		}
		t.Row("in maintenance", ui.Printable(name)+", until "+t.Stamp(d.Until))
	}
	if s.Etcd == nil { // all runs in one process
		return
	}
	t.Row("etcd", ui.Printable(etcdText(s.Etcd)))
	if s.Maintenance != nil {
		t.Row("maintenance", maintenanceVerdict(s.Maintenance, s.InMaintenance))
	}
}

// maintenanceVerdict says which host may go down. A host in maintenance may do so at any time, so no other host may.
func maintenanceVerdict(m *openapi.Maintenance, in []openapi.MaintainedDaemon) string {
	switch {
	case !m.Safe:
		return "wait: " + ui.Printable(m.Reason)
	case len(in) == 0:
		return "one host may go down"
	case slices.ContainsFunc(in, func(d openapi.MaintainedDaemon) bool { return d.Host != in[0].Host }):
		return "wait: several hosts are in maintenance"
	}
	return "only the host in maintenance may go down"
}

func versionText(v openapi.VersionCount) string {
	const most = 8
	names := v.Hosts[:min(len(v.Hosts), most)]
	if more := v.Count - len(names); more > 0 {
		return fmt.Sprintf("%s on %s and %d more", release.Number(v.Version), strings.Join(names, ", "), more)
	}
	return release.Number(v.Version) + " on " + words.List(names)
}

// etcdText lists etcd's members, and says what the failure of a member costs.
func etcdText(e *openapi.EtcdStatus) string {
	var names []string
	count := map[string]int{}
	for _, m := range e.Members {
		count[m.State]++
		if m.State == "down" || m.State == "leaderless" || m.State == "learner" {
			m.Name += " (" + m.State + ")"
		}
		names = append(names, m.Name)
	}
	text := words.List(names)
	if 2*(count["down"]+count["leaderless"]) >= len(e.Members)-count["learner"] {
		return text + "; no majority: served volumes go on, but none can be created, opened or changed"
	}
	if e.Tolerates > 0 {
		return text + "; " + words.Count(uint64(e.Tolerates), "member") + " may fail"
	}
	return text + "; if a member fails, served volumes go on, but none can be created, opened or changed"
}
