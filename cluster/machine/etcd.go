package machine

import (
	"errors"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/files/atomicfile"
)

// maxLearners lets a cluster of one member grow to five at once.
const maxLearners = "4"

// EtcdSettings say how a member starts without data.
type EtcdSettings struct {
	Name    string
	Members map[string]netip.Addr // with this member
	// Token creates a new cluster. Without it, the member joins the others, and never starts a cluster of its own.
	Token string
}

// PeerURL returns where other members reach the member on a host.
func (m *Machine) PeerURL(host netip.Addr) string { return URLs([]netip.Addr{host}, m.Ports.EtcdPeer) }

// ClientURL returns where clients reach the member on a host.
func (m *Machine) ClientURL(host netip.Addr) string { return URLs([]netip.Addr{host}, m.Ports.Etcd) }

// WriteEtcd writes etcd's own configuration file.
func (m *Machine) WriteEtcd(s EtcdSettings) error {
	var members []string
	for _, name := range slices.Sorted(maps.Keys(s.Members)) {
		members = append(members, name+"="+m.PeerURL(s.Members[name]))
	}
	peer, client := scalar(m.PeerURL(s.Members[s.Name])), scalar(m.ClientURL(s.Members[s.Name]))
	tls := "{cert-file: " + m.Path(MemberPair+".crt") + ", key-file: " + m.Path(MemberPair+".key") + ", trusted-ca-file: " + m.Path(EtcdDir+"/ca.crt") + ", client-cert-auth: true"
	lines := []setting{
		{"name", `"` + s.Name + `"`}, // it may look like a number
		{"data-dir", m.Path(EtcdData)},
		{"initial-cluster", scalar(strings.Join(members, ","))},
		{"initial-cluster-state", "existing"},
		{"listen-peer-urls", peer},
		{"initial-advertise-peer-urls", peer},
		{"listen-client-urls", client},
		{"advertise-client-urls", client},
		{"peer-transport-security", tls + ", skip-client-san-verification: true}"}, // a host with several addresses may send from another one
		{"client-transport-security", tls + "}"},
		{"tls-min-version", "TLS1.3"},
		{"enable-grpc-gateway", "false"},
		{"auto-compaction-mode", "periodic"},
		{"auto-compaction-retention", "1h"},
		{"max-learners", maxLearners},
	}
	if s.Token != "" {
		lines = append(lines, setting{"initial-cluster-state", "new"}, setting{"initial-cluster-token", `"` + s.Token + `"`})
	}
	return m.setYAML(EtcdFile, EtcdUser, lines...)
}

// HasEtcdData reports whether etcd has started with the present folder.
func (m *Machine) HasEtcdData() bool { return m.Has(EtcdData + "/member/wal") }

// startsFile, in etcd's data folder, has a byte for each start in a row that has ended in a crash.
const (
	startsFile = "/failed-starts"
	maxStarts  = 5
)

// CountEtcdStart counts a start with the data in a folder as failed, until forget is called.
func CountEtcdStart(dir string) (forget func()) {
	before, _ := os.ReadFile(dir + startsFile)                                           // none have failed
	_ = os.WriteFile(dir+startsFile, make([]byte, min(len(before), maxStarts)+1), 0o600) // a new member has no folder
	return func() { _ = os.Remove(dir + startsFile) }
}

// HasUsableEtcdData reports whether etcd has data with which it does not crash at each start.
func (m *Machine) HasUsableEtcdData() bool {
	starts, _ := m.Read(EtcdData + startsFile) // none have failed
	return m.HasEtcdData() && len(starts) <= maxStarts
}

// SetEtcdDataAside moves the data of a stopped etcd to EtcdFormer, in place of the data that was there.
func (m *Machine) SetEtcdDataAside() error {
	if !m.HasEtcdData() {
		return m.Remove(EtcdData)
	}
	if err := m.Remove(EtcdFormer); err != nil {
		return err
	}
	return errors.Join(os.Rename(m.Path(EtcdData), m.Path(EtcdFormer)), atomicfile.SyncDir(m.Path(EtcdHome)))
}

// FillEtcdData replaces the data of a stopped etcd by the folder that fill creates.
func (m *Machine) FillEtcdData(fill func(dir string) error) error {
	if err := errors.Join(m.MakeDir(EtcdHome, OnlyRoot), m.Remove(EtcdData)); err != nil {
		return err
	}
	if err := fill(m.Path(EtcdData)); err != nil {
		return err
	}
	return give(m.Path(EtcdHome), m.Etcd)
}
