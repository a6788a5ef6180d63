package main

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
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/volume/copies"
)

func newDoctorAgent(a *ui.App, all *bool) *cobra.Command {
	fl := newAgentFlags()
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
	fl.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, d := cmd.Context(), &doctor{App: a}
		fl.sized = cmd.Flags().Changed("pool-size")
		d.openFiles(serverFiles)
		d.daemonCertificate(&fl)
		if _, err := fl.options(a); err != nil {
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
		d.port("--listen", fl.listen, running)
		if fl.store.dir != "" {
			d.storeDisk(fl.dir, &fl.store)
		}
		if fl.store.listen != "" {
			d.port("--store-listen", fl.store.listen, running)
		}
		if fl.metrics != "" {
			d.port("--metrics-listen", fl.metrics, running)
		}
		d.agentRDMA(ctx, &fl, cmd.Flags().Changed("listen"))
		d.cluster(ctx)
		return d.show(*all)
	}
	return cmd
}

// daemonCertificate checks the certificate for the address that writers use, and for the daemon's ID.
func (d *doctor) daemonCertificate(fl *agentFlags) {
	host := fl.advertise
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	if host == "" {
		host = namedHost(fl.listen)
	}
	cert := d.certificate("certificate", d.Files, host)
	if cert == nil || fl.id == "" {
		return
	}
	const check = "name in the certificate"
	switch p, err := identity.OfCertificate(cert); {
	case err != nil:
		d.fail(check, ui.TrimIdentityError(err), "issue it with `graven ca issue daemon "+fl.id+"`")
	case p.Name != fl.id || !p.Is(identity.RoleDaemon):
		d.add(checkFailed, check, fmt.Sprintf("it belongs to %s, not to daemon %s", p, fl.id), "issue it with `graven ca issue daemon "+fl.id+"`")
	default:
		d.ok(check, "%s", p)
	}
}

// pool checks the agent's pool, and reports whether an agent uses it.
func (d *doctor) pool(ctx context.Context, fl *agentFlags) (inUse bool) {
	if fl.media == agent.MediaVolatile {
		d.ok("pool", "in memory: lost when the agent ends")
		return false
	}
	path := fl.path
	if path == "" {
		path = filepath.Join(fl.dir, agent.PoolFile)
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if fl.path != "" {
			d.fail("pool", err, "check that its device exists and its file system is mounted, or create it with `graven pool format "+ui.ShellWord(path)+" --media "+fl.media+"`")
			return false
		}
		if fl.id == "" {
			d.unnamed("a new pool")
		} else {
			d.ok("pool", "the agent will create %s", path)
			d.creates = fl.id
		}
		d.medium(existing(fl.dir), fl)
		lacking := checkWarning // the file of a pool is sparse
		if fl.media == agent.MediaPmem {
			lacking = checkFailed
		}
		d.space("space for the pool", fl.dir, int64(fl.pool), lacking, "make room, or set a smaller --pool-size")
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
func (d *doctor) readPool(v *poolcmd.View, fl *agentFlags) {
	switch id := v.Identity; {
	case v.Refused != nil:
		d.fail("pool", v.Refused, "see `graven pool check "+ui.ShellWord(v.Path)+"`")
	case fl.id == "" && id.Daemon == "":
		d.unnamed("the pool " + v.Path)
	case fl.id != "" && id.Daemon != "" && id.Daemon != fl.id:
		d.add(checkFailed, "pool", fmt.Sprintf("%s belongs to daemon %s, not to %s", v.Path, id.Daemon, fl.id), "correct --id, or name another folder for this daemon")
	case fl.sized && int64(fl.pool) < id.Size:
		d.add(checkWarning, "pool", fmt.Sprintf("%s has %s, more than --pool-size, and can't shrink", v.Path, ui.HumanSize(id.Size)), "set --pool-size to its size")
	case fl.sized && int64(fl.pool) > id.Size:
		d.ok("pool", "%s can be used; if it is a file with room on its file system, the agent's next start lets it grow from %s to %s", v.Path, ui.HumanSize(id.Size), ui.HumanSize(fl.pool))
	default:
		d.ok("pool", "%s can be used, %s free of %s", v.Path, ui.HumanSize(v.Space.Free), ui.HumanSize(id.Size))
	}
}

// unnamed says that --id is missing.
func (d *doctor) unnamed(pool string) {
	d.add(checkFailed, "pool", pool+" belongs to no daemon yet, and --id is missing", "set --id to a name that no daemon has had")
}

// medium checks whether the data survives a restart of the machine.
func (d *doctor) medium(path string, fl *agentFlags) {
	if why := pmemlog.Forgets(path, "/sys", pmemlog.Durability(fl.durability)); why != "" {
		d.add(checkWarning, "medium", "all data is lost when the machine restarts: "+why, "put the pool on a disk or persistent memory, or keep only logs that may be lost")
		return
	}
	d.ok("medium", "%s: %s", fl.media, ui.DurabilityText(fl.media, fl.durability))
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
		d.add(checkWarning, check, fmt.Sprintf("%s can grow to %s, but its size is %s", path, ui.HumanSize(room), ui.HumanSize(info.Size())), "make room on its file system before it is full: then writes fail")
	default:
		d.ok(check, "enough for all of the pool")
	}
}

// agentRDMA checks RDMA if the pool's medium allows it. listening is set if --listen was given.
func (d *doctor) agentRDMA(ctx context.Context, fl *agentFlags, listening bool) {
	if fl.media == agent.MediaFile && fl.rdma.addr == "" {
		d.ok("RDMA", "not used: a network card can't write to medium %s", fl.media)
		return
	}
	o := fl.rdmaOptions()
	if listening {
		o.Listen = fl.listen
	}
	d.rdma(agent.CheckRDMA(ctx, o), fl.rdma.addr != "")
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
func (d *doctor) storeDisk(dir string, fl *storeDiskFlags) {
	const check = "store disk"
	if agent.CreatesStore(dir, fl.dir) {
		d.ok(check, "the agent will create %s", fl.dir)
		return
	}
	switch err := copies.Examine(fl.dir, copies.Options{Size: uint64(fl.size)}); {
	case errors.Is(err, copies.ErrInUse):
		d.ok(check, "%s is in use by a running agent", fl.dir)
	case err != nil:
		d.fail(check, err, "")
	default:
		d.ok(check, "%s", fl.dir)
	}
}
