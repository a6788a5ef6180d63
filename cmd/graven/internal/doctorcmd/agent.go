package doctorcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/poolcmd"
	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/volume/copies"
)

func newDoctorAgent(a *ui.App, all *bool) *cobra.Command {
	fl := servicecmd.NewAgentFlags()
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Check what an agent needs",
		Long: `Check what ` + "`graven agent`" + ` needs on this host: settings, limits, its certificate
and the names in it, its port, pool and medium, disk space, RDMA, each API
server with its clock, and the addresses of the other daemons.`,
		Example: `  graven doctor agent --config agent.yaml
  graven doctor agent --dir /var/lib/graven --listen 10.0.0.1:7071 -v`,
		Args: ui.Exactly(),
	}
	fl.Register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, d := cmd.Context(), &doctor{App: a}
		fl.Sized = cmd.Flags().Changed("pool-size")
		d.openFiles(serverFiles)
		d.daemonCertificate(&fl)
		if _, err := fl.Options(a); err != nil {
			d.fail("settings", err, "see `graven agent --help`")
			d.add(checkUnchecked, "pool", "the settings can't be used", "")
			return d.show(*all)
		}
		d.ok("settings", "can be used")
		inUse := d.pool(ctx, &fl)
		running := func() string {
			if inUse {
				return "the agent, which runs"
			}
			return ""
		}
		d.port("--listen", fl.Listen, running)
		for _, disk := range fl.Store.Dirs {
			d.storeDisk(fl.Dir, disk, &fl.Store)
		}
		if fl.Store.Listen != "" {
			d.port("--store-listen", fl.Store.Listen, running)
		}
		if fl.Metrics != "" {
			d.port("--metrics-listen", fl.Metrics, running)
		}
		d.agentRDMA(ctx, &fl, cmd.Flags().Changed("listen"))
		d.cluster(ctx)
		return d.show(*all)
	}
	return cmd
}

// daemonCertificate checks the certificate for the address that writers use, and for the daemon's ID.
func (d *doctor) daemonCertificate(fl *servicecmd.AgentFlags) {
	host := fl.Advertise
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	if host == "" {
		host = namedHost(fl.Listen)
	}
	cert := d.certificate("certificate", d.Files, host)
	if cert == nil || fl.ID == "" {
		return
	}
	const check = "name in the certificate"
	switch p, err := identity.OfCertificate(cert); {
	case err != nil:
		d.fail(check, ui.TrimIdentityError(err), "issue it with `graven ca issue daemon "+fl.ID+"`")
	case p.Name != fl.ID || !p.Is(identity.RoleDaemon):
		d.add(checkFailed, check, fmt.Sprintf("it belongs to %s, not to daemon %s", p, fl.ID), "issue it with `graven ca issue daemon "+fl.ID+"`")
	default:
		d.ok(check, "%s", p)
	}
}

// pool checks the agent's pool, and reports whether an agent uses it.
func (d *doctor) pool(ctx context.Context, fl *servicecmd.AgentFlags) (inUse bool) {
	if fl.Media == agent.MediaVolatile {
		d.ok("pool", "in memory: lost when the agent ends")
		return false
	}
	path := fl.Path
	if path == "" {
		path = filepath.Join(fl.Dir, agent.PoolFile)
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if fl.Path != "" {
			d.fail("pool", err, "check that its device exists and its file system is mounted, or create it with `graven pool format "+words.Shell(path)+" --media "+fl.Media+"`")
			return false
		}
		if fl.ID == "" {
			d.unnamed("a new pool")
		} else {
			d.ok("pool", "the agent will create %s", path)
			d.creates = fl.ID
		}
		d.medium(existing(fl.Dir), fl)
		lacking := checkWarning // the file of a pool is sparse
		if fl.Media == agent.MediaPmem {
			lacking = checkFailed
		}
		d.space("space for the pool", fl.Dir, int64(fl.Pool), lacking, "make room, or set a smaller --pool-size")
		return false
	}
	switch v, err := poolcmd.ViewPool(ctx, path); {
	case errors.Is(err, pmemlog.ErrLocked):
		inUse = true
		d.ok("pool", "%s is in use by a running agent", path)
	case err != nil:
		d.fail("pool", err, "")
		return false
	default:
		d.readPool(v, fl)
		v.Close()
	}
	d.medium(path, fl)
	d.room(path)
	return inUse
}

