package hostpod

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/internal/auth/identity"
)

// Host is what a pod uses of a [manager.Host].
type Host interface {
	Standing() (manager.Standing, error)
	List(ctx context.Context) (manager.Cluster, error)
	InviteAgain(ctx context.Context, name string) (manager.Invitation, error)
	Leave(ctx context.Context, force bool) error
	OtherPodStays(ctx context.Context) (bool, error)

	ClientIsDue(pair identity.PEM) bool
	IssueClient(name string, groups ...string) (identity.PEM, error)
	CertificateNames(ctx context.Context) ([]string, error)
	SetCertificateNames(ctx context.Context, names []string) error
	Lacks(s manager.Secret, content []byte) bool
	GiveSecret(ctx context.Context, s manager.Secret, content []byte) ([]string, error)
}

// Machine is the node's folder and the pod's services. [On] returns the real ones.
type Machine interface {
	Has(name string) bool
	Read(name string) ([]byte, error)
	Write(name string, r machine.Readers, content []byte) error
	Remove(names ...string) error

	HasData(storeDirs []string) bool
	CheckAddress(address netip.Addr) error
	ExamineDisk(dir string) (machine.Disk, error)
	Label(key string) (string, error)
	SetLabel(ctx context.Context, key, value string) error

	// Prepare does what the package does on a host.
	Prepare() error
	Start(ctx context.Context, u machine.Unit) error
	Restart(ctx context.Context, u machine.Unit) error
}

// On returns the Machine of a pod.
func On(m *machine.Machine) Machine { return container{m, m.Services} }

type container struct {
	*machine.Machine
	machine.Services
}

// Prepare implements Machine. The node's folder may have been made with any mode. The API server listens on all
// addresses, since `kubectl port-forward` connects to localhost.
func (c container) Prepare() error {
	if err := os.Chmod(c.Path(machine.SettingsDir), 0o755); err != nil || c.Has(machine.ServerFile) {
		return err
	}
	return c.Write(machine.ServerFile, machine.ServiceUser, fmt.Appendf(nil, "listen: \":%d\"\n", c.Ports.API))
}

const legacyFile = machine.ManagerDir + "/pod.json"

// legacy is what a pod leaves in the node's folder for the next pod.
type legacy struct {
	// Host is the name under which the folder was last in the cluster. A host that leaves forgets it.
	Host string `json:"host,omitempty"`
	// Guarded stands for the guard that the node has had; see markOf.
	Guarded string `json:"guarded,omitempty"`
}

func (p *Pod) readLegacy() (l legacy, _ error) {
	text, err := p.Machine.Read(legacyFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return l, err
	}
	_ = json.Unmarshal(text, &l) // a missing or damaged file is written again
	return l, nil
}

func (p *Pod) leaveBehind(l legacy) error {
	if l == p.legacy {
		return nil
	}
	text, _ := json.Marshal(l) // plain types
	if err := p.Machine.Write(legacyFile, machine.OnlyRoot, text); err != nil {
		return err
	}
	p.legacy = l
	return nil
}
