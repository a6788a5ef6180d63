package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/settings"
)

// The files and folders of a host.
const (
	SettingsDir  = "/etc/graven"
	AuthorityDir = SettingsDir + "/authority"
	CAFile       = SettingsDir + "/ca.crt"
	EtcdCAFile   = SettingsDir + "/etcd-ca.crt"
	EtcdDir      = SettingsDir + "/etcd"
	EtcdFile     = EtcdDir + "/etcd.yaml"
	AgentFile    = SettingsDir + "/agent.yaml"
	ServerFile   = SettingsDir + "/server.yaml"
	GatewayFile  = SettingsDir + "/volume.env"
	AdminFile    = settings.AdminFile

	AgentDir   = "/var/lib/graven"
	EtcdHome   = "/var/lib/graven-etcd"
	EtcdData   = EtcdHome + "/data"
	EtcdFormer = EtcdHome + "/former"
	ManagerDir = "/var/lib/graven-manager"
	StateFile  = ManagerDir + "/host.json"
	BackupDir  = ManagerDir + "/backups"
	// PodFile exists while a pod of the Helm chart runs the host, and means to stay. It has the name of the node.
	PodFile = systemctl.SupervisorDir + "/node"
	// CutOffFile exists while that pod can't reach Kubernetes.
	CutOffFile  = systemctl.SupervisorDir + "/cut-off"
	logDir      = "/var/log/graven"
	agentDropIn = "/etc/systemd/system/graven-agent.service.d/disks.conf"
)

// Ports are the TCP ports of a host's services. All hosts of a cluster have the same ports.
type Ports struct{ API, Agent, Metrics, Store, Manager, NBD, NVMe, Etcd, EtcdPeer uint16 }

// User is an account of the machine.
type User struct{ UID, GID int }

// Machine is a host.
type Machine struct {
	Root     string // precedes all paths; "" except in tests
	Hostname string
	Ports    Ports
	Services Services
	// Admin is root. Service runs agents, servers and gateways, and Etcd runs etcd.
	Admin, Service, Etcd User
}

// This returns the machine on which the program runs. It fails unless root runs the program on a
// host with systemd and the package, or in a pod of the Helm chart.
func This() (*Machine, error) {
	if os.Geteuid() != 0 {
		return nil, fault.WithHint(errors.New("only root can use `graven cluster`"), "repeat the command with sudo")
	}
	if !systemctl.Works() {
		return nil, fault.WithHint(errors.New("`graven cluster` needs systemd, which does not run here"), "`graven dev` runs a cluster on one machine; for other hosts, see docs/operate/manual.md")
	}
	m := &Machine{
		Services: systemd{},
		Ports: Ports{
			API: 7070, Agent: 7071, Metrics: 7072, Store: 7073, Manager: 7074, NBD: 10809, NVMe: 4420,
			Etcd: 2379, EtcdPeer: 2380,
		},
	}
	var err error
	if m.Hostname, err = os.Hostname(); err != nil {
		return nil, err
	}
	if m.Service, err = lookUp("graven"); err != nil {
		return nil, err
	}
	m.Etcd, err = lookUp("graven-etcd")
	return m, err
}

func lookUp(name string) (User, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return User{}, fault.WithHint(fmt.Errorf("this host has no user %s", name), "install Graven's deb or rpm, which has the users and the services")
	}
	uid, badUser := strconv.Atoi(u.Uid)
	gid, badGroup := strconv.Atoi(u.Gid)
	return User{uid, gid}, errors.Join(badUser, badGroup)
}

// Path returns where one of the host's files is.
func (m *Machine) Path(name string) string { return filepath.Join(m.Root, name) }

// Unit is a service of systemd.
type Unit string

// The units.
const (
	AgentUnit   Unit = "graven-agent.service"
	ServerUnit  Unit = "graven-server.service"
	EtcdUnit    Unit = "graven-etcd.service"
	ManagerUnit Unit = "graven-manager.service"
)

// Services starts and stops units, also for the next boot. Each call may be repeated.
type Services interface {
	// Start does not wait until the service is ready.
	Start(ctx context.Context, u Unit) error
	// Stop waits until the service has ended, except for the manager, which may be the caller.
	Stop(ctx context.Context, u Unit) error
	// Restart ends the service if it runs, and starts it with its present drop-ins, even if the caller is killed meanwhile.
	Restart(ctx context.Context, u Unit) error
	// Reload has changed drop-ins count from each service's next start on.
	Reload(ctx context.Context) error
	// Allow lets a service write to an existing folder until the service ends. It starts no service.
	Allow(ctx context.Context, u Unit, dir string) error
}

type systemd struct{}

// Start implements Services. Enabling a unit also makes systemd read new drop-ins.
func (systemd) Start(ctx context.Context, u Unit) error {
	return systemctl.Run(ctx, "enable", string(u), "--now", "--no-block")
}

// Stop implements Services.
func (systemd) Stop(ctx context.Context, u Unit) error {
	if u == ManagerUnit {
		return systemctl.Run(ctx, "disable", string(u), "--now", "--no-block")
	}
	return systemctl.Run(ctx, "disable", string(u), "--now")
}

// Restart implements Services.
func (systemd) Restart(ctx context.Context, u Unit) error {
	if err := systemctl.Run(ctx, "enable", string(u)); err != nil {
		return err
	}
	return systemctl.Run(ctx, "restart", string(u))
}
