package manager

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
)

// Host is this host, as a part of a cluster.
type Host struct {
	Machine *machine.Machine
	Version string
	Logger  *slog.Logger
	// Pace multiplies the pauses of the background work; 1 if zero.
	Pace float64
	// Now is the host's clock as other hosts see it; time.Now if nil.
	Now func() time.Time

	startLimit time.Duration // replaces stuckAfter in tests
}

func (h *Host) paced(d time.Duration) time.Duration {
	if h.Pace == 0 {
		return d
	}
	return time.Duration(float64(d) * h.Pace)
}

func (h *Host) now() time.Time {
	if h.Now == nil {
		return time.Now()
	}
	return h.Now()
}

// phase says how far a host has come.
type phase string

const (
	founding  phase = "founding"  // init has begun
	joining   phase = "joining"   // the host has a key, which a member may have recorded
	admitted  phase = "admitted"  // the host has its record and its certificate
	installed phase = "installed" // the agent has its disks and settings
	running   phase = "running"
	restoring phase = "restoring" // restore has begun
	leaving   phase = "leaving"   // the cluster has removed the host, or leave has begun
)

// stateVersion is the format of the state file and of the records in etcd.
const stateVersion = 1

// portsVersion is the format of a state file with EtcdPort.
const portsVersion = 2

// state is the content of the state file.
type state struct {
	V     int   `json:"v"`
	Phase phase `json:"phase"`
	Self  self  `json:"self"`
	// Founder says that the host has created the cluster.
	Founder bool `json:"founder,omitempty"`
	// Agent is used once. Afterwards the agent's settings file counts.
	Agent  machine.Agent `json:"agent"`
	Policy Policy        `json:"policy"`
	// Generation is the time of the last restore in nanoseconds, or 0.
	Generation int64 `json:"generation"`
	// Peers are the members, and a few other hosts that may know newer members.
	Peers []netip.Addr `json:"peers"`
	Seat  seat         `json:"seat"`
	// KeepsBackups says that the host saves etcd.
	KeepsBackups bool `json:"keeps_backups"`
	// Voters are the hosts whose API servers the settings files name.
	Voters     []netip.Addr `json:"voters,omitempty"`
	Succession succession   `json:"succession,omitzero"`
	// Resume is the phase that follows a restore; running if empty.
	Resume phase `json:"resume,omitempty"`
	// Forced says that a leaving host was not removed by its cluster.
	Forced bool `json:"forced,omitempty"`

	pool machine.Pool // what a new host has
}

// self describes a host.
type self struct {
	Name    string     `json:"name"`
	Address netip.Addr `json:"address"`
	Zone    string     `json:"zone,omitempty"`
	Rack    string     `json:"rack,omitempty"`
	Daemon  string     `json:"daemon_id"`
	Joined  time.Time  `json:"joined"`
	// EtcdPort is the cluster's port for etcd's clients, which that for its peers follows; 0 for the usual ports.
	EtcdPort uint16 `json:"etcd_port,omitempty"`
}

// seat is the member of etcd that the host runs; zero if it runs none.
type seat struct {
	ID      uint64 `json:"id,string"`
	Enabled bool   `json:"enabled,omitempty"` // systemd starts the learner, also after a failure
	Started bool   `json:"started"`           // the member has had data
	Serving bool   `json:"serving"`           // the member votes, and the API server was started
}

// ErrNoCluster means that the host is not part of a cluster.
var ErrNoCluster = errors.New("this host is not part of a cluster that `graven cluster` has set up")

func (h *Host) load() (*state, error) {
	b, err := h.Machine.Read(machine.StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fault.WithHint(ErrNoCluster, "begin with `graven cluster init`, or with `graven cluster join TOKEN`")
	}
	if err != nil {
		return nil, err
	}
	var st state
	if err := json.Unmarshal(b, &st); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", h.Machine.Path(machine.StateFile), err)
	}
	if st.V != stateVersion && st.V != portsVersion {
		return nil, fault.WithHint(fmt.Errorf("%s has format %d, and this program knows %d", h.Machine.Path(machine.StateFile), st.V, portsVersion), "install the newer release again")
	}
	h.usePorts(&st)
	return &st, nil
}

// usePorts gives the machine the cluster's ports. Only a process's first call changes them.
func (h *Host) usePorts(st *state) {
	if p, port := &h.Machine.Ports, st.Self.EtcdPort; port != 0 && port != p.Etcd {
		p.Etcd, p.EtcdPeer = port, port+1
	}
}

// loadJoined is load for a host whose command has come so far that the manager can go on alone.
func (h *Host) loadJoined() (*state, error) {
	st, err := h.load()
	if err != nil {
		return nil, err
	}
	if command, ok := map[phase]string{founding: "init", joining: "join", restoring: "restore"}[st.Phase]; ok {
		return nil, fault.WithHint(fmt.Errorf("`graven cluster %s` has not ended on this host", command), "repeat that command, or give up with `graven cluster leave --force`")
	}
	return st, nil
}

func (h *Host) save(st *state) error {
	if st.V = stateVersion; st.Self.EtcdPort != 0 {
		st.V = portsVersion
	}
	b, err := json.MarshalIndent(st, "", "  ")
	if err != nil {
		return err
	}
	return h.Machine.Write(machine.StateFile, machine.OnlyRoot, append(b, '\n'))
}