// readPool checks whether the agent could use its pool.
func (d *doctor) readPool(v *poolcmd.View, fl *servicecmd.AgentFlags) {
	switch id := v.Identity; {
	case v.Refused != nil:
		d.fail("pool", v.Refused, "see `graven pool check "+words.Shell(v.Path)+"`")
	case fl.ID == "" && id.Daemon == "":
		d.unnamed("the pool " + v.Path)
	case fl.ID != "" && id.Daemon != "" && id.Daemon != fl.ID:
		d.add(checkFailed, "pool", fmt.Sprintf("%s belongs to daemon %s, not to %s", v.Path, id.Daemon, fl.ID), "correct --id, or name another folder for this daemon")
	case fl.Sized && int64(fl.Pool) < id.Size:
		d.add(checkWarning, "pool", fmt.Sprintf("%s has %s, more than --pool-size, and can't shrink", v.Path, words.Size(id.Size)), "set --pool-size to its size")
	case fl.Sized && int64(fl.Pool) > id.Size:
		d.ok("pool", "%s can be used; if it is a file with room on its file system, the agent's next start lets it grow from %s to %s", v.Path, words.Size(id.Size), words.Size(fl.Pool))
	case id.ThinSize > 0:
		d.ok("pool", "%s can be used; it is thin, and takes up to %s", v.Path, words.Size(id.Size))
	default:
		d.ok("pool", "%s can be used, %s free of %s", v.Path, words.Size(v.Space.Free), words.Size(id.Size))
	}
}

// unnamed says that --id is missing.
func (d *doctor) unnamed(pool string) {
	d.add(checkFailed, "pool", pool+" belongs to no daemon yet, and --id is missing", "set --id to a name that no daemon has had")
}

// medium checks whether the data survives a restart of the machine.
func (d *doctor) medium(path string, fl *servicecmd.AgentFlags) {
	if why := pmemlog.Forgets(path, "/sys", pmemlog.Durability(fl.Durability)); why != "" {
		d.add(checkWarning, "medium", "all data is lost when the machine restarts: "+why, "put the pool on a disk or persistent memory, or keep only logs that may be lost")
		return
	}
	d.ok("medium", "%s: %s", fl.Media, ui.DurabilityText(fl.Media, fl.Durability))
}

// room checks whether the pool's file, which is sparse, can grow to its size.
func (d *doctor) room(path string) {
	const check = "space for the pool"
	info, err := os.Stat(path)
	if err != nil {
		d.fail(check, err, "")
		return
	}
	switch room, limited, err := pmemlog.Room(path); {
	case err != nil:
		d.fail(check, err, "")
	case limited && room < info.Size():
		d.add(checkWarning, check, fmt.Sprintf("%s can grow to %s, but its size is %s", path, words.Size(room), words.Size(info.Size())), "make room on its file system before it is full: then writes fail")
	default:
		d.ok(check, "enough for all of the pool")
	}
}

// agentRDMA checks RDMA if the pool's medium allows it. listening is set if --listen was given.
func (d *doctor) agentRDMA(ctx context.Context, fl *servicecmd.AgentFlags, listening bool) {
	if fl.Media == agent.MediaFile && fl.RDMA.Addr == "" {
		d.ok("RDMA", "not used: a network card can't write to medium %s", fl.Media)
		return
	}
	o := fl.RDMAOptions()
	if listening {
		o.Listen = fl.Listen
	}
	d.rdma(agent.CheckRDMA(ctx, o), fl.RDMA.Addr != "")
}

// existing is the folder, or its next parent that exists.
func existing(dir string) string {
	for {
		if _, err := os.Stat(dir); err == nil || filepath.Dir(dir) == dir {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

// storeDisk checks the agent's disk for copies of volumes.
func (d *doctor) storeDisk(dir, disk string, fl *servicecmd.StoreDiskFlags) {
	const check = "store disk"
	if agent.CreatesStore(dir, disk) {
		d.ok(check, "the agent will create %s", disk)
		return
	}
	switch err := copies.Examine(disk, copies.Options{Size: uint64(fl.Size)}); {
	case errors.Is(err, copies.ErrInUse):
		d.ok(check, "%s is in use by a running agent", disk)
	case err != nil:
		d.fail(check, err, "")
	default:
		d.ok(check, "%s", disk)
	}
}
